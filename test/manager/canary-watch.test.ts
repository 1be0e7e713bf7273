import { expect, test } from 'vitest';
import { silentLog } from '../../src/base/log.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { canaryDuty } from '../../src/manager/canary-watch.ts';
import { canaryProgress } from '../../src/manager/canary-progress.ts';
import { runDuties } from '../../src/manager/runner.ts';
import type { Samples } from '../../src/model/samples.ts';
import type { StoreEvent } from '../../src/model/transaction.ts';
import { deployment, service, World } from '../cluster/world.ts';
import { ManualClock } from '../fakes/manual-clock.ts';

/** Each container gets ten requests a second, of which those to the canary have `errors`. */
function leader(errors: number) {
  const world = new World({ daemonVersion: '0.2.0' });
  const clock = new ManualClock();
  const state = { term: 1, asked: 0, isAnswering: true, lines: [] as string[] };
  const commits = new Set<(commit: { events: readonly StoreEvent[] }) => void>();
  let onLeadership = (): void => undefined;
  world.onCommit = (events) => {
    for (const listener of commits) listener({ events });
    for (const event of events)
      if (event.object.kind === 'service')
        state.lines.push(
          ...canaryProgress(event, event.object).map((one) => `${one.id} ${one.text} ${one.details}`),
        );
  };
  const samples = async (): Promise<Samples> => {
    const count = (state.asked += 1);
    const traffic = allOf(world.view, 'task').map(({ id, rollout }) => ({
      taskId: id,
      requests: 10 * count,
      errors: rollout === undefined ? 0 : errors * count,
      inFlight: 0,
    }));
    const sample = { epoch: '1', monotonicMs: clock.monotonicMs(), traffic, usage: [] };
    return { nodes: new Map(state.isAnswering ? [['node1', sample]] : []), missing: [] };
  };
  const store = {
    view: () => world.view,
    leadership: () => ({ isLeader: true, term: state.term }),
    onLeadership: (listener: () => void) => void (onLeadership = listener),
    onCommit: (listener: never) => (commits.add(listener), () => commits.delete(listener)),
  };
  const planner = { submit: async (decide: Function) => world.decide((view) => decide(view).changes) };
  const parts = { store: store as never, planner: planner as never, clock, log: silentLog, samples };
  runDuties(parts, [canaryDuty(parts)]);
  const up = async (image: string) => {
    const keys = {
      'x-ingress': [{ host: 'a.test', port: 80, tls: 'off' }],
      'x-canary': { duration: '10s' },
    };
    world.up(deployment({ web: service({ image, ...keys }) }));
    world.settle();
    await clock.advance(0);
  };
  const stateAfter = async (seconds: number) => {
    for (let second = 0; second < seconds; second += 1) await clock.advance(1000);
    return allOf(world.view, 'service')[0]?.update?.canary?.state;
  };
  const elect = async () => {
    state.term += 1;
    onLeadership();
    await clock.advance(0);
  };
  return { state, up, stateAfter, elect };
}

test('nodes are only asked during a trial, which a good version passes after its duration', async () => {
  const { state, up, stateAfter } = leader(0);
  await up('web:1');
  expect([await stateAfter(5), state.asked]).toEqual([undefined, 0]);
  await up('web:2');
  expect([await stateAfter(9), await stateAfter(1), await stateAfter(5), state.asked]).toEqual([
    'testing',
    'passed',
    'passed',
    11,
  ]);
  expect(state.lines).toEqual([
    'Canary shop-web Testing 10% of the requests for 10s',
    'Canary shop-web Passed 0 of 100 requests got a 5xx answer, against 0 of 100 with the previous version',
  ]);
});

test('a bad version is rejected early', async () => {
  const { up, stateAfter } = leader(10);
  await up('web:1');
  await up('web:2');
  expect(await stateAfter(2)).toBe('rejected');
});

test('a new leader observes for the whole duration, and time without samples does not count', async () => {
  const { state, up, stateAfter, elect } = leader(0);
  await up('web:1');
  await up('web:2');
  await stateAfter(8);
  await elect();
  expect(await stateAfter(9)).toBe('testing');
  state.isAnswering = false;
  expect(await stateAfter(20)).toBe('testing');
  state.isAnswering = true;
  expect(await stateAfter(2)).toBe('passed');
});
