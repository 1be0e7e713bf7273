import {
  giveUpPathsOnNode,
  inspectNode,
  listNodes,
  type NodeSummary,
  removeNode,
  updateNode,
} from '../../api/nodes.ts';
import { listTasks, type TaskSummary } from '../../api/tasks.ts';
import { listVolumes } from '../../api/volumes.ts';
import { isAppError } from '../../base/app-error.ts';
import { createPacer, slicesOf } from '../../base/pacer.ts';
import { shellWord } from '../../base/shell-word.ts';
import type { Queries } from '../../manager/queries.ts';
import type { StoreStatus } from '../../manager/store/store.ts';
import { releaseManager } from '../../membership/role.ts';
import { lostDataRecords } from '../../model/backups/records.ts';
import { supports } from '../../model/node-version.ts';
import { awaitsRestore } from '../../model/data/data-hold.ts';
import { dataText } from '../../model/data/data-record.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { FormerTask, TaskObject } from '../../model/task-object.ts';
import { isAlone } from '../../model/standalone.ts';
import { type Action, action, managerAction } from '../action.ts';
import type { Caller } from '../caller.ts';
import { specOf } from '../containers/summaries.ts';
import type { ManagerContext } from '../context.ts';
import type { Node } from '../node.ts';
import { withoutEtcd } from './between-nodes.ts';
import { dataOnNode } from '../../cluster/decide/locations/node-data.ts';
import { remainingOn } from '../../cluster/decide/departures/remaining.ts';
import { removalCommand, returnedNode } from '../../cluster/decide/nodes.ts';
import { rescuesOf, type Rescue } from '../../cluster/decide/locations/rescue.ts';
import { staysOnVacatedNode } from '../../cluster/decide/node-bindings.ts';

/** The nodes of the cluster and their tasks. */
export const nodeActions: readonly Action[] = [
  managerAction(listNodes, async (context, _, caller) =>
    context.queries.all('node').map((one) => summaryOf(context, one, caller)),
  ),
  managerAction(inspectNode, async (context, { node }, caller) => inspect(context, node, caller)),
  managerAction(updateNode, async (context, { node, body }, caller) => {
    const found = find(context, node, caller);
    const { queries, control, store, clock, etcd } = context;
    const isDemoted = body.role === 'worker' && found.role === 'manager';
    if (isDemoted && queries.all('node').some((one) => one.role === 'manager' && one.id !== found.id))
      await releaseManager(store, found, { clock, isOnEtcd: etcd !== undefined });
    if (body.role === 'manager' && etcd !== undefined && !supports(found, 'etcd'))
      throw withoutEtcd(found.hostname);
    const forgottenData = await withoutAwaited(
      context,
      { nodeId: found.id, names: body.forgottenData ?? [] },
      caller,
    );
    await control.updateNode(found.id, { ...body, forgottenData });
    return inspect(context, found.id, caller);
  }),
  action(giveUpPathsOnNode, async ({ engine }, { body }) =>
    body.paths.filter((one) => engine.knownPaths.giveUp(one)),
  ),
  managerAction(removeNode, async (context, { node, force }, caller) => {
    const found = find(context, node, caller);
    const { queries, control, store } = context;
    const { role, memberId } = found;
    // After `swarm leave --force`, its store is no longer a member.
    const hasLeft = role === 'manager' && memberId !== undefined && store.wasRemoved(memberId);
    const heir = returnedNode(queries.view(), found);
    const heirVolumes =
      heir === null ? undefined : await volumeNames(context.node(heir.id), caller.signal);
    const rescues = rescuesOf(queries.view(), found).filter(
      ({ data }) => heirVolumes?.includes(data.name) !== true,
    );
    await control.removeNode(found.id, { isForced: force === true, hasLeft, heirVolumes });
    if (rescues.length > 0) caller.warn(lossWarning(queries, found, rescues));
    return null;
  }),
  managerAction(listTasks, async (context, { project, service, node, former = false }, caller) => {
    const { queries } = context;
    const nodeId = node === undefined ? null : find(context, node, caller).id;
    const isMeant = (task: Pick<TaskObject, 'nodeId'>): boolean =>
      nodeId === null || task.nodeId === nodeId;
    const summariesOf = (task: TaskObject): TaskSummary[] => [
      ...(isMeant(task) ? [taskSummary(queries, task)] : []),
      ...(former ? (task.former ?? []) : [])
        .filter(isMeant)
        .map((one) => formerSummary(queries, task, one)),
    ];
    const pace = createPacer(context.clock);
    const all = await pace(() => queries.tasks(project ?? null));
    const tasks = await pace(() =>
      newestFirst(all.filter((one) => service === undefined || one.serviceName === service)),
    );
    const parts: TaskSummary[][] = [];
    for (const slice of slicesOf(tasks)) parts.push(await pace(() => slice.flatMap(summariesOf)));
    return parts.flat();
  }),
];

function find({ queries }: ManagerContext, reference: string, caller: Caller): NodeObject {
  return queries.node(reference === 'self' ? caller.nodeId : reference);
}

function inspect(context: ManagerContext, reference: string, caller: Caller): NodeSummary {
  const node = find(context, reference, caller);
  return {
    ...summaryOf(context, node, caller),
    data: dataOnNode(context.queries.view(), node),
    ...(node.availability === 'drain'
      ? { remaining: remainingOn(context.queries.view(), node.id) }
      : {}),
  };
}

/** undefined if the node is down or has an older version. */
async function volumeNames(node: Node, signal: AbortSignal): Promise<string[] | undefined> {
  try {
    return (await node.call(listVolumes, {}, signal)).map((one) => one.name);
  } catch (error) {
    if (isAppError(error)) return undefined;
    throw error;
  }
}

function summaryOf({ store }: ManagerContext, node: NodeObject, caller: Caller): NodeSummary {
  // A manager that was demoted votes until it has left the store.
  const isMember = node.role === 'manager' || node.memberId !== undefined;
  const member = isMember ? memberOf(store.status(), node) : undefined;
  const { id, version, createdMs, updatedMs, hostname, status, availability, role } = node;
  const { address, labels, engineLabels, os, architecture } = node;
  const { cpuCount, memoryBytes, daemonVersion } = node;
  return {
    ...{ id, version, createdMs, updatedMs, hostname, status, availability, role },
    ...{ address, labels, engineLabels, os, architecture, cpuCount, memoryBytes, daemonVersion },
    lastContactMs: node.lastContactMs ?? null,
    ...(node.copyBootIds === undefined ? {} : { isCopied: true }),
    isSelf: node.id === caller.nodeId,
    managerStatus: isMember ? managerStatus(store.status(), node) : null,
    ...(member?.address == null || member.address === '' ? {} : { managerAddress: member.address }),
  };
}

/** Null for a node that was promoted and is not a member of the store yet. */
export function managerStatus(
  { members, leadership }: Pick<StoreStatus, 'members' | 'leadership'>,
  node: Pick<NodeObject, 'memberId'>,
): NodeSummary['managerStatus'] {
  const member = memberOf({ members }, node);
  if (member === undefined) return null;
  if (member.id === leadership.leaderId) return 'leader';
  return member.isReachable ? 'reachable' : 'unreachable';
}

function memberOf(
  { members }: Pick<StoreStatus, 'members'>,
  { memberId }: Pick<NodeObject, 'memberId'>,
): StoreStatus['members'][number] | undefined {
  // Before `swarm init`, the only node has no member ID.
  return memberId === undefined ? members[0] : members.find((one) => one.id === memberId);
}

/** Lists the containers of a slot newest first, as Swarm does. In: sorted by slot and age. */
export function newestFirst<T extends Pick<TaskObject, 'serviceId' | 'slot'>>(
  tasks: readonly T[],
): readonly T[] {
  const slots = Map.groupBy(tasks, (one) => `${one.serviceId} ${one.slot}`);
  return [...slots.values()].flatMap((of) => of.toReversed());
}

export function taskSummary(queries: Queries, task: TaskObject): TaskSummary {
  const { id, projectName, serviceName, slot, containerId, containerName, nodeId, status } = task;
  const node = nodeId === null ? null : queries.get('node', nodeId);
  const service = queries.get('service', task.serviceId);
  return {
    id,
    projectName,
    serviceName,
    ...(isAloneTask(queries, task) ? { isAlone: true } : {}),
    slot,
    containerId,
    containerName,
    image: specOf(queries, task)?.image ?? '',
    nodeId,
    hostname: node?.hostname ?? null,
    desired: task.desired,
    state: status.state,
    sinceMs: status.finishedMs ?? status.startedMs ?? task.updatedMs,
    exitCode: status.exitCode,
    health: status.health,
    restarts: status.restarts,
    isDone: task.isDone,
    isOutdated:
      service !== null && (service.specHash !== task.specHash || service.forceCount > task.forceCount),
    ...(task.reserved === undefined ? {} : { reserved: task.reserved }),
    isBound: staysOnVacatedNode(queries.view(), task),
    error:
      status.error ??
      (node && outdatedStatus(node, task, () => removalCommand(queries.view(), node).text)),
    ports: task.ports,
  };
}

function lossWarning(queries: Queries, { hostname }: NodeObject, rescues: readonly Rescue[]): string {
  const what = rescues.map(({ data, source }) => `${dataText(data)} from ${source}`).join(' and ');
  const commands = [...new Set(rescues.map((one) => one.command))].join('; ');
  const lost = queries.all('volume').flatMap((one) => (awaitsRestore(one) ? one.name : []));
  const awaited = rescues.flatMap(({ data }) =>
    data.kind === 'volume' && lost.includes(data.name) ? data.name : [],
  );
  const marks = queries.records(lostDataRecords).flatMap(({ value }) => value.map((one) => one.name));
  const marked = rescues.flatMap(({ data }) =>
    data.kind !== 'volume' && marks.includes(data.name) ? data : [],
  );
  const awaitedCount = awaited.length + marked.length;
  return [
    `CLUSTER_DATA_LOST: ${hostname} had data that can be restored. Restore ${what}: ${commands}`,
    ...awaited.map(
      (name) =>
        `Services wait for volume ${name}; to start them without its data: flotilla volume rm ${name}`,
    ),
    ...marked.map(
      (data) =>
        `Services wait for ${dataText(data)}; to start them without that data: ` +
        `flotilla node update --forget-data ${shellWord(data.name)} self`,
    ),
    ...(awaitedCount === rescues.length
      ? []
      : [`${awaitedCount === 0 ? 'Its' : 'Other'} services now start without their data`]),
  ].join('. ');
}

function isAloneTask(queries: Queries, { projectName, serviceName: name }: TaskObject): boolean {
  return isAlone({ projectName, name }, queries.get('project', projectName));
}

/** `successor`: the task that has its slot now. */
export function formerSummary(queries: Queries, successor: TaskObject, former: FormerTask): TaskSummary {
  const { projectName, serviceName, slot, containerName } = successor;
  const { id, image, nodeId, state, endedMs, exitCode = null, error } = former;
  return {
    id,
    projectName,
    serviceName,
    ...(isAloneTask(queries, successor) ? { isAlone: true } : {}),
    slot,
    containerId: '',
    containerName,
    image,
    nodeId,
    hostname: queries.get('node', nodeId)?.hostname ?? null,
    desired: 'stopped',
    state: state === 'rejected' ? 'rejected' : 'exited',
    sinceMs: endedMs,
    exitCode,
    isBound: false,
    isFormer: true,
    error: error === undefined ? null : { code: 'CLUSTER_TASK_FAILED', message: error, hint: null },
    ports: [],
  };
}

/** Its status is the last known one. `removalCommand`: gives up the node. */
export function outdatedStatus(
  node: Pick<NodeObject, 'status' | 'hostname'>,
  { isDone, status }: Pick<TaskObject, 'isDone' | 'status'>,
  removalCommand: () => string,
): TaskSummary['error'] {
  if (node.status === 'ready' || isDone || status.state === 'exited') return null;
  return {
    code: 'CLUSTER_NODE_DOWN',
    message: `node ${node.hostname} ${node.status === 'down' ? 'is down' : 'has not connected yet'}`,
    hint: `start it again, or: ${removalCommand()}`,
  };
}

/**
 * Gives up the paths that containers of a node wait for, and returns the other names. Those containers stay on their
 * node, so its records stay, too.
 */
async function withoutAwaited(
  { queries, node }: ManagerContext,
  { nodeId, names }: { readonly nodeId: string; readonly names: readonly string[] },
  { signal }: Caller,
): Promise<readonly string[]> {
  const waits = (task: TaskObject): boolean =>
    task.nodeId === nodeId && task.status.error?.code === 'AGENT_PATH_MISSING';
  if (names.length === 0 || !queries.all('task').some(waits)) return names;
  const awaited = await node(nodeId).call(giveUpPathsOnNode, { body: { paths: names } }, signal);
  return names.filter((one) => !awaited.includes(one));
}
