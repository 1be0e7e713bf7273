import { scene } from './scene.ts';
import { expect, test } from 'vitest';
import { giveUpAfterMs } from '../../src/cluster/decide/run-once.ts';
import type { Machine } from './machine.ts';

const onWorkers = { placement: { constraints: ['node.role==worker'] } };
const migrate = { image: 'migrate:latest', deploy: onWorkers };
const job = { ...migrate, deploy: { ...onWorkers, mode: 'replicated-job' } };
const web = { image: 'web:latest', deploy: { placement: { constraints: ['node.role==manager'] } } };
const awaiting = { ...web, depends_on: { migrate: { condition: 'service_completed_successfully' } } };

/** A command whose container of `migrate` runs on one of two workers, until `finish`. */
async function working(services: object = { migrate, web: awaiting }, line = 'compose up -d --atomic') {
  const one = await scene('worker', 'worker');
  const { world, machines, running } = one;
  const starts: string[] = [];
  for (const { engine, name } of machines)
    engine.containers.onEvent(({ kind, containerId }) => {
      if (kind === 'started' && engine.containers.get(containerId).image.startsWith('migrate'))
        starts.push(name);
    });
  const copies = () =>
    running().filter(({ machine, id }) => machine.engine.containers.get(id).image.startsWith('migrate'));
  one.release(1, 'migrate');
  one.release(1);
  one.write(services);
  const command = one.attempt(line);
  await world.pass(20_000, () => starts.length > 0);
  await world.pass(500);
  const [first] = copies();
  return {
    ...one,
    starts,
    copies,
    first,
    home: first.machine,
    cutOff: ({ outage }: Machine, ms: number) =>
      void Object.assign(outage, { inUntilMs: world.nowMs + ms, outUntilMs: world.nowMs + ms }),
    /** Out: the output of the command. */
    finish: async (): Promise<string> => {
      for (const { machine, id } of copies()) machine.engine.exit(id, 0);
      return command;
    },
  };
}

test.for<[string, object, string]>([
  ['a one-off service', { migrate, web: awaiting }, 'compose up -d --atomic'],
  ['a replicated job', { migrate: job }, 'compose up -d --wait'],
])('%s waits for a node that is cut off, or drained', async ([, services, line]) => {
  const { world, run, home, first, starts, copies, cutOff, finish } = await working(services, line);
  cutOff(home, 60_000);
  await world.pass(70_000);
  await run(`node update --availability drain ${home.name}`);
  await world.pass(10_000);
  expect(copies()).toEqual([first]);
  expect(await finish()).toMatch(/^ok/);
  await world.pass(5_000);
  expect(starts).toEqual([home.name]);
});

test('work waits as long as its machine answers pings, and the command says why', async () => {
  const { world, cluster, home, starts, finish } = await working();
  home.process.kill({ hasPower: true });
  await world.pass(giveUpAfterMs + 60_000);
  cluster.start(home);
  await world.pass(5_000);
  expect(await finish()).toMatch(
    new RegExp(`^ok[^]*node ${home.name} is down, and may still be running app-migrate-1`),
  );
  expect(starts).toEqual([home.name]);
});

test.for(['stays off', 'boots again'])(
  'if its machine %s, work starts again, and each start is named',
  async (what) => {
    const { world, cluster, run, home, starts, finish } = await working();
    home.cutPower();
    await world.pass(what === 'stays off' ? giveUpAfterMs - 5_000 : 10_000);
    expect(starts).toHaveLength(1);
    if (what === 'boots again') cluster.start(home);
    await world.pass(10_000);
    expect(starts).toHaveLength(2);
    expect(await finish()).toMatch(
      new RegExp(`^ok[^]*was started 2 times.* on ${starts[0]}, and then on ${starts[1]}`),
    );
    expect((await run('compose history 1')).match(/(?<=app-migrate-1 started on )n\d/g)).toEqual(starts);
  },
);

test('of two copies, the one that started first goes on', async () => {
  const { world, run, home, first, starts, copies, cutOff, finish } = await working();
  cutOff(home, giveUpAfterMs + 20_000);
  await world.pass(giveUpAfterMs + 15_000);
  expect(copies()).toHaveLength(2);
  await world.pass(20_000);
  expect(copies()).toEqual([first]);
  expect(await finish()).toMatch(/^ok/);
  expect((await run('compose history 1')).match(/(?<=app-migrate-1 started on )n\d/g)).toEqual(starts);
});

test('the next version of a migration does not start beside one that is out of reach', async () => {
  const { world, run, release, home, starts, cutOff } = await working({ migrate: job }, 'compose up -d');
  cutOff(home, 40_000);
  await world.pass(6_000);
  release(2, 'migrate');
  const command = run('compose up -d --pull always');
  await world.pass(30_000);
  expect(starts).toHaveLength(1);
  await command;
  expect(starts).toHaveLength(2);
});

test('the steps of pre_start do not run on a second node meanwhile', async () => {
  const { world, starts, home, cutOff, finish } = await working(
    {
      web: { ...web, deploy: onWorkers, pre_start: [{ image: 'migrate:latest', command: ['migrate'] }] },
    },
    'compose up -d',
  );
  cutOff(home, 30_000);
  await world.pass(40_000);
  expect(await finish()).toMatch(/^ok/);
  expect(starts).toEqual([home.name]);
});
