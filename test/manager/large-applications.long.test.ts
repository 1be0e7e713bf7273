import { expect, test } from 'vitest';
import { runAtOnce } from '../../src/base/pacer.ts';
import { planOf } from '../../src/cluster/decide/plan.ts';
import { summarizeRevisions } from '../../src/cluster/decide/rollback.ts';
import { simulate } from '../../src/cluster/decide/simulate.ts';
import { decideStack } from '../../src/cluster/decide/stack.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { assignmentOf } from '../cluster/assignment-of.ts';
import { lowerNetwork } from '../../src/cluster/lower/network.ts';
import type { Service } from '../../src/model/project.ts';
import { deployment, service, World } from '../cluster/world.ts';
import { cpuMs } from '../cpu-time.ts';

type Services = (count: number) => Readonly<Record<string, Partial<Service>>>;

const times = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index));
const atOnce = { resources: {}, placement: {}, update_config: { parallelism: 0 } };

function threeNodes(): World {
  const world = new World();
  for (const id of ['node2', 'node3']) world.join(id);
  world.connectNetworks();
  return world;
}

/** The CPU time for deploying, planning an update, updating, and listing the revisions. */
function lifeMs(services: ReturnType<Services>): number {
  const world = threeNodes();
  const version = (hostname: string): ReturnType<typeof deployment> =>
    deployment(
      Object.fromEntries(
        Object.entries(services).map(([name, one]) => [
          name,
          service({ ...one, hostname, deploy: atOnce }),
        ]),
      ),
    );
  const ms = cpuMs(() => {
    world.up(version('first'));
    world.settle();
    lowerNetwork(assignmentOf(world.view, 'node1'), () => null, 'node1');
    const options = { idGenerator: world.idGenerator, nowMs: world.nowMs, images: new Map() };
    const steps = simulate(
      world.view,
      (view) => decideStack(view, version('second'), world.idGenerator).changes,
      options,
    );
    planOf(world.view, runAtOnce(steps), 'shop');
    world.up(version('second'));
    world.settle();
    summarizeRevisions(world.view, 'shop');
  });
  expect(new Set(allOf(world.view, 'task').map((one) => one.status.state))).toEqual(
    new Set(['running']),
  );
  return ms;
}

test.for<readonly [string, number, Services]>([
  [
    'ports of a range',
    8000,
    (count) => ({
      rtp: { scale: 2, ports: times(count, (at) => ({ target: 1 + at, published: `${1 + at}` })) },
    }),
  ],
  [
    'containers behind one port',
    800,
    (scale) => ({ web: { scale, ports: [{ target: 80, published: '80' }] } }),
  ],
  [
    'containers with a port of a range each',
    800,
    (scale) => ({ web: { scale, ports: [{ target: 80, published: '1-9000' }] } }),
  ],
  ['services', 400, (count) => Object.fromEntries(times(count, (at) => [`s${at}`, {}]))],
  [
    'volumes',
    800,
    (count) => ({
      db: { volumes: times(count, (at) => ({ type: 'volume', source: `v${at}`, target: `/${at}` })) },
    }),
  ],
])(
  'eight times as many %s take about eight times as long',
  { timeout: 120_000 },
  ([, count, services]) => {
    lifeMs(services(count / 8));
    const fewMs = lifeMs(services(count / 8));
    // NOTE: if the cost were quadratic, it would be 64 times as high.
    expect(lifeMs(services(count))).toBeLessThan(Math.max(fewMs, 20) * 24);
  },
);

test('containers that take ports from a range get different ones, and fill the gaps', () => {
  const world = threeNodes();
  const up = (scale: number): number[] => {
    const ports = [80, 81].map((target) => ({ target, published: '250-261' }));
    world.up(deployment({ web: service({ scale, ports }) }));
    world.settle();
    return allOf(world.view, 'task')
      .flatMap((task) => task.ports.map((one) => one.hostPort))
      .sort((a, b) => a - b);
  };
  expect(up(4)).toEqual(times(8, (at) => 250 + at));
  expect(up(2)).toHaveLength(4);
  expect(up(7)).toEqual(times(12, (at) => 250 + at));
  expect(allOf(world.view, 'task').flatMap((task) => task.status.error?.code ?? [])).toEqual([
    'CLUSTER_PORT_IN_USE',
  ]);
});
