import { expect, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { decideScale } from '../../src/cluster/decide/commands.ts';
import { patch } from '../../src/cluster/decide/draft.ts';
import { decideStack } from '../../src/cluster/decide/stack.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import type { Deployment } from '../../src/model/deployment.ts';
import type { Port } from '../../src/model/project.ts';
import { deployment, service, World } from './world.ts';

function addManagers(world: World): World {
  for (const id of ['node2', 'node3']) world.join(id);
  world.decide((view) => allOf(view, 'node').map((one) => patch<'node'>(one, { role: 'manager' })));
  return world;
}

function refusals(world: World, wanted: Deployment): string[] {
  const { diagnostics } = decideStack(world.view, wanted, world.idGenerator);
  return diagnostics
    .filter((one) => one.severity === 'error')
    .map((one) => `${one.path}: ${one.message}`);
}

const keys = (count: number, prefix: string = 'k'): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}${index}`);
const each = <T>(names: readonly string[], value: T): Record<string, T> =>
  Object.fromEntries(names.map((name) => [name, value]));
const ports = (count: number): Port[] =>
  keys(count).map((_, index) => ({ target: 1 + index, published: `${1 + index}` }));
const onNetworks = (count: number): Deployment =>
  deployment({ web: service({ networks: each(keys(count), null) }) });

test.for<readonly [string, number, (count: number) => Deployment]>([
  ['services', limits.clusterServicesMax, (count) => deployment(each(keys(count), service()))],
  [
    'containers',
    limits.clusterContainersMax,
    (count) =>
      deployment({
        a: service({ scale: 4000 }),
        b: service({ scale: 4000 }),
        c: service({ scale: count - 8000 }),
      }),
  ],
  ['networks', limits.clusterNetworksMax, onNetworks],
  [
    'published ports in one service',
    limits.clusterServicePortsMax,
    (count) => deployment({ web: service({ ports: ports(count) }) }),
  ],
  [
    'bytes',
    limits.clusterDataBytesMax,
    (count) =>
      deployment({ web: service() }, { secretData: { key: Buffer.alloc(count).toString('base64') } }),
  ],
])('%s: several managers accept %i and refuse more, which one machine accepts', ([what, max, make]) => {
  const world = addManagers(new World());
  expect(refusals(world, make(max))).toEqual([]);
  expect(refusals(world, make(max + 1))).toEqual([
    expect.stringContaining(
      `${max + 1} ${what}; the limit in a cluster with several managers is ${max}`,
    ),
  ]);
  expect(refusals(new World(), make(max + 1))).toEqual([]);
});

test('services that a command does not name count, too', () => {
  const world = addManagers(new World());
  world.up(onNetworks(60));
  const more = { db: service({ networks: each(keys(41, 'other'), null) }) };
  expect(refusals(world, deployment(more))).toEqual([
    expect.stringMatching(/^services.web.networks: .* 101 networks/),
  ]);
  expect(refusals(world, deployment(more, { options: { removeOrphans: true } }))).toEqual([]);
});

test('`scale` is refused like a deployment', () => {
  const world = addManagers(new World());
  world.up(deployment({ web: service({ ports: ports(1000) }) }));
  const scale = (web: number): unknown =>
    decideScale(world.view, { projectName: 'shop', replicas: { web } });
  expect(scale(40)).toHaveLength(1);
  expect(() => scale(41)).toThrow('41000 published ports, counted for each container');
});

test('definitions count for the nodes that may run their containers', () => {
  const world = addManagers(new World());
  const placed = (constraints: string[]): Deployment =>
    deployment({
      web: service({
        scale: 300,
        labels: each(keys(500), ''),
        deploy: { resources: {}, placement: { constraints } },
      }),
    });
  expect(refusals(world, placed([]))).toEqual([]);
  expect(refusals(world, placed(['node.id==node2']))).toEqual([
    expect.stringContaining('150000 variables and labels'),
  ]);
});

test('an application that was deployed before the cluster grew can change, but not grow', () => {
  const world = new World();
  world.up(onNetworks(120));
  addManagers(world);
  expect(refusals(world, onNetworks(120))).toEqual([]);
  expect(refusals(world, onNetworks(121))).toHaveLength(1);
});
