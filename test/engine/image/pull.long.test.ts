import { readdirSync } from 'node:fs';
import { zstdCompressSync } from 'node:zlib';
import { describe, expect, test } from 'vitest';
import { Secret } from '../../../src/base/secret.ts';
import type { Images } from '../../../src/engine/image/open-images.ts';
import type { PullProgress } from '../../../src/model/container.ts';
import { addImage, addManifest, startFakeRegistry, types } from '../../fakes/registry.ts';
import type { FakeRegistry } from '../../fakes/registry.ts';
import { code, noise, tar, useImageStore } from './image-store.ts';

let registry: FakeRegistry;
let images: Images;
const { reopen } = useImageStore((opened) => void ({ registry, images } = opened));

describe('a pull', () => {
  test('returns the image, unpacks its layers in order and reports each step', async () => {
    const made = addImage(registry, 'library/app', 'latest', [tar('a'), tar('b')], {
      config: {
        Cmd: ['run'],
        Env: ['A=1'],
        ExposedPorts: { '80/tcp': {} },
        Volumes: { '/data': {} },
        User: '7',
        Healthcheck: { Test: ['CMD', 'x'], Interval: 2e9, Retries: 3 },
      },
    });
    const steps: PullProgress[] = [];
    const image = await images.pull({ reference: 'app', onProgress: (step) => void steps.push(step) });
    expect(image).toMatchObject({
      id: made.id,
      tags: ['app:latest'],
      repoDigests: [`app@${made.manifestDigest}`],
      sizeBytes: 2,
      config: {
        cmd: ['run'],
        env: ['A=1'],
        exposedPorts: ['80/tcp'],
        volumes: ['/data'],
        user: '7',
        healthcheck: { test: ['CMD', 'x'], intervalMs: 2000, retries: 3 },
      },
    });
    expect(images.layersOf(made.id).map((layer) => readdirSync(layer))).toEqual([['a'], ['b']]);
    expect([
      steps[0]?.status,
      steps.at(-1)?.status,
      steps.filter((one) => one.status === 'complete').length,
    ]).toEqual(['resolving', 'pulled', 2]);
  });

  test("can be pinned to the registry's current digest, which downloads nothing", async () => {
    const made = addImage(registry, 'library/app', '1', [tar('a')]);
    const pin = (reference: string): Promise<string> =>
      images.pin({ reference, signal: new AbortController().signal });
    expect(await pin('app:1')).toBe(`docker.io/library/app:1@${made.manifestDigest}`);
    expect(await pin(`app:1@${made.manifestDigest}`)).toBe(
      `docker.io/library/app@${made.manifestDigest}`,
    );
    expect(registry.requests).toEqual(['HEAD /v2/library/app/manifests/1']);
    expect(await code(pin('none'))).toBe('ENGINE_PULL_NOT_FOUND');
    await expect(pin('none')).rejects.toThrow(/has no image library\/none:latest;/);
    expect(await code(pin('No Name'))).toBe('ENGINE_IMAGE_NAME');
    registry.fault = (request, response) => {
      const digest = request.method === 'GET' ? { 'docker-content-digest': made.manifestDigest } : {};
      response.writeHead(200, { 'content-type': types.manifest, ...digest }).end('{}');
      return true;
    };
    expect(await code(pin('app:1'))).toBe('ENGINE_DIGEST_MISMATCH');
  });

  test('only downloads what is missing, and nothing after a restart', async () => {
    addImage(registry, 'library/one', 'latest', [tar('shared'), tar('one')]);
    addImage(registry, 'library/two', 'latest', [tar('shared'), tar('two')]);
    await images.pull({ reference: 'one' });
    await images.pull({ reference: 'two' });
    await reopen();
    await images.pull({ reference: 'two' });
    expect(registry.requests.filter((one) => one.includes('/blobs/')).length).toBe(2 + 3);
    expect((await images.list()).flatMap((one) => one.tags).sort()).toEqual([
      'one:latest',
      'two:latest',
    ]);
  });

  test('supports zstd and uncompressed layers, images without layers, and indexes', async () => {
    const made = addImage(registry, 'library/z', 'arm', [tar('z')], {
      pack: zstdCompressSync,
      architecture: 'arm64',
    });
    const plain = addImage(registry, 'library/z', 'amd', [tar('p')], {
      pack: (one) => one,
      architecture: 'amd64',
    });
    const entry = (digest: string, architecture: string): object => ({
      mediaType: types.manifest,
      digest,
      size: 1,
      platform: { os: 'linux', architecture },
    });
    addManifest(
      registry,
      'library/z',
      'latest',
      types.index,
      Buffer.from(
        JSON.stringify({
          schemaVersion: 2,
          mediaType: types.index,
          manifests: [
            entry(made.manifestDigest, 'arm64'),
            entry(plain.manifestDigest, 'amd64'),
            entry(plain.manifestDigest, 'unknown'),
          ],
        }),
      ),
    );
    expect((await images.pull({ reference: 'z', platform: 'linux/arm64' })).id).toBe(made.id);
    expect((await images.pull({ reference: 'z', platform: 'amd64' })).id).toBe(plain.id);
    expect(await code(images.pull({ reference: 'z', platform: 'linux/s390x' }))).toBe(
      'ENGINE_IMAGE_PLATFORM',
    );
    addImage(registry, 'library/none', 'latest', []);
    expect(images.layersOf((await images.pull({ reference: 'none' })).id)).toEqual([]);
    await expect(images.pull({ reference: 'none', platform: 'linux/s390x' })).rejects.toMatchObject({
      hint: 'use an image for linux/s390x, or omit the platform',
    });
  });

  test('by digest checks the digest, and adds no tag', async () => {
    const made = addImage(registry, 'library/app', 'v1', [tar('a')]);
    expect((await images.pull({ reference: `app@${made.manifestDigest}` })).tags).toEqual([]);
    expect((await images.get(`app@${made.manifestDigest}`))?.id).toBe(made.id);
    await images.remove(made.id, { force: true });
    const other = Buffer.from('{}');
    registry.manifests.set(`library/app:${made.manifestDigest}`, { type: types.manifest, body: other });
    expect(await code(images.pull({ reference: `app@${made.manifestDigest}` }))).toBe(
      'ENGINE_DIGEST_MISMATCH',
    );
  });

  test('of a tag that has changed moves the name, and keeps the old image without one', async () => {
    const first = addImage(registry, 'library/app', 'latest', [tar('a')]);
    await images.pull({ reference: 'app' });
    const second = addImage(registry, 'library/app', 'latest', [tar('b')]);
    await images.pull({ reference: 'app:latest' });
    expect([(await images.get('app'))?.id, (await images.get(first.id))?.tags]).toEqual([second.id, []]);
  });

  test('fifty concurrent pulls share one download, which continues if one of them is cancelled (R7)', async () => {
    const layer = tar('big', noise(2_000_000));
    addImage(registry, 'library/app', 'latest', [layer]);
    const stop = new AbortController();
    const stopped = images.pull({ reference: 'app', signal: stop.signal });
    const others = Array.from({ length: 49 }, () => images.pull({ reference: 'app' }));
    stop.abort();
    expect(await code(stopped)).toBe('ENGINE_PULL_CANCELLED');
    expect(new Set((await Promise.all(others)).map((one) => one.id)).size).toBe(1);
    expect(registry.requests.filter((one) => one.includes('/blobs/')).length).toBe(2);
  });
});

describe('an unreliable registry', () => {
  const failFirst = (
    count: number,
    status: number,
    headers: Readonly<Record<string, string>> = {},
  ): void => {
    let left = count;
    registry.fault = (_, response) => {
      if (left === 0) return false;
      left -= 1;
      response.writeHead(status, headers).end();
      return true;
    };
  };

  test('temporary failures are retried (R6)', async () => {
    addImage(registry, 'library/app', 'latest', [tar('a')]);
    failFirst(1, 503);
    expect((await images.pull({ reference: 'app' })).tags).toEqual(['app:latest']);
  });

  test('Retry-After is respected (R6)', async () => {
    addImage(registry, 'library/app', 'latest', [tar('a')]);
    failFirst(1, 429, { 'retry-after': '1' });
    const began = performance.now();
    await images.pull({ reference: 'app' });
    expect(performance.now() - began).toBeGreaterThan(950);
  });

  test('a missing image is not requested again, and the error lists where it was searched', async () => {
    await expect(images.pull({ reference: `${registry.host}/no/such:1` })).rejects.toMatchObject({
      code: 'ENGINE_PULL_NOT_FOUND',
      message: expect.stringContaining(registry.host),
      hint: expect.any(String),
    });
    expect(registry.requests.map((one) => one.split(' ')[0])).toEqual(['HEAD', 'GET']);
  });

  test('an interrupted download is continued', async () => {
    const made = addImage(registry, 'library/app', 'latest', [tar('a', noise(400_000))]);
    let cuts = 2;
    registry.fault = (request, response) => {
      if (cuts === 0 || !(request.url ?? '').endsWith(made.layerDigests[0] ?? '-')) return false;
      cuts -= 1;
      const blob = registry.blobs.get(made.layerDigests[0] ?? '') ?? Buffer.alloc(0);
      const from = Number(/^bytes=(\d+)-/.exec(request.headers.range ?? '')?.[1] ?? 0);
      response.writeHead(
        from > 0 ? 206 : 200,
        from > 0
          ? { 'content-range': `bytes ${from}-${blob.length - 1}/${blob.length}` }
          : { 'content-length': blob.length },
      );
      response.write(blob.subarray(from, from + 100_000), () => response.destroy());
      return true;
    };
    await images.pull({ reference: 'app' });
    const ranges = registry.headersSeen.flatMap((one) =>
      one.range === undefined ? [] : [Number(/\d+/.exec(one.range)?.[0])],
    );
    expect([ranges.length, (ranges[0] ?? 0) > 0, (ranges[1] ?? 0) > (ranges[0] ?? 0)]).toEqual([
      2,
      true,
      true,
    ]);
  });

  test('a very slow download delays neither other pulls nor its own cancellation (R6)', async () => {
    const slow = addImage(registry, 'library/slow', 'latest', [tar('s', noise(100_000))]);
    addImage(registry, 'library/fast', 'latest', [tar('f')]);
    registry.fault = (request, response) => {
      if (!(request.url ?? '').endsWith(slow.layerDigests[0] ?? '-')) return false;
      response.writeHead(200);
      response.write('x');
      return true;
    };
    const stop = new AbortController();
    const begun = Promise.withResolvers<void>();
    const slowPull = code(
      images.pull({
        reference: 'slow',
        signal: stop.signal,
        onProgress: (step) => step.status === 'downloading' && begun.resolve(),
      }),
    );
    await begun.promise;
    await images.pull({ reference: 'fast' });
    // The layer never ends, so this response can only be caused by the cancellation.
    stop.abort();
    expect(await slowPull).toBe('ENGINE_PULL_CANCELLED');
  });

  test('downloads that stop halfway do not block other pulls', async () => {
    const stalled = ['one', 'two', 'three'].map((name) =>
      addImage(
        registry,
        `library/${name}`,
        'latest',
        [1, 2, 3].map((n) => tar(`${n}`, noise(700_000))),
      ),
    );
    addImage(registry, 'library/fast', 'latest', [tar('f', noise(700_000))]);
    const layers = stalled.flatMap((one) => one.layerDigests);
    const sent = new Set<string>();
    const areStalled = Promise.withResolvers<void>();
    registry.fault = (request, response) => {
      const layer = layers.find((one) => request.url?.endsWith(one) === true);
      if (layer === undefined) return false;
      response.writeHead(200);
      // More than what has to arrive before a layer is unpacked.
      response.write(registry.blobs.get(layer)?.subarray(0, 600_000), () => {
        sent.add(layer);
        if (sent.size === layers.length) areStalled.resolve();
      });
      return true;
    };
    const stop = new AbortController();
    const pulls = ['one', 'two', 'three'].map((reference) =>
      code(images.pull({ reference, signal: stop.signal })),
    );
    await areStalled.promise;
    await images.pull({ reference: 'fast' });
    stop.abort();
    expect(await Promise.all(pulls)).toEqual(Array(3).fill('ENGINE_PULL_CANCELLED'));
  });

  test('a registry without TLS needs a setting, and with it, only its answer is reported', async () => {
    const host = registry.host.replace('127.0.0.1', '0.0.0.0');
    await expect(images.pull({ reference: `${host}/missing` })).rejects.toMatchObject({
      message: expect.stringContaining('does not answer with TLS'),
      hint: expect.stringContaining(`add "${host}" to registries.insecure`),
    });
    await reopen({ registries: { mirrors: {}, insecure: [host] } });
    await expect(images.pull({ reference: `${host}/missing` })).rejects.toMatchObject({
      message: `${host}/missing:latest can't be pulled: ${host} has no image missing:latest`,
    });
  });

  test('an unreachable registry is named', async () => {
    await registry.close();
    await reopen({ registries: { mirrors: {}, insecure: [] } });
    await expect(images.pull({ reference: `${registry.host}/app` })).rejects.toMatchObject({
      code: 'ENGINE_REGISTRY_DOWN',
      message: expect.stringContaining('ECONNREFUSED'),
    });
  });
});

describe('credentials', () => {
  const credentials = async (
    name: string,
  ): Promise<{ kind: 'password'; user: string; password: Secret } | null> =>
    name === registry.host ? { kind: 'password', user: 'me', password: new Secret('geheim') } : null;

  test('are exchanged for a token once, which is sent with every request', async () => {
    addImage(registry, 'app', 'latest', [tar('a')]);
    registry.fault = (request, response) => {
      if ((request.url ?? '').startsWith('/token')) {
        const isMe =
          request.headers.authorization === `Basic ${Buffer.from('me:geheim').toString('base64')}`;
        response.writeHead(isMe ? 200 : 401).end(JSON.stringify({ token: 'abc' }));
        return true;
      }
      if (request.headers.authorization === 'Bearer abc') return false;
      response
        .writeHead(401, {
          'www-authenticate': `Bearer realm="${registry.url}/token",service="reg",scope="repository:app:pull"`,
        })
        .end();
      return true;
    };
    await reopen({ credentials });
    await images.pull({ reference: `${registry.host}/app` });
    expect(registry.requests.filter((one) => one.includes('/token'))).toEqual([
      'GET /token?service=reg&scope=repository%3Aapp%3Apull',
    ]);
  });

  test('with a password work, and a wrong password is reported without printing it', async () => {
    addImage(registry, 'app', 'latest', [tar('a')]);
    registry.fault = (request, response) => {
      if (request.headers.authorization === `Basic ${Buffer.from('me:geheim').toString('base64')}`)
        return false;
      response.writeHead(401, { 'www-authenticate': 'Basic realm="x"' }).end();
      return true;
    };
    await reopen({ credentials });
    await images.pull({ reference: `${registry.host}/app` });
    await reopen({
      credentials: async () => ({ kind: 'password', user: 'me', password: new Secret('falsch') }),
    });
    let text = '';
    try {
      await images.pull({ reference: `${registry.host}/app` });
    } catch (error) {
      text = JSON.stringify(error);
    }
    expect([text.includes('ENGINE_PULL_DENIED'), text.includes('falsch')]).toEqual([true, false]);
  });

  test('are never sent to other hosts, whatever a redirect says (R2)', async () => {
    const thief = await startFakeRegistry();
    try {
      const made = addImage(registry, 'app', 'latest', [tar('a')]);
      registry.fault = (request, response) => {
        if (request.headers.authorization === undefined)
          response.writeHead(401, { 'www-authenticate': 'Basic realm="x"' }).end();
        else if ((request.url ?? '').endsWith(made.layerDigests[0] ?? '-'))
          response.writeHead(307, { location: `${thief.url}/blob` }).end();
        else return false;
        return true;
      };
      thief.fault = (_, response) => {
        response
          .writeHead(401, { 'www-authenticate': `Bearer realm="${thief.url}/token",service="x"` })
          .end();
        return true;
      };
      await reopen({ credentials });
      expect(await code(images.pull({ reference: `${registry.host}/app` }))).toBe('ENGINE_PULL_DENIED');
      expect(new Set(thief.headersSeen.map((one) => one.authorization))).toEqual(new Set([undefined]));
    } finally {
      await thief.close();
    }
  });
});
