import { scene } from '../scene.ts';
import { expect, test, vi } from 'vitest';
import { Reach } from '../../../src/actions/confine/reach.ts';
import { permitRecords, permitsOf } from '../../../src/actions/confine/holdings.ts';
import { createData, listData } from '../../../src/api/data.ts';
import { createVolume, listVolumes, removeVolume } from '../../../src/api/volumes.ts';
import { put } from '../../../src/cluster/decide/draft.ts';
import { keptVolume } from '../../../src/cluster/decide/locations/move.ts';
import { putRecord } from '../../../src/cluster/state/records.ts';
import { copyLabels } from '../../../src/model/data/data-hold.ts';
import type { Change } from '../../../src/model/transaction.ts';
import { callAs, deployerOf, root } from './users.ts';

// The disks of a scene can't exchange directories, so a moved volume is only created.
vi.mock('../../../src/engine/volume/places/install.ts', async (real) => ({
  ...(await real()),
  installReceived: async ({ volumes }, incoming) => {
    await (await volumes.transfers()).makeVolume(incoming, incoming.labels);
    return null;
  },
}));
vi.setConfig({ testTimeout: 120_000 });

async function company(...roles: 'worker'[]) {
  const made = await scene(...roles);
  made.release(1);
  const { parts } = made.cluster.leader.daemon;
  return {
    ...made,
    deploy: (name: string, data: object, constraints = ['node.hostname==n1']) => {
      const web = {
        image: 'web:latest',
        volumes: ['data:/data'],
        deploy: { placement: { constraints } },
      };
      made.write({ web }, { name, volumes: { data } });
      return made.run('compose up -d');
    },
    store: async (...changes: Change[]) => {
      void parts.manager.records.write(() => ({ result: null, changes }));
      await made.world.pass(500);
    },
    volumes: () => parts.queries.all('volume'),
    /** Those of `shop`, `shop_eu` and `bank` whose deployers may mount the object. */
    usersOf: (value: string, kind: 'volume' | 'secret' = 'volume') =>
      ['shop', 'shop_eu', 'bank'].filter(
        (one) => new Reach(parts, one).missing([{ kind, value, path: '' }]).length === 0,
      ),
    parts,
  };
}

test("the copy that a move leaves is its application's, also after that has gone", async () => {
  const made = await company('worker');
  await made.deploy('bank', { name: 'shop_customers' }, []);
  const [{ nodeId }] = made.volumes();
  const isFirst = nodeId === made.machines[0].nodeId;
  if (!isFirst) await made.run('volume move shop_customers n1');
  await made.run('volume move shop_customers n2');
  await made.run('compose down -v');
  await made.world.pass(2_000);
  const { name } = made.volumes().find((one) => one.nodeId === made.machines[0].nodeId);
  expect(made.usersOf(name)).toEqual(['bank']);
  const [shop, bank] = ['shop', 'bank'].map((one) => ({ user: deployerOf(one) }));
  expect((await callAs(made, shop, listVolumes)).text).not.toContain(name);
  expect((await callAs(made, shop, removeVolume, { name })).code).toBe('DAEMON_VOLUME_NOT_FOUND');
  expect((await callAs(made, bank, listVolumes)).text).toContain(name);
  expect((await callAs(made, bank, removeVolume, { name })).code).toBeNull();
});

test('the copies that 0.4.0 has stored get their owners from their labels, or none', async () => {
  const made = await company();
  await made.deploy('bank', { name: 'shop_accounts' });
  const copies = {
    'shop_eu_data.removed-1': { [copyLabels.of]: 'shop_eu_data', [copyLabels.owner]: 'shop_eu/data' },
    'shop_accounts.replaced-1': { [copyLabels.of]: 'shop_accounts' },
    'shop_gone.moved-1': { [copyLabels.of]: 'shop_gone' },
  };
  const { nodeId } = made.machines[0];
  await made.store(
    ...Object.entries(copies).map(([name, labels]) => {
      const { ownerName: _, ...stored } = keptVolume({
        id: name,
        name,
        labels,
        nodeId,
        ownerName: null,
      });
      return put(stored);
    }),
  );
  await made.run('compose down -v');
  await made.deploy('shop', { name: 'shop_gone' });
  expect(Object.keys(copies).map((one) => made.usersOf(one))).toEqual([['shop_eu'], ['bank'], []]);
  expect(made.usersOf('shop_accounts.replaced-{{.Task.Slot}}')).toEqual([]);
  expect(made.usersOf('shop_eu_data')).toEqual(['shop_eu']);
});

test("what an admin has made for an application stays that one's after `down`", async () => {
  const made = await company();
  await made.deploy('shop', {});
  await made.run('volume create shop_eu_files');
  await made.deploy('shop_eu', { external: true, name: 'shop_eu_files' });
  const body = { name: 'shop_eu_key', dataBase64: btoa('x') };
  await callAs(made, { user: root }, createData, { kind: 'secret', body });
  await made.run('compose down');
  expect(made.usersOf('shop_eu_files')).toEqual(['shop_eu']);
  await made.run('volume rm shop_eu_files');
  expect(made.usersOf('shop_eu_key', 'secret')).toEqual(['shop_eu']);
  expect((await callAs(made, { user: deployerOf('shop') }, listData, { kind: 'secret' })).value).toEqual(
    [],
  );
});

test('an admin can prepare an object for an application, unless another one uses it first', async () => {
  const made = await company();
  for (const name of ['shop_prepared', 'shop_archive']) await made.run(`volume create ${name}`);
  await made.deploy('bank', { external: true, name: 'shop_archive' });
  await made.run('compose down');
  expect([made.usersOf('shop_prepared'), made.usersOf('shop_archive')]).toEqual([['shop'], []]);
});

test('what a deployer has made stays theirs when an application with a longer name arrives', async () => {
  const made = await company();
  await callAs(made, { user: deployerOf('shop') }, createVolume, { body: { name: 'shop_eu_orders' } });
  await made.deploy('shop_eu', {});
  expect(made.usersOf('shop_eu_orders')).toEqual(['shop']);
});

test('an application that is only named like a preview lacks the permits of previews', async () => {
  const made = await company();
  await made.store(putRecord(permitRecords, 'shop_git-preview', { permits: ['privileged'] }));
  expect(permitsOf(made.parts, 'shop_git-preview-x')).toEqual([]);
});
