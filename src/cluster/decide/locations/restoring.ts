import { hasProject, importRecords } from '../../../model/backups/docker-import.ts';
import { restoreRecords } from '../../../model/backups/records.ts';
import type { DataGroup } from '../../../model/data/data-hold.ts';
import { recordOf, recordsOf } from '../../state/records.ts';
import { get, servicesOfProject, type View } from '../../state/view.ts';
import { servicesOf, volumesOf } from './groups.ts';

/** The node with the files of a project. A restore places lost volumes before it deploys from its own node. */
export function projectNodeOf(view: View, projectName: string): string | undefined {
  const restore = recordOf(view, restoreRecords, projectName)?.value;
  return (
    (restore?.phase === 'changing' ? restore.nodeId : undefined) ??
    get(view, 'project', projectName)?.nodeId
  );
}

/** While an application is restored: slot → the node that had its data at the backup. */
export function savedNodesOf(view: View, projectName: string, serviceName: string): Map<number, string> {
  const { phase, dataNodes = [] } = recordOf(view, restoreRecords, projectName)?.value ?? {};
  const own = dataNodes.filter((one) => phase === 'changing' && one.serviceName === serviceName);
  return new Map(own.map((one) => [one.slot, one.nodeId]));
}

/** While an application is imported: the node with Docker, which has all its data. */
export function importNodeOf(view: View, projectName: string): string | undefined {
  return recordsOf(view, importRecords).find(
    ({ value }) => value.phase === 'switching' && hasProject(value, projectName),
  )?.value.nodeId;
}

/** Whether only its record tells the scheduler that lost volumes need nodes, because a restore has nothing to stop. */
export function isRestoredWhileStopped(view: View, projectName: string): boolean {
  const { phase, lostVolumeIds = [] } = recordOf(view, restoreRecords, projectName)?.value ?? {};
  return (
    phase === 'changing' &&
    lostVolumeIds.length > 0 &&
    servicesOfProject(view, projectName).every(
      (one) => one.desired !== 'running' || one.run !== undefined,
    )
  );
}

/**
 * While a restore changes an application, its volumes may be empty or half loaded, and only their own node can put the
 * former files back. So they don't move, and don't replace their standby copy.
 */
export function restoreObstacle(
  view: View,
  group: Pick<DataGroup, 'volumeIds' | 'serviceIds'>,
): { readonly reason: string; readonly hint: string } | null {
  const owners = [...volumesOf(view, group), ...servicesOf(view, group)].map((one) => one.projectName);
  const restore = recordsOf(view, restoreRecords).find(
    ({ key, value }) => value.phase === 'changing' && owners.includes(key),
  );
  return restore === undefined
    ? null
    : { reason: `${restore.key} is being restored`, hint: 'wait until the restore has ended' };
}
