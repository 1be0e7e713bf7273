import { isSameVersion } from '../../model/service-update.ts';
import { bytesFromBase64 } from '../../base/base64.ts';
import { cidrOverlaps, parseCidr } from '../../base/cidr.ts';
import { sha256Hex } from '../../base/sha256.ts';
import type { AssignedTask, HeldObjects } from '../../model/assignment.ts';
import { isPathVolume } from '../../model/data/path-volume.ts';
import type { Change } from '../../model/transaction.ts';
import type { ConfigObject, NetworkObject, SecretObject, VolumeObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { isStandalone } from '../../model/standalone.ts';
import { allOf, get, tasksOfNode, tasksOfService, tasksOnNetwork, type View } from '../state/view.ts';
import {
  type Adoption,
  adoptService,
  bornMs,
  type DefinedTask,
  isDefined,
  isRemovedSince,
} from './docker-clients/adopt-service.ts';
import { Draft, patch, put, remove, unstored } from './draft.ts';
import { afterLoss } from './ended-tasks.ts';
import { isLeaving } from './facts.ts';
import {
  movedAway,
  movedHere,
  noteMissing,
  pathsMovedAway,
  slotMovedAway,
  slotMovedHere,
} from './locations/moved-since.ts';
import { restoreAwaiting } from './restore.ts';

/** Tasks on a node that can be adopted: the store does not know them, or only from before they had a node. */
export function unknownTasks(view: View, held: HeldObjects): DefinedTask[] {
  return held.tasks.filter(isDefined).filter((one) => get(view, 'task', one.task.id)?.nodeId == null);
}

/**
 * Adopts what runs on a node and is missing in the store, because the store was lost or replaced by an older
 * copy.
 *
 * If the store is behind the node, a container without a known task is newer than the store, and the node is right: its
 * definitions replace those in the store. Tasks that the store has on this node but the node does not have
 * are recreated, with addresses and ports that are free now. After a restore, commands since then come first.
 *
 * `isBehind`: see `isStoreBehind`. Removals in such a store may have been withdrawn since. Any other store learns
 * nothing from a node, except what it has lost since a restore.
 */
export function decideAdopt(
  view: View,
  {
    nodeId,
    held: reported,
    isBehind,
  }: { readonly nodeId: string; readonly held: HeldObjects; readonly isBehind: boolean },
): Change[] {
  const { paths = [], volumes = [] } = Object.groupBy(reported.volumes, (one) =>
    isPathVolume(one.name) ? 'paths' : 'volumes',
  );
  const held = isBehind ? { ...reported, volumes } : knownPart(view, reported);
  const adoption = { nodeId, held, restore: restoreAwaiting(view, nodeId) };
  const unknown = unknownTasks(view, held);
  const draft = new Draft(view, 0);
  if (isBehind || adoption.restore !== null) draft.apply(keepVolumes(view, adoption));
  if (isBehind) draft.apply(keepServices(view, adoption));
  if (unknown.length === 0 && adoption.restore === null) return draft.changes();
  const there = new Set(held.tasks.map((one) => one.task.id));
  draft.apply(
    afterLoss(
      view,
      tasksOfNode(view, nodeId).filter((task) => !there.has(task.id)),
    ),
  );
  const wanted = unknown.filter((one) => !isRemovedSince(view, one.service.id, adoption.restore));
  const attached = new Set(wanted.flatMap(({ task }) => task.attachments.map((one) => one.networkId)));
  draft.apply(wanted.flatMap((one) => adoptProject(draft.view, one)));
  adoptNetworks(
    draft,
    held.networks.filter((one) => adoption.restore === null || attached.has(one.id)),
  );
  adoptVolumes(draft, nodeId, held.volumes);
  const { restore } = adoption;
  if (restore !== null) {
    const unknownVolumes = held.volumes.filter((one) => get(view, 'volume', one.id) === undefined);
    for (const one of unknownVolumes)
      draft.apply([...movedAway(draft.view, one), ...slotMovedAway(draft.view, one)]);
    if (isBehind) draft.apply(pathsMovedAway(draft.view, nodeId, paths));
    draft.apply(held.volumes.flatMap((one) => movedHere(draft.view, one, { nodeId, restore })));
  }
  draft.apply(unknown.flatMap((one) => adoptData(draft.view, one)));
  for (const id of new Set(unknown.map((one) => one.service.id)))
    draft.apply(adoptService(draft.view, id, adoption));
  for (const { task } of unknown) draft.apply(adoptTask(draft.view, { ...task, nodeId }));
  if (restore !== null) for (const { task } of unknown) draft.apply(slotMovedHere(draft.view, task.id));
  if (restore !== null) draft.apply(noteMissing({ before: view, after: draft.view }, adoption));
  return draft.changes();
}

function knownPart(view: View, held: HeldObjects): HeldObjects {
  return {
    ...held,
    tasks: held.tasks.filter((one) => get(view, 'task', one.task.id)?.nodeId != null),
    networks: held.networks.filter((one) => get(view, 'network', one.id) !== undefined),
    volumes: held.volumes.filter((one) => get(view, 'volume', one.id) !== undefined),
  };
}

/** Withdraws the removals of volumes. What a command has removed since a restore stays removed. */
function keepVolumes(view: View, { nodeId, restore }: Adoption): Change[] {
  return allOf(view, 'volume')
    .filter(
      (one) =>
        one.desired === 'removed' &&
        (restore === null || (one.version <= restore.revision && (one.nodeId ?? nodeId) === nodeId)),
    )
    .map((one) => patch<'volume'>(one, { desired: 'present' }));
}

/** The same for services. The node may have begun to remove a task, so that removal stays. */
function keepServices(view: View, adoption: Adoption): Change[] {
  const used = new Set(
    adoption.held.tasks.filter((one) => !isLeaving(one.task)).map((one) => one.service.id),
  );
  return allOf(view, 'service')
    .filter((one) => one.desired === 'removed' && used.has(one.id))
    .flatMap((one) => adoptService(view, one.id, adoption));
}

/**
 * A task on another node may have the slot or an address of this one. It is removed if its node has not confirmed it
 * since a restore; otherwise, the younger of the two is.
 */
function adoptTask(view: View, task: TaskObject): Change[] {
  const isDoubted = (one: TaskObject): boolean =>
    get(view, 'node', one.nodeId ?? '')?.isAwaited === true;
  const inSlot = tasksOfService(view, task.serviceId).filter(
    (one) => one.slot === task.slot && (isDoubted(one) || isSameVersion(one, task)),
  );
  const atAddress = task.attachments.flatMap(({ networkId, ip }) =>
    tasksOnNetwork(view, networkId).filter((one) =>
      one.attachments.some((other) => other.networkId === networkId && other.ip === ip),
    ),
  );
  const rivals = [...new Set([...inSlot, ...atAddress])].filter(
    (one) => one.id !== task.id && one.nodeId !== task.nodeId && !isLeaving(one),
  );
  if (rivals.some((one) => !isDoubted(one) && bornMs(one) < bornMs(task)))
    return [put({ ...task, ...unstored, desired: 'removed' })];
  return [
    ...rivals.map((one) => patch<'task'>(one, { desired: 'removed' })),
    put({ ...task, ...unstored }),
  ];
}

function adoptProject(
  view: View,
  { service: { projectName, workingDir, configFiles } }: AssignedTask,
): Change[] {
  if (isStandalone(projectName)) return [];
  const known = get(view, 'project', projectName);
  if (known !== undefined)
    return known.desired === 'present' ? [] : [patch<'project'>(known, { desired: 'present' })];
  return [
    put({
      kind: 'project',
      id: projectName,
      ...unstored,
      name: projectName,
      workingDir,
      configFiles,
      desired: 'present',
    }),
  ];
}

/**
 * A network in the store that has the name or the addresses of one with containers has been replaced since.
 */
function adoptNetworks(draft: Draft, networks: readonly NetworkObject[]): void {
  for (const network of networks.filter((one) => get(draft.view, 'network', one.id) === undefined)) {
    for (const other of allOf(draft.view, 'network')) {
      if (other.name === network.name) {
        const tasks = tasksOnNetwork(draft.view, other.id);
        draft.apply(tasks.map((task) => patch<'task'>(task, { desired: 'removed' })));
        draft.apply([remove(other), ...renamed(draft.view, 'networks', other.id, network.id)]);
      } else if (isOverlapping(other, network)) draft.apply(withoutAddresses(draft.view, other));
    }
    draft.apply([put({ ...network, ...unstored })]);
  }
}

/** The network gets another subnet, and its containers are replaced. No node can have both networks as they are. */
function withoutAddresses(
  view: View,
  { blocks: _blocks, blockCursors: _cursors, ...network }: NetworkObject,
): Change[] {
  return [
    ...tasksOnNetwork(view, network.id).map((task) =>
      patch<'task'>(task, {
        desired: 'removed',
        attachments: task.attachments.filter((one) => one.networkId !== network.id),
      }),
    ),
    put({ ...network, subnet: null, gateway: null, subnet6: null, gateway6: null, addressCursor: null }),
  ];
}

function isOverlapping(a: NetworkObject, b: NetworkObject): boolean {
  return (
    [
      [a.subnet, b.subnet],
      [a.subnet6, b.subnet6],
    ] as const
  ).some(([one, two]) => {
    const [first, second] = [parseCidr(one ?? ''), parseCidr(two ?? '')];
    return first !== null && second !== null && cidrOverlaps(first, second);
  });
}

/**
 * NOTE: the record of another volume with this name is removed, but not its data: both use the same
 * directory.
 */
function adoptVolumes(draft: Draft, nodeId: string, volumes: readonly VolumeObject[]): void {
  for (const volume of volumes.filter(
    (one) => one.desired === 'present' && get(draft.view, 'volume', one.id) === undefined,
  )) {
    for (const other of allOf(draft.view, 'volume')) {
      if (other.name === volume.name)
        draft.apply([remove(other), ...renamed(draft.view, 'volumes', other.id, volume.id)]);
    }
    const isElsewhere = volume.nodeId === null || get(draft.view, 'node', volume.nodeId) !== undefined;
    // The data is on this node, even if the node had another ID before.
    draft.apply([put({ ...volume, ...unstored, nodeId: isElsewhere ? volume.nodeId : nodeId })]);
  }
}

/** Services that refer to the first object by its ID now refer to the second one. */
function renamed(view: View, kind: 'networks' | 'volumes', from: string, to: string): Change[] {
  return allOf(view, 'service').flatMap((service) => {
    const ids = service.refs[kind];
    if (!Object.values(ids).includes(from)) return [];
    const next = Object.fromEntries(
      Object.entries(ids).map(([key, id]) => [key, id === from ? to : id]),
    );
    return [patch<'service'>(service, { refs: { ...service.refs, [kind]: next } })];
  });
}

/**
 * Content that the node no longer has, such as that of a secret after a reboot, is missing until the next
 * `up`.
 */
function adoptData(view: View, { secrets, configs }: AssignedTask): Change[] {
  const data: readonly (SecretObject | ConfigObject)[] = [...secrets, ...configs];
  return data
    .filter(
      (one) =>
        get(view, one.kind, one.id) === undefined &&
        sha256Hex(bytesFromBase64(one.dataBase64)) === one.digest,
    )
    .map((one) => put({ ...one, ...unstored }));
}
