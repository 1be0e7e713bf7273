import { describe, expect, test } from 'vitest';
import { decideScale, decideStart, decideStop } from '../../src/cluster/decide/commands.ts';
import { decideRemoveNode, decideUpdateNode } from '../../src/cluster/decide/nodes.ts';
import { serviceUpdate } from '../../src/cluster/decide/service-change.ts';
import { restartPolicyOf } from '../../src/cluster/restart.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { decideRemoveTask } from '../../src/manager/control.ts';
import { judgeGoal } from '../../src/cluster/decide/goals.ts';
import type { DeploymentOptions } from '../../src/model/deployment.ts';
import type { Service } from '../../src/model/project.ts';
import { fc } from '../property.ts';
import { dependsOn, deployment, service, type SimNode, World } from './world.ts';

const modes = ['replicated', 'replicated-job', 'global-job'] as const;
type Mode = (typeof modes)[number];

/** `job` has run on a worker; `web` needs its result. */
class Cluster extends World {
  readonly #nodes: SimNode[] = [];
  readonly job: Service;

  constructor(mode: Mode, exitCode = 0) {
    super();
    const placement = { constraints: ['node.hostname != n1'] };
    this.job = service({ network_mode: 'none', deploy: { mode, resources: {}, placement } });
    this.behaviours['job'] = { exits: exitCode };
    this.add('worker1');
    this.deploy('web:1');
    this.add('worker2');
  }

  add(nodeId: string): void {
    this.#nodes.push(this.join(nodeId));
    this.settle();
  }

  deploy(image: string, options: Partial<DeploymentOptions> = {}): void {
    const needs = dependsOn({ job: 'service_completed_successfully' });
    const web = service({ image, network_mode: 'none', restart: 'always', depends_on: needs });
    this.up(deployment({ job: this.job, web }, { options }));
    this.settle();
  }

  setAvailability(nodeId: string, availability: 'drain' | 'active'): void {
    this.decide((view) => decideUpdateNode(view, nodeId, { availability }, 'm'));
    this.settle();
  }

  removeNode(nodeId: string): void {
    this.cut(nodeId);
    this.decide((view) => decideRemoveNode(view, nodeId, { isForced: false, hasLeft: true }));
    this.settle();
  }

  /** How often the job has started on each worker. */
  runs(): number[] {
    return this.#nodes.map(({ log }) => log.filter((one) => /-job-\d+ started/.test(one)).length);
  }
}

const onFirst = (world: Cluster, act: () => unknown) => (): unknown =>
  get(world.view, 'node', 'worker1') !== undefined && act();

function eventsOf(world: Cluster): Record<string, () => unknown> {
  let count = 1;
  return {
    'its node is removed': onFirst(world, () => world.removeNode('worker1')),
    'its node is lost and returns': onFirst(world, () => {
      world.cut('worker1');
      world.settle();
      world.comeBack('worker1');
    }),
    'its node is drained and activated': onFirst(world, () => {
      world.setAvailability('worker1', 'drain');
      world.setAvailability('worker1', 'active');
    }),
    'its container is removed': () => {
      const id = world.task('shop-job-1')?.id ?? '';
      world.decide((view) =>
        decideRemoveTask(view, id, { volumes: false, stopGraceMs: null }, world.idGenerator),
      );
    },
    'the manager reboots': () => world.reboot(),
    'another service is scaled': () =>
      world.decide((view) =>
        decideScale(view, { projectName: 'shop', replicas: { web: 1 + ((count += 1) % 3) } }),
      ),
    'the stack is deployed with another change': () =>
      world.deploy(`web:${(count += 1)}`, { noRerun: true }),
    '`service update` changes nothing': () =>
      world.up(
        serviceUpdate(world.view, {
          projectName: 'shop',
          serviceName: 'job',
          spec: world.job,
          isForced: false,
        }),
      ),
  };
}

describe.for(modes)('a completed container of mode %s', (mode) => {
  const once = mode === 'global-job' ? [1, 1] : [1, 0];
  const names = Object.keys(eventsOf(new Cluster(mode)));

  test.for(names)('does not run again if %s', (name) => {
    const world = new Cluster(mode);
    eventsOf(world)[name]?.();
    world.settle();
    expect(world.runs()).toEqual(once);
  });

  test('does not run again whatever happens, and its dependents start', async () => {
    await fc.assert(
      fc.property(fc.array(fc.constantFrom(...names), { maxLength: 6 }), (history) => {
        const world = new Cluster(mode);
        const events = eventsOf(world);
        for (const name of history) {
          events[name]?.();
          world.settle();
        }
        world.deploy('web:last', { noRerun: true });
        expect(world.runs()).toEqual(once);
        const scope = { projectName: 'shop', services: ['job', 'web'], goal: 'healthy' } as const;
        expect(judgeGoal(world.view, scope).kind, world.show()).toBe('reached');
      }),
      { numRuns: 40 },
    );
  });

  test('runs on another node when it is asked to, after its own was removed', () => {
    const world = new Cluster(mode);
    world.removeNode('worker1');
    world.decide((view) => decideStart(view, { projectName: 'shop', services: ['job'] }).changes);
    world.settle();
    expect(world.runs()).toEqual([1, (once[1] ?? 0) + 1]);
  });
});

test('a job that has failed does not run again if its node is removed, but with the next deployment', () => {
  const world = new Cluster('replicated', 3);
  world.removeNode('worker1');
  expect(world.runs()).toEqual([1, 0]);
  world.deploy('web:1', { noRerun: true });
  expect(world.runs()).toEqual([1, 1]);
});

test('a job that is started again while its node is drained only runs on another one', () => {
  const world = new Cluster('replicated');
  world.setAvailability('worker1', 'drain');
  world.deploy('web:1');
  expect(world.runs()).toEqual([1, 1]);
});

test('starting a whole application leaves its completed jobs alone', () => {
  const world = new Cluster('replicated-job');
  const all = { projectName: 'shop', services: [], stopGraceMs: null };
  world.decide((view) => decideStop(view, all));
  world.settle();
  world.decide((view) => decideStart(view, all).changes);
  world.settle();
  expect([world.runs(), world.task('shop-web-1')?.status.state]).toEqual([[1, 0], 'running']);
});

test('a completed job stays when the container whose network it shared is replaced', () => {
  const world = new World();
  world.behaviours['job'] = { exits: 0 };
  const job = service({ network_mode: 'service:db', depends_on: dependsOn({ db: 'service_started' }) });
  for (const image of ['db:1', 'db:2']) {
    world.up(deployment({ db: service({ image }), job }, { options: { noRerun: true } }));
    world.settle();
  }
  expect(world.log.filter((one) => one === 'shop-job-1 started')).toHaveLength(1);
  expect(allOf(world.view, 'task')).toHaveLength(2);
});

test('no restart policy repeats a job that has succeeded', () => {
  const deploy = { mode: 'replicated-job', resources: {}, placement: {} };
  expect(restartPolicyOf({ deploy, restart: 'always' }).condition).toBe('on-failure');
  const policy = restartPolicyOf({ deploy: { ...deploy, restart_policy: { condition: 'any' } } });
  expect(policy.condition).toBe('on-failure');
});
