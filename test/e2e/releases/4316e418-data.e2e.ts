import { join } from 'node:path';
import { expect, test } from 'vitest';
import { programVersion } from '../../../src/base/version.ts';
import { flotilla, type Machine } from '../../lab/machine.ts';
import { needImages } from '../product/database-images.ts';
import { needDebian } from '../programs.ts';
import { runInCheckout, runsOf } from './checkouts.ts';
import { commandOf, linesOf, type ReleaseLab, upgrade, useRelease, writeFiles } from './release.ts';

// A laptop uses what 0.7.0 has added, on two servers. Its checkouts are linked to these applications:
// - `shop` has an upgraded PostgreSQL with a standby copy, and frequent backups
// - `blog` is deployed with `--var` and `--include`
// - `notes` was rolled back, which has spared a database and two other services
// The tests build on each other.
let lab: ReleaseLab;
let [manager, worker, laptop]: Machine[] = [];
/** The path of the command that the manager has. */
let installed: string;
let started: string[];
let firstSnapshot: string;

useRelease('4316e418', 3, (opened) => {
  lab = opened;
  [manager, worker, laptop] = lab.machines;
  installed = lab.program;
});

const slow = { timeout: 600_000 };
const patiently = { timeout: 180_000, interval: 1_000 };
const ok = (line: string, ...more: string[]): Promise<string> =>
  commandOf(installed, manager).ok([...line.split(' '), ...more], {
    env: { RESTIC_REPOSITORY: join(manager.dir, '../restic'), RESTIC_PASSWORD: 'horse' },
    timeoutMs: 300_000,
  });
const inService = async (project: string, service: string, script: string): Promise<string> =>
  (await ok(`compose -p ${project} exec -T ${service} sh -ec`, script)).trim();
const inCheckout = (project: string, line: string, program = installed): Promise<string> =>
  runInCheckout({ laptop, manager, installed, program }, project, line);
const runs = () => runsOf(commandOf(installed, manager), ['shop', 'blog', 'notes']);

const idle = 'image: busybox, command: sleep 1d, stop_signal: KILL';
const files = {
  'shop-code/compose.yaml': `services: {web: {${idle}}}`,
  'blog-code/compose.yaml': `
services:
  web: {${idle}, environment: {TAG: '\${TAG:?}', COLOR: '\${COLOR:-}'}, volumes: ['./dist:/dist:ro']}`,
  'blog-code/.gitignore': 'dist',
  'blog-code/dist/app.js': 'built',
};

/** Later versions move `files` to another volume, and add two services. */
function writeNotes(version: number): void {
  const volume = version === 1 ? 'first' : 'second';
  const environment = `environment: {VERSION: '${version}', POSTGRES_PASSWORD: horse}`;
  const added = `
  queue: {${idle}, ${environment}, volumes: [queue:/data]}
  db: {image: 'postgres:17', ${environment}, volumes: [db:/var/lib/postgresql/data]}`;
  const file = `
services:
  web: {${idle}, environment: {VERSION: '${version}', COLOR: '\${COLOR:-}'}}
  files: {${idle}, ${environment}, volumes: [${volume}:/data]}${version === 1 ? '' : added}
volumes: {${volume}: {}${version === 1 ? '' : ', queue: {}, db: {}'}}`;
  writeFiles(laptop, { 'notes-code/compose.yaml': file });
}

const sql = (project: string, text: string) =>
  inService(project, 'db', `psql -h 127.0.0.1 -U \${POSTGRES_USER:-postgres} -qAt -c "${text}"`);
const orders = () =>
  sql('shop', "select left(current_setting('server_version'), 2), count(*) from orders");
const blog = () => inService('blog', 'web', 'echo $TAG $COLOR $(cat /dist/app.js)');
const snapshots = async () => (await ok('backup snapshots -p shop')).match(/^[\da-f]{8}\b/gm) ?? [];

async function expectNotes({ web, others }: Record<'web' | 'others', string>): Promise<void> {
  expect(await inService('notes', 'web', 'echo $VERSION $COLOR')).toBe(web);
  for (const service of ['files', 'queue'])
    expect(await inService('notes', service, 'echo $VERSION $(ls /data)')).toBe(`${others} newer`);
  expect(await inService('notes', 'db', 'echo $VERSION')).toBe(others);
  await expect.poll(() => sql('notes', 'table notes'), patiently).toBe('7');
}

/** Adds a row to the shop, and waits for a standby copy that has it. */
async function order(): Promise<void> {
  // The container is paused for a moment during each copy.
  await expect.poll(() => sql('shop', 'insert into orders values (1)'), patiently).toBe('');
  const writtenMs = Date.now();
  const copiedMs = async () =>
    Date.parse((await ok('volume inspect --format {{.Standby.CopiedAt}} shop_db-data')).trim());
  await expect.poll(copiedMs, patiently).toBeGreaterThan(writtenMs);
}

async function expectVersions(...versions: string[]): Promise<void> {
  await expect
    .poll(async () => linesOf(await ok('node ls --format', '{{.Status}} {{.EngineVersion}}')), patiently)
    .toEqual(versions.map((one) => `Ready ${one}`));
}

test(
  'the release stores variables of a deployment, included files and spared services',
  slow,
  async () => {
    await needDebian('rsync=rsync', 'git=git', 'restic=restic');
    writeFiles(laptop, files);
    await ok('swarm init');
    await inCheckout('blog', 'context create live --docker host=ssh://server');
    for (const tag of ['v1', 'v2'])
      await inCheckout('blog', `--context live deploy -p blog --var TAG=${tag} --include dist`);

    writeNotes(1);
    await inCheckout('notes', '--context live deploy -p notes');
    await inService('notes', 'files', 'echo row >/data/older');
    writeNotes(2);
    await inCheckout('notes', 'deploy');
    for (const service of ['files', 'queue']) await inService('notes', service, 'echo row >/data/newer');
    await expect.poll(() => sql('notes', 'create table notes as select 7 n'), patiently).toBe('');
    await inCheckout('notes', 'rollback');
    await expectNotes({ web: '1', others: '2' });
  },
);

test('the release upgrades a database, copies it, and backs it up frequently', slow, async () => {
  await needImages('postgres-18');
  await inCheckout('shop', '--context live deploy -p shop --with postgres');
  await sql('shop', 'create table orders as select 1 n');
  await ok('database upgrade shop --to 18');
  await ok('backup schedule often --application shop --every 1m --init');
  await expect.poll(snapshots, patiently).not.toEqual([]);
  [firstSnapshot] = await snapshots();
  const [joining] = /swarm join .*/.exec(await ok('swarm join-token worker'));
  await lab.oldOn(worker).ok(joining.split(' '));
  await ok('volume standby -p shop --every 10s --max-pause 10s');
  await order();
  started = await runs();
  expect(started).toHaveLength(7);
});

test(
  'beside a worker of the release, the upgraded manager goes on with copies and backups',
  slow,
  async () => {
    await upgrade(manager);
    installed = flotilla;
    await expectVersions(programVersion, '0.7.0');
    const before = await snapshots();
    await order();
    await expect.poll(async () => (await snapshots()).length, patiently).toBeGreaterThan(before.length);
    expect(await snapshots()).toEqual(expect.arrayContaining(before));
    expect(await runs()).toEqual(started);
  },
);

test('after the upgrade, `env apply` and an unchanged `deploy` replace no container', slow, async () => {
  await upgrade(worker);
  await expectVersions(programVersion, programVersion);
  for (const project of ['shop', 'blog', 'notes']) await inCheckout(project, 'env apply');
  for (const program of [lab.program, flotilla]) {
    await inCheckout('shop', 'deploy', program);
    await inCheckout('blog', 'deploy --var TAG=v2', program);
  }
  expect(await runs()).toEqual(started);
  await expect.poll(orders, patiently).toBe('18|3');
});

test('the spared services outlast changes of settings, and follow the next code', slow, async () => {
  for (const color of ['red', 'blue']) {
    await ok(`env set notes COLOR=${color}`);
    await inCheckout('notes', 'env apply');
    await expectNotes({ web: `1 ${color}`, others: '2' });
  }
  writeNotes(3);
  await inCheckout('notes', 'deploy');
  await expectNotes({ web: '3 blue', others: '3' });
});

test('the variable and the included files stay with their revisions', slow, async () => {
  await ok('env set blog COLOR=red');
  await inCheckout('blog', 'env apply');
  expect(await blog()).toBe('v2 red built');
  writeFiles(laptop, { 'blog-code/dist/app.js': 'rebuilt' });
  await inCheckout('blog', 'deploy --var TAG=v3');
  expect(await blog()).toBe('v3 red rebuilt');
  await inCheckout('blog', 'rollback 1');
  expect(await blog()).toBe('v1 red built');
});

test(
  'the former files are kept, the copy can be promoted, and a backup of the release is restored',
  slow,
  async () => {
    const [kept] = /shop_db-data\.\S+/.exec(await ok('volume kept'));
    expect(await ok(`run --rm -v ${kept}:/kept busybox cat /kept/PG_VERSION`)).toBe('17\n');
    await ok('volume promote --yes shop_db-data');
    await expect.poll(() => worker.ok(['ps']), patiently).toContain('shop-db-1');
    await expect.poll(orders, patiently).toBe('18|3');
    await ok(`backup restore -p shop --snapshot ${firstSnapshot}`);
    await expect.poll(orders, patiently).toBe('18|1');
  },
);
