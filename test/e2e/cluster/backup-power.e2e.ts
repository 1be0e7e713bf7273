import { once } from 'node:events';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Lab, openLab } from '../../lab/lab.ts';
import { databases, deployLedger, checkedCount, growingCount, query } from '../../lab/ledger.ts';
import type { Machine } from '../../lab/machine.ts';
import { startSwarm } from '../../lab/start-swarm.ts';
import { untilPrinted } from '../../processes.ts';
import { runProcess } from '../../run-process.ts';
import { eventually } from '../product/world.ts';
import { needDebian } from '../programs.ts';

// A node loses power at a step of a backup or a restore. SQLite is on the manager, and PostgreSQL on the worker.
// `make lab-backups` tries every step with both nodes.
let lab: Lab;
let manager: Machine, worker: Machine;
let flags: string[];
const timeout = 400_000;

/** A step has begun when the command has printed a line so often. */
const steps = {
  backup: [/still copy/, /Paused/, /(still copy[^]*){2}/, /(Paused[^]*){2}/, /Backed up/],
  'backup --stop': [/Stopping/, /Backing up/, /Uploaded/, /(Stopping[^]*){2}/, /(Backing up[^]*){2}/],
  restore: [
    /Fetching/,
    /(Fetching[^]*){2}/,
    /(Fetched[^]*){2}/,
    /Stopping/,
    /Replacing/,
    /Replaced/,
    /(Replaced[^]*){2}/,
    /Kept/,
  ],
};
const everyCut = Object.entries(steps).flatMap(([command, lines]) =>
  lines.flatMap((line) => ['manager', 'worker'].map((role) => ({ command, line, role }))),
);
const someCuts = [
  { command: 'backup', line: /Paused/, role: 'worker' },
  { command: 'restore', line: /Replaced/, role: 'manager' },
];
const cuts = process.env['CUTS'] === 'all' ? everyCut : someCuts;

const compose = (command: string): string[] => [
  'compose',
  '-p',
  'ledger',
  ...command.split(' '),
  ...flags,
];
const counts = (): Promise<number[]> => Promise.all(databases.map((one) => growingCount(manager, one)));
const inBoth = (sql: string): Promise<string[]> =>
  Promise.all(databases.map((one) => query(manager, one, sql)));
/** It is refused while the leader ends an interrupted restore. */
const untilDone = (command: string) =>
  eventually(
    () => manager.run(compose(command), { timeoutMs: 180_000 }),
    ({ code }) => code === 0,
    180_000,
  );
let mark = 0;
const setMark = (): Promise<string[]> => inBoth(`update mark set n = ${(mark += 1)}`);

beforeAll(async () => {
  await needDebian('restic=restic', 'rsync=rsync');
  lab = await openLab({ nodes: 2, mirror: process.env['FLOTILLA_TEST_MIRROR'] ?? null });
  [manager, worker] = lab.machines as [Machine, Machine];
  manager.shell(`echo correct-horse >${manager.dir}/password`);
  flags = ['--repo', join(manager.dir, 'repository'), '--password-file', join(manager.dir, 'password')];
  await startSwarm([manager, worker]);
  await manager.ok(['node', 'update', '--label-add', 'postgres=yes', worker.name]);
  const on = (constraint: string): string => `deploy: {placement: {constraints: [${constraint}]}}`;
  await deployLedger(manager, {
    postgres: on('node.labels.postgres==yes'),
    sqlite: on('node.role==manager'),
    writer: on('node.role==manager'),
  });
  await counts();
  await manager.ok(compose('backup --init'), { timeoutMs: 180_000 });
}, timeout);
afterAll(() => lab.close());

async function cutAt({ command, line, role }: (typeof cuts)[number]): Promise<void> {
  const child = manager.start(['flotilla', ...compose(command)]);
  const ended = once(child, 'close');
  await untilPrinted(child.stderr, line);
  const lost = role === 'manager' ? manager : worker;
  await lost.powerOff();
  await lost.powerOn();
  // This starts its daemon.
  await lost.ok(['info']);
  await ended;
}

test.for(cuts.filter((one) => one.command !== 'restore'))(
  'a $command whose $role loses power at $line loses nothing, and is whole if it is listed',
  { timeout },
  async (cut) => {
    const listed = async () => JSON.parse(await manager.ok(compose('backups --format json'))).length;
    const [known, before] = [await listed(), await counts()];
    await setMark();
    await cutAt(cut);
    const isComplete = async (): Promise<void> =>
      (await counts()).forEach((count, index) => expect(count).toBeGreaterThan(before[index]));
    await isComplete();
    if ((await listed()) === known) return;
    const saved = String(mark);
    await setMark();
    await untilDone('restore');
    expect(await inBoth('select n from mark')).toEqual([saved, saved]);
    await isComplete();
  },
);

test.for(cuts.filter((one) => one.command === 'restore'))(
  'a restore whose $role loses power at $line changes both databases or none',
  { timeout },
  async (cut) => {
    await setMark();
    const least = new Map([[String(mark), await counts()]]);
    await untilDone('backup');
    await setMark();
    least.set(String(mark), await counts());
    await cutAt(cut);
    const after = await counts();
    const [found, other] = await inBoth('select n from mark');
    expect(other).toBe(found);
    after.forEach((count, index) => expect(count).toBeGreaterThan(least.get(found)?.[index]));
    const problems = () => manager.run(['status']);
    const isOver = ({ stdout }) => stdout.includes('ledger') && !stdout.includes('Restore unfinished');
    await eventually(problems, isOver, 120_000);
  },
);

test.runIf(cuts === everyCut)(
  'a restored copy reaches its original through no node',
  { timeout },
  async () => {
    const web = {
      image: 'busybox',
      command: 'httpd -f -h /etc',
      stop_grace_period: '0s',
      ports: ['8007:80'],
      deploy: { mode: 'global' },
    };
    const far = { image: 'nginx', deploy: { placement: { constraints: ['node.role==worker'] } } };
    await manager.ok(['compose', '-p', 'site', '-f', '-', 'up', '-d'], {
      input: JSON.stringify({ services: { web, far } }),
    });
    for (const line of ['site backup --all-images', 'copy restore --from site'])
      await manager.ok(['compose', '-p', ...line.split(' '), ...flags], { timeoutMs: 180_000 });
    expect(await manager.ok(['compose', '-p', 'copy', 'ps', 'far'])).toMatch(/ copy-far /);
    const get = (name: string, host: string) =>
      manager.ok(['compose', '-p', name, 'exec', '-T', 'web', 'wget', '-qO-', `${host}/hosts`]);
    for (const host of ['copy-web-1', 'copy-web-2']) await get('copy', host);
    for (const { address } of lab.machines) {
      await get('site', `${address}:8007`);
      await expect(get('copy', `${address}:8007`)).rejects.toThrow('refused');
    }
    for (const name of ['copy', 'site']) await manager.ok(['compose', '-p', name, 'down']);
  },
);

test(
  "the hint for a lost node brings its database back from the application's schedule",
  { timeout },
  async () => {
    const before = await counts();
    await manager.ok([
      'backup',
      'schedule',
      'nightly',
      '--cron',
      '0 0 29 2 *',
      '--application',
      'ledger',
      ...flags,
    ]);
    await manager.ok(['backup', 'run', 'nightly'], { timeoutMs: 180_000 });
    await worker.powerOff();
    await manager.ok(['node', 'update', '--label-add', 'postgres=yes', manager.name]);
    const why = await eventually(
      () => manager.ok(['why', 'ledger_postgres']),
      (text) => text.includes(' restore'),
      120_000,
    );
    const listed = await manager.run(['volume', 'ls', '--all-nodes']);
    expect(listed.stdout).toMatch(/^ledger_postgres +ledger +node2 +- +.* ago/m);
    // SQLite's volume on the manager is newer than the backup, so the hint only restores the lost volume.
    const [hint = 'false'] = /flotilla service scale .*volume restore .*?=1/.exec(why) ?? [];
    const followed = await runProcess(() => manager.start(['sh', '-ec', hint]), {
      timeoutMs: 240_000,
    });
    expect(followed, `${why}\n${followed.stderr}`).toMatchObject({ code: 0 });
    const rescued = await checkedCount(manager, 'postgres');
    expect(rescued).toBeGreaterThanOrEqual(before[databases.indexOf('postgres')]);
    expect(await growingCount(manager, 'sqlite')).toBeGreaterThan(before[databases.indexOf('sqlite')]);
  },
);
