import { expect } from 'vitest';
import { put } from '../../src/cluster/decide/draft.ts';
import { applyChanges } from '../../src/cluster/state/apply.ts';
import { findProblems } from '../../src/cluster/problems/problems.ts';
import { allRouted } from '../../src/cluster/view/ingress.ts';
import { nextTime } from '../../src/manager/schedules/next-time.ts';
import { deployment, node, service, World } from './world.ts';

export const [minute, hour] = [60_000, 3_600_000];
export const route = { 'x-ingress': [{ host: 'shop.test', port: 80 }] };

export function deployed(fields = {}): World {
  const world = new World({ daemonVersion: '0.3.0' });
  expect(world.up(deployment({ web: service(fields) })).diagnostics).toEqual([]);
  world.settle();
  return world;
}

export const problemsOf = (world: World, facts = {}, before = []) =>
  findProblems(
    {
      view: world.view,
      nowMs: world.nowMs,
      nextTime,
      hasQuorum: true,
      silentMembers: [],
      proxyErrors: [],
      pollErrors: new Map(),
      reports: new Map(),
      histories: new Map(),
      certificates: new Map(),
      ...facts,
    },
    before,
  );
export const kinds = (world: World, facts = {}) =>
  problemsOf(world, facts).map((one) => `${one.severity} ${one.kind}`);

/** Changes a container, without the deciders. */
export function withTask(world: World, status: object, fields = {}, name = 'shop-web-1'): World {
  const task = world.task(name);
  const changed = { ...task, ...fields, status: { ...task.status, ...status } };
  world.view = applyChanges(world.view, {
    ...world.view,
    revision: world.view.revision + 1,
    changes: [put(changed)],
  }).view;
  return world;
}

export const usage = { diskPath: '/data', diskBytes: 40e9, diskFreeBytes: 20e9 };
export const reported = (fields: object) => ({
  reports: new Map([
    [
      node.nodeId,
      { usage, clockAheadMs: 0, closedListeners: [], silentNodes: [], alarms: [], ...fields },
    ],
  ]),
});

/** Two proxies whose requests have all failed for 20 seconds. */
export function failing(world: World, fields = {}) {
  const routeId = allRouted(world.view)[0].routes[0].id;
  const counts = [5, 5, 5, 5];
  const history = { routeId, requests: counts, errors: counts, failingTaskIds: [], ...fields };
  return { histories: new Map([[routeId, [history, history]]]) };
}
