import { expect, test } from 'vitest';
import { failingUpkeep } from '../../src/cluster/problems/protection.ts';
import { applyChanges } from '../../src/cluster/state/apply.ts';
import { putRecord } from '../../src/cluster/state/records.ts';
import { upkeepRecords } from '../../src/model/backups/records.ts';
import { backupRecords } from '../../src/model/schedules/schedules.ts';
import { deployed } from './problems-rig.ts';

test('the fix for a damaged repository names only the new one, so the schedule keeps its check', () => {
  const { view } = deployed();
  const rehearsal = { check: { service: 'web', command: 'test -s /data/f' } };
  const source = { kind: 'application', name: 'shop', repository: {}, rehearsal };
  const changes = [
    putRecord(backupRecords, 'nightly', {
      plan: { cron: '0 1 * * *', keep: 3, source },
      markMs: 0,
      runs: [],
    }),
    putRecord(upkeepRecords, 'nightly', {
      readBack: { next: 0, untilMs: 0, isSmall: true, damage: 'a pack is cut off' },
    }),
  ];
  const [found] = failingUpkeep(applyChanges(view, { ...view, revision: view.revision + 1, changes }));
  expect(JSON.stringify(found.fix)).toContain(
    'flotilla backup schedule nightly --init --repo NEW --password-file FILE',
  );
});
