import { AppError } from '../../base/app-error.ts';
import { isOldCopy } from '../../model/data/data-hold.ts';
import { dataText } from '../../model/data/data-record.ts';
import type { NodeObject, VolumeObject } from '../../model/objects.ts';
import { demoteNode, giveUpNode, removeNode } from '../../model/problems/fix-actions.ts';
import { advice, type Fix, fixOf } from '../../model/problems/fix.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Change } from '../../model/transaction.ts';
import { hasEnded } from '../state/node-use.ts';
import { perNodes } from '../state/per-nodes.ts';
import { allOf, get, tasksOfNode, type View } from '../state/view.ts';
import { afterLoss } from './ended-tasks.ts';
import { decideLostData, decideLostDataGivenUp } from './locations/lost-data.ts';
import {
  isAwaited,
  nodesToRecover,
  recoveryAdvice,
  type Rescue,
  rescueHint,
  rescuesOf,
  soleData,
} from './locations/rescue.ts';
import { currentData, inheritData, withoutData } from './locations/node-data.ts';
import { ownNodeBindingOf } from './node-bindings.ts';
import { standbyRefusalOf } from './standby/removal.ts';
import { Draft, patch, remove } from './draft.ts';
import { hasMembers } from './members/own-data.ts';

/** The changes of a node by a command; absent fields stay unchanged. */
export type NodeUpdate = {
  readonly availability?: NodeObject['availability'] | undefined;
  readonly role?: NodeObject['role'] | undefined;
  readonly addedLabels?: Readonly<Record<string, string>> | undefined;
  readonly removedLabels?: readonly string[] | undefined;
  /** Paths and anonymous volumes that services may start without. */
  readonly forgottenData?: readonly string[] | undefined;
};

/**
 * By id, host name or the beginning of an id.
 * Errors: CLUSTER_NODE_NOT_FOUND, also if it is ambiguous.
 */
export function findNode(view: View, reference: string): NodeObject {
  const known = get(view, 'node', reference);
  if (known !== undefined) return known;
  const nodes = allOf(view, 'node');
  const named = nodes.filter((one) => one.hostname === reference);
  const found =
    named.length > 0 || reference === '' ? named : nodes.filter((one) => one.id.startsWith(reference));
  const [node, ...others] = found;
  if (node !== undefined && others.length === 0) return node;
  throw new AppError({
    code: 'CLUSTER_NODE_NOT_FOUND',
    message:
      node === undefined
        ? `node ${reference} not found`
        : `node ${reference} is ambiguous (${found.length} matches found)`,
    hint:
      node === undefined ? 'flotilla node ls' : `use an ID: ${found.map((one) => one.id).join(', ')}`,
  });
}

/** How commands name a node: by its host name, or by its ID if others have the same name. */
export function nodeReference(
  view: View,
  { id, hostname }: Pick<NodeObject, 'id' | 'hostname'>,
): string {
  return (nodesByHostname(view).get(hostname) ?? []).some((one) => one.id !== id) ? id : hostname;
}

const nodesByHostname = perNodes((nodes) => Map.groupBy(nodes, (one) => one.hostname));

/**
 * The node as which a machine has joined again after it left the cluster: it has the same name, and joined after the
 * last contact to the first one. null if there is none, or several.
 */
export function returnedNode(view: View, left: NodeObject): NodeObject | null {
  const { lastContactMs = null } = left;
  if (left.status !== 'down' || lastContactMs === null) return null;
  const [node = null, ...others] = allOf(view, 'node').filter(
    (one) => one.id !== left.id && one.hostname === left.hostname && one.createdMs >= lastContactMs,
  );
  return others.length === 0 ? node : null;
}

/**
 * `newId`: the member id of a node that becomes a manager, because a removed one can't be used again.
 * Errors: CLUSTER_NODE_NOT_FOUND, CLUSTER_NODE_NEEDED for the last manager; those of `withoutData`.
 */
export function decideUpdateNode(
  view: View,
  reference: string,
  update: NodeUpdate,
  newId: string,
): Change[] {
  const node = findNode(view, reference);
  if (update.role === 'worker' && node.role === 'manager' && managersBeside(view, node).length === 0)
    throw new AppError({
      code: 'CLUSTER_NODE_NEEDED',
      message: `node ${node.hostname} is the last manager of the swarm and can't be demoted`,
      hint: 'promote another node first: flotilla node promote NODE',
    });
  const labels = { ...node.labels, ...update.addedLabels };
  for (const name of update.removedLabels ?? []) {
    if (!Object.hasOwn(labels, name))
      throw new AppError({
        code: 'CLUSTER_LABEL_NOT_FOUND',
        message: `key ${name} doesn't exist in node's labels`,
        hint: `flotilla node inspect ${node.hostname}`,
      });
    delete labels[name];
  }
  const { changes: givenUp, rest: forgottenData } = decideLostDataGivenUp(
    view,
    update.forgottenData ?? [],
  );
  const next = {
    availability: update.availability ?? node.availability,
    role: update.role ?? node.role,
    labels,
    ...(forgottenData.length === 0 ? {} : { data: withoutData(view, node, forgottenData) }),
    ...(update.role === 'manager' && node.role === 'worker' ? { memberId: newId } : {}),
  };
  const isSame =
    forgottenData.length + givenUp.length === 0 &&
    next.availability === node.availability &&
    next.role === node.role &&
    JSON.stringify(labels) === JSON.stringify(node.labels);
  return isSame ? [] : [...givenUp, patch<'node'>(node, next)];
}

function managersBeside(view: View, node: NodeObject): NodeObject[] {
  return allOf(view, 'node').filter((one) => one.role === 'manager' && one.id !== node.id);
}

export type RemovalOptions = {
  readonly isForced: boolean;
  /** It was a manager, and its store has left the cluster, so it can be removed at once. */
  readonly hasLeft: boolean;
  /** The volumes of the node that has joined in its place; absent if that is unknown. */
  readonly heirVolumes?: readonly string[] | undefined;
};

/**
 * Removes a node from the cluster, with all of its tasks. If its machine has joined again, that node takes over its
 * data. Otherwise, that is considered lost: services start elsewhere without it, unless a restore can bring it
 * back. Containers of `run` are not started elsewhere.
 * Errors: CLUSTER_NODE_NOT_FOUND; CLUSTER_NODE_NEEDED, unless forced, if it is up, is a manager, or has data or
 * containers of `run`; even if forced, if its services would start empty although a standby copy is ready.
 */
export function decideRemoveNode(
  view: View,
  reference: string,
  { isForced, hasLeft, heirVolumes }: RemovalOptions,
): Change[] {
  const node = findNode(view, reference);
  const refusal =
    (hasLeft ? null : roleRefusalOf(view, node)) ??
    (isForced ? null : useRefusalOf(view, node, hasLeft)) ??
    standbyRefusalOf(view, node, { isForced, heirVolumes });
  if (refusal !== null)
    throw new AppError({
      code: 'CLUSTER_NODE_NEEDED',
      message: `node ${node.hostname} ${refusal.reason}`,
      hint: refusal.hint,
    });
  const volumes = allOf(view, 'volume').filter((one) => one.nodeId === node.id);
  const heir = returnedNode(view, node);
  // Another machine with the same name must not get an empty volume where the user is about to fill one.
  const nextNodeOf = ({ name, desired }: VolumeObject): string | null =>
    desired === 'removed' || heirVolumes?.includes(name) === false ? null : (heir?.id ?? null);
  // Otherwise, every node would remove its volume of this name.
  const isReplaced = ({ id, name, desired }: VolumeObject): boolean =>
    desired === 'removed' &&
    allOf(view, 'volume').some((one) => one.id !== id && one.name === name && one.desired === 'present');
  const awaited = rescuesOf(view, node).flatMap((one) =>
    isAwaited(one) && one.data.kind === 'volume' ? one.data.name : [],
  );
  const lossOf = (one: VolumeObject): Partial<VolumeObject> => {
    const isLost = nextNodeOf(one) === null && awaited.includes(one.name);
    return isLost === (one.isLost === true) ? {} : { isLost };
  };
  const tasks = tasksOfNode(view, node.id);
  // Both change the cluster's object.
  const draft = new Draft(view, view.timeMs);
  draft.apply(afterLoss(view, tasks));
  draft.apply(distrusted(draft.view, node));
  return [
    ...draft.changes(),
    ...tasks.flatMap((task) => removedRun(view, task)),
    ...volumes.map((one) =>
      isReplaced(one) || (isOldCopy(one) && nextNodeOf(one) === null)
        ? remove(one)
        : patch<'volume'>(one, { nodeId: nextNodeOf(one), ...lossOf(one) }),
    ),
    ...(heir === null ? decideLostData(view, node) : inheritData(view, node, heir)),
    remove(node),
  ];
}

function removedRun(view: View, { serviceId }: TaskObject): Change[] {
  const service = get(view, 'service', serviceId);
  return service?.run === undefined ? [] : [patch<'service'>(service, { desired: 'removed' })];
}

/** More than a cluster removes while their certificates are valid. */
const removedManagersMax = 100;

function distrusted(view: View, { id, memberId }: NodeObject): Change[] {
  const [cluster] = allOf(view, 'cluster');
  if (memberId === undefined || cluster?.trust === undefined) return [];
  const { removedManagers = [], ...trust } = cluster.trust;
  const next = [...removedManagers, id].slice(-removedManagersMax);
  return [patch<'cluster'>(cluster, { trust: { ...trust, removedManagers: next } })];
}

/**
 * The nodes that may still have a manager's certificate, but are no managers: removed and demoted ones. `members`:
 * those of the store; a leader that was demoted is one until another has taken over.
 */
export function formerManagers(view: View, members: readonly string[]): string[] {
  const demoted = allOf(view, 'node').filter(
    ({ role, memberId }) => role === 'worker' && memberId !== undefined && !members.includes(memberId),
  );
  return [...(allOf(view, 'cluster')[0]?.trust?.removedManagers ?? []), ...demoted.map((one) => one.id)];
}

type Refusal = { readonly reason: string; readonly hint: string };

function roleRefusalOf(view: View, node: NodeObject): Refusal | null {
  if (managersBeside(view, node).length === 0 && node.role === 'manager')
    return {
      reason: 'is the last manager of the swarm',
      hint: 'to leave the swarm: flotilla swarm leave --force',
    };
  if (node.role === 'manager')
    return {
      reason: 'is a manager, and must be demoted to worker before removal',
      hint: `flotilla node demote ${nodeReference(view, node)}`,
    };
  return null;
}

/**
 * Removes a node that is down. The command is only forced if it has to be. If the node's data can be rescued, it isn't
 * forced either: it refuses, and says how.
 */
export function removalCommand(view: View, node: NodeObject): Fix {
  const isRefused = (): boolean =>
    node.status === 'ready' ||
    useRefusalOf(view, node, false) !== null ||
    standbyRefusalOf(view, node, { isForced: false, heirVolumes: [] }) !== null;
  return removalOf(view, node, { isForced: rescuesOf(view, node).length === 0 && isRefused() });
}

/** What to do if a node does not return. Its data is rescued first. */
export function lossAdvice(view: View, node: NodeObject): Fix {
  if (rescuesOf(view, node).length > 0) return fixOf(removalHint(view, node));
  if (isCopied(view, node))
    return advice`if it is lost for good, add a node for its replicas, and run \`${removalCommand(view, node)}\``;
  const loss = useRefusalOf(view, node, false) === null ? '' : ', which gives up any data on it';
  return advice`if it is lost for good: \`${removalCommand(view, node)}\`${loss}`;
}

/** A manager has to be demoted first. */
function removalOf(view: View, node: NodeObject, { isForced }: { readonly isForced: boolean }): Fix {
  const reference = nodeReference(view, node);
  const removal = isForced ? giveUpNode(reference) : removeNode(reference);
  return node.role === 'manager' ? advice`${demoteNode(reference)} && ${removal}` : fixOf(removal);
}

/** How to continue without a node that is down. With `projectName`, the hint names no data of other applications. */
export function removalHint(view: View, node: NodeObject, projectName?: string): string {
  if (nodesToRecover(view).some(({ id }) => id === node.id)) return recoveryAdvice;
  const forced = removalOf(view, node, { isForced: true }).text;
  // A machine that has joined again still has its data.
  const isBack = node.isAwaited !== true && returnedNode(view, node) !== null;
  const rescues = isBack ? [] : rescuesOf(view, node);
  const isShown = ({ users }: Rescue): boolean =>
    projectName === undefined ||
    (users.length > 0 && users.every((one) => one.projectName === projectName));
  const own = rescues.filter(isShown);
  // A promotion gives up nothing of other applications.
  if (own.length > 0 && own.every((one) => one.standby !== undefined))
    return rescueHint(view, own, forced);
  if (rescues.length > 0)
    return rescues.every(isShown)
      ? rescueHint(view, rescues, forced)
      : `if the node is lost, this shows how to bring its data back: ${removalCommand(view, node).text}`;
  // NOTE: after a restore, a node with the same name is usually another machine.
  if (node.isAwaited === true && returnedNode(view, node) !== null)
    return `to use the new ${node.hostname}, whose volumes are empty unless you have copied the data: ${forced}`;
  return returnedNode(view, node) === null
    ? `to give it up, for good: ${isCopied(view, node) ? removalCommand(view, node).text : forced}`
    : `to let the new node take over its volumes: ${forced}`;
}

/** Whether working replicas on other nodes have all of its data. */
function isCopied(view: View, node: NodeObject): boolean {
  return currentData(view, node).length > 0 && soleData(view, node).length === 0;
}

const shownDataMax = 10;

function useRefusalOf(view: View, node: NodeObject, hasLeft: boolean): Refusal | null {
  const data = soleData(view, node).map(dataText);
  const reference = nodeReference(view, node);
  if (node.status === 'ready' && !hasLeft)
    return {
      reason: "is not down and can't be removed",
      hint:
        currentData(view, node).length > 0
          ? `move its data, then stop its daemon: flotilla node update --availability drain --move-data ${reference}`
          : `stop its daemon first, or: flotilla node rm --force ${reference}`,
    };
  const more = data.length > shownDataMax ? ` and ${data.length - shownDataMax} more` : '';
  if (data.length > 0)
    return {
      reason: `has data that no other node has: ${data.slice(0, shownDataMax).join(', ')}${more}`,
      hint: removalHint(view, node),
    };
  const bound = tasksOfNode(view, node.id).find((task) => {
    const service = get(view, 'service', task.serviceId);
    return (
      task.desired !== 'removed' &&
      service !== undefined &&
      ownNodeBindingOf(view, service, task) !== null &&
      // The records above have all data of a member.
      !hasMembers(view, service)
    );
  });
  if (bound !== undefined)
    return {
      reason: `has the data of ${bound.containerName}`,
      hint: removalHint(view, node),
    };
  const lost = tasksOfNode(view, node.id).filter(
    (task) =>
      get(view, 'service', task.serviceId)?.run !== undefined &&
      task.desired === 'running' &&
      !hasEnded(task),
  );
  // A machine that has left the cluster has removed them.
  if (hasLeft || lost.length === 0) return null;
  const names = lost.map((one) => one.containerName).join(', ');
  return {
    reason: `runs ${names}, which no other node would start`,
    hint: `to give ${lost.length === 1 ? 'it' : 'them'} up: flotilla node rm --force ${reference}`,
  };
}
