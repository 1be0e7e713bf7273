import { execFileSync, spawnSync } from 'node:child_process';
import { expect, test, vi } from 'vitest';
import { Cluster } from './cluster.ts';
import { turnOn } from './faults.ts';
import { type Container, type Directory, Machine } from './machine.ts';
import { Oracle } from './oracle.ts';
import { World } from './world.ts';

function output(count: number, first: number): string {
  const args = [`${import.meta.dirname}/main.ts`, `${count}`, `${first}`];
  return execFileSync(process.execPath, args, { encoding: 'utf8' }).replace(/\d+ ms of CPU time/, '');
}

test('the same seed gives the same run, line for line', { timeout: 120_000 }, () => {
  const first = output(1, 1);
  expect(first).toMatch(/n2 joins[^]+ starts app-db-1 [^]+1 passed, 0 failed\n$/);
  expect(output(1, 1)).toBe(first);
});

test(
  'a power cut at any step of a move loses nothing, and the service runs again by itself',
  { timeout: 600_000 },
  () => {
    const printed = execFileSync(process.execPath, [`${import.meta.dirname}/main.ts`, 'moves'], {
      encoding: 'utf8',
    });
    expect(printed).toMatch(/ moved \d+, not moved \d+, power cuts \d\d[^]* passed, 0 failed\n$/);
  },
);

test(
  'a deployment right after a power cut of all nodes waits for their reports',
  { timeout: 120_000 },
  () => expect(output(1, 910616)).toMatch(/1 passed, 0 failed\n$/),
);

test('a deployment waits for a node that answers from a new boot', { timeout: 120_000 }, () =>
  expect(output(1, 1231058)).toMatch(/1 passed, 0 failed\n$/),
);

test(
  'a container that was being created during a restore of the store does not stay',
  { timeout: 120_000 },
  () => expect(output(1, 1231455)).toMatch(/1 passed, 0 failed\n$/),
);

test('restores, standby copies and lost nodes work together', { timeout: 600_000 }, () => {
  const args = [`${import.meta.dirname}/main.ts`, 'backups'];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8' });
  expect(stdout, stdout + stderr).toMatch(/\n[1-9]\d* passed, 0 failed\n$/);
});

test.for(['for (;;);', 'for (;;) await null;', 'for (;;) await new Promise(setImmediate);'])(
  'a run that hangs is named, and fails: %s',
  (loop) => {
    const script = `import { startWatchdog } from './watchdog.ts'; startWatchdog(100)(() => 'SEED=7'); ${loop}`;
    const { stdout, status } = spawnSync(process.execPath, ['--input-type=module', '-e', script], {
      cwd: import.meta.dirname,
      encoding: 'utf8',
      timeout: 80_000,
    });
    expect(stdout).toMatch(/^SEED=7\nError: the run has not ended/);
    expect(status).toBe(1);
  },
);

test('only a machine that is off gets a daemon when it is turned on', async () => {
  const { world, oracle } = setUp();
  const cluster = new Cluster(world, oracle);
  const start = vi.spyOn(cluster, 'start').mockReturnValue();
  const [running, stalled, off] = [cluster.newMachine(), cluster.newMachine(), cluster.newMachine()];
  stalled.process.stall(1_000, false);
  off.cutPower();
  for (const machine of [running, stalled, off]) turnOn({ world, cluster }, machine, 0);
  await world.pass(1);
  expect(start.mock.calls.map(([machine]) => machine.name)).toEqual([off.name]);
});

function setUp() {
  const world = new World(1);
  const oracle = new Oracle(world);
  const [one, two] = [1, 2].map(
    (number) => new Machine(number, world, { registry: new Map(), witness: oracle }),
  );
  const container = (machine: Machine | undefined, version: number): Container => ({
    id: `${version}`,
    service: 'db',
    slot: '1',
    epoch: 0,
    version,
    specHash: `${version}`,
    machine: machine ?? expect.unreachable(),
  });
  const directory = (source = '/var/db'): Directory => ({
    kind: 'bind',
    source,
    target: '/data',
    entries: new Set(),
  });
  return { world, oracle, one, two, container, directory };
}

test('the oracle notices an empty directory, unless it has another path or its data was given up', () => {
  const { world, oracle, one, two, container, directory } = setUp();
  oracle.started(container(one, 1), [directory()]);
  oracle.started(container(two, 2), [directory('/var/other')]);
  const takeBack = oracle.giveUp(({ by }) => by.machine === one);
  oracle.started(container(one, 2), [directory()]);
  expect(world.failure).toBeNull();
  takeBack();
  oracle.started(container(two, 2), [directory()]);
  expect(world.failure?.invariant).toBe('data');
});

test('the oracle notices an old version on newer data, unless a rollback was asked for since', () => {
  const { world, oracle, one, container, directory } = setUp();
  const data = [directory()];
  oracle.started(container(one, 2), data);
  oracle.allowRollback({ name: 'db', version: 2 });
  oracle.started(container(one, 1), data);
  oracle.started(container(one, 3), data);
  expect(world.failure).toBeNull();
  oracle.started(container(one, 1), data);
  expect(world.failure?.invariant).toBe('downgrade');
});

test('the oracle notices a writer of a volume while another machine still runs one', () => {
  const { world, oracle, one, two, container, directory } = setUp();
  const data = [{ ...directory('app_db'), kind: 'volume' }] as const;
  oracle.started(container(two, 1), data);
  oracle.started(container(one, 2), data);
  expect(world.failure).toBeNull();
  Object.defineProperty(one, 'runningContainers', { value: [container(one, 2)] });
  oracle.started(container(two, 3), data);
  expect(world.failure?.invariant).toBe('two writers');
});

test('the oracle notices two images in one revision', () => {
  const { world, oracle, one, two, container } = setUp();
  oracle.started(container(one, 1), []);
  oracle.started({ ...container(two, 2), specHash: '1' }, []);
  expect(world.failure?.invariant).toBe('digest');
});

test('the oracle notices that nothing runs after exit code 0', () => {
  const { world, oracle } = setUp();
  oracle.checkRunning(new Cluster(world, oracle), [{ name: 'db', version: 1, replicas: 1 }], 0);
  expect(world.failure?.invariant).toBe('exit 0');
});
