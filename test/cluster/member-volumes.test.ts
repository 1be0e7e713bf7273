import { describe, expect, test } from 'vitest';
import { applicationData } from '../../src/cluster/decide/locations/application-data.ts';
import { decideVolumeRenew } from '../../src/cluster/decide/members/renew-volume.ts';
import { decideRemoveNode, lossAdvice } from '../../src/cluster/decide/nodes.ts';
import { decideVolumeRemove } from '../../src/cluster/decide/resources.ts';
import { putRecord } from '../../src/cluster/state/records.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { backupRecords } from '../../src/model/schedules/schedules.ts';
import { Ring, ring } from './ring.ts';

const replicated = { 'x-backup': { recipe: 'postgres', replicated: true } };
const volumesOn = (world: Ring, nodeId: string) =>
  allOf(world.view, 'volume').flatMap((one) => (one.nodeId === nodeId ? one.name : []));
const renew = (world: Ring, name: string) =>
  world.decide((view) => decideVolumeRenew(view, name, world.idGenerator));

function withSchedule(volume: object): Ring {
  const world = new Ring({ volume });
  const plan = {
    cron: '0 3 * * *',
    keep: 1,
    source: { kind: 'application', name: 'shop', repository: {} },
  };
  world.decide(() => [putRecord(backupRecords, 'nightly', { plan, markMs: 0, runs: [] })]);
  return world;
}

function withSpare(world: Ring): void {
  world.join('node4', { daemonVersion: '0.6.0' });
  world.connectNetworks('key', ['node4']);
  world.settle();
}

describe('the advice for a lost member', () => {
  test.for([
    ['files', {}, /volume restore shop_data-2; or, .* flotilla volume rm --renew shop_data-2$/],
    [
      'a dump',
      { 'x-backup': 'postgres' },
      /volume rm shop_data-2 && flotilla volume restore shop_data-2 --load/,
    ],
    ['no backup', { 'x-backup': false }, /`flotilla node rm --force node2`, which gives up/],
    ['one name on all nodes', { name: 'shop_data' }, /restore -p shop-rescue --from shop/],
    ['copies', replicated, /add a node for its replicas, and run `flotilla node rm node2`$/],
  ])('with %s neither stops nor restores the others', ([, volume, expected]) => {
    const world = withSchedule(volume);
    const nodeId = world.lose(2);
    const { text } = lossAdvice(world.view, get(world.view, 'node', nodeId));
    expect(text).toMatch(expected);
    expect(text).not.toMatch(/restore -p shop(?!-)|scale/);
  });

  test('is a restore once all members are lost', () => {
    const world = withSchedule(replicated);
    const [nodeId] = [2, 1, 3].map((slot) => world.lose(slot));
    expect(lossAdvice(world.view, get(world.view, 'node', nodeId)).text).toContain(
      'backup restore -p shop',
    );
  });

  test('works: without its node, a replicated member starts on the new one', () => {
    const world = withSchedule(replicated);
    const nodeId = world.lose(2);
    withSpare(world);
    world.decide((view) => decideRemoveNode(view, nodeId, { isForced: false, hasLeft: false }));
    world.settle();
    expect([world.running('db')[1].nodeId, volumesOn(world, 'node4')]).toEqual([
      'node4',
      ['shop_data-2'],
    ]);
  });
});

describe('volume rm --renew', () => {
  test('moves a lost member, whose node sets the files aside when it returns', () => {
    const world = new Ring();
    const nodeId = world.lose(2);
    renew(world, 'shop_data-2');
    world.settle();
    expect(world.verdict()).toBe('reached');
    withSpare(world);
    expect(world.running('db')[1].nodeId).toBe('node4');
    world.comeBack(nodeId);
    world.settle();
    expect(volumesOn(world, nodeId)).toEqual([expect.stringMatching(/^shop_data-2\.removed-/)]);
    expect([world.running('db').length, volumesOn(world, 'node4')]).toEqual([3, ['shop_data-2']]);
  });

  test('starts a broken member on its own node only after the former files have left', () => {
    const world = new Ring();
    world.behaviours['db-1/2'] = { health: 'unhealthy' };
    world.settle();
    const old = world.task('shop-db-2');
    renew(world, 'shop_data-2');
    expect(world.task('shop-db-2').nodeId).toBeNull();
    world.settle();
    expect(world.running('db')[1]).toMatchObject({
      nodeId: old.nodeId,
      id: expect.not.stringMatching(old.id),
    });
  });

  test.for([
    ['a member that works', [], 'shop_data-2', 'shop-db-2 works'],
    ['the last members', [1, 2, 3], 'shop_data-2', 'no other replica of db works'],
    ['another volume', [], 'other', 'does not belong to one of several replicas'],
  ])('refuses %s', ([, lost, name, message]) => {
    const world = new Ring();
    for (const slot of lost) world.lose(slot);
    expect(() => renew(world, name)).toThrow(message);
  });

  test('is named when the volume is in use', () => {
    expect(() => decideVolumeRemove(new Ring().view, { name: 'shop_data-2', nodeId: '' })).toThrow(
      expect.objectContaining({
        hint: expect.stringContaining('flotilla volume rm --renew shop_data-2'),
      }),
    );
  });
});

describe('the backup of replicas that copy each other', () => {
  test('is one dump, from a member that is healthy and in reach', () => {
    const world = new Ring({ volume: replicated });
    world.behaviours['db-1/2'] = { health: 'unhealthy' };
    world.lose(1);
    const { pieces, lost } = applicationData(world.view, 'shop');
    expect([pieces.length, lost]).toEqual([1, []]);
    expect(pieces[0].replicas).toEqual({
      volumes: ['shop_data-1', 'shop_data-2', 'shop_data-3'],
      source: { volume: 'shop_data-3', container: 'shop-db-3' },
    });
  });

  test('is refused while a manager has an older version', () => {
    const world = new Ring();
    world.join('node4', { daemonVersion: '0.5.0' });
    const errors = world
      .up(ring({ volume: replicated }))
      .diagnostics.filter((one) => one.severity === 'error');
    expect(errors.map((one) => one.path)).toEqual(['volumes.data.x-backup']);
  });
});
