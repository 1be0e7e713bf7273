import { expect, test } from 'vitest';
import { deleteOwnDir, hasReturned, leftDirRecords } from '../../src/actions/own-dirs/left-dirs.ts';
import { createQueries } from '../../src/manager/queries.ts';
import { editing } from '../../src/manager/records.ts';
import { deployment, service, World } from '../cluster/world.ts';

test('a left directory is not deleted once its application has been deployed again', async () => {
  const world = new World();
  const queries = createQueries({ view: () => world.view, onCommit: () => () => undefined });
  const left = { dir: '/r/projects/shop', sinceMs: world.nowMs };
  world.decide((view) => editing((table) => table.put(leftDirRecords, 'shop', left))(view).changes);
  expect(hasReturned(queries, 'shop')).toBe(false);
  world.tick();
  world.up(deployment({ web: service() }));
  await expect(deleteOwnDir({ queries }, 'shop', AbortSignal.abort())).rejects.toThrow('deployed again');
});
