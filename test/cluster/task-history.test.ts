import { describe, expect, test } from 'vitest';
import { decideScale } from '../../src/cluster/decide/commands.ts';
import { serviceUpdate } from '../../src/cluster/decide/service-change.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { deployment, service, World } from './world.ts';

function deployed(replicas: number): World {
  const world = new World();
  const deploy = { replicas, resources: {}, placement: {}, update_config: { parallelism: 0 } };
  world.up(deployment({ web: service({ image: 'web:1', deploy }) }));
  world.settle();
  return world;
}

function update(world: World, image: string, isForced = false): void {
  const [found] = allOf(world.view, 'service');
  if (found === undefined) throw new Error('there is no service');
  const spec = { ...found.spec, image };
  world.up(serviceUpdate(world.view, { projectName: 'shop', serviceName: 'web', spec, isForced }));
  world.settle();
}

/** `web:1 shutdown`, the newest first, for each slot. */
function history(world: World): string[][] {
  return allOf(world.view, 'task').map(({ former = [] }) =>
    former.map(({ image, state, exitCode, error }) =>
      [image, state, exitCode, error].filter((one) => one !== undefined).join(' '),
    ),
  );
}

describe('the history of a slot', () => {
  test('is empty for containers that replaced none', () => {
    const world = deployed(2);
    expect(allOf(world.view, 'task').map((one) => 'former' in one)).toEqual([false, false]);
  });

  test('has the reason why a new version was rejected, although the old container stayed', () => {
    const world = deployed(1);
    const [before] = allOf(world.view, 'task');
    world.behaviours['web:2'] = { rejects: true };
    update(world, 'web:2');
    const [after] = allOf(world.view, 'task');
    expect(after?.id).toBe(before?.id);
    expect(history(world)).toEqual([[expect.stringMatching(/^web:2 rejected .+/)]]);
  });

  test('has the exit code of a new version that failed', () => {
    const world = deployed(1);
    world.behaviours['web:2'] = { exits: 3 };
    update(world, 'web:2');
    update(world, 'web:3');
    expect(history(world)).toEqual([['web:2 failed 3', 'web:1 shutdown']]);
  });

  test('has the last four containers, also those that were replaced by force', () => {
    const world = deployed(1);
    for (const image of ['web:2', 'web:3', 'web:4', 'web:5']) update(world, image);
    update(world, 'web:5', true);
    expect(history(world)).toEqual([
      ['web:5', 'web:4', 'web:3', 'web:2'].map((one) => `${one} shutdown`),
    ]);
  });

  test('only has the last container if the service has more than a hundred', () => {
    const world = deployed(101);
    for (const image of ['web:2', 'web:3']) update(world, image);
    expect(new Set(history(world).map((one) => one.join()))).toEqual(new Set(['web:2 shutdown']));
  });

  test('is removed with its slot when the service is scaled down', () => {
    const world = deployed(2);
    update(world, 'web:2');
    for (const replicas of [1, 2]) {
      world.decide((view) => decideScale(view, { projectName: 'shop', replicas: { web: replicas } }));
      world.settle();
    }
    expect(history(world).toSorted()).toEqual([[], ['web:1 shutdown']]);
  });
});
