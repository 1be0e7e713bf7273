import { join } from 'node:path';
import { expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { type ReleaseLab, useRelease, writeFiles } from './release.ts';

// What 0.6.0 has added, beside a node of 0.5.0 that is first a worker and then the leader. The tests build on each other.
let lab: ReleaseLab;
useRelease('1640a609', 2, (opened) => (lab = opened));

const file = (hostname: string, path: string) => `
name: shop
services:
  db:
    image: postgres:15
    environment: {POSTGRES_PASSWORD: example, POSTGRES_INITDB_ARGS: --auth=scram-sha-256}
    volumes: ["data:/var/lib/postgresql/data", "${path}:/files"]
    healthcheck: {test: "pg_isready -h 127.0.0.1", interval: 1s, start_period: 5m}
    deploy: {placement: {constraints: ["node.hostname == ${hostname}"]}}
volumes:
  data: {x-backup: postgres}
`;

const slow = { timeout: 600_000 };
const options = () => ({
  env: { RESTIC_REPOSITORY: join(lab.machines[0].dir, '../restic'), RESTIC_PASSWORD: 'horse' },
  timeoutMs: 300_000,
});
const run = (line: string, ...more: string[]) =>
  lab.machines[0].ok([...line.split(' '), ...more], options());
const sh = (script: string) =>
  run('exec -e PGUSER=postgres -e PGPASSWORD=example shop-db-1 sh -ec', script);

async function expectRestore(): Promise<void> {
  await sh('psql -c "delete from t"; rm /files/f');
  await run('compose restore');
  expect(await sh('psql -Atc "table t"; cat /files/f')).toBe('42\nsaved\n');
}

test('a worker of 0.5.0 runs a recipe, and saves and restores a path', slow, async () => {
  await needDebian('restic=restic', 'rsync=rsync');
  const [leader, worker] = lab.machines;
  await run('swarm init');
  await lab
    .oldOn(worker)
    .ok(/flotilla (swarm join .*)/.exec(await run('swarm join-token worker'))[1].split(' '));
  writeFiles(leader, { 'compose.yaml': file(worker.name, join(worker.dir, 'media/files')) });
  await run('compose up --wait');
  await sh('psql -c "create table t as select 42"; echo saved >/files/f');
  await run('compose backup --init');
  await expectRestore();
  expect(await run('node ls')).toContain('0.5.0');
});

test('a leader of 0.5.0 restores that backup, and still saves a dump', slow, async () => {
  const [upgraded, older] = lab.machines;
  const old = lab.oldOn(older);
  const patiently = { timeout: 90_000, interval: 500 };
  const roles = () => run('node ls --format {{.ManagerStatus}}');
  await run(`node promote ${older.name}`);
  await expect.poll(roles, patiently).toBe('Leader\nReachable\n');
  const refused = await upgraded.run([
    'git',
    'add',
    'site',
    'git://127.0.0.1/site',
    '--tags',
    'v[0-9]*',
  ]);
  expect(refused.stderr).toContain(`on all managers, but ${older.name} has 0.5.0`);
  const transfer = async () => {
    const { memberId } = JSON.parse(await old.ok(['store', 'status', '--format', 'json']));
    await old.run(['store', 'members', 'transfer', memberId]);
    return roles();
  };
  await expect.poll(transfer, patiently).toBe('Reachable\nLeader\n');
  await expectRestore();
  await run('compose backup');
  const { stdout, stderr } = await upgraded.run(['compose', 'restore', '--dry-run'], options());
  expect(stdout + stderr).toMatch(/shop_data.*dump/);
  await expectRestore();
});
