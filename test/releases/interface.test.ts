import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { apiSchema } from '../../build/api-pages.ts';
import { commandTree } from '../../src/cli/run.ts';
import { parseConfig } from '../../src/daemon/config.ts';
import { root, sourceFiles } from '../tidy/rooms.ts';
import { add, addApi, addCommand, breaksOf, formatNames, type Names, parseNames } from './interface.ts';

// released.txt has the routes, commands, flags and variables of all releases, and settings.json their settings.
// For a release, `RELEASE=write vitest run test/releases` adds to the first; add new settings to the second by hand.
const record = join(import.meta.dirname, 'released.txt');
const read = (path: string): string => readFileSync(join(root, path), 'utf8');

async function presentNames(): Promise<Names> {
  const names: Names = new Map();
  addApi(names, JSON.parse(apiSchema()));
  addCommand(names, 'flotilla', await commandTree());
  const code = new Set(
    [read('bin/flotilla'), ...sourceFiles().map((file) => file.text)]
      .join()
      .match(/(?<=['$])[A-Z]+_[A-Z_]+/g),
  );
  const documented = read('docs/configuration.md').match(/(?<=`)[A-Z]+_[A-Z_]+(?=`)/g) ?? [];
  add(
    names,
    'variables',
    documented.filter((name) => code.has(name)),
  );
  return names;
}

/** The API does not declare these. test/server/first-release.test.ts shows that the daemon accepts them. */
const translated = parseNames(`
GET /v1/store:
POST /v1/containers/{}/exec: options
POST /v1/projects/{}/down body: disabledServices
POST /v1/projects/{}/restart body: timeoutMs wait
POST /v1/projects/{}/start body: graceMs noDeps
POST /v1/projects/{}/stop body: noDeps timeoutMs wait
`);

test('every released route, parameter, key, command, flag and variable still exists', async () => {
  const released = parseNames(readFileSync(record, 'utf8'));
  const present = await presentNames();
  for (const [subject, names] of translated) add(present, subject, names);
  expect(released.size).toBeGreaterThan(500);
  expect(breaksOf(released, present)).toEqual([]);
  if (process.env['RELEASE'] !== 'write') return;
  for (const [subject, names] of present) add(released, subject, names);
  writeFileSync(record, formatNames(released));
});

test('every released setting still takes effect', () => {
  const config = parseConfig(read('test/releases/settings.json'), 'settings.json');
  expect(config).toMatchObject({
    registries: {
      mirrors: { 'docker.io': ['https://mirror.example.com'] },
      insecure: ['registry.example.com:5000'],
    },
    proxies: { noProxy: '.example.com' },
    addressPools: [{ prefixLength: 26 }],
    buildCacheBytesMax: 3 * 1024 ** 3,
    logLevel: 'warn',
    ipForwardNoDrop: true,
    dockerSocket: 'flotilla',
    keepImages: true,
    acme: {
      directory: 'https://ca.example.com/directory',
      email: 'ops@example.com',
      rootFile: '/etc/flotilla/ca.pem',
      resolvers: ['192.0.2.53:53'],
    },
    metrics: { host: '192.0.2.1', port: 9381 },
    webhookListen: { host: '', port: 7390 },
    ingress: {
      address: '192.0.2.1',
      httpPort: 8080,
      httpsPort: 8443,
      trustedProxies: ['198.51.100.0/24'],
      proxyProtocolFrom: ['203.0.113.0/24'],
      syslog: '192.0.2.2:514',
    },
    ui: {
      port: 7379,
      network: {
        origin: 'https://ops.example.com:9443',
        host: '',
        port: 9444,
        certificateFile: '/etc/flotilla/ui.pem',
        keyFile: '/etc/flotilla/ui.key',
        oidc: {
          issuer: 'https://id.example.com',
          clientId: 'flotilla',
          clientSecretFile: '/etc/flotilla/oidc-secret',
          scopes: ['openid', 'email'],
          emails: { 'ann@example.com': 'admin', '@example.com': 'viewer' },
          groupsClaim: 'roles',
          groups: { ops: 'admin', old: 'change', shop: { role: 'deployer', projects: ['shop'] } },
        },
      },
    },
  });
  expect(config.proxies.httpProxy?.reveal()).toBe('http://plain.example.com:3128');
  expect(config.proxies.httpsProxy?.reveal()).toBe('http://tls.example.com:3128');
});

test('an OpenID provider needs neither a URL of the UI nor groups', () => {
  const oidc = {
    issuer: 'https://id.example.com',
    clientId: 'flotilla',
    emails: { '@example.com': 'viewer' },
  };
  expect(parseConfig(JSON.stringify({ ui: { oidc } }), 'settings.json').ui).toMatchObject({ oidc });
});

test.for([
  { change: 'nothing', present: 'up: --pull= -d,--detach\nbody: a! b', breaks: [] },
  { change: 'additions', present: 'up: --pull= -d,--detach -y\nbody: a b c\nnew: d!', breaks: [] },
  { change: 'a removed command', present: 'body: a! b', breaks: ['up is gone'] },
  {
    change: 'changed flags',
    present: 'up: --pull -D,--detach\nbody: a! b',
    breaks: ['up: --pull= is gone', 'up: -d,--detach is gone'],
  },
  {
    change: 'required keys',
    present: 'up: --pull= -d,--detach\nbody: a! b! c!',
    breaks: ['body: b is required', 'body: c is required'],
  },
])('the comparison judges $change', ({ present, breaks }) => {
  expect(breaksOf(parseNames('up: --pull= -d,--detach\nbody: a! b'), parseNames(present))).toEqual(
    breaks,
  );
});
