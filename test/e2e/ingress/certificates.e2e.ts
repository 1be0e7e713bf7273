import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { dayMs, hostCertificate } from '../../fakes/host-certificates.ts';
import { admit } from '../../lab/admit.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { type Pebble, startPebble } from '../../lab/pebble.ts';
import { visit } from '../../lab/visit.ts';
import { eventually } from '../product/world.ts';
import { needDebian } from '../programs.ts';

// The last machine has pebble. It is a laptop at first, then the worker of three managers.
// The tests build on each other.
let lab: Lab;
let pebble: Pebble;
let last: Machine;
const patiently = { timeout: 90_000, interval: 250 };

beforeAll(async () => {
  await needDebian('pebble=pebble');
  lab = await openLab({ nodes: 4, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  last = lab.machines[3];
  pebble = await startPebble(lab, last);
  for (const host of ['shop.test', 'early.test', 'late.test']) pebble.resolve(host, last.address);
}, 180_000);
afterAll(() => lab.close());

function up(machine: Machine, routes: readonly string[], more = '') {
  const input = `
services:
  web:
    image: busybox
    command: [sh, -c, "echo hello > /tmp/index.html; exec httpd -f -p 3000 -h /tmp"]
    stop_grace_period: 0s
    x-ingress: [${routes.map((one) => `{port: 3000, ${one}}`).join(', ')}]
${more}`;
  return machine.run(['compose', '-p', 'shop', '-f', '-', 'up', '-d'], { input });
}

function saved(name: string, text: string): string {
  writeFileSync(join(last.dir, name), text);
  return join(last.dir, name);
}

const internalRoot = async (machine: Machine) =>
  saved('internal.pem', await machine.ok(['ingress', 'root']));
const why = (machine: Machine) => machine.ok(['why', 'web']);

/** The files on its disk that have a key which its proxy has. */
function keysOnDisk(machine: Machine): string {
  const lines = machine.shell(
    `cat ${machine.dir}/run/ingress/certificates/* | grep -A2 'BEGIN PRIVATE KEY'`,
  );
  const parts = lines.split('\n').filter((_, index) => index % 4 === 2);
  expect(parts.length).toBeGreaterThan(0);
  return machine.shell(
    `grep -rlaF ${parts.map((one) => `-e '${one}'`).join(' ')} ${machine.dir}/root || true`,
  );
}

describe('on a laptop', () => {
  test('a name below .localhost has a certificate of the internal CA, and its key is not on the disk', async () => {
    expect((await last.run(['ingress', 'root'])).stderr).toContain('there is no internal CA yet');
    expect(await up(last, ['host: shop.localhost', 'host: wiki.test, tls: internal'])).toMatchObject({
      code: 0,
    });
    const root = await internalRoot(last);
    for (const host of ['shop.localhost', 'wiki.test'])
      await expect.poll(() => visit(last, host, root), patiently).toMatchObject({ page: 'hello' });
    const before = await visit(last, 'shop.localhost', root);
    expect(await why(last)).toContain(
      'shop.localhost has a certificate from the internal CA that expires',
    );
    expect(await last.ok(['ingress', 'ls'])).toMatch(/shop\.localhost.* internal, expires in 89 days/);
    // A backup has the keys in plain text, which also shows that the search finds them.
    const backup = join(last.dir, 'root', 'backup');
    await last.ok(['store', 'backup', backup]);
    expect(keysOnDisk(last)).toBe(`${backup}\n`);
    rmSync(backup);
    last.signalDaemon('SIGKILL');
    expect(await visit(last, 'shop.localhost', root)).toEqual(before);
    await last.ok(['ingress', 'renew', 'wiki.test']);
    await expect.poll(() => visit(last, 'shop.localhost', root), patiently).toEqual(before);
    expect(pebble.issued()).toEqual([]);
  }, 180_000);

  test('a certificate in a secret is checked first, served, and replaced without a new container', async () => {
    const withSecret = (pem: string) =>
      up(last, ['host: own.test, tls: site'], `secrets: {site: {file: ${saved('site.pem', pem)}}}`);
    const [first, second] = [hostCertificate('own.test'), hostCertificate('own.test')];
    const containers = await last.ok(['ps', '-q']);
    for (const [pem, reason] of [
      [first.certificate + second.key, 'does not belong to its certificate'],
      [hostCertificate('other.test').pem, 'does not cover own.test'],
      [hostCertificate('own.test', Date.now() - 100 * dayMs).pem, 'expired on'],
    ] as const)
      expect(await withSecret(pem)).toMatchObject({ code: 1, stderr: expect.stringContaining(reason) });
    expect(await why(last)).not.toContain('own.test');
    for (const { pem, root } of [first, second]) {
      expect(await withSecret(pem)).toMatchObject({ code: 0 });
      const rootFile = saved('own-root.pem', root);
      await expect
        .poll(() => visit(last, 'own.test', rootFile), patiently)
        .toMatchObject({ page: 'hello' });
    }
    expect(await last.ok(['ps', '-q'])).toBe(containers);
    expect((await last.run(['exec', containers.trim(), 'ls', '/run/secrets/site'])).code).not.toBe(0);
    expect(keysOnDisk(last)).toBe('');
    await last.ok(['compose', '-p', 'shop', 'down']);
  }, 180_000);
});

describe('in a cluster', () => {
  const hosts: string[] = [];
  const first = () => lab.machines[0];
  const add = (host: string, from = first()) => {
    hosts.push(host);
    return up(
      from,
      hosts.map((one) => `host: ${one}`),
    );
  };

  async function expectEverywhere(host: string, serial: string | undefined): Promise<void> {
    for (const machine of lab.machines)
      await expect
        .poll(() => visit(machine, host, pebble.rootFile), patiently)
        .toEqual({ page: 'hello', serial: BigInt(`0x${serial}`) });
  }

  async function leader(): Promise<Machine> {
    const managers = async () =>
      (await first().run(['node', 'ls', '--format', '{{.Hostname}} {{.ManagerStatus}}'])).stdout;
    await expect
      .poll(async () => (await managers()).match(/Leader|Reachable/g)?.length, patiently)
      .toBe(3);
    const rows = await managers();
    return lab.machines.find((one) => rows.includes(`${one.name} Leader`)) ?? leader();
  }

  beforeAll(async () => {
    await first().ok(['swarm', 'init']);
    for (const one of lab.machines.slice(1))
      await admit(first(), one, one === last ? 'worker' : 'manager');
    const voters = async () =>
      (await first().ok(['store', 'members', '--format', 'json'])).split('"voter"').length - 1;
    await eventually(voters, (count) => count === 3, 90_000);
  }, 180_000);

  test('one certificate is ordered, validated through a worker, and served by all nodes', async () => {
    expect(await add('shop.test')).toMatchObject({ code: 0 });
    await expect.poll(() => why(first()), patiently).toContain('shop.test has a certificate from ACME');
    await expectEverywhere('shop.test', pebble.issued()[0]);
    expect(pebble.issued()).toHaveLength(1);
    for (const machine of lab.machines) {
      expect(keysOnDisk(machine)).toBe('');
      await expect.poll(() => machine.shell('pgrep -fc "[a]cme-worker" || true'), patiently).toBe('0\n');
    }
  }, 240_000);

  test('a failed order is explained, the host is served meanwhile, and `ingress renew` tries again', async () => {
    await add('new.test');
    await expect.poll(() => why(first()), patiently).toMatch(/fix: point the DNS records of new\.test/);
    expect(await first().run(['ingress', 'ls'])).toMatchObject({
      stdout: expect.stringMatching(/new\.test.* acme, failed\n.*shop\.test.* acme, expires in 89 days/),
      stderr: expect.stringMatching(
        /new\.test: the (order has failed|name does not lead) .*flotilla domain renew new\.test/,
      ),
    });
    expect(await visit(last, 'new.test', await internalRoot(first()))).toMatchObject({ page: 'hello' });
    const renew = ['ingress', 'renew', 'new.test'];
    expect(await first().run(renew)).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('the order has failed'),
    });
    pebble.resolve('new.test', first().address);
    // Pebble reads the file of hosts again every five seconds.
    await expect
      .poll(async () => (await lab.machines[1].run(renew)).code, { ...patiently, interval: 2000 })
      .toBe(0);
    await expectEverywhere('new.test', pebble.issued().at(-1));
  }, 240_000);

  test.for([
    ['before the validation', '/chalZ/', 'early.test'],
    ['after the CA has issued the certificate', '/certZ/', 'late.test'],
  ] as const)(
    'when the leader is lost %s, the next one continues its order',
    { timeout: 300_000 },
    async ([, path, host]) => {
      const [lost, before] = [await leader(), pebble.issued().length];
      const other = lab.machines.find((one) => one !== lost) ?? last;
      await Promise.all([pebble.holdOnce(path), add(host, other)]);
      const orders = pebble.orders();
      expect(orders).toBeGreaterThan(before);
      await lost.powerOff();
      await expect
        .poll(async () => (await visit(last, host, pebble.rootFile)).serial, patiently)
        .toBeDefined();
      // Its keys were only in memory.
      await lost.powerOn();
      await lost.ok(['info']);
      await expectEverywhere(host, pebble.issued()[before]);
      expect([pebble.issued().length, pebble.orders()]).toEqual([before + 1, orders]);
    },
  );

  test('a certificate is renewed by itself when half of a short lifetime has passed', async () => {
    await leader();
    await pebble.restart({ lifetimeSeconds: 16 });
    const before = pebble.issued().length;
    await first().ok(['ingress', 'renew', 'shop.test']);
    const renewals = () =>
      pebble
        .issued()
        .slice(before + 1)
        .map((one) => BigInt(`0x${one}`));
    for (const machine of lab.machines)
      await expect
        .poll(
          async () =>
            renewals().includes((await visit(machine, 'shop.test', pebble.rootFile)).serial ?? 0n),
          patiently,
        )
        .toBe(true);
  }, 240_000);
});
