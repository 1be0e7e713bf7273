import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { programVersion } from '../../../src/base/version.ts';
import type { Machine } from '../../lab/machine.ts';
import { startLoad } from '../../lab/start-load.ts';
import { makeUsedServer, usedApplications } from '../../lab/used-server.ts';
import { checkout, giveOwnSystem, ok, serveSsh } from '../install/packages.ts';
import { needDebian } from '../programs.ts';
import { linesOf, type ReleaseLab, stopDaemon, useRelease } from './release.ts';

// The README's path from one machine to a cluster, on a server with a past. The tests build on each other.
let lab: ReleaseLab;
let server: Machine;
let added: Machine[];
useRelease('9a7bd0f6', 3, (opened) => {
  lab = opened;
  [server = expect.unreachable(), ...added] = lab.machines;
});

const slow = { timeout: 400_000 };
const patiently = { timeout: 120_000, interval: 500 };
/** The notes that the application has acknowledged. */
const notes: string[] = [];
const notesUrlOf = ({ address }: Machine): string => `http://${address}:8080/api/notes`;
const read = (machine: Machine): Promise<string> =>
  ok(server, `curl -s -m 5 ${notesUrlOf(machine)} || true`);
const nodes = (field: string): Promise<string> =>
  ok(server, `flotilla node ls --format '{{.${field}}}'`);

/** Writes notes through these machines meanwhile. Returns the requests that have failed. */
async function underLoad(
  machines: readonly Machine[],
  action: () => Promise<unknown>,
): Promise<string[]> {
  for (const one of machines) await expect.poll(() => read(one), patiently).toContain('"notes"');
  const before = await read(server);
  const load = startLoad(server, machines.map(notesUrlOf), 'note-load.ts', 100);
  await expect.poll(() => read(server), patiently).not.toBe(before);
  await action();
  const results = await load.end();
  notes.push(...results.flatMap((one) => one.answers));
  return results.flatMap((one) => one.failures);
}

test('the release runs a used server with the example', slow, async () => {
  await needDebian('restic=restic', '/usr/sbin/sshd=openssh-server', 'sudo=sudo');
  const old = lab.oldOn(server);
  await makeUsedServer(server, { command: old });
  const cwd = join(server.dir, 'fullstack');
  cpSync(join(checkout, 'examples', 'fullstack'), cwd, { recursive: true });
  await old.ok(['compose', 'up', '-d', '--wait'], { cwd, timeoutMs: 300_000 });
  expect(await old.ok(['info', '--format', '{{.ServerVersion}}'])).toBe('0.3.0\n');
});

test('it is upgraded and gets two more managers, and no request fails', slow, async () => {
  for (const machine of lab.machines) giveOwnSystem(machine);
  const key = join(server.dir, 'key');
  await ok(
    server,
    `ssh-keygen -q -t ed25519 -N '' -f ${key}; echo "* $(cat ${key}.pub)" >known
    printf 'IdentityFile ${key}\\nIdentitiesOnly yes\\nUserKnownHostsFile ${server.dir}/known\\n' >/etc/ssh/ssh_config`,
  );
  for (const machine of added) await serveSsh(machine, key);
  const failures = await underLoad([server], async () => {
    await stopDaemon(server);
    await ok(server, `${checkout}/packaging/install.sh; flotilla swarm init`);
    for (const { address } of added)
      await ok(server, `flotilla node add --role manager root@${address}`);
    await ok(server, 'flotilla service rebalance');
  });
  expect(failures).toEqual([]);
  expect(linesOf(await nodes('EngineVersion'))).toEqual(lab.machines.map(() => programVersion));
  expect((await ok(server, 'flotilla store members')).match(/voter/g)).toHaveLength(3);
});

test('the example is updated, and no request fails', slow, async () => {
  const update = 'cd fullstack; flotilla compose -f compose.yaml -f second.yaml up -d --wait';
  expect(await underLoad(lab.machines, () => ok(server, update))).toEqual([]);
  for (const machine of lab.machines) expect(await read(machine)).toContain('second version');
});

test('the leader loses power, and the others continue', slow, async () => {
  // The first server has the only copy of the database.
  const [lost = expect.unreachable(), other = expect.unreachable()] = added;
  const { memberId } = JSON.parse(await ok(lost, 'flotilla store status --format json'));
  await ok(server, `flotilla store members transfer ${memberId}`);
  await expect.poll(async () => linesOf(await nodes('ManagerStatus'))[1], patiently).toBe('Leader');
  // Requests fail until the containers of that machine, which have no replicas, run elsewhere.
  await underLoad([server, other], async () => {
    await lost.powerOff();
    await expect.poll(() => nodes('Status'), patiently).toBe('Ready\nDown\nReady');
    await ok(other, 'flotilla env set blog AFTER=loss');
    for (const one of [server, other])
      await expect.poll(() => read(one), patiently).toContain('second version');
  });
});

test('every acknowledged note is in the database, and the other applications have their data', async () => {
  const rows = await ok(
    server,
    "flotilla exec fullstack-db-1 psql -U notes -Atc 'SELECT body FROM notes'",
  );
  expect(notes.length).toBeGreaterThan(0);
  expect(new Set(notes).difference(new Set(linesOf(rows)))).toEqual(new Set());
  for (const name of usedApplications)
    expect(await ok(server, `flotilla exec ${name}-web-1 cat /data/release`)).toBe('v4');
});
