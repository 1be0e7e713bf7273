import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { formerRecipes } from '../../former-recipes.ts';
import { databaseFiles } from '../product/recipe-rig.ts';
import { needDebian } from '../programs.ts';
import { type Command, type ReleaseLab, upgrade, useRelease, writeFiles } from './release.ts';

// The daemon of 0.5.0 makes the backups, and is then upgraded. The tests build on each other.
vi.setConfig({ testTimeout: 600_000 });
let lab: ReleaseLab;
useRelease('1640a609', 1, (opened) => (lab = opened));

const run = (command: Command, line: string, ...more: string[]): Promise<string> =>
  command.ok([...line.split(' '), ...more], {
    env: { RESTIC_REPOSITORY: join(lab.machines[0].dir, '../restic'), RESTIC_PASSWORD: 'horse' },
    timeoutMs: 300_000,
  });
const sql = (command: Command, name: string, text: string, user = 'web') =>
  run(command, `exec ${name}-db-1 psql -U ${user} postgres -qAtc`, text);
const former = Object.values(formerRecipes).flatMap(({ kind, ...commands }) =>
  kind === 'postgres' ? commands : [],
);

async function deployAndSave(command: Command, name: string, backup: unknown): Promise<void> {
  const [machine] = lab.machines;
  const init =
    'create role web login; create table t(i int); insert into t values (1); grant all on t to web;';
  const files = databaseFiles('postgres', {
    environment: { POSTGRES_PASSWORD: 'example' },
    init,
    backup,
  });
  writeFiles(
    machine,
    Object.fromEntries(Object.entries(files).map(([file, text]) => [`${name}/${file}`, text])),
  );
  await run(command, `compose --project-directory ${join(machine.dir, name)} up --wait`);
  await sql(command, name, 'insert into t values (41)');
  // The init script doesn't make these roles.
  const rights =
    'create role ann; create role "B b"; create table u(s text); alter table u owner to ann; grant select on u to "B b", public';
  await sql(command, name, `${rights}; insert into u values ('GRANT ALL ON t TO nobody;')`, 'postgres');
  await run(lab.oldOn(machine), `compose -p ${name} backup --init`);
  await sql(command, name, 'delete from t');
}

test('a leader of 0.5.0 saves and loads a dump for a recipe that our command has deployed', async () => {
  await needDebian('restic=restic', 'rsync=rsync');
  const [machine] = lab.machines;
  const old = lab.oldOn(machine);
  await run(old, 'info');
  await deployAndSave(machine, 'named', 'postgres');
  const { stdout, stderr } = await old.run('compose -p named restore'.split(' '), {
    env: { RESTIC_REPOSITORY: join(machine.dir, '../restic'), RESTIC_PASSWORD: 'horse' },
    timeoutMs: 300_000,
  });
  expect(stdout + stderr).toContain('gets the dump of');
  expect(await sql(old, 'named', 'select sum(i) from t')).toBe('42\n');
  expect(await run(old, 'info --format json')).toContain('0.5.0');
});

test('the backups of each former recipe load beside an init script', async () => {
  const [machine] = lab.machines;
  for (const [index, commands] of former.entries())
    await deployAndSave(lab.oldOn(machine), `former${index}`, commands);
  await upgrade(machine);
  for (const name of ['named', ...former.map((_, index) => `former${index}`)]) {
    await run(machine, `compose -p ${name} restore`);
    expect(await sql(machine, name, 'select sum(i) from t')).toBe('42\n');
    expect(await sql(machine, name, 'set role "B b"; table u', 'postgres')).toBe(
      'GRANT ALL ON t TO nobody;\n',
    );
  }
});

test('a revision with the recipe of 0.3.0 now saves all databases', async () => {
  const [machine] = lab.machines;
  await sql(machine, 'former0', 'create database crm', 'postgres');
  await run(machine, 'compose -p former0 backup');
  await run(lab.oldOn(machine), 'compose -p former0 restore');
  expect(await sql(machine, 'former0', "select datname from pg_database where datname = 'crm'")).toBe(
    'crm\n',
  );
});

test('a backup of 0.5.0 has no owners, so the directories that its restore creates are closed', async () => {
  const [machine] = lab.machines;
  const dir = join(machine.dir, 'former1');
  await run(machine, 'compose -p former1 down -v');
  machine.shell(`rm -r ${dir}`);
  await run(machine, 'compose -p former1 restore');
  expect(machine.shell(`stat -c %a ${dir} ${dir}/compose.yaml`)).toBe('700\n600\n');
  expect(await sql(machine, 'former1', 'select sum(i) from t')).toBe('42\n');
});
