import { describe, expect, test } from 'vitest';
import { decideContainerUpdate } from '../../src/cluster/decide/container-update.ts';
import { assignedTask } from '../../src/cluster/view/assignment.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import type { ContainerUpdate } from '../../src/model/services/updated-spec.ts';
import { standaloneProject } from '../../src/model/standalone.ts';
import { deployment, service, World } from './world.ts';

function created({ isAutoRemoved = false, isAlone = true }): World {
  const world = new World();
  const one = deployment({ web: service() }, { name: isAlone ? standaloneProject('1') : 'shop' });
  const run = { of: null, isAutoRemoved, hasInputOnce: false, service: 'web' };
  world.up(isAlone ? { ...one, run } : one);
  world.settle();
  return world;
}

function update(world: World, change: ContainerUpdate): void {
  const [task] = allOf(world.view, 'task');
  world.decide((view) => decideContainerUpdate(view, task?.containerId ?? '', change));
  world.settle();
}

/** What the node is told for each container. */
function specs({ view }: World) {
  return allOf(view, 'task').map((one) => assignedTask(view, one).spec);
}

describe('`flotilla update`', () => {
  test('changes one replica, until the next deployment', () => {
    const world = new World();
    const shop = deployment({ web: service({ scale: 2, cpu_shares: 100 }) });
    world.up(shop);
    world.settle();
    const ids = (): string[] => allOf(world.view, 'task').map((one) => one.containerId);
    const before = ids();
    update(world, { cpu_shares: 512 });
    expect(specs(world).map((one) => one?.cpu_shares)).toEqual([512, 100]);
    expect(specs(world)[0]).toBe(specs(world)[0]);
    world.up(shop);
    world.settle();
    expect(specs(world).map((one) => one?.cpu_shares)).toEqual([100, 100]);
    expect(ids()).toEqual(before);
  });

  test('changes the restart policy and limits, and keeps the container', () => {
    const world = created({});
    const ids = (): string[] => allOf(world.view, 'task').map((one) => one.containerId);
    const before = ids();
    update(world, { restart: 'always' });
    update(world, { mem_limit: '64000000' });
    expect(specs(world)[0]).toMatchObject({
      restart: 'always',
      mem_limit: '64000000',
    });
    expect(ids()).toEqual(before);
  });

  test('accepts the policy `no` with --rm', () => {
    expect(() => update(created({ isAutoRemoved: true }), { restart: 'no' })).not.toThrow();
  });

  test.for<[name: string, of: Parameters<typeof created>[0], change: ContainerUpdate, message: RegExp]>([
    ['an invalid policy', {}, { restart: 'often' }, /often is not a restart policy/],
    ['a policy with --rm', { isAutoRemoved: true }, { restart: 'always' }, /AutoRemove is enabled/],
  ])('rejects %s', ([, of, change, message]) => {
    expect(() => update(created(of), change)).toThrow(message);
  });
});
