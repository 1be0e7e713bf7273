import { expect, test } from 'vitest';
import { decideRestore } from '../../../src/cluster/decide/restore.ts';
import { directory, rig } from './rig.ts';

test('after a restore of the store, a revision still has its source and deploys unchanged', async () => {
  const shop = rig();
  const cluster = { kind: 'cluster', id: 'cluster', name: 'cluster', featureLevel: 2, addressPools: [] };
  const object = { ...cluster, version: 0, createdMs: 0, updatedMs: 0 };
  shop.world.decide(() => [{ kind: 'put', ifVersion: null, object }] as never);
  const files = {
    'compose.yaml': 'services: {web: {image: web, env_file: web.env}}',
    // Large enough for a record of its own.
    'web.env': `A=${'a'.repeat(100_000)}`,
  };
  await shop.up({ cwd: directory(files) });
  const [{ source }, { specHash }] = [shop.revision(), shop.services().web];
  expect(shop.records()).not.toEqual([]);
  const own = { nodeId: 'node4', hostname: 'node4' };
  const restore = { own, memberId: 'm4', incarnation: 1, addresses: new Map(), waitMs: 0 };
  shop.world.decide((view) => decideRestore(view, { ...restore, nowMs: shop.world.nowMs }));
  shop.world.join('node4');
  expect(shop.revision()).toMatchObject({ source, lacks: [] });
  await shop.again();
  expect(shop.services().web.specHash).toBe(specHash);
}, 60_000);
