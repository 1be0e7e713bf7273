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
  const created = new Set(
    changes.flatMap((one) => {
      if (one.kind !== 'put') return [];
      const { object } = one;
      if (object.kind !== 'volume' && object.kind !== 'service') return [];
      if (get(view, object.kind, object.id) !== undefined) return [];
      return object.kind === 'volume' ? object.name : `${object.projectName}/${object.name}`;
    }),
  );
  return allOf(view, 'volume').flatMap((volume) => {
    const {
      [copyLabels.of]: former = '',
      [copyLabels.target]: target,
      [copyLabels.owner]: owner = '',
    } = volume.labels;
    const [projectName, serviceName] = owner.split('/');
    const successor = target === undefined ? former : `${projectName}/${serviceName}`;
    if (!isSetAside(volume) || volume.desired !== 'present' || !created.has(successor)) return [];
    return problem({
      severity: 'warning',
      code: 'CLUSTER_VOLUME_KEPT',
      message:
        target === undefined
          ? `volume ${former} is new, but its removed files are still kept`
          : `service ${serviceName} starts without the files that it had in the anonymous volume ${target}`,
      hint: `to get them back: flotilla volume put-back ${volume.name}`,
    });
  });
}
