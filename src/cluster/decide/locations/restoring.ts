import { hasProject, importRecords } from '../../../model/backups/docker-import.ts';
import { lostDataRecords, restoreRecords, type Staged } from '../../../model/backups/records.ts';
import { copyLabels, type DataGroup } from '../../../model/data/data-hold.ts';
import type { NodeObject } from '../../../model/objects.ts';
import { recordOf, recordsOf } from '../../state/records.ts';
import { allOf, get, servicesOfProject, type View } from '../../state/view.ts';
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

/** Whether a restore ends without this data: its node was removed, or is down and its standby copy has taken over. */
export function isGivenUp(view: View, { nodeId, place }: Staged): boolean {
  const node = get(view, 'node', nodeId);
  if (node?.status !== 'down') return node === undefined;
  const volumes = allOf(view, 'volume');
  const presentNodeId = volumes.find((one) => one.name === place.name)?.nodeId ?? nodeId;
  // A promotion leaves a kept volume on the former node.
  return volumes.some(
    ({ nodeId: keptOn, labels }) =>
      keptOn === nodeId &&
      labels[copyLabels.of] === place.name &&
      labels[copyLabels.movedTo] === presentNodeId,
  );
}

/** The node that is down, and without which a restore can neither be undone nor finished. */
export function awaitedNodeOf(view: View, staged: readonly Staged[]): NodeObject | undefined {
  return staged
    .map((one) => (isGivenUp(view, one) ? undefined : get(view, 'node', one.nodeId)))
    .find((one) => one?.status === 'down');
}

/** While an application is imported: the node with Docker, which has all its data. */
export function importNodeOf(view: View, projectName: string): string | undefined {
  return recordsOf(view, importRecords).find(
    ({ value }) => value.phase === 'switching' && hasProject(value, projectName),
  )?.value.nodeId;
}

/** Whether only its record tells the scheduler that lost data needs nodes, because a restore has nothing to stop. */
export function isRestoredWhileStopped(view: View, projectName: string): boolean {
  const { phase, lostVolumeIds = [] } = recordOf(view, restoreRecords, projectName)?.value ?? {};
  return (
    phase === 'changing' &&
    (lostVolumeIds.length > 0 || recordOf(view, lostDataRecords, projectName) !== null) &&
    servicesOfProject(view, projectName).every(
      (one) => one.desired !== 'running' || one.run !== undefined,
    )
  );
}

/** A restore or an import with a record in the store. It has its data whether or not its command is alive. */
export type StoredClaim = {
  readonly operation: 'download' | 'restore';
  readonly project: string;
  /** Only for an import from Docker. */
  readonly importId?: string;
  /** The volumes that it fills, which the application may not have yet. */
  readonly volumes: readonly string[];
  readonly reason: string;
};

/** The one source of "this data is busy" in the store, for the lock and for the deciders. */
export function storedClaims(view: View): StoredClaim[] {
  const restores = recordsOf(view, restoreRecords).map(({ key: project, value }): StoredClaim => ({
    operation: value.phase === 'changing' ? 'restore' : 'download',
    project,
    volumes: value.staged.flatMap(({ place }) => (place.kind === 'volume' ? place.name : [])),
    reason:
      value.purpose === undefined
        ? `${project} is being restored`
        : `a database ${value.purpose} of ${project} is in progress`,
  }));
  const imports = recordsOf(view, importRecords).flatMap(({ value: { id, phase, applications } }) =>
    (phase === 'moved' ? [] : applications).map(({ project, volumes }): StoredClaim => ({
      operation: 'restore',
      project,
      importId: id,
      volumes: volumes.map((one) => one.name),
      reason: `${project} is being moved between Docker and Flotilla`,
    })),
  );
  return [...restores, ...imports];
}

/**
 * While a restore changes an application, its volumes may be empty or half loaded, and only their own node can put the
 * former files back. So they don't move, and don't replace their standby copy.
 */
export function restoreObstacle(
  view: View,
  group: Pick<DataGroup, 'volumeIds' | 'serviceIds'>,
): { readonly reason: string; readonly hint: string } | null {
  const claims = storedClaims(view).filter((one) => one.operation === 'restore');
  if (claims.length === 0) return null;
  const volumes = volumesOf(view, group);
  const owners = [...volumes, ...servicesOf(view, group)].map((one) => one.projectName);
  const claim = claims.find(
    (one) => owners.includes(one.project) || volumes.some(({ name }) => one.volumes.includes(name)),
  );
  return claim === undefined ? null : { reason: claim.reason, hint: 'wait until that has ended' };
}
