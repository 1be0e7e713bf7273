import { join } from 'node:path';
import { expect, test } from 'vitest';
import type { Machine } from '../../lab/machine.ts';
import { needImages } from '../product/database-images.ts';
import { needDebian } from '../programs.ts';
import { commandOf, type ReleaseLab, upgrade, useRelease, writeFiles } from './release.ts';

// 0.7.0 gave an upgraded database two data mounts, if the compose file also had `db`. The tests build on each other.
let lab: ReleaseLab, server: Machine;
useRelease('4316e418', 1, (opened) => void ([lab, [server]] = [opened, opened.machines]));

const slow = { timeout: 600_000 };
const volumes = { shop: 'db-data', blog: 'rows' };
const projects = Object.keys(volumes);

function commandsOf(command: Pick<Machine, 'run'>, project: string) {
  const env = { RESTIC_REPOSITORY: join(server.dir, '../restic'), RESTIC_PASSWORD: 'horse' };
  const ok = async (line: string, ...more: string[]) => {
    const options = { env, cwd: join(server.dir, project), timeoutMs: 300_000 };
    const { code, stdout, stderr } = await command.run([...line.split(' '), ...more], options);
    expect(code, `${line}\n${stdout}${stderr}`).toBe(0);
    return stdout + stderr;
  };
  const sql = async (text: string) => (await ok('exec db psql -qAt -c', text)).trim();
  const mounts = async () =>
    (await ok(`inspect ${project}-db-1 -f`, '{{range .Mounts}}{{.Destination}} {{end}}')).trim();
  return { ok, sql, mounts };
}

test('the release makes backups with two data mounts', slow, async () => {
  await needDebian('git=git', 'restic=restic');
  await needImages('postgres-18');
  for (const [project, volume] of Object.entries(volumes)) {
    const { ok, sql, mounts } = commandsOf(commandOf(lab.program, server), project);
    const web = 'web: {image: busybox, command: sleep 1d, stop_signal: KILL}';
    const db = `db: {image: 'postgres:17', volumes: ['${volume}:/var/lib/postgresql/data']}`;
    writeFiles(server, { [`${project}/compose.yaml`]: `services: {${web}}` });
    await ok('deploy --with postgres');
    await sql('create table orders as select 7');
    writeFiles(server, {
      [`${project}/compose.yaml`]: `{services: {${web}, ${db}}, volumes: {${volume}: {}}}`,
    });
    await ok('deploy');
    await ok('database upgrade --to 18');
    await ok('deploy');
    expect((await mounts()).split(' ')).toHaveLength(2);
    await ok('backup create --init');
  }
  await upgrade(server);
});

test.for(projects)('the next deployment of %s has one mount, and its rows', slow, async (project) => {
  const { ok, sql, mounts } = commandsOf(server, project);
  await sql('insert into orders values (8)');
  await ok('deploy');
  expect([await mounts(), await sql('table orders')]).toEqual(['/var/lib/postgresql', '7\n8']);
});

test.for(projects)(
  'the backup of %s restores, and the step after changes nothing',
  slow,
  async (project) => {
    const { ok, sql, mounts } = commandsOf(server, project);
    await ok('backup restore');
    const container = await ok(`ps -q --filter name=${project}-db`);
    await ok('deploy');
    expect([await mounts(), await sql('table orders')]).toEqual(['/var/lib/postgresql', '7']);
    expect(await ok(`ps -q --filter name=${project}-db`)).toBe(container);
  },
);

test('a restore names the settings of ALTER SYSTEM, which no dump has', slow, async () => {
  const { ok, sql } = commandsOf(server, 'shop');
  await sql('alter system set max_connections = 300');
  expect(await ok('backup create')).not.toContain('ALTER SYSTEM');
  expect(await ok('backup restore')).toContain('so set these again: max_connections');
});

test('status names a rejected password, and its fix helps', slow, async () => {
  const { ok, sql } = commandsOf(server, 'shop');
  const status = async () => (await server.run(['status', 'shop'])).stdout;
  await ok('volume backup shop_db-data');
  await sql("alter user app password 'second-one'");
  await ok('env set DB_PASSWORD=second-one');
  expect(await status()).toContain('first give the database its new password');
  await ok('env apply');
  await ok('app stop');
  await ok('volume restore shop_db-data');
  await server.run(['app', 'start', '-p', 'shop'], { timeoutMs: 10_000 }).catch(() => null);
  await expect.poll(status, { timeout: 90_000, interval: 2_000 }).toContain('rejects its login');
  for (const [, line] of (await status()).matchAll(/flotilla (env [\w -]*\w)/g)) await ok(line);
  expect(await sql('table orders')).toBe('7');
});
