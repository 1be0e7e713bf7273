import { expect, test } from 'vitest';
import { LateRemovals } from '../../src/actions/containers/late-removals.ts';
import { inspectContainer, renameContainer } from '../../src/api/containers.ts';
import { ping } from '../../src/api/ping.ts';
import { realClock } from '../../src/os/real-clock.ts';
import { fakeNode } from '../fakes/fake-node.ts';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** The engine has removed the container `old`, which the store still has. */
function afterRemoval() {
  const status = { state: 'stopping', desired: 'removed', error: null };
  const task = {
    id: 't',
    nodeId: 'n',
    containerId: 'c',
    containerName: 'old',
    projectName: 'shop',
    desired: 'removed',
    status,
  };
  const store = { task, node: { status: 'ready' } };
  const timers = new Map<() => void, number>();
  const clock = { ...realClock, after: (ms, fn) => (timers.set(fn, ms), () => timers.delete(fn)) };
  let onCommit, onEvent;
  const queries = {
    get: (kind) => store[kind],
    taskOfContainer: () => store.task,
    onCommit: (listener) => ((onCommit = listener), () => undefined),
  };
  const lateRemovals = new LateRemovals(clock, queries, { onEvent: (listener) => (onEvent = listener) });
  onEvent({ kind: 'removed', containerId: 'c' });
  return {
    commit: (change) => (Object.assign(store, change), onCommit()),
    reach: (nowMs: number) => timers.forEach((ms, fn) => ms <= nowMs && fn()),
    /** Out: whether the call has been answered. */
    call: (operation, input?) => {
      const answered = Promise.allSettled([fakeNode({ lateRemovals }).call(operation, input)]);
      return () => Promise.race([answered.then(() => true), turn().then(() => false)]);
    },
  };
}

test.for([
  ['the store has forgotten the container', { task: null }],
  ['the removal has failed', { task: { nodeId: 'n', status: { desired: 'removed', error: {} } } }],
  ['the node is down', { node: { status: 'down' } }],
])('a call after a removal waits until %s', async ([, change]) => {
  const { call, commit } = afterRemoval();
  const isAnswered = call(ping);
  expect(await isAnswered()).toBe(false);
  commit(change);
  expect(await isAnswered()).toBe(true);
});

test('a slow removal only delays the calls that name its container, and not for ever', async () => {
  const { call, reach } = afterRemoval();
  reach(2_000);
  const calls = [
    call(ping),
    call(inspectContainer, { name: 'other' }),
    call(inspectContainer, { name: 'old' }),
    call(renameContainer, { name: 'other', to: 'old' }),
  ];
  const answers = () => Promise.all(calls.map((isAnswered) => isAnswered()));
  expect(await answers()).toEqual([true, true, false, false]);
  reach(30_000);
  expect(await answers()).toEqual([true, true, true, true]);
});
