import { copyLabels, isOldCopy, keptName } from '../../../model/data/data-hold.ts';
import { isBeforeVersion4 } from '../../../model/node-version.ts';
import type { VolumeObject } from '../../../model/objects.ts';
import type { Change } from '../../../model/transaction.ts';
import { get, type View } from '../../state/view.ts';
import type { IdGenerator } from '../draft.ts';
import { standbyNamed } from '../standby/groups.ts';
import { hasCopies } from './groups.ts';
import { keptVolume } from './move.ts';
import { applicationScheduleOf, backupScheduleOf, isVolumeLeftOut } from './rescue.ts';

/** A backup schedule or a standby copy shows that a volume matters, so its removal can be undone. */
export function isToSetAside(view: View, volume: VolumeObject): boolean {
  const { name, nodeId, desired, options, projectName } = volume;
  if (nodeId === null || desired !== 'present' || isOldCopy(volume) || Object.keys(options).length > 0)
    return false;
  if (isBeforeVersion4(get(view, 'node', nodeId)) || hasCopies(view, volume)) return false;
  return (
    backupScheduleOf(view, name) !== undefined ||
    (applicationScheduleOf(view, projectName) !== undefined && !isVolumeLeftOut(view, volume)) ||
    standbyNamed(view, name)?.record.copy !== undefined
  );
}

/** The records to store with these changes. A node renames a removed volume to such a record, and deletes nothing. */
export function volumesSetAside(
  view: View,
  changes: readonly Change[],
  ids: IdGenerator,
): VolumeObject[] {
  return changes.flatMap((one) => {
    if (one.kind !== 'put' || one.object.kind !== 'volume' || one.object.desired !== 'removed')
      return [];
    const volume = get(view, 'volume', one.object.id);
    if (volume === undefined || !isToSetAside(view, volume)) return [];
    const { name, nodeId, projectName, key } = volume;
    const labels = {
      [copyLabels.of]: name,
      [copyLabels.removedId]: volume.id,
      ...(projectName !== null && { [copyLabels.owner]: `${projectName}/${key}` }),
    };
    const id = ids.id();
    return keptVolume({
      id,
      name: keptName(name, { verb: 'removed', nowMs: view.timeMs, id }),
      labels,
      nodeId,
    });
  });
}
