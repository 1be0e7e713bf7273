import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { Secret } from '../../../src/base/secret.ts';
import type { Images } from '../../../src/engine/image/open-images.ts';
import { openRegistryHttp } from '../../../src/engine/image/registry-http.ts';
import { profiles, startRegistryLike } from '../../fakes/registry-profiles.ts';
import { addImage, addIndex, startFakeRegistry } from '../../fakes/registry.ts';
import type { FakeRegistry } from '../../fakes/registry.ts';
import { code, useImageStore } from './image-store.ts';

let dir = '';
let registry: FakeRegistry;
let images: Images;
const { reopen } = useImageStore((opened) => void ({ dir, registry, images } = opened));
const { signal } = new AbortController();
const login = (user: string, password: string) => ({
  kind: 'password' as const,
  user,
  password: new Secret(password),
});
const answer = (method: string, status: number): void => {
  registry.fault = (request, response) =>
    request.method === method && response.writeHead(status).end().writableEnded;
};

test.for([
  [400, 'ENGINE_LOGIN_REFUSED'],
  [403, 'ENGINE_LOGIN_REFUSED'],
  [404, 'ENGINE_LOGIN_REFUSED'],
  [503, 'ENGINE_REGISTRY_DOWN'],
] as const)('a login fails if the answer is %i', async ([status, expected]) => {
  answer('GET', status);
  expect(await code(images.checkLogin(registry.host, login('me', 'x'), signal))).toBe(expected);
});

test.for([200, 400, 404, 405, 501])('a pull works if HEAD gets %i and no digest', async (status) => {
  const made = addImage(registry, 'app', 'latest', []);
  answer('HEAD', status);
  expect((await images.pull({ reference: `${registry.host}/app` })).id).toBe(made.id);
});

test('a push works if a PATCH gets 204 without a location', async () => {
  const made = addImage(registry, 'app', 'latest', []);
  await images.pull({ reference: `${registry.host}/app` });
  registry.blobs.clear();
  registry.patchStatus = 204;
  await images.push({ reference: `${registry.host}/app` });
  expect([...registry.blobs.keys()]).toEqual([made.id]);
});

test('entries of an index without a platform are chosen by their configuration, after all others', async () => {
  const of = (architecture: string, tag = architecture) =>
    addImage(registry, 'app', tag, [], { architecture, config: { Cmd: [tag] } });
  const [arm, labelled, s390x] = [of('arm64'), of('arm64', 'labelled'), of('s390x')];
  addIndex(registry, 'app', 'latest', [
    [arm, null],
    [s390x, null],
    [labelled, 'arm64'],
  ]);
  const pull = (platform: string) => images.pull({ reference: `${registry.host}/app`, platform });
  expect([(await pull('s390x')).id, (await pull('arm64')).id]).toEqual([s390x.id, labelled.id]);
  expect(await code(pull('ppc64le'))).toBe('ENGINE_IMAGE_PLATFORM');
});

test('an untagged pull leaves the tag where it is', async () => {
  const [one, two] = ['arm64', 's390x'].map((architecture) =>
    addImage(registry, 'app', architecture, [], { architecture }),
  );
  addIndex(registry, 'app', 'latest', [
    [one!, 'arm64'],
    [two!, 's390x'],
  ]);
  const reference = `${registry.host}/app`;
  await images.pull({ reference, platform: 'arm64' });
  expect(await images.pull({ reference, platform: 's390x', isUntagged: true })).toMatchObject({
    id: two?.id,
    tags: [],
  });
  expect((await images.get(reference))?.id).toBe(one?.id);
});

test('behind a gateway, a registry gets its own login for its own repository name', async () => {
  const real = await startRegistryLike(profiles.GHCR);
  onTestFinished(real.close);
  const made = addImage(real, 'owner/app', 'latest', []);
  registry.fault = (request, response) => {
    if (request.headers.authorization === undefined)
      response.writeHead(401, { 'www-authenticate': 'Basic realm="x"' });
    else
      response.writeHead(307, {
        location: `${real.url}${request.url?.replace('/short/', '/owner/app/')}`,
      });
    return response.end().writableEnded;
  };
  await reopen({
    credentials: async (host) =>
      host === real.host ? login('me', real.password) : login('gate', 'way'),
  });
  expect((await images.pull({ reference: `${registry.host}/short` })).id).toBe(made.id);
  expect(JSON.stringify(real.headersSeen)).not.toContain(btoa('gate:way'));
});

test('a token service that is busy is asked again, and one that is down is named', async () => {
  const real = await startRegistryLike(profiles.GitLab);
  onTestFinished(real.close);
  const reference = `${real.host}/${profiles.GitLab.repository}`;
  const made = addImage(real, profiles.GitLab.repository, 'latest', []);
  real.other.fault = (_, response) =>
    real.other.requests.length === 1 && response.writeHead(503).end().writableEnded;
  await reopen({ credentials: async () => login(profiles.GitLab.user, real.password) });
  expect((await images.pull({ reference })).id).toBe(made.id);
  await real.other.close();
  await expect(images.pull({ reference })).rejects.toThrow(
    `${real.other.url}, which the registry ${real.host} refers to, can't be reached`,
  );
});

test("a registry's TLS settings cover its token service and storage, and no other registry", async () => {
  const subject = [
    '-subj',
    '/CN=own',
    '-addext',
    'subjectAltName=IP:127.0.0.1',
    '-keyout',
    'key',
    '-out',
    'pem',
  ];
  execFileSync('openssl', ['req', '-x509', '-newkey', 'ed25519', '-nodes', ...subject], {
    cwd: dir,
    stdio: 'ignore',
  });
  const other = await startFakeRegistry({
    key: readFileSync(join(dir, 'key')),
    cert: readFileSync(join(dir, 'pem')),
  });
  onTestFinished(other.close);
  mkdirSync(join(dir, 'trusted.test'));
  copyFileSync(join(dir, 'pem'), join(dir, 'trusted.test', 'ca.crt'));
  const statusFor = async (host: string, checksCertificate: boolean): Promise<unknown> => {
    const http = openRegistryHttp(undefined, dir);
    onTestFinished(http.close);
    const endpoint = {
      base: new URL(`https://${host}`),
      isMirror: false,
      checksCertificate,
      credentialsOf: host,
      attemptsMax: 1,
    };
    return await code(
      http.send(endpoint, { method: 'HEAD', url: new URL('/v2/', other.url), headers: {}, signal }),
    );
  };
  expect(await statusFor('trusted.test', true)).toBe('no error');
  expect(await statusFor('insecure.test', false)).toBe('no error');
  expect(await statusFor('other.test', true)).toBe('DEPTH_ZERO_SELF_SIGNED_CERT');
});
