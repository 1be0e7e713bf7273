import { listVolumes } from '../../api/volumes.ts';
import { sha256Hex } from '../../base/sha256.ts';
import {
  anonymousLabel,
  slotLabel,
  targetLabel,
  volumesOfSlots,
} from '../../engine/volume/local-volumes.ts';
import { claimedPaths } from '../../model/backups/backup-key.ts';
import { importFailure, taskOf } from '../../model/backups/docker-import.ts';
import { type Manifest, type Part, partText } from '../../model/backups/manifest.ts';
import type { Place } from '../../model/backups/records.ts';
import type { Caller } from '../caller.ts';
import type { Command } from '../data-steps/command.ts';
import { backupFailure } from '../data-steps/container-command.ts';
import { memberVolumes } from '../../cluster/decide/members/member-volumes.ts';

/** `labels`: for a volume that its node does not have yet. */
export type Target = {
  readonly nodeId: string;
  readonly place: Place;
  readonly labels: Readonly<Record<string, string>>;
  /** The container of a replica, which can load a replicated dump. */
  readonly container?: string;
};

type Restoring = Command & {
  readonly project: string;
  readonly caller: Caller;
  readonly suffix: string;
  readonly importId?: string;
};

/**
 * The places that get a part: one, or the volume of each replica for a replicated dump. Before the deployment, none if
 * that is still open.
 */
export async function targetsOf(
  restoring: Restoring,
  part: Part,
  isDeployed: boolean,
): Promise<Target[]> {
  if (part.dump?.isReplicated !== true)
    return [(await targetOf(restoring, part, isDeployed)) ?? []].flat();
  const { queries } = restoring.context;
  const service = queries.services(restoring.project).find((one) => one.name === part.dump?.service);
  const [key = ''] =
    Object.entries(service?.refs.volumes ?? {}).find(
      ([, id]) => queries.get('volume', id)?.name === part.name,
    ) ?? [];
  const members = service === undefined ? [] : memberVolumes(queries.view(), service, key);
  const targets = members.flatMap(({ volume: { name, labels }, nodeId, task }): Target[] =>
    nodeId === null
      ? []
      : [{ nodeId, place: { kind: 'volume', name }, labels, container: task.containerName }],
  );
  if (isDeployed && targets.length === 0)
    throw backupFailure(
      `service ${part.dump.service} has no replica that could load its dump`,
      `flotilla compose -p ${restoring.project} ps -a`,
    );
  return [...new Map(targets.map((one) => [`${one.nodeId} ${one.place.name}`, one])).values()];
}

/** Where the next container will look for a part; null if that is still open. */
async function targetOf(
  { context, holds, project, caller, suffix, signal, importId }: Restoring,
  part: Part,
  isDeployed: boolean,
): Promise<Target | null> {
  const { queries } = context;
  const { kind, name, owner } = part;
  const service = queries.services(project).find((one) => one.name === owner?.serviceName);
  const tasks = queries
    .tasks(project)
    .filter((one) => one.serviceId === service?.id && one.desired !== 'removed');
  const imported =
    importId !== undefined && isDeployed && owner !== undefined
      ? taskOf(tasks, owner, caller.nodeId)
      : null;
  if (imported === undefined)
    throw importFailure(`${partText(part)} has no container here, and would be lost`);
  const slot = `${service?.id}/${(imported ?? owner)?.slot}`;
  const hasRecord = ({ data = [] }: ReturnType<typeof queries.node>): boolean =>
    data.some(
      (one) =>
        one.projectName === project && one.serviceName === owner?.serviceName && one.slot === owner.slot,
    );
  const ofOwner =
    (importId !== undefined && isDeployed ? caller.nodeId : undefined) ??
    (tasks.find((one) => one.slot === owner?.slot) ?? (owner?.slot === 0 ? tasks[0] : undefined))
      ?.nodeId ??
    queries.all('node').find(hasRecord)?.id;
  if (kind === 'volume') {
    const volume = queries.all('volume').find((one) => one.name === name && one.desired === 'present');
    const nodeId =
      (volume && holds.hasCopies(volume) ? ofOwner : undefined) ??
      (isDeployed ? ofOwner : undefined) ??
      volume?.nodeId ??
      null;
    const target = { place: { kind, name }, labels: volume?.labels ?? {} };
    if (nodeId !== null) return { ...target, nodeId };
    return isDeployed
      ? { ...target, nodeId: (volume && holds.nodesFor(volume)[0]?.id) ?? caller.nodeId }
      : null;
  }
  if (ofOwner === undefined && !isDeployed) return null;
  const nodeId = ofOwner ?? caller.nodeId;
  if (kind === 'path') return { nodeId, place: { kind, name }, labels: {} };
  const volumes = await context.node(nodeId).call(listVolumes, {}, signal);
  const found = volumesOfSlots(volumes, [slot]).find(({ labels }) => labels[targetLabel] === name);
  if (found === undefined && !isDeployed) return null;
  const place = { kind: 'volume', name: found?.name ?? sha256Hex(`${suffix} ${slot} ${name}`) } as const;
  return { nodeId, place, labels: { [anonymousLabel]: '', [slotLabel]: slot, [targetLabel]: name } };
}

/**
 * The paths of the system that a restore may replace. The deployed compose file decides that. The backup's file only
 * counts if nothing is deployed.
 */
export function claimedFor({ context }: Command, { deployment: { project } }: Manifest): string[] {
  const deployed = context.queries.services(project.name).map((one) => one.spec);
  return claimedPaths(deployed.length > 0 ? deployed : Object.values(project.services));
}
