import { recordsOf } from '../../src/cluster/state/records.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { lostDataRecords } from '../../src/model/backups/records.ts';
import { awaitsRestore } from '../../src/model/data/data-hold.ts';
import { repository } from './fake-restic.ts';
import { untilBack } from './faults.ts';
import { containersOf, interrupted } from './interruptions.ts';
import { flotilla, type Operator } from './operator.ts';
import { contentOf, includesAll } from './volume-backups.ts';

/**
 * After `node rm --force`, restores each volume for which services wait, or gives it up. Until then, no container
 * starts on it, however the restore ends. Out: whether one was restored.
 */
export async function settleLostVolumes(operator: Operator): Promise<boolean> {
  const { world, cluster, app, random } = operator;
  const lost = (): string[] =>
    allOf(cluster.store.log.view(), 'volume').flatMap((one) => (awaitsRestore(one) ? one.name : []));
  let isRestored = false;
  for (const name of lost()) {
    const service = app.servers.find((one) => name === `app_${one.name}${one.path}`);
    const last = repository.snapshots.findLast(
      ({ tags }) => tags.includes(`volume=${name}`) && tags.includes('files'),
    );
    await untilBack(operator, 0);
    if (service !== undefined && last !== undefined && random.float() < 0.7) {
      await interrupted(operator, [], `volume restore --snapshot ${last.id} ${name}`);
      if (!lost().includes(name)) {
        world.count('restores of lost volumes');
        if (!includesAll(await contentOf(operator, name), last.entries))
          world.fail(
            'restore',
            `services no longer wait for ${name}, which lacks files of snapshot ${last.id}`,
          );
        isRestored = true;
        continue;
      }
    }
    for (const { id, machine } of service === undefined ? [] : containersOf(operator, service))
      if ((await machine.directoriesOf(id)).some((one) => one.source === name))
        world.fail(
          'data',
          `a container runs on ${machine.name} without the files of ${name}, which has a backup`,
        );
    await flotilla(operator, `volume rm ${name}`);
  }
  for (const { value } of recordsOf(cluster.store.log.view(), lostDataRecords))
    for (const name of new Set(value.map((one) => one.name))) {
      await untilBack(operator, 0);
      await flotilla(operator, `node update --forget-data ${name} self`);
    }
  return isRestored;
}
