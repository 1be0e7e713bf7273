import { expect, test, vi } from 'vitest';
import { scene } from './scene.ts';
import { putRecord } from '../../src/cluster/state/records.ts';
import { restoreRecords } from '../../src/model/backups/records.ts';
import { backupRecords } from '../../src/model/schedules/schedules.ts';
import { runCommand } from './command.ts';
import { applicationData } from '../../src/cluster/decide/locations/application-data.ts';

const fake = vi.hoisted(() => ({ backup: null, stepError: null, step: null }));
vi.mock('../../src/actions/app-backups/repository.ts', () => ({ archiveOf: () => ({ variables: {} }) }));
vi.mock('../../src/actions/app-backups/choose.ts', () => ({
  chooseBackup: async () => ({ backup: fake.backup, text: '4f2a9c01', savedMs: Date.UTC(2020, 2) }),
}));
vi.mock('../../src/actions/app-backups/backup.ts', async (real) => ({
  ...(await real()),
  openFor: async () => ({}),
}));
vi.mock('../../src/actions/app-backups/on-node.ts', async () => {
  const { servingStep } = await import('../../src/actions/data-steps/steps.ts');
  const perform = async (step) =>
    fake.stepError === null ? ((await fake.step?.(step)) ?? {}) : Promise.reject(fake.stepError);
  return { serveStep: (_, step) => servingStep(() => perform(step)) };
});
vi.setConfig({ testTimeout: 120_000 });

const named = { volumes: { data: {} } };
const db = { image: 'db:latest', volumes: ['data:/data'] };

/** A deployed application, whose backup has no data. */
async function deployed(service: object, ...roles: 'worker'[]) {
  const made = await scene(...roles);
  const { world, cluster, write, run, release } = made;
  release(1, 'db');
  write({ db: service }, named);
  await run('compose up -d');
  const { queries, manager } = cluster.leader.daemon.parts;
  fake.backup = { ...applicationData(queries.view(), 'app'), parts: [], variables: {} };
  fake.stepError = null;
  fake.step = null;
  /** Leaves the record of a restore that has lost its command after the exchange. */
  const interrupt = async () => {
    const [{ nodeId }] = queries.all('volume');
    const record = {
      suffix: 'x',
      phase: 'changing',
      staged: [{ nodeId, place: { kind: 'volume', name: 'app_data' }, inode: '7' }],
      formerRevisionId: queries.all('revision')[0].id,
      former: { db: { replicas: 1, isRunning: true } },
      created: [],
    };
    void manager.records.write(() => ({
      result: null,
      changes: [putRecord(restoreRecords, 'app', record)],
    }));
    await world.pass(10_000);
  };
  return { ...made, queries, interrupt };
}

test('an undo that keeps failing is a problem, and ends when its cause is gone', async () => {
  const { world, attempt, running, interrupt } = await deployed(db);
  fake.stepError = new Error('read-only file system');
  await interrupt();
  expect(running().length).toBe(0);
  expect(await attempt('status')).toMatch(
    /can't be undone[^]*read-only file system[^]*restore -p app --give-up/,
  );
  fake.stepError = null;
  await world.pass(10_000);
  expect(running().length).toBe(1);
  expect(await attempt('status')).not.toContain('Restore unfinished');
});

test('after giving up such a restore, the application can be deployed', async () => {
  const { world, run, attempt, running, interrupt } = await deployed(db);
  expect(await attempt('compose restore --give-up')).toContain('has no restore that keeps failing');
  fake.stepError = new Error('read-only file system');
  await interrupt();
  expect(await attempt('compose up -d')).toContain('app is being restored');
  expect(await run('compose restore --give-up')).toContain('the former ones are in app_data.x');
  await world.pass(10_000);
  expect(running().length).toBe(0);
  await run('compose up -d');
  await world.pass(10_000);
  expect(running().length).toBe(1);
});

test('the commands that give up a lost node work during an unfinished restore', async () => {
  const placed = { ...db, deploy: { placement: { constraints: ['node.role == worker'] } } };
  const { world, machines, join, run, attempt, running, queries, interrupt } = await deployed(
    placed,
    'worker',
  );
  await join('worker');
  machines[1].cutPower();
  await world.pass(10_000);
  await interrupt();
  expect(await attempt('compose restore --give-up')).toContain('has no restore that keeps failing');
  expect(await attempt('service scale app_db=2')).toContain('app is being restored');
  await run('service scale app_db=0');
  expect(queries.record(restoreRecords, 'app').value.former.db.replicas).toBe(0);
  await run('node rm --force n2');
  await run('compose restore');
  await run('service scale app_db=1');
  expect(running().map((one) => one.machine.name)).toEqual(['n3']);
});

const onWorker = { ...db, deploy: { placement: { constraints: ['node.role == worker'] } } };

/** The node of `app_data`, which has a backup schedule, is removed by force. */
async function withLostVolume(more = {}) {
  const made = await deployed(onWorker, 'worker');
  const { world, cluster, machines, join, write, run } = made;
  write({ db: onWorker }, { ...named, ...more });
  await run('compose up -d');
  await join('worker');
  const source = { kind: 'application', name: 'app', repository: {} };
  const plan = { cron: '0 3 1 6 *', keep: 2, source };
  void cluster.leader.daemon.parts.manager.records.write((view) => ({
    result: null,
    changes: [putRecord(backupRecords, 'yearly', { plan, markMs: view.timeMs, runs: [] })],
  }));
  machines[1].cutPower();
  await world.pass(10_000);
  await run('node rm --force n2');
  return made;
}

test('the run of a job waits for a lost volume, too', async () => {
  const report = { ...db, triggers: { manual: true } };
  const { world, run, running, queries } = await withLostVolume({ jobs: { report } });
  await run('job run -d app_report');
  await world.pass(5_000);
  expect(queries.services('app').filter((one) => one.run?.of === 'report')).toHaveLength(1);
  expect(running().length).toBe(0);
  expect(await run('why app_db')).toContain('app_data was lost with its node');
});

test.for([
  ['fetch', 'compose restore'],
  ['swap', 'volume rm app_data'],
])('after a restore has failed at the %s, services wait for `%s`', async ([kind, remedy]) => {
  const { world, run, attempt, running } = await withLostVolume();
  fake.backup.parts = [
    { kind: 'volume', name: 'app_data', snapshot: '4f2a9c01', sizeBytes: 1, origin: '1' },
  ];
  fake.step = async (step) => {
    if (step.kind === kind && step.isUndo !== true) throw new Error('the disk is full');
    return { inode: '7' };
  };
  expect(await attempt('compose restore')).toMatch(/^failed[^]*former revision[^]*the disk is full/);
  const output = await attempt('compose up -d');
  await world.pass(5_000);
  expect(running().length).toBe(0);
  expect(output).toContain('app_data was lost with its node');
  fake.step = async () => ({ inode: '7' });
  await run(remedy);
  await world.pass(5_000);
  expect(running().map((one) => one.machine.name)).toEqual(['n3']);
});

test('a restore refuses to remove a service that has anonymous volumes', async () => {
  const { write, run, attempt, ids, queries } = await deployed(db);
  write(
    { db, cache: { image: 'db:latest', volumes: ['/cache'] }, plain: { image: 'db:latest' } },
    named,
  );
  await run('compose up -d');
  const before = ids();
  expect(await attempt('compose restore')).toContain('lacks cache, whose anonymous volumes');
  expect(ids()).toEqual(before);
  await run('compose -p app down cache');
  await run('compose restore');
  expect(queries.services('app').map((one) => one.name)).toEqual(['db']);
});

test('a restore lets an open release end first', async () => {
  const { cluster, machines, write, run, queries } = await deployed(db);
  write({ db: { ...db, command: 'new', deploy: { update_config: { monitor: '30s' } } } }, named);
  const line = 'compose -f compose.yaml up --atomic';
  await runCommand(cluster, {
    machine: machines[0],
    cwd: '/srv/a',
    line,
    msMax: 5_000,
    onLine: () => undefined,
  });
  expect(queries.get('project', 'app').release.state).toBe('open');
  expect(await run('compose restore')).toContain('Running deployment Waiting');
  expect(queries.get('project', 'app').release.state).toBe('succeeded');
});

/** Restores a volume, and presses Ctrl-C during the first step of this kind. */
async function restoreWithCtrlC(kind: string, presses = 1) {
  const made = await deployed(db);
  const { cluster, machines } = made;
  fake.backup.parts = [
    { kind: 'volume', name: 'app_data', snapshot: '4f2a9c01', sizeBytes: 1, origin: '1' },
  ];
  const lines = [];
  let press = null;
  let isSwapped = false;
  fake.step = async (step) => {
    if (step.kind === kind) {
      for (; presses > 0; presses -= 1) press();
      await cluster.leader.machine.process.clock.sleep(1_000);
    }
    if (step.kind === 'swap') isSwapped = !step.isUndo;
    return { inode: '7', ...(step.kind === 'finish' && isSwapped && { kept: 'app_data.replaced-x' }) };
  };
  const outcome = await runCommand(cluster, {
    machine: machines[0],
    cwd: '/srv/a',
    line: 'compose -p app restore',
    msMax: 200_000,
    onLine: (line) => void lines.push(line),
    onInterrupt: (listener) => {
      press = listener;
      return () => undefined;
    },
  });
  const text = [outcome, ...lines, ...made.world.trace.map((one) => one.text)].join('\n');
  return { ...made, text, isSwapped };
}

test.for(['fetch', 'swap'])('Ctrl-C during the %s says that the former data is live', async (kind) => {
  const { text, isSwapped, run } = await restoreWithCtrlC(kind);
  expect(text).toMatch(/^failed[^]*cancelled: app has its former revision and data/);
  expect(isSwapped).toBe(false);
  expect(await run('volume ls --all-nodes')).toMatch(/^app_data .* never/m);
});

test('a late Ctrl-C names the kept volume, and the restored one counts as backed up', async () => {
  const { text, run } = await restoreWithCtrlC('finish');
  expect(text).toMatch(/^ok[^]*flotilla volume rm app_data.replaced-x[^]*too late to cancel/);
  expect(await run('volume ls --all-nodes')).toMatch(/^app_data .* years ago \(restored from it\)/m);
});

test('a second Ctrl-C says which commands show the outcome', async () => {
  const { text } = await restoreWithCtrlC('swap', 2);
  expect(text).toMatch(/^failed[^]*still undoing or finishing.*volume ls --all-nodes/);
});

test('a restore waits until the services are healthy, or have finished', async () => {
  const { write, run, release, queries } = await deployed(db);
  release(1, 'once', 'finishes');
  write(
    { db: { ...db, healthcheck: { test: ['CMD', 'true'] } }, once: { image: 'once:latest' } },
    named,
  );
  await run('compose up -d');
  fake.backup = { ...fake.backup, ...applicationData(queries.view(), 'app'), parts: [] };
  expect(await run('compose restore')).toMatch(/Restored[^]*app-db-1 {2}Healthy/);
});

test('a schedule without a repository takes that of a schedule for the same data, or is refused', async () => {
  const { run, attempt } = await deployed(db);
  const schedule = (name: string, repository = '', subject = '--application app') =>
    attempt(`backup schedule ${name} --cron '0 3 * * *' ${subject} --repo=${repository}`);
  expect(await schedule('a')).toContain('no repository was given');
  await schedule('a', '/one');
  await schedule('b', '/two');
  for (const name of ['b', 'c']) expect(await schedule(name)).toMatch(/^ok/);
  for (const subject of ['--application other', '--volume app_data', '--store-snapshot'])
    expect(await schedule('a', '', subject)).toContain('no repository was given');
  expect(await run('backup ls --format {{.Name}}={{.Target}}')).toContain('a=/one\nb=/two\nc=/one');
});

test('replacing the only schedule of other data gives a warning', async () => {
  const { run } = await deployed(db);
  const schedule = (name: string, subject: string) =>
    run(`backup schedule ${name} --cron '0 3 * * *' ${subject} --repo=/one`);
  await schedule('nightly', '--application app');
  expect(await schedule('nightly', '--application app')).not.toContain('only schedule');
  expect(await schedule('nightly', '--application other')).toContain(
    'the only schedule of the application app',
  );
  await schedule('second', '--application other');
  expect(await schedule('nightly', '--application app')).not.toContain('only schedule');
});
