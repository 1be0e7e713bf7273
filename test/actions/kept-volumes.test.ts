import { expect, test } from 'vitest';
import { expiredVolumes } from '../../src/actions/volume-data/put-back.ts';
import { copyLabels } from '../../src/model/data/data-hold.ts';

test('only the files of a removed volume expire, a week after the removal', () => {
  const volume = (name: string, labels: object) => ({
    name,
    labels,
    desired: 'present',
    createdMs: 1_000,
  });
  const all = () => [
    volume('db', {}),
    volume('db.replaced', { [copyLabels.of]: 'db' }),
    volume('db.removed', { [copyLabels.of]: 'db', [copyLabels.removedId]: 'x' }),
  ];
  expect(expiredVolumes({ queries: { all } }).due()).toMatchObject([
    { key: 'db.removed', atMs: 604_801_000 },
  ]);
});
