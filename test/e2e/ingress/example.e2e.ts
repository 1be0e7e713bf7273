import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { type Pebble, startPebble } from '../../lab/pebble.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { needDebian } from '../programs.ts';

// examples/https on three nodes. A second file only shortens its delays, and later breaks its page.
// The tests build on each other.
let lab: Lab;
let pebble: Pebble;
let manager: Machine;
const host = 'shop.test';
const example = join(import.meta.dirname, '../../../examples/https/compose.yaml');
const soon = { timeout: 120_000, interval: 500 };
const patient = { timeout: 300_000 };

beforeAll(async () => {
  await needDebian('pebble=pebble');
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  manager = lab.machines[0];
  pebble = await startPebble(lab, manager);
  pebble.resolve(host, lab.machines[2].address);
  await startSwarm(lab.machines);
}, 300_000);
afterAll(() => lab.close());

function compose(args: readonly string[], web: object = {}, duration = '3s') {
  const file = join(manager.dir, 'override.yaml');
  const quick = {
    'x-autoscale': { requests_per_second: 5, scale_down_after: '3s' },
    'x-canary': { duration, share: '30%', min_requests: 1 },
  };
  writeFileSync(file, JSON.stringify({ services: { web: { ...quick, ...web } } }));
  return manager.run(['compose', '-f', example, '-f', file, ...args], {
    env: { DOMAIN: host },
    timeoutMs: 240_000,
  });
}

const curl = (node: Machine) => [
  'curl',
  '-s',
  '--noproxy',
  host,
  '--cacert',
  pebble.rootFile,
  '--resolve',
  `${host}:443:${node.address}`,
];
const replicas = async () => (await compose(['ps', '-aq', 'web'])).stdout.trim().split('\n');

/** Ten requests a second through each node. `end` returns the different status codes. */
function startLoad() {
  const each = [
    '--rate',
    '10/s',
    '-o',
    '/dev/null',
    '-w',
    '%{stderr}%{http_code}\n',
    `https://${host}/?[1-100000]`,
  ];
  const clients = lab.machines.map((node) =>
    manager.start(['sh', '-c', '"$@" & read _; kill $!', 'sh', ...curl(node), ...each]),
  );
  const outputs = clients.map(async (one) => (await one.stderr!.toArray()).join(''));
  return {
    end: async () => {
      for (const one of clients) one.stdin?.end();
      return [...new Set((await Promise.all(outputs)).join('\n').match(/^\d{3}$/gm))].sort();
    },
  };
}

test('it gets one certificate from pebble, which all nodes serve', patient, async () => {
  expect(await compose(['up', '-d', '--wait'])).toMatchObject({ code: 0 });
  for (const node of lab.machines)
    await expect
      .poll(() => manager.shell(`${curl(node).join(' ')} https://${host}/ || true`), soon)
      .toContain('Hello over HTTPS');
  expect(pebble.issued()).toHaveLength(1);
});

test('it scales up under load without losing a request, and down afterwards', patient, async () => {
  expect(await replicas()).toHaveLength(2);
  const load = startLoad();
  await expect.poll(async () => (await replicas()).length, soon).toBeGreaterThan(2);
  expect(await load.end()).toEqual(['200']);
  await expect.poll(replicas, soon).toHaveLength(2);
  expect(await manager.ok(['why', 'https_web'])).toMatch(/it was scaled from \d to 2/);
});

test('it rejects a bad canary, and accepts a good one', patient, async () => {
  const fixed = { 'x-autoscale': { max: 2 } };
  const broken = `mkdir /tmp/cgi-bin; cd /tmp/cgi-bin; printf '#!/bin/sh\\necho Status: 500 Broken\\necho\\n' >index.cgi
    chmod +x index.cgi; exec httpd -f -p 3000 -h /tmp`;
  expect(await compose(['up', '-d'], fixed)).toMatchObject({ code: 0 });
  const before = await replicas();
  const load = startLoad();
  const bad = await compose(['up', '-d'], { ...fixed, command: ['sh', '-c', broken] }, '3m');
  expect(bad).toMatchObject({ code: 1, stderr: expect.stringMatching(/Canary https-web +Rejected/) });
  expect(bad.stderr).toMatch(
    /rejected as a canary: (\d+) of \d+ requests got a 5xx answer, against 0 of .*the previous version is running again/,
  );
  expect(await load.end()).toEqual(['200', '500']);
  expect(await replicas()).toEqual(before);
  expect((await compose(['history'])).stdout).toContain('web: rejected as a canary');
  const again = startLoad();
  const good = await compose(['up', '-d'], { ...fixed, environment: { VERSION: '2' } });
  expect(good).toMatchObject({ code: 0, stderr: expect.stringMatching(/Canary https-web +Passed/) });
  expect(await again.end()).toEqual(['200']);
});
