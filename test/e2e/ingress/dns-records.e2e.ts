import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type DnsServer, startDnsServer } from '../../lab/dns-server.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { needDebian } from '../programs.ts';

let lab: Lab;
let [manager, worker, outside]: Machine[] = [];
let dns: DnsServer;
const stranger = '198.51.100.9';
const patiently = { timeout: 90_000, interval: 1_000 };

beforeAll(async () => {
  await needDebian('knotd=knot', 'nsupdate=bind9-dnsutils');
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [manager, worker, outside] = lab.machines;
  const records = [`www 3600 A ${manager.address}`, `www 3600 A ${stranger}`, 'old 3600 CNAME www'];
  dns = await startDnsServer(lab, outside, 'shop.test', records);
  await startSwarm([manager, worker]);
  const input = `
services:
  web:
    image: busybox
    command: [httpd, -f, -p, "3000"]
    stop_grace_period: 0s
    deploy: {placement: {constraints: [node.role==manager]}}
    x-ingress: [{host: www.shop.test, port: 3000, tls: internal}]`;
  await manager.ok(['compose', '-p', 'shop', '-f', '-', 'up', '--wait'], { input, timeoutMs: 120_000 });
}, 240_000);
afterAll(() => lab.close());

function keep(name: string, flags: string, input = readFileSync(dns.secretFile, 'utf8')) {
  const line = `ingress dns keep ${name} --provider rfc2136 --credentials - ${flags}`;
  return manager.run(line.trim().split(' '), { input });
}

/** `TTL ADDRESS` of each record, as Knot has them. */
function recordsOf(name: string): string[] {
  const lines = manager.shell(`dig +noall +answer @${outside.address} ${name} A`).trim().split('\n');
  return lines.map((line) => line.replace(/^\S+\s+(\d+)\s.*\s/, '$1 ')).sort();
}

test('a wrong key, an alias and a foreign zone are refused, and nothing changes unconfirmed', async () => {
  const wrongKey = readFileSync(dns.secretFile, 'utf8').replace(dns.key, btoa('wrong key'));
  const refused = [
    await keep('www.shop.test', '--yes', wrongKey),
    await keep('old.shop.test', '--yes'),
    await keep('www.other.test', '--yes'),
    await keep('www.shop.test', ''),
  ];
  expect(refused.map((one) => one.stderr)).toEqual([
    expect.stringMatching(/nsupdate has failed.*BADSIG[^]*check the key/),
    expect.stringContaining('keep www.shop.test instead'),
    expect.stringContaining('does not answer for www.other.test'),
    expect.stringContaining('add --yes'),
  ]);
  expect(recordsOf('www.shop.test')).toEqual([`3600 ${manager.address}`, `3600 ${stranger}`]);
  expect(await manager.ok(['ingress', 'dns', 'ls'])).not.toContain('shop.test');
}, 120_000);

test('the leader takes a lost node out of all names, and leaves other records alone', async () => {
  const addresses = `--address node2=${worker.address}`;
  const own = await keep('www.shop.test', `${addresses} --yes`);
  expect(own).toMatchObject({ code: 0, stderr: expect.not.stringContaining('*.shop.test') });
  // Until now, the zone's wildcard has answered for this name.
  const both = `${addresses} --address node1=${manager.address} --yes`;
  expect(await keep('api.shop.test', both)).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(`${outside.address} +- +remove`),
    stderr: expect.stringContaining('gets its answers from *.shop.test'),
  });
  const [first, second, foreign] = [manager.address, worker.address, stranger].map((ip) => `60 ${ip}`);
  expect([recordsOf('www.shop.test'), recordsOf('api.shop.test')]).toEqual([
    [first, second, foreign],
    [first, second],
  ]);
  await worker.powerOff();
  await expect.poll(() => recordsOf('www.shop.test'), patiently).toEqual([first, foreign]);
  await expect.poll(() => recordsOf('api.shop.test'), patiently).toEqual([first]);
  await expect.poll(() => manager.ok(['ingress', 'dns', 'ls']), patiently).toMatch(/node2 +removed/);
  const { dir } = manager;
  expect(manager.shell(`grep -lF '${dns.key}' ${dir}/root/*.log || true`)).toBe('');
}, 240_000);
