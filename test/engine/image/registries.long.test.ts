import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { Secret } from '../../../src/base/secret.ts';
import type { Images } from '../../../src/engine/image/open-images.ts';
import { profiles, startRegistryLike } from '../../fakes/registry-profiles.ts';
import type { ProfiledRegistry } from '../../fakes/registry-profiles.ts';
import { addImage, addIndex } from '../../fakes/registry.ts';
import { noise, openTestImages, tar } from './image-store.ts';

const { signal } = new AbortController();

describe.for(Object.entries(profiles))('a registry like %s', ([, profile]) => {
  const { repository, user } = profile;
  const login = (password: string) => ({
    kind: 'password' as const,
    user,
    password: new Secret(password),
  });
  let dir = '';
  let registry: ProfiledRegistry;
  let images: Images;
  let stored: string | null;
  let name = '';
  beforeEach(async () => {
    dir = mkdtempSync(join(tmpdir(), 'flotilla-registries-'));
    registry = await startRegistryLike(profile);
    stored = registry.password;
    name = `${registry.host}/${repository}`;
    images = await openTestImages(dir, {
      credentials: async (host) => (host === registry.host && stored !== null ? login(stored) : null),
    });
  });
  afterEach(async () => {
    await images.close();
    await registry.close();
    rmSync(dir, { recursive: true, force: true });
  });
  /** Pulls an image from another repository, which the account then can't read, and names it `name:1`. */
  const fromElsewhere = async (content: string | Uint8Array) => {
    const made = addImage(registry, 'other/base', 'latest', [tar('a', content)]);
    registry.rights.add('other/base:pull');
    await images.pull({ reference: `${registry.host}/other/base` });
    registry.rights.delete('other/base:pull');
    registry.blobs.clear();
    await images.tag(made.id, `${name}:1`);
    return made;
  };
  const refusal = (code: string, text: string) => ({ code, message: expect.stringContaining(text) });

  test('accepts the right password, and refuses another with its reason', async () => {
    await images.checkLogin(registry.host, login(registry.password), signal);
    await expect(images.checkLogin(registry.host, login('wrong'), signal)).rejects.toMatchObject(
      refusal('ENGINE_LOGIN_REFUSED', 'the password is wrong or too old'),
    );
  });

  test('serves an unchanged image without a GET of a manifest, also when the quota is used up', async () => {
    const made = addImage(registry, repository, 'one', []);
    const digest = addIndex(registry, repository, 'latest', [
      [made, process.arch === 'arm64' ? 'arm64' : 'amd64'],
    ]);
    await images.pull({ reference: name });
    registry.pullsLeft = 0;
    expect((await images.pull({ reference: name })).id).toBe(made.id);
    expect((await images.pull({ reference: `${name}@${digest}` })).id).toBe(made.id);
    expect(await images.pin({ reference: name, signal })).toBe(`${name}:latest@${digest}`);
    expect(registry.pullsLeft).toBe(0);
    registry.pullsLeft = 1;
    const next = addImage(registry, repository, 'latest', [], { config: { Cmd: ['next'] } });
    expect((await images.pull({ reference: name })).id).toBe(next.id);
  });

  test('gets a new login at once, and says why it refuses an old one or none', async () => {
    const made = addImage(registry, repository, 'latest', []);
    await images.pull({ reference: name });
    registry.password = 'second';
    await expect(images.pull({ reference: name })).rejects.toMatchObject(
      refusal('ENGINE_PULL_DENIED', 'the password is wrong or too old'),
    );
    stored = 'second';
    expect((await images.pull({ reference: name })).id).toBe(made.id);
    stored = null;
    await expect(images.pull({ reference: name })).rejects.toMatchObject(
      refusal('ENGINE_PULL_DENIED', 'requires a login'),
    );
  });

  test('takes a push although the mount is refused, the token expires and the upload is interrupted', async () => {
    const made = await fromElsewhere(noise(600_000));
    let isCut = false;
    registry.fault = (request) => {
      if (request.method !== 'PATCH' || isCut) return false;
      isCut = true;
      let seen = 0;
      request.on('data', (part: Buffer) => {
        seen += part.length;
        if (seen < 200_000) return;
        request.destroy();
        registry.tokens.clear();
      });
      return false;
    };
    expect((await images.push({ reference: `${name}:1` })).digest).toBe(made.manifestDigest);
    expect([...registry.blobs.keys()].sort()).toEqual([made.id, ...made.layerDigests].sort());
    expect(registry.headersSeen.some((one) => 'content-range' in one)).toBe(true);
    await images.remove(made.id, { force: true });
    expect((await images.pull({ reference: `${name}:1` })).id).toBe(made.id);
  });

  test('says why it refuses a push', async () => {
    const made = addImage(registry, repository, '1', []);
    await images.pull({ reference: `${name}:1` });
    registry.hasImmutableTags = true;
    await expect(images.push({ reference: `${name}:1` })).rejects.toMatchObject(
      refusal('ENGINE_PUSH_REFUSED', 'the tag is immutable'),
    );
    registry.rights.delete(`${repository}:push`);
    await images.tag(made.id, `${name}:2`);
    await expect(images.push({ reference: `${name}:2` })).rejects.toMatchObject(
      refusal('ENGINE_PUSH_DENIED', 'no permission'),
    );
  });
});
