import { expect, test } from 'vitest';
import { storedClaims } from '../../src/cluster/decide/locations/restoring.ts';
import { putRecord } from '../../src/cluster/state/records.ts';
import { restoreRecords } from '../../src/model/backups/records.ts';
import { World } from './world.ts';

test.for([
  [undefined, 'shop is being restored'],
  ['upgrade', 'a database upgrade of shop is in progress'],
] as const)('a restore with the purpose %s refuses others with "%s"', ([purpose, reason]) => {
  const world = new World();
  const record = { suffix: 'a', staged: [], formerRevisionId: null, former: {}, created: [] };
  world.decide(() => [putRecord(restoreRecords, 'shop', { ...record, phase: 'changing', purpose })]);
  expect(storedClaims(world.view)).toMatchObject([{ reason }]);
});
