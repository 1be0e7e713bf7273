import { chmodSync, mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { randomBytes } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { Secret } from '../../../src/base/secret.ts';
import type { Images, ImagesOptions } from '../../../src/engine/image/open-images.ts';
import { packLayer } from '../../../src/engine/image/pack-layer.ts';
import type { PushProgress } from '../../../src/model/container.ts';
import { addImage, sha256, startFakeRegistry } from '../../fakes/registry.ts';
import type { FakeRegistry } from '../../fakes/registry.ts';
import { makeTar } from './tar-maker.ts';
import { openTestImages } from './image-store.ts';

let dir = '';
let registry: FakeRegistry;
let images: Images;
beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'flotilla-push-'));
  registry = await startFakeRegistry();
  images = await open();
});
afterEach(async () => {
  await images.close();
  await registry.close();
  rmSync(dir, { recursive: true, force: true });
});

const open = (options: Partial<ImagesOptions> = {}): Promise<Images> =>
  openTestImages(join(dir, 'images'), options);
const codeOf = async (work: Promise<unknown>): Promise<unknown> => {
  try {
    await work;
    return 'no error';
  } catch (error) {
    return error instanceof Error && 'code' in error ? error.code : error;
  }
};
const asked = (method: string): string[] => registry.requests.filter((one) => one.startsWith(method));

/** An image with one layer that was created here, and is in no registry. */
async function make(
  name: string,
  content: string | Uint8Array = 'content',
): Promise<{ readonly id: string; readonly diffId: string }> {
  const layer = join(dir, 'images', 'staging', name.replace(/\W/g, ''));
  mkdirSync(join(layer, 'files'), { recursive: true });
  chmodSync(join(layer, 'files'), 0o755);
  writeFileSync(join(layer, 'files', 'file'), content);
  utimesSync(join(layer, 'files', 'file'), 1000, 1000);
  const facts = packLayer({
    dir: join(layer, 'files'),
    skeletonPath: join(layer, 'skeleton'),
    modifiedMaxSeconds: null,
  });
  await images.takeLayer({ dir: layer, ...facts });
  const document = Buffer.from(
    JSON.stringify({
      os: 'linux',
      architecture: 'amd64',
      config: {},
      rootfs: { type: 'layers', diff_ids: [facts.diffId] },
    }),
  );
  return { id: (await images.add(document, [name])).id, diffId: facts.diffId };
}

describe('a push', () => {
  test('of a pulled image keeps its digest', async () => {
    const made = addImage(registry, 'from', 'latest', [
      makeTar([{ name: 'a', content: 'a' }]),
      makeTar([{ name: 'b', content: 'b' }]),
    ]);
    await images.pull({ reference: `${registry.host}/from` });
    const other = await startFakeRegistry();
    try {
      await images.tag(`${registry.host}/from`, `${other.host}/team/to:1`);
      const sent = await images.push({ reference: `${other.host}/team/to:1` });
      expect(sent.digest).toBe(made.manifestDigest);
      expect([...other.blobs.keys()].sort()).toEqual([made.id, ...made.layerDigests].sort());
      expect(other.manifests.get('team/to:1')?.body).toEqual(
        registry.manifests.get('from:latest')?.body,
      );
      expect((await images.get(made.id))?.repoDigests).toContain(
        `${other.host}/team/to@${made.manifestDigest}`,
      );
    } finally {
      await other.close();
    }
  });

  test('of an image that was created here compresses its layer; the next push sends nothing', async () => {
    const { id, diffId } = await make(`${registry.host}/made:1`);
    const steps: PushProgress[] = [];
    const sent = await images.push({
      reference: `${registry.host}/made:1`,
      onProgress: (step) => void steps.push(step),
    });
    const manifest: {
      readonly config: { readonly digest: string };
      readonly layers: readonly { readonly digest: string }[];
    } = JSON.parse(registry.manifests.get('made:1')?.body.toString() ?? '');
    expect(manifest.config.digest).toBe(id);
    expect(
      sha256(gunzipSync(registry.blobs.get(manifest.layers[0]?.digest ?? '') ?? Buffer.alloc(0))),
    ).toBe(diffId);
    expect([steps[0]?.status, steps.at(-1)?.status]).toEqual(['preparing', 'pushed']);
    const uploadsBefore = asked('PATCH').length;
    expect((await images.push({ reference: `${registry.host}/made:1` })).digest).toBe(sent.digest);
    expect(asked('PATCH').length).toBe(uploadsBefore);
    // It can be pulled like any other.
    await images.remove(`${registry.host}/made:1`, { force: true });
    expect((await images.pull({ reference: `${registry.host}/made:1` })).id).toBe(id);
  });

  test('mounts layers from another repository in the same registry', async () => {
    const made = addImage(registry, 'base', 'latest', [makeTar([{ name: 'a', content: 'a' }])]);
    await images.pull({ reference: `${registry.host}/base` });
    await images.tag(`${registry.host}/base`, `${registry.host}/copy`);
    // This registry treats repositories separately.
    registry.fault = (request, response) => {
      if (request.method !== 'HEAD') return false;
      response.writeHead(404).end();
      return true;
    };
    const steps: PushProgress[] = [];
    await images.push({
      reference: `${registry.host}/copy`,
      onProgress: (step) => void steps.push(step),
    });
    expect(steps.at(-1)).toMatchObject({ status: 'mounted', from: 'base' });
    expect(asked('POST')[0]).toBe(
      `POST /v2/copy/blobs/uploads/?${new URLSearchParams({ mount: made.layerDigests[0] ?? '', from: 'base' }).toString()}`,
    );
  });

  test('that is interrupted is continued', async () => {
    await make(`${registry.host}/large:1`, randomBytes(8_000_000));
    let cuts = 0;
    let received = 0;
    registry.fault = (request) => {
      if (request.method === 'PATCH' && cuts < 2) {
        cuts += 1;
        const limit = 2_500_000;
        let seen = 0;
        request.on('data', (part: Buffer) => {
          seen += part.length;
          if (seen > limit) request.destroy();
        });
      }
      if (request.method === 'PATCH') request.on('data', (part: Buffer) => (received += part.length));
      return false;
    };
    await images.push({ reference: `${registry.host}/large:1` });
    expect(cuts).toBe(2);
    expect(received).toBeLessThan(12_000_000);
    expect(registry.manifests.has('large:1')).toBe(true);
  });

  test('requests push access, with the credentials for this registry only', async () => {
    await images.close();
    const seen: string[] = [];
    images = await open({
      credentials: async (host) => (
        seen.push(host),
        { kind: 'password', user: 'me', password: new Secret('secret') }
      ),
    });
    await make(`${registry.host}/private:1`);
    registry.fault = (request, response) => {
      const isToken = (request.url ?? '').startsWith('/token');
      if (isToken) response.writeHead(200).end(JSON.stringify({ token: 'opened' }));
      else if (request.headers.authorization !== 'Bearer opened')
        response
          .writeHead(401, { 'www-authenticate': `Bearer realm="${registry.url}/token",service="s"` })
          .end();
      else return false;
      return true;
    };
    await images.push({ reference: `${registry.host}/private:1` });
    expect(new Set(seen)).toEqual(new Set([registry.host]));
    expect(decodeURIComponent(asked('GET /token')[0] ?? '')).toContain(
      'scope=repository:private:pull,push',
    );
  });

  test('that is rejected says by whom, and creates no tag', async () => {
    await make(`${registry.host}/no:1`);
    registry.fault = (request, response) => {
      if (request.method !== 'POST') return false;
      response.writeHead(403).end('{"errors":[{"code":"DENIED"}]}');
      return true;
    };
    expect(await codeOf(images.push({ reference: `${registry.host}/no:1` }))).toBe('ENGINE_PUSH_DENIED');
    expect(registry.manifests.size).toBe(0);
    expect(await codeOf(images.push({ reference: `${registry.host}/none:1` }))).toBe(
      'ENGINE_IMAGE_MISSING',
    );
    expect(
      await codeOf(images.push({ reference: `${registry.host}/no@sha256:${'a'.repeat(64)}` })),
    ).toBe('ENGINE_IMAGE_NAME');
  });

  test.for([401, 403])('without a login requests one, also if there is a token (%i)', async (status) => {
    await make(`${registry.host}/team/no:1`);
    registry.fault = (request, response) => {
      if ((request.url ?? '').startsWith('/token'))
        response.writeHead(200).end(JSON.stringify({ token: 'anonymous' }));
      else if (request.headers.authorization === undefined || request.method !== 'GET')
        response
          .writeHead(request.headers.authorization === undefined ? 401 : status, {
            'www-authenticate': `Bearer realm="${registry.url}/token",service="s"`,
          })
          .end();
      else return false;
      return true;
    };
    await expect(images.push({ reference: `${registry.host}/team/no:1` })).rejects.toMatchObject({
      code: 'ENGINE_PUSH_DENIED',
      message: expect.stringContaining('does not allow pushing to team/no without a login'),
    });
  });

  test('that is cancelled ends, and stops compressing', async () => {
    await make(`${registry.host}/stop:1`, randomBytes(30_000_000));
    const stop = new AbortController();
    const work = images.push({
      reference: `${registry.host}/stop:1`,
      signal: stop.signal,
      onProgress: () => stop.abort(),
    });
    expect(await codeOf(work)).toBe('ENGINE_PUSH_CANCELLED');
  });
});

test('a layer can be pushed after the image that it came from was removed', async () => {
  const layer = makeTar([{ name: 'shared', content: 's' }]);
  addImage(registry, 'one', 'latest', [layer]);
  // The second image contains the same layer with another compression: it exists, so it is not downloaded.
  addImage(registry, 'two', 'latest', [layer], { pack: (tar) => tar, config: { Cmd: ['two'] } });
  await images.pull({ reference: `${registry.host}/one` });
  const two = await images.pull({ reference: `${registry.host}/two` });
  await images.remove(`${registry.host}/one`, { force: false });
  await images.tag(two.id, `${registry.host}/three`);
  await images.push({ reference: `${registry.host}/three` });
  expect(registry.manifests.has('three:latest')).toBe(true);
});
