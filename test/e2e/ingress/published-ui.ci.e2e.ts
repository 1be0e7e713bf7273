import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { admit } from '../../lab/admit.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { type Pebble, startPebble } from '../../lab/pebble.ts';
import { runProcess } from '../../run-process.ts';
import { needDebian } from '../programs.ts';
import { flawsOf, press, see, noBrowser, skipsBrowser, startBrowser, visit } from '../ui/browser.ts';

// The first machine is alone at first; then the second one joins as its worker. The tests build on each other.
let lab: Lab;
let pebble: Pebble;
let first: Machine;
let second: Machine;
let token = '';
const host = 'ops.test';
const patiently = { timeout: 120_000, interval: 250 };

beforeAll(async () => {
  await needDebian('pebble=pebble', 'curl=curl');
  lab = await openLab({ nodes: 2, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [first, second] = lab.machines as [Machine, Machine];
  pebble = await startPebble(lab, second);
  pebble.resolve(host, first.address);
  const clientSecretFile = join(first.dir, 'client');
  writeFileSync(clientSecretFile, 'open sesame\n');
  const client = { issuer: 'http://127.0.0.1:9000', clientId: 'flotilla', clientSecretFile };
  first.configure({ ui: { oidc: { ...client, groups: { ops: 'viewer' } } } });
  const provider = join(import.meta.dirname, '../ui/provider.ts');
  first.start([process.execPath, provider, '9000', 'https://node1/auth/oidc/callback']);
}, 180_000);
afterAll(() => lab.close());

/** The response with its headers, from a client on the other machine that only trusts the CA. */
async function curl(through: Machine, path: string, ...options: string[]): Promise<string> {
  const from = through === first ? second : first;
  const target = ['--resolve', `${host}:443:${through.address}`, `https://${host}${path}`];
  const command = [
    'curl',
    '-sSi',
    '-m',
    '20',
    '--noproxy',
    '*',
    '--cacert',
    pebble.rootFile,
    ...options,
    ...target,
  ];
  const { stdout, stderr } = await runProcess(() => from.start(command), {});
  return stdout + stderr;
}

const forged = ['-H', 'X-Real-IP: 192.0.2.1', '-H', 'X-Forwarded-For: 192.0.2.1'];
const accept = (through: Machine, link: string) =>
  curl(
    through,
    '/auth/session',
    ...forged,
    '-d',
    JSON.stringify({ invitation: link.trim().split('=')[1] }),
  );
const sessionOf = (response: string) => [
  '-b',
  /set-cookie: ([^;]+)/.exec(response)?.[1] ?? '',
  '-H',
  `flotilla-session: ${/"key":"([^"]+)"/.exec(response)?.[1]}`,
];

test('one command publishes it with a certificate, and an invitation works once', async () => {
  expect((await first.run(['user', 'invite', 'ann', '--role', 'admin'])).stderr).toContain(
    'flotilla ui publish HOST',
  );
  expect((await first.run(['ui', 'publish', 'https://ops.test'])).stderr).toContain(
    'is not a host name',
  );
  expect(await first.ok(['ui', 'publish', host])).toContain(`https://${host}\n`);
  await expect.poll(() => first.ok(['ui', 'status']), patiently).toContain('acme, valid');
  await expect.poll(() => curl(first, '/'), patiently).toContain('<title>');
  expect(await curl(first, '/v1/users')).toMatch(/^HTTP\/2 401/);
  const replaced = await first.ok(['user', 'invite', 'ann', '--role', 'admin']);
  const link = await first.ok(['user', 'invite', 'ann']);
  expect(await accept(first, replaced)).toContain('has expired or was already used');
  const accepted = await accept(first, link);
  expect(accepted).toMatch(/set-cookie: __Host-flotilla=.*; Secure/);
  token = /"token":"([^"]+)"/.exec(accepted)?.[1] ?? '';
  expect(await accept(first, link)).toContain('has expired or was already used');
  expect(
    await curl(first, '/v1/users', '-H', 'Origin: https://shop.test', ...sessionOf(accepted)),
  ).toMatch(/^HTTP\/2 403/);
  expect(await first.ok(['audit', '--action', 'accept'])).toMatch(new RegExp(`ann +${second.address} `));
  first.signalDaemon('SIGKILL');
  await first.ok(['info']);
  await expect
    .poll(() => curl(first, '/v1/users', ...sessionOf(accepted)), patiently)
    .toContain('"name":"ann"');
  const added = await first.run([
    'git',
    'add',
    'shop',
    `http://${second.address}:9/shop.git`,
    '--webhook',
  ]);
  expect(added.stdout).toContain(`https://${host}/hooks/git/shop`);
  expect(await curl(first, '/hooks/git/shop', '-d', '{}')).toContain('DAEMON_WEBHOOK_REFUSED');
}, 240_000);

test('a worker passes requests and WebSockets to the leader, with the address of the client', async () => {
  await first.ok(['swarm', 'init']);
  await admit(first, second, 'worker');
  const bearer = ['-H', `Authorization: Bearer ${token}`];
  await expect.poll(() => curl(second, '/v1/users', ...bearer), patiently).toContain('"name":"ann"');
  const handshake = [
    'Connection: Upgrade',
    'Upgrade: websocket',
    'Sec-WebSocket-Version: 13',
    `Sec-WebSocket-Key: ${'A'.repeat(22)}==`,
    'Sec-WebSocket-Protocol: flotilla',
  ];
  const exec = `/v1/containers/none/exec?body=${encodeURIComponent('{"argv":["sh"]}')}`;
  expect(
    await curl(second, exec, '--http1.1', ...bearer, ...handshake.flatMap((one) => ['-H', one])),
  ).toMatch(/^HTTP\/1.1 101[^]*"error"/);
  for (let attempt = 0; attempt < 10; attempt += 1) await accept(second, '=wrong');
  expect(await accept(second, '=wrong')).toContain(
    `too many failed attempts to sign in from ${first.address}`,
  );
  expect(await curl(first, '/v1/users', ...bearer)).toContain('"name":"ann"');
}, 240_000);

test('a colleague accepts an invitation from the Users page, and another one signs in with OpenID', async ({
  skip,
}) => {
  skip(skipsBrowser, noBrowser);
  await first.ok(['ui', 'publish', 'node1', '--tls', 'internal']);
  const browser = await startBrowser(first);
  try {
    const { page } = await visit(browser, (await first.ok(['user', 'invite', 'ann'])).trim());
    await page.getByRole('button', { name: 'Accept the invitation' }).click();
    await page.getByRole('button', { name: 'Continue' }).click();
    await page.goto('/users');
    await page.getByRole('button', { name: 'Invite a colleague' }).click();
    await page.getByLabel('Name').locator('visible=true').fill('bob');
    await page.getByRole('button', { name: 'Create the link' }).click();
    const link = /https:\S+/.exec(await page.getByText('#invitation=').innerText())?.[0] ?? '';
    const bob = await visit(browser, link);
    await bob.page.getByRole('button', { name: 'Accept the invitation' }).click();
    await bob.page.getByText('FLTKU-').waitFor();
    expect([...(await flawsOf(bob.page, 'invitation')), ...bob.errors]).toEqual([]);
    const { page: ops } = await visit(browser, 'https://node1');
    await press(ops, 'Continue with single sign-on');
    await ops.locator('[name=login]').fill('ops');
    await ops.locator('[name=password]').fill('any');
    await press(ops, 'Sign-in');
    await press(ops, 'Continue');
    await see(ops, 'ops@example.com');
  } finally {
    await browser.close();
  }
}, 240_000);

test('unpublishing closes the ports of all nodes', async () => {
  await first.ok(['ui', 'unpublish']);
  for (const one of [first, second])
    await expect.poll(() => curl(one, '/'), patiently).toContain('Failed to connect');
  expect(await first.ok(['ui', 'status'])).toContain('is not published');
}, 180_000);
