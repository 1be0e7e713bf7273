import { AppError } from '../../../base/app-error.ts';
import { copyLabels } from '../../../model/data/data-hold.ts';
import type { VolumeObject } from '../../../model/objects.ts';
import type { Change } from '../../../model/transaction.ts';
import { isTemplate } from '../../lower/templates.ts';
import { tasksOfService, type View } from '../../state/view.ts';
import { type IdGenerator, patch, put, unstored } from '../draft.ts';
import { isLeaving } from '../facts.ts';
import { holdOn } from '../locations/holds.ts';
import { restoreObstacle } from '../locations/restoring.ts';
import { keptRecord } from '../locations/set-aside.ts';
import { removal } from '../stops.ts';
import { type MemberVolume, memberVolumes, renewableMember } from './member-volumes.ts';
import { ownVolumeKeys } from './own-data.ts';

/**
 * `volume rm --renew`: replaces a member that is out by one with empty volumes, on any node that fits. Its node sets
 * the former files aside as soon as it can. Errors: CLUSTER_VOLUME_IN_USE, CLUSTER_DATA_BUSY.
 */
export function decideVolumeRenew(view: View, name: string, ids: IdGenerator): Change[] {
  const { service, task } = memberToRenew(view, name);
  const volumes = ownVolumeKeys(view, service)
    .filter((key) => isTemplate(service.refs.volumes[key] ?? ''))
    .flatMap((key) => memberVolumes(view, service, key))
    .flatMap((one) => (one.task === task ? one.volume : []));
  const isBusy = restoreObstacle(view, { volumeIds: [], serviceIds: [service.id] }) !== null;
  if (isBusy || holdOn(view, task) !== undefined)
    throw new AppError({
      code: 'CLUSTER_DATA_BUSY',
      message: `volume ${name} is being restored, saved or moved`,
      hint: 'run the command again when that has ended',
    });
  const tasks = tasksOfService(view, service.id).filter(
    (one) => one.slot === task.slot && !isLeaving(one),
  );
  return [
    ...volumes.flatMap((volume) => [
      patch<'volume'>(volume, { nodeId: null, isLost: false }),
      ...formerFiles(view, volume, ids).map(put),
    ]),
    ...tasks.map((one) => removal(one, service)),
  ];
}

function memberToRenew(view: View, name: string): MemberVolume {
  const refusal = (message: string, hint: string): AppError =>
    new AppError({
      code: 'CLUSTER_VOLUME_IN_USE',
      message: `volume ${name} is not renewed: ${message}`,
      hint,
    });
  const member = renewableMember(view, name);
  if (member === undefined)
    throw refusal(
      'it does not belong to one of several replicas',
      '--renew is for volumes with {{.Task.Slot}} in their names; flotilla volume ls --all-nodes lists all volumes',
    );
  const { service, key, task } = member;
  if (member.isServing)
    throw refusal(`${task.containerName} works`, `stop it first: flotilla stop ${task.containerName}`);
  if (!memberVolumes(view, service, key).some((one) => one.isServing))
    throw refusal(
      `no other replica of ${service.name} works, so it may have the only good data`,
      `flotilla compose -p ${service.projectName} ps -a ${service.name}`,
    );
  return member;
}

/** Returns the records that set a volume's files aside. They get a new ID, because the slot keeps the old one. */
function formerFiles(view: View, volume: VolumeObject, ids: IdGenerator): VolumeObject[] {
  const { name, nodeId, projectName, key, ownerName } = volume;
  if (nodeId === null) return [];
  const id = ids.id();
  const labels = { [copyLabels.removedId]: id, [copyLabels.owner]: `${projectName}/${key}` };
  return [
    { ...volume, ...unstored, id, desired: 'removed' },
    keptRecord(view, { name, labels, nodeId, ownerName: ownerName ?? projectName ?? '' }, ids),
  ];
}
