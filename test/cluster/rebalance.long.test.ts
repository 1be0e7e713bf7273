import { expect, test } from 'vitest';
import { cancelRebalance, decideRebalance, moveStateOf } from '../../src/cluster/decide/rebalance.ts';
import { protectionOf } from '../../src/cluster/decide/locations/protection.ts';
import { patch } from '../../src/cluster/decide/draft.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import type { Service } from '../../src/model/project.ts';
import { fc } from '../property.ts';
import { deployment, service, SimNode, World } from './world.ts';

const checked = { healthcheck: { test: ['CMD', 'true'] } };
const replicas = (count: number, deploy = {}): Partial<Service> => ({
  deploy: { replicas: count, resources: {}, placement: {}, ...deploy },
});

/** The services run on the first node; then the others join. */
function grown(services: Record<string, Partial<Service>>, nodeCount: number, later = {}): World {
  const one = new World();
  for (const [name, spec] of Object.entries(services))
    if (spec.healthcheck !== undefined) one.behaviours[name] = { health: 'healthy' };
  const specs = Object.entries(services).map(([name, spec]) => [name, service(spec)]);
  one.up(deployment(Object.fromEntries(specs), { project: { volumes: { data: {} } } }));
  one.settle();
  for (let number = 2; number <= nodeCount; number += 1)
    one.join(`node${number}`, {}, simOf(one, { ...one.behaviours, ...later }));
  one.connectNetworks();
  one.settle();
  return one;
}

/** A node that writes to the log of the first. */
const simOf = (one: World, behaviours: SimNode['behaviours']) =>
  Object.assign(new SimNode(behaviours), { log: one.log });

const idOf = (one: World, name: string) =>
  allOf(one.view, 'service').find((it) => it.name === name)?.id ?? '';

function begin(one: World, name: string, doneSlots: number[] = []) {
  const options = { serviceId: idOf(one, name), doneSlots, untilMs: Number.MAX_SAFE_INTEGER };
  const { result } = decideRebalance(one.view, options);
  one.decide((view) => decideRebalance(view, options).changes);
  return result;
}

/** Returns the number of moves, and why the rest stays. */
function rebalance(one: World, name: string): [number, string | null] {
  const done: number[] = [];
  for (;;) {
    const step = begin(one, name, done);
    if (step.kind === 'stay') return [done.length, step.reason];
    done.push(step.slot);
    one.settle();
    expect(moveStateOf(one.view, idOf(one, name), step).kind).toBe('moved');
  }
}

function spread(one: World, name?: string): number[] {
  const tasks = allOf(one.view, 'task').filter(
    (task) => name === undefined || task.serviceName === name,
  );
  return allOf(one.view, 'node')
    .toSorted((a, b) => a.id.localeCompare(b.id))
    .map((node) => tasks.filter((task) => task.nodeId === node.id).length);
}

test('replicas spread over the nodes that have joined, with as few moves as possible, and then stay', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 2, max: 9 }), fc.integer({ min: 2, max: 4 }), (count, nodeCount) => {
      const one = grown({ web: replicas(count) }, nodeCount);
      expect(rebalance(one, 'web')).toEqual([count - Math.ceil(count / nodeCount), null]);
      expect(Math.max(...spread(one)) - Math.min(...spread(one))).toBeLessThanOrEqual(1);
      expect(rebalance(one, 'web')).toEqual([0, null]);
    }),
    { numRuns: 10 },
  );
});

test('services with one replica spread, too, if two copies can run at once', () => {
  const one = grown({ a: checked, b: checked, c: checked, d: {} }, 2);
  expect(rebalance(one, 'd')).toEqual([
    0,
    expect.stringContaining('would have to stop first: without a health check'),
  ]);
  expect(['a', 'b', 'c'].map((name) => rebalance(one, name)[0])).toEqual([1, 1, 0]);
  expect(spread(one)).toEqual([2, 2]);
});

test('a service stays with its data, and within its constraints', () => {
  const one = grown(
    {
      db: { ...replicas(2), volumes: [{ type: 'volume', source: 'data', target: '/data' }] },
      tied: replicas(2, { placement: { constraints: ['node.id == node1'] } }),
    },
    2,
  );
  expect(rebalance(one, 'db')).toEqual([
    0,
    expect.stringContaining('the data of its volume shop_data is there'),
  ]);
  expect(rebalance(one, 'tied')).toEqual([0, null]);
});

test('spread preferences come first', () => {
  const one = grown(
    { web: replicas(6, { placement: { preferences: [{ spread: 'node.labels.zone' }] } }) },
    4,
  );
  for (const [id, zone] of Object.entries({ node1: 'a', node2: 'b', node3: 'b', node4: 'b' }))
    one.decide((view) => [patch<'node'>(get(view, 'node', id)!, { labels: { zone } })]);
  rebalance(one, 'web');
  expect(spread(one)).toEqual([3, 1, 1, 1]);
});

test('the old container runs until the new one is ready, and stays if that fails', () => {
  const one = grown(
    { web: { ...checked, ...replicas(2), ports: [{ target: 80, published: '80' }] } },
    2,
    { web: { health: 'unhealthy' } },
  );
  const before = allOf(one.view, 'task').map(
    (task) => `${task.id} ${task.desired} ${task.containerName}`,
  );
  const step = begin(one, 'web');
  if (step.kind !== 'move') throw new Error('nothing moves');
  one.settle();
  expect(moveStateOf(one.view, idOf(one, 'web'), step)).toEqual({
    kind: 'failed',
    reason: 'its replacement is unhealthy',
  });
  expect(get(one.view, 'task', step.taskId)?.desired).toBe('running');
  one.decide((view) => cancelRebalance(view, step.taskId));
  one.settle();
  expect(
    allOf(one.view, 'task').map((task) => `${task.id} ${task.desired} ${task.containerName}`),
  ).toEqual(before);
});

test('without a health check, the new container starts before the old one stops', () => {
  const one = grown({ web: replicas(2) }, 2);
  const step = begin(one, 'web');
  if (step.kind !== 'move') throw new Error('nothing moves');
  one.settle();
  const next = allOf(one.view, 'task').find((task) => task.nodeId === 'node2');
  expect(one.log.join('\n')).toMatch(/shop-web-2-next started[^]*shop-web-2 (stopped|removed)/);
  expect(next?.containerName).toBe('shop-web-2');
});

function update(one: World, services: Record<string, Partial<Service>>, version: number): void {
  const specs = Object.entries(services).map(([name, spec]) => [
    name,
    service(name === 'web' ? { ...spec, environment: { VERSION: `${version}` } } : spec),
  ]);
  one.up(deployment(Object.fromEntries(specs), { project: { volumes: { data: {} } } }));
}

function setAvailability(one: World, nodeId: string, availability: 'active' | 'drain'): void {
  one.decide((view) => [
    patch<'node'>(get(view, 'node', nodeId) ?? expect.unreachable(), { availability }),
  ]);
  one.settle(2000);
}

test('an update spreads its containers evenly from any placement, also if a node is lost, and then keeps them there', async () => {
  const story = fc.record({
    count: fc.integer({ min: 2, max: 7 }),
    nodeCount: fc.integer({ min: 3, max: 4 }),
    drained: fc.array(fc.integer({ min: 1, max: 3 }), { maxLength: 2 }),
    order: fc.constantFrom('start-first', 'stop-first'),
    lostAfterTicks: fc.option(fc.nat(12), { freq: 2 }),
  });
  await fc.assert(
    fc.property(story, ({ count, nodeCount, drained, order, lostAfterTicks }) => {
      const services = { web: replicas(count, { update_config: { order, monitor: '0s' } }), db: {} };
      const one = grown(services, nodeCount);
      for (const number of drained) {
        setAvailability(one, `node${number}`, 'drain');
        setAvailability(one, `node${number}`, 'active');
      }
      update(one, services, 2);
      for (let ticks = 0; ticks < (lostAfterTicks ?? 0); ticks += 1) one.tick();
      if (lostAfterTicks !== null) one.cut(`node${nodeCount}`);
      one.settle(2000);
      const counts = spread(one, 'web').slice(0, lostAfterTicks === null ? nodeCount : -1);
      expect(counts.reduce((sum, some) => sum + some)).toBe(count);
      expect(Math.max(...counts) - Math.min(...counts)).toBeLessThanOrEqual(1);
      if (count !== counts.length) return;
      const nodesOfSlots = () => counts.map((_, index) => one.task(`shop-web-${index + 1}`)?.nodeId);
      const before = nodesOfSlots();
      update(one, services, 3);
      one.settle(2000);
      expect(nodesOfSlots()).toEqual(before);
    }),
    { numRuns: 40 },
  );
});

test('replicas that share a node are a risk until they are rebalanced, unless they have to share it', () => {
  const volumes = [{ type: 'volume' as const, source: 'data', target: '/data' }];
  const one = grown({ web: replicas(3), files: { ...replicas(2), volumes }, single: {} }, 3);
  const crowded = () =>
    protectionOf(one.view, 'shop').risks.filter((risk) => risk.cause.includes('replicas'));
  expect(crowded()).toEqual([
    {
      node: 'n1',
      cause: 'all 3 replicas of web are down until they have started elsewhere',
      remedy: 'run `flotilla service rebalance shop_web`',
      defeatsFailover: false,
    },
  ]);
  for (const nodeId of ['node2', 'node3']) setAvailability(one, nodeId, 'drain');
  expect(crowded()).toEqual([]);
  setAvailability(one, 'node2', 'active');
  rebalance(one, 'web');
  expect(crowded()).toEqual([]);
});
