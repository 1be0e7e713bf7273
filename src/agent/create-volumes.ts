import { volumeIdsOf } from '../cluster/lower/templates.ts';
import type { Volumes } from '../engine/engine.ts';
import type { AssignedTask, NodeObjects } from '../model/assignment.ts';
import { copyLabels } from '../model/data/data-hold.ts';
import { keptRecordOf, renameLeftVolume, setAside } from './leaving-volumes.ts';

/** Creates the volumes of a task, unless they exist. */
export async function createVolumes(
  volumes: Volumes,
  { refs, task }: AssignedTask,
  objects: NodeObjects,
): Promise<void> {
  const wanted = new Set(volumeIdsOf(refs, task));
  const needed = objects.volumes.filter((volume) => wanted.has(volume.id));
  // Files that a move or a removal has left get their new name first, if the task mounts their old name or the new one.
  for (const one of objects.volumes) {
    if (needed.some(({ id, name }) => id === one.id || name === one.labels[copyLabels.of]))
      await renameLeftVolume(volumes, one);
    const kept = one.desired === 'removed' ? keptRecordOf(one.id, objects.volumes) : undefined;
    if (kept !== undefined && wanted.has(kept.id)) await setAside(volumes, one.name, kept);
  }
  await Promise.all(
    needed.map(({ name, labels, driver, options }) => volumes.create({ name, labels, driver, options })),
  );
}
