import { expect, test } from 'vitest';
import { decideRestart } from '../../src/cluster/decide/commands.ts';
import { converge } from '../../src/cluster/decide/converge.ts';
import { Draft, patch } from '../../src/cluster/decide/draft.ts';
import { RestingServices } from '../../src/cluster/decide/updates/resting.ts';
import { allOf, type View } from '../../src/cluster/state/view.ts';
import type { Change } from '../../src/model/transaction.ts';
import { fc } from '../property.ts';
import { deployment, service, World } from './world.ts';

const application = (version: string, more: object = {}) =>
  deployment({
    web: service({
      scale: 3,
      environment: { VERSION: version },
      depends_on: { db: { condition: 'service_started', required: true } },
    }),
    db: service({ scale: 2 }),
    cache: service(more),
  });

function deployed(more: object = {}): World {
  const world = new World();
  world.join('node2');
  world.connectNetworks();
  world.up(application('1', more));
  world.settle();
  return world;
}

function restingAfter({ view, nowMs }: World, changes: (view: View) => readonly Change[]): string[] {
  const draft = new Draft(view, nowMs);
  draft.apply(changes(view));
  const resting = new RestingServices(draft).of('shop');
  return allOf(view, 'service')
    .flatMap((one) => (resting.serviceIds.has(one.id) ? one.name : []))
    .sort();
}

const report = (view: View): Change[] =>
  allOf(view, 'task')
    .filter((one) => one.serviceName === 'web')
    .map((one) => patch<'task'>(one, { status: { ...one.status, health: 'healthy' } }));

test('after a report about one service, the others rest, unless they may be waiting for it', () => {
  expect(restingAfter(deployed(), report)).toEqual(['cache', 'db']);
  expect(restingAfter(deployed({ pid: 'service:db' }), report)).toEqual(['db']);
});

test.for<[string, (view: View) => Change[]]>([
  ['a node', (view) => allOf(view, 'node').map((one) => patch<'node'>(one, { availability: 'drain' }))],
  [
    'a network',
    (view) => allOf(view, 'network').map((one) => patch<'network'>(one, { desired: 'removed' })),
  ],
  [
    'a definition',
    (view) =>
      allOf(view, 'service')
        .slice(0, 1)
        .map((one) => patch<'service'>(one, { replicas: 9 })),
  ],
])('no service rests after a change of %s', ([, changes]) => {
  expect(restingAfter(deployed(), changes)).toEqual([]);
});

test('the steps of an update skip the other services, and leave nothing undecided', () => {
  const world = deployed();
  world.up(application('2'));
  const seen: string[][] = [];
  world.onCommit = (events) => {
    const steps = new RestingServices({ view: world.view, events: () => events } as Draft).of('shop');
    seen.push([...steps.serviceIds]);
    const draft = new Draft(world.view, world.nowMs);
    converge(draft, ['shop'], world.idGenerator);
    expect(draft.changes()).toEqual([]);
  };
  world.settle();
  expect(seen.length).toBeGreaterThan(6);
  expect(seen.slice(0, -1).map((ids) => ids.length)).toEqual(seen.slice(0, -1).map(() => 2));
});

/** web needs api, which needs db. Each is restarted with its dependency, and two copies of each can run at once. */
function chain(versions: readonly number[]): ReturnType<typeof deployment> {
  const names = ['db', 'api', 'web'];
  const needs = (name: string | undefined) =>
    name === undefined
      ? {}
      : { [name]: { condition: 'service_healthy', required: true, restart: true } };
  const services = names.map((name, index) => [
    name,
    service({
      scale: 2,
      healthcheck: { test: ['CMD', 'true'] },
      environment: { VERSION: `${versions[index]}` },
      depends_on: needs(names[index - 1]),
    }),
  ]);
  return deployment(Object.fromEntries(services));
}

const step = fc.record({
  kind: fc.constantFrom('up', 'restart', 'drain', 'active', 'cut', 'back'),
  nodeId: fc.constantFrom('node2', 'node3'),
  versions: fc.tuple(fc.nat(1), fc.nat(1), fc.nat(1)),
  ticks: fc.constantFrom(1, 4, 30),
});

test('when services wait for each other, deciding about all of them finds nothing that was skipped', async () => {
  await fc.assert(
    fc.property(fc.array(step, { minLength: 3, maxLength: 6 }), (steps) => {
      const world = new World();
      for (const id of ['node2', 'node3']) world.join(id);
      world.connectNetworks();
      world.up(chain([0, 0, 0]));
      world.settle();
      world.onCommit = () => {
        const draft = new Draft(world.view, world.nowMs);
        converge(draft, ['shop'], world.idGenerator);
        expect(draft.changes()).toEqual([]);
      };
      for (const { kind, nodeId, versions, ticks } of steps) {
        if (kind === 'up') world.up(chain(versions));
        else if (kind === 'restart')
          world.decide((view) =>
            decideRestart(view, {
              projectName: 'shop',
              services: ['db'],
              stopGraceMs: null,
              withDependents: true,
            }),
          );
        else if (kind === 'cut') world.cut(nodeId);
        else if (kind === 'back') world.comeBack(nodeId);
        else
          world.decide((view) =>
            allOf(view, 'node').flatMap((one) =>
              one.id === nodeId ? patch<'node'>(one, { availability: kind }) : [],
            ),
          );
        for (let count = 0; count < ticks; count += 1) world.tick();
      }
    }),
    { numRuns: 25 },
  );
}, 120_000);
