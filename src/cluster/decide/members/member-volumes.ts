import { isReplicated } from '../../../model/backups/backup-key.ts';
import type { NodeData } from '../../../model/data/data-record.ts';
import type { ServiceObject, VolumeObject } from '../../../model/objects.ts';
import { isScaledToZero } from '../../../model/services/service-kinds.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { isTemplate, volumeIdOf } from '../../lower/templates.ts';
import { allOf, get, revisionsOfProject, type View } from '../../state/view.ts';
import { hasMembers, membersOf, ownVolumeKeys } from './own-data.ts';
import { isOut } from './soundness.ts';
import { nodeWithRoomFor } from './lost-nodes.ts';

/** The volume that one replica mounts, and the node that has its files. */
export type MemberVolume = {
  readonly service: ServiceObject;
  readonly key: string;
  readonly task: TaskObject;
  readonly volume: VolumeObject;
  readonly nodeId: string | null;
  /** Whether the replica works. */
  readonly isServing: boolean;
};

/** For each slot of a service, its volume with this key of the compose file. */
export function memberVolumes(view: View, service: ServiceObject, key: string): MemberVolume[] {
  const id = service.refs.volumes[key] ?? '';
  const moment = { view, service, nowMs: view.timeMs };
  return membersOf(view, service).flatMap((task) => {
    const volume = get(view, 'volume', volumeIdOf(id, task));
    if (volume === undefined) return [];
    const nodeId =
      task.nodeId ?? (isTemplate(id) ? volume.nodeId : nodeWithRoomFor(view, task)?.id) ?? null;
    return { service, key, task, volume, nodeId, isServing: !isOut(moment, task) };
  });
}

/** The members that have a volume of this name for themselves. Several nodes can have one with the same name. */
function membersWith(view: View, name: string): MemberVolume[] {
  return allOf(view, 'service')
    .filter((service) => service.desired !== 'removed' && hasMembers(view, service))
    .flatMap((service) =>
      ownVolumeKeys(view, service).flatMap((key) => memberVolumes(view, service, key)),
    )
    .filter((one) => one.volume.name === name);
}

function isOfReplicated(view: View, { service, key }: MemberVolume): boolean {
  return isReplicated(revisionsOfProject(view, service.projectName)[0]?.volumes[key]);
}

/** Whether a working member on another node has this data, too. */
export function isCopiedElsewhere(view: View, nodeId: string, { kind, name }: NodeData): boolean {
  const [member] = kind === 'volume' ? membersWith(view, name) : [];
  if (member === undefined || !isOfReplicated(view, member)) return false;
  return memberVolumes(view, member.service, member.key).some(
    (one) => one.isServing && one.nodeId !== nodeId,
  );
}

/** The command that gives a member an empty volume; null if the volume is not that of one replica. */
export function renewCommandOf(view: View, name: string): string | null {
  return renewableMember(view, name) === undefined ? null : `flotilla volume rm --renew ${name}`;
}

/** What to do about a volume that can't be removed because it is in use. A service without containers still uses it. */
export function inUseHint(view: View, name: string, users: readonly ServiceObject[] = []): string {
  const renew = renewCommandOf(view, name);
  const removal =
    users.length > 0 && users.every(isScaledToZero)
      ? 'remove these services first, with `flotilla service rm`'
      : 'remove these containers first';
  return `${removal}${renew === null ? '' : `; or, to give its replica an empty volume: ${renew}`}`;
}

/**
 * Finds the one member that has this volume. That needs a template in the name, because all replicas otherwise share
 * one name and one record.
 */
export function renewableMember(view: View, name: string): MemberVolume | undefined {
  return membersWith(view, name).find(({ service, key }) =>
    service.refs.volumes[key]?.includes('{{.Task.'),
  );
}
