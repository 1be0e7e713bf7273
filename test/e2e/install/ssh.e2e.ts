import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { programVersion } from '../../../src/base/version.ts';
import { type Lab, openLab } from '../../lab/lab.ts';
import type { Machine } from '../../lab/machine.ts';
import { checkout, giveOwnSystem, makePackage, ok, serveSsh, sh } from './packages.ts';

const dir = mkdtempSync(join(tmpdir(), 'ssh-'));
const key = join(dir, 'key');
let lab: Lab;
let first: Machine;
let second: Machine;
let third: Machine;
let tarball: string;
let deb: string;

beforeAll(async () => {
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  writeFileSync(join(dir, 'known'), `* ${readFileSync(`${key}.pub`, 'utf8')}`);
  lab = await openLab({ nodes: 3, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [first, second, third] = lab.machines as [Machine, Machine, Machine];
  for (const machine of lab.machines) giveOwnSystem(machine);
  await Promise.all([serveSsh(second, key), serveSsh(third, key)]);
  [tarball, deb] = await Promise.all([
    makePackage(dir, 'tar', '99.0.0'),
    makePackage(dir, 'deb', '99.1.0'),
  ]);
  await ok(first, `${checkout}/packaging/install.sh; flotilla swarm init --autolock`);
}, 300_000);
afterAll(async () => {
  await lab.close();
  rmSync(dir, { recursive: true });
});

const ssh = `-o IdentityFile=${key} -o IdentitiesOnly=yes -o UserKnownHostsFile=${dir}/known -o BatchMode=yes`;
const nodes = "flotilla node ls --format '{{.Hostname}} {{.Status}} {{.EngineVersion}}'";
const containers = (): Promise<string[]> =>
  Promise.all(lab.machines.map((one) => ok(one, 'pgrep -x sleep')));

test('node add installs and joins a machine, as root or with sudo', async () => {
  await ok(first, `flotilla node add ${ssh} --role manager admin@node2`);
  await ok(first, `flotilla node add ${ssh} root@node3`);
  expect(
    await ok(first, "flotilla node ls --format '{{.Hostname}} {{.Status}} {{.ManagerStatus}}'"),
  ).toBe('node1 Ready Leader\nnode2 Ready Reachable\nnode3 Ready');
  expect(
    await ok(second, "find /var/tmp /opt -maxdepth 1 -name 'flotilla.*' -newer /etc/ssh/keys"),
  ).toBe('');
}, 300_000);

test('node add can be repeated, but not with another role', async () => {
  const ids = await ok(first, 'flotilla node ls -q');
  await ok(first, `flotilla node add ${ssh} root@node3`);
  expect((await sh(first, `flotilla node add ${ssh} admin@node2`)).stderr).toContain(
    'DAEMON_IN_CLUSTER',
  );
  expect(await ok(first, 'flotilla node ls -q')).toBe(ids);
}, 300_000);

test('a node of a cluster is refused before anything is installed, and so is a file that is no package', async () => {
  const again = await sh(first, `flotilla node add ${ssh} --package ${tarball} admin@node3`);
  expect(again).toMatchObject({ code: 1, stderr: expect.stringContaining('already part of a swarm') });
  expect(await ok(third, 'flotilla --version')).toContain(programVersion);
  const other = await sh(first, `flotilla swarm upgrade ${key}.pub`);
  expect(other).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('is not a package of Flotilla'),
  });
}, 300_000);

test('swarm upgrade stops at the first failure, and otherwise upgrades and unlocks all nodes, whose containers keep running', async () => {
  await ok(first, 'flotilla service create --name idle --mode global busybox sleep infinity');
  const before = await containers();
  const upgrade = `flotilla swarm upgrade ${ssh} --ssh-user admin ${tarball}`;
  await ok(third, 'mv /etc/ssh/keys /etc/ssh/no-keys');
  expect((await sh(first, upgrade)).stderr).toContain(
    "nothing was upgraded, because ssh can't log in to node3",
  );
  await ok(third, 'mv /etc/ssh/no-keys /etc/ssh/keys');
  await ok(second, 'mv /etc/sudoers.d/admin /etc/ssh');
  const stopped = await sh(first, upgrade);
  expect(stopped).toMatchObject({
    code: 1,
    stderr: expect.stringContaining('--node node2 --node node1 --node node3'),
  });
  expect(await ok(first, nodes)).not.toContain('99.0.0');

  await ok(second, 'mv /etc/ssh/admin /etc/sudoers.d');
  expect(await ok(first, upgrade)).toContain('Upgraded: node2, node1, node3');
  expect(await ok(first, nodes)).toBe('node1 Ready 99.0.0\nnode2 Ready 99.0.0\nnode3 Ready 99.0.0');
  expect(await containers()).toEqual(before);
}, 400_000);

test('a chosen node changes to the Debian package', async () => {
  const before = await containers();
  await ok(first, `flotilla swarm upgrade ${ssh} --node node3 ${deb}`);
  expect(await ok(first, nodes)).toBe('node1 Ready 99.0.0\nnode2 Ready 99.0.0\nnode3 Ready 99.1.0');
  expect(await containers()).toEqual(before);
}, 400_000);
