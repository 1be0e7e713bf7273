import { join } from 'node:path';
import { expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { type ReleaseLab, useRelease, writeFiles } from './release.ts';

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

test(
  'a worker of 0.5.0 runs a recipe, and saves and restores a path',
  { timeout: 600_000 },
  async () => {
    await needDebian('restic=restic', 'rsync=rsync');
    const [leader, worker] = lab.machines;
    const env = { RESTIC_REPOSITORY: join(leader.dir, '../restic'), RESTIC_PASSWORD: 'horse' };
    const run = (line: string, ...more: string[]) =>
      leader.ok([...line.split(' '), ...more], { env, timeoutMs: 300_000 });
    const sh = (script: string) =>
      run('exec -e PGUSER=postgres -e PGPASSWORD=example shop-db-1 sh -ec', script);
    await run('swarm init');
    await lab
      .oldOn(worker)
      .ok(/flotilla (swarm join .*)/.exec(await run('swarm join-token worker'))[1].split(' '));
    writeFiles(leader, { 'compose.yaml': file(worker.name, join(worker.dir, 'media/files')) });
    await run('compose up --wait');
    await sh('psql -c "create table t as select 42"; echo saved >/files/f');
    await run('compose backup --init');
    await sh('psql -c "delete from t"; rm /files/f');
    await run('compose restore');
    expect(await sh('psql -Atc "table t"; cat /files/f')).toBe('42\nsaved\n');
    expect(await run('node ls')).toContain('0.5.0');
  },
);
