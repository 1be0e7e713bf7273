import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { admit } from '../../lab/admit.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { runProcess } from '../../run-process.ts';
import { makeKeyPair, packageLayer, type Scanners, scannersIn } from '../images/supply-chain.ts';
import { type OwnImages, ownImages } from '../product/own-images.ts';
import { eventually } from '../product/world.ts';
import { hasMicromamba, noMicromamba } from '../programs.ts';

// Two managers and a worker; only the leader can scan. The tests build on each other.
let lab: Lab;
let images: OwnImages;
let scanners: Scanners | null = null;
let [leader, follower, worker]: Machine[] = [];
let [signed, unsigned, next] = ['', '', ''];

beforeAll(async () => {
  images = await ownImages();
  lab = await openLab({ nodes: 3, mirror: images.registry.url });
  [leader, follower, worker] = lab.machines;
  const dir = leader?.dir ?? '';
  const [registry] = JSON.parse(readFileSync(join(dir, 'config.json'), 'utf8')).registries.insecure;
  const make = (tag: string, more: Buffer[]): string => {
    images.make('team/app', { tag, more, config: { Cmd: ['sh', '-c', `echo ${tag}; exec sleep 600`] } });
    return `${registry}/team/app:${tag}`;
  };
  [signed, unsigned, next] = [make('good', [packageLayer()]), make('evil', []), make('next', [])];
  if (hasMicromamba) scanners = await scannersIn(dir);
  await leader?.ok(['swarm', 'init'], { env: scanners?.env ?? {} });
  await admit(leader, follower, 'manager');
  await admit(leader, worker, 'worker');
  const { key, pub } = makeKeyPair(dir, 'team');
  await worker?.ok(['image', 'sign', '--key', key, signed, next]);
  await follower?.ok(['image', 'policy', 'set', `${registry}/team/*`, '--key', pub]);
}, 300_000);
afterAll(async () => {
  await lab.close();
  await images.close();
});

function up(machine: Machine | undefined, image: string, node: string, env = {}) {
  const deploy = { placement: { constraints: [`node.hostname==${node}`] } };
  const web = { image, network_mode: 'none', stop_grace_period: '0s', deploy };
  writeFileSync(
    join(machine?.dir ?? '', 'compose.yaml'),
    JSON.stringify({ name: 'shop', services: { web } }),
  );
  return machine?.run(['compose', 'up', '-d'], { env });
}

async function printedOn(machine: Machine | undefined): Promise<string | undefined> {
  const logs = async () => (await machine?.run(['logs', 'shop-web-1']))?.stdout ?? '';
  return eventually(logs, (text) => text !== '');
}

test('no node starts an unsigned image, even under the name of a signed one', async () => {
  const refusal = { code: 1, stderr: expect.stringContaining('DAEMON_IMAGE_UNSIGNED') };
  expect(await up(leader, unsigned, 'node3')).toMatchObject(refusal);
  expect((await follower?.run(['run', unsigned]))?.stderr).toContain('is not signed');
  const spec = JSON.stringify({ Name: 'api', TaskTemplate: { ContainerSpec: { Image: unsigned } } });
  const socket = join(leader?.dir ?? '', 'run', 'docker.sock');
  const curl = [
    'curl',
    '-si',
    '--unix-socket',
    socket,
    '--json',
    spec,
    'http://localhost/services/create',
  ];
  const { stdout } = await runProcess(() => leader?.start(curl) ?? expect.unreachable(), {});
  expect(stdout).toMatch(/^HTTP\S+ 403.*is not signed/s);
  await worker?.ok(['pull', unsigned]);
  await worker?.ok(['tag', unsigned, signed]);
  const printed = (await leader?.ok(['swarm', 'access-token'])) ?? '';
  const env = {
    FLOTILLA_ACCESS_TOKEN: /FLOTILLA_ACCESS_TOKEN=(\S+)/.exec(printed)?.[1] ?? printed.trim(),
  };
  expect(await up(worker, signed, 'node3', env)).toMatchObject(refusal);
  expect(await leader?.ok(['service', 'ls', '-q'])).toBe('');
});

test('the verified digest runs on a node that has another image with its name', async () => {
  await follower?.ok(['run', '--rm', '--network=none', signed, 'true']);
  images.registry.requests.length = 0;
  expect(await up(leader, signed, 'node3')).toMatchObject({ code: 0 });
  expect(await printedOn(worker)).toBe('good\n');
  // The follower's result is in the store.
  expect(images.registry.requests.filter((one) => /sha256-|referrers/.test(one))).toEqual([]);
});

test('a manager finds a vulnerability in an image that only other nodes have', async ({ skip }) => {
  skip(scanners === null, noMicromamba);
  await scanners?.setDatabase();
  await leader?.ok(['rmi', '-f', (await leader.ok(['images', '-aq'])).trim()]);
  expect(await leader?.ok(['scan', '--cve', 'CVE-2021-23337'])).toMatch(
    /\nshop_web +node3 +\S+:good +lodash/,
  );
  await leader?.ok(['image', 'policy', 'set', '*', '--fail-on', 'high']);
  expect((await up(follower, signed, 'node2'))?.stderr).toContain('DAEMON_IMAGE_VULNERABLE');
  await leader?.ok(['image', 'policy', 'set', '*', '--fail-on', 'none']);
});

test('a service starts on another node when its own and its registry are lost', async () => {
  expect(await up(leader, next, 'node3')).toMatchObject({ code: 0 });
  images.registry.fault = (_, response) => response.writeHead(404).end() !== undefined;
  await worker?.powerOff();
  const move = ['--constraint-rm', 'node.hostname==node3', '--constraint-add', 'node.hostname==node2'];
  await leader?.ok(['service', 'update', '-d', ...move, 'shop_web']);
  const printed = async () => (await follower?.run(['logs', 'shop-web-1']))?.stdout;
  await eventually(printed, (text) => text === 'next\n', 90_000);
});
