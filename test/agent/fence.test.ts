import { expect, test } from 'vitest';
import { Fence } from '../../src/agent/fence.ts';
import { silentLog } from '../../src/base/log.ts';
import { assignmentOf } from '../cluster/assignment-of.ts';
import { deployment, service, World } from '../cluster/world.ts';
import { Process } from '../operators/process.ts';
import { World as Time } from '../operators/world.ts';

function setUp(isUp: boolean) {
  const world = new World();
  world.up(deployment({ db: service() }));
  world.settle();
  const other = assignmentOf(world.view, 'node1').tasks[0] ?? expect.unreachable();
  const writer = { ...other, task: { ...other.task, isSoleWriter: true } };
  const time = new Time(1);
  const state = {
    silentMs: 0,
    isolatedMs: [] as number[],
    leases: [] as string[][],
    lastLease: null,
    stops: [],
  };
  const fence = new Fence({
    clock: new Process(time).clock,
    log: silentLog,
    silentMs: () => state.silentMs,
    containers: {
      get: () => (isUp ? { state: 'running' } : { state: 'exited', exitCode: 137, finishedMs: 7 }),
      renewLeases: (byId) => {
        state.leases.push([...byId.keys()]);
        state.lastLease = byId.get(other.task.containerId);
      },
    },
    onFenceStop: ({ by }) => void state.stops.push(by),
    onIsolated: () => void state.isolatedMs.push(time.nowMs),
  });
  fence.watch([writer, other]);
  return {
    fence,
    time,
    state,
    other,
    desired: () => [writer, other].map((one) => fence.apply(one).task.desired),
  };
}

test('only the sole writer is stopped, after 10 s without contact, and until the next assignment', async () => {
  const { fence, time, state, desired } = setUp(true);
  await time.pass(60_000);
  state.silentMs = Infinity;
  await time.pass(30_000);
  expect(state.isolatedMs).toEqual([70_000]);
  state.silentMs = 0;
  await time.pass(5_000);
  expect(desired()).toEqual(['prepared', 'running']);
  fence.heard();
  expect(desired()).toEqual(['running', 'running']);
});

test('a daemon that starts without a leader does not start a sole writer', () => {
  expect(setUp(false).desired()).toEqual(['prepared', 'running']);
});

test('a container that was stopped for a backup starts after 10 s without contact', async () => {
  const { fence, time, state, other } = setUp(true);
  const held = [true, false].map((resumesAlone) => ({
    ...other,
    task: { ...other.task, desired: 'prepared' as const, resumesAlone },
  }));
  const desired = () => held.map((one) => fence.apply(one).task.desired);
  fence.watch(held);
  await time.pass(60_000);
  expect(desired()).toEqual(['prepared', 'prepared']);
  state.silentMs = Infinity;
  await time.pass(11_000);
  expect(desired()).toEqual(['running', 'prepared']);
});

test('after a reboot, a container with a standby copy waits for the leader; one that runs goes on', () => {
  for (const isUp of [false, true]) {
    const { fence, other } = setUp(isUp);
    const desired = () =>
      fence.apply({ ...other, task: { ...other.task, awaitsLeader: true } }).task.desired;
    expect(desired()).toBe(isUp ? 'running' : 'prepared');
    fence.heard();
    expect(desired()).toBe('running');
  }
});

test('only a sole writer with a standby copy gets a lease, which is renewed', async () => {
  const { fence, time, state, other } = setUp(true);
  await time.pass(2_000);
  expect(state.leases.splice(0).flat()).toEqual([]);
  fence.watch([{ ...other, task: { ...other.task, isSoleWriter: true, awaitsLeader: true } }]);
  await time.pass(2_000);
  expect(state.leases.slice(0, 3)).toEqual(Array.from({ length: 3 }, () => [other.task.containerId]));
});

const leased = (one) => ({
  ...one,
  task: { ...one.task, isSoleWriter: true, awaitsLeader: true, leaseMs: 45_000 },
});

test('a writer with a lease outlasts a slow election, and its lease counts from the last contact', async () => {
  const { fence, time, state, other } = setUp(true);
  const desired = () => fence.apply(leased(other)).task.desired;
  fence.heard();
  fence.watch([leased(other)]);
  await time.pass(5_000);
  state.silentMs = Infinity;
  await time.pass(29_000);
  expect([desired(), state.stops, state.lastLease]).toEqual([
    'running',
    [],
    { ms: 16_000, keepsEarlierEnd: false },
  ]);
  await time.pass(5_000);
  expect([desired(), state.stops]).toEqual(['prepared', ['agent']]);
});

test('a new daemon extends no lease, and reports a container that its lease has killed', () => {
  for (const isUp of [true, false]) {
    const { fence, state, other } = setUp(isUp);
    fence.watch([leased(other)]);
    expect([state.lastLease.keepsEarlierEnd, state.stops]).toEqual([true, isUp ? [] : ['lease']]);
  }
});
