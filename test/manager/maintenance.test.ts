import { expect, test } from 'vitest';
import { recordOf } from '../../src/cluster/state/records.ts';
import { maintenances } from '../../src/model/ingress/maintenance.ts';
import { deployment, service } from '../cluster/world.ts';
import { cluster } from './one-node.ts';

test('maintenance outlasts `down`, which says so, and ends with `down -v`', async () => {
  const { manager, store } = cluster();
  await manager.control.deploy(deployment({ web: service(), db: service() }));
  await manager.records.edit((table) => table.put(maintenances, 'shop', { allow: [] }));
  const down = async (removeVolumes: boolean, services: string[] = []) => {
    const all = { projectName: 'shop', fileServices: null, stopGraceMs: null, removeOrphans: false };
    const { warnings } = await manager.control.down({ ...all, services, removeVolumes });
    return {
      isOn: recordOf(store.view(), maintenances, 'shop') !== null,
      isSaid: warnings.some((one) => one.message.endsWith('flotilla domain maintenance off shop')),
    };
  };
  expect(await down(true, ['db'])).toEqual({ isOn: true, isSaid: false });
  expect(await down(false)).toEqual({ isOn: true, isSaid: true });
  expect(await down(true)).toEqual({ isOn: false, isSaid: false });
});
