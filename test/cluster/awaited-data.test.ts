import { expect, test } from 'vitest';
import { awaitsItsData } from '../../src/cluster/decide/locations/rescue.ts';
import { putRecord } from '../../src/cluster/state/records.ts';
import { restoreRecords } from '../../src/model/backups/records.ts';
import { backupRecords } from '../../src/model/schedules/schedules.ts';
import { World } from './world.ts';

test.for([
  ['the former nodes are lost', { former: 'lost', pausedMs: 0 }, true],
  ['its schedule is resumed', { former: 'lost', pausedMs: undefined }, false],
  ['a former node has survived', { former: 'node1', pausedMs: 0 }, false],
])('whether shop awaits its data in a restored store if %s', ([, { former, pausedMs }, expected]) => {
  const world = new World();
  const source = { kind: 'application', name: 'shop', repository: {} };
  const plan = { cron: '0 3 * * *', keep: 1, source };
  const cluster = { kind: 'cluster', id: 'c', name: 'c', featureLevel: 2, addressPools: [] };
  const object = { ...cluster, version: 0, createdMs: 0, updatedMs: 0, restore: { nodeIds: [former] } };
  world.decide(() => [
    { kind: 'put', object, ifVersion: null },
    putRecord(backupRecords, 'nightly', { plan, markMs: 0, runs: [], pausedMs }),
  ]);
  expect(awaitsItsData(world.view, 'shop')).toBe(expected);
  expect(awaitsItsData(world.view, 'blog')).toBe(false);
});

test('an application awaits its data during a restore', () => {
  const world = new World();
  const record = {
    suffix: 'x',
    phase: 'fetching',
    staged: [],
    formerRevisionId: null,
    former: {},
    created: [],
  };
  world.decide(() => [putRecord(restoreRecords, 'shop', record)]);
  expect(awaitsItsData(world.view, 'shop')).toBe(true);
});
