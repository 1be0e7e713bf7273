import { volumeIdsOf } from '../cluster/lower/templates.ts';
import type { Volumes } from '../engine/engine.ts';
import type { AssignedTask, NodeObjects } from '../model/assignment.ts';
import { copyLabels } from '../model/data/data-hold.ts';
import { renameLeftVolume } from './leaving-volumes.ts';

/** Creates the volumes of a task, unless they exist. */
export async function createVolumes(
  volumes: Volumes,
  { refs, task }: AssignedTask,
  objects: NodeObjects,
): Promise<void> {
  const wanted = new Set(volumeIdsOf(refs, task));
  const needed = objects.volumes.filter((volume) => wanted.has(volume.id));
  // The node may still have the data from before a move under one of these names.
  for (const one of objects.volumes)
    if (needed.some(({ name }) => name === one.labels[copyLabels.of]))
      await renameLeftVolume(volumes, one);
  await Promise.all(
    needed.map(({ name, labels, driver, options }) => volumes.create({ name, labels, driver, options })),
  );
}
