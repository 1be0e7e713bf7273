import { isReplicated } from '../../../model/backups/backup-key.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { isJob } from '../../../model/services/service-kinds.ts';
import { isTemplate } from '../../lower/templates.ts';
import { get, revisionsOfProject, type View } from '../../state/view.ts';
import { isCopy } from '../locations/copies.ts';
import { isLocalVolume, writtenPaths } from '../locations/mounts.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { isLeaving, sortedTasksInReach } from '../facts.ts';

/**
 * Whether the replicas of a service are members: each has a named volume or a path of its own, as in a database
 * cluster. A global service usually keeps data about its node, so it only counts if its replicas copy each other.
 */
export function hasMembers(view: View, service: ServiceObject): boolean {
  const { spec, places, replicas, run, projectName } = service;
  if (spec.volumes === undefined || run !== undefined || isJob(spec)) return false;
  if (places !== undefined) {
    const declared = revisionsOfProject(view, projectName)[0]?.volumes;
    return ownVolumeKeys(view, service).some((key) => isReplicated(declared?.[key]));
  }
  if (replicas < 2) return false;
  const isAlone = spec.deploy?.placement?.max_replicas_per_node === 1;
  return (
    ownVolumeKeys(view, service).length > 0 ||
    writtenPaths(spec).some(({ source }) => isAlone || isTemplate(source))
  );
}

/** One task for each slot: the one with the container, or else the one that is to get it. */
export function membersOf(view: View, service: ServiceObject): TaskObject[] {
  const staying = sortedTasksInReach(view, service.id).filter((task) => !isLeaving(task));
  return [...Map.groupBy(staying, (task) => task.slot).values()].flatMap(
    (tasks) => tasks.find((one) => one.desired !== 'fetched') ?? tasks.slice(0, 1),
  );
}

/** The keys in the compose file of the volumes that each replica has for itself, and writes to. */
export function ownVolumeKeys(view: View, { spec, refs, places }: ServiceObject): string[] {
  return (spec.volumes ?? []).flatMap(({ type, source = '', read_only: isReadOnly }) => {
    const volume = type === 'volume' ? get(view, 'volume', refs.volumes[source] ?? '') : undefined;
    if (volume === undefined || isReadOnly === true || !isLocalVolume(volume)) return [];
    return places !== undefined || volume.id.includes('{{.Task.') || isCopy(volume.id, spec, 2)
      ? source
      : [];
  });
}
