import type { Diagnostic } from '../../base/diagnostic.ts';
import { copyLabels, isSetAside } from '../../model/data/data-hold.ts';
import { backupRecords } from '../../model/schedules/schedules.ts';
import type { Change } from '../../model/transaction.ts';
import { problem } from '../decide/stack-objects.ts';
import { servicesUsing } from '../decide/users.ts';
import { recordsOf } from '../state/records.ts';
import { allOf, get, type View } from '../state/view.ts';

/** Warns if a deployment takes the last service away from a volume that has a backup schedule. */
export function abandonedSchedules(view: View, changes: readonly Change[]): Diagnostic[] {
  const changed = changes.flatMap((one) =>
    one.kind === 'put' && one.object.kind === 'service' ? [one.object] : [],
  );
  return recordsOf(view, backupRecords).flatMap(({ key, value: { plan } }) => {
    const { source } = plan;
    if (source.kind !== 'volume') return [];
    const volume = allOf(view, 'volume').find(
      (one) => one.name === source.name && one.desired === 'present',
    );
    if (volume === undefined) return [];
    const users = servicesUsing(view, 'volumes', volume.id);
    const isStillUsed =
      users.some(({ id }) => !changed.some((one) => one.id === id)) ||
      changed.some(
        (one) => one.desired !== 'removed' && Object.values(one.refs.volumes).includes(volume.id),
      );
    if (users.length === 0 || isStillUsed) return [];
    return [
      problem({
        severity: 'warning',
        code: 'CLUSTER_BACKUP_ABANDONED',
        message:
          `no service mounts volume ${volume.name} any more: its ` +
          `data stays behind, and schedule ${key} still backs it up`,
        hint: `if another volume takes its place, repeat flotilla backup schedule ${key} with that --volume`,
      }),
    ];
  });
}

/** Warns if a deployment creates an empty volume in place of one whose files are still kept. */
export function emptySuccessors(view: View, changes: readonly Change[]): Diagnostic[] {
  const created = changes.flatMap((one) =>
    one.kind === 'put' &&
    one.object.kind === 'volume' &&
    get(view, 'volume', one.object.id) === undefined
      ? one.object.name
      : [],
  );
  return allOf(view, 'volume')
    .filter(
      (one) =>
        isSetAside(one) &&
        one.desired === 'present' &&
        created.includes(one.labels[copyLabels.of] ?? ''),
    )
    .map(({ name, labels }) =>
      problem({
        severity: 'warning',
        code: 'CLUSTER_VOLUME_KEPT',
        message: `volume ${labels[copyLabels.of]} is new, but its removed files are still kept`,
        hint: `to get them back: flotilla volume put-back ${name}`,
      }),
    );
}
