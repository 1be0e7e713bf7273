import type { AgentReport, HeldObjects, NodeActivity } from '../../model/assignment.ts';
import type { Change } from '../../model/transaction.ts';
import type { ServiceObject, VolumeObject } from '../../model/objects.ts';
import type { ObjectError, TaskObject, TaskStatus } from '../../model/task-object.ts';
import { comesBackAfterReboot, restartPolicyOf } from '../restart.ts';
import { volumeIdsOf } from '../lower/templates.ts';
import { allOf, get, servicesOfProject, tasksOfNode, tasksOfService, type View } from '../state/view.ts';
import { decideAdopt } from './adopt.ts';
import { Draft, patch, put, remove } from './draft.ts';
import { isLeaving } from './facts.ts';
import { failuresAfter } from './failures.ts';
import { recordLateStart } from './locations/record.ts';
import { hasLostPort } from './allocate-ports.ts';
import { PortBook } from './port-book.ts';
import { isAlive } from '../state/node-use.ts';
import { introduced, newNode, type NodeIntroduction, reportedNode } from './node-facts.ts';
import { olderDiskOf } from './older-disk.ts';
import { boundedStatus } from './reported-status.ts';
import { noteReturn } from './restore.ts';
import { asVersionOf } from './versions.ts';
import { reinstate } from './departures/reinstate.ts';
import { repeatWork, resumeWork } from './departures/resume-work.ts';

/**
 * Writes an agent's report into its tasks. Ignores tasks and volumes that don't exist or don't belong to it.
 */
export function decideReport(view: View, report: AgentReport): Change[] {
  const changes: Change[] = [];
  const late: TaskObject[] = [];
  for (const { taskId, status: reported } of report.tasks) {
    const task = get(view, 'task', taskId);
    if (task === undefined || task.nodeId !== report.nodeId) continue;
    const { stopFailure: _, lastFailure: _last, ...status } = boundedStatus(reported);
    // After a restart, an agent no longer knows the image, nor when a process was killed.
    const { image = task.status.image } = status;
    const isSameRun = status.startedMs === task.status.startedMs;
    const { oomKilledMs = isSameRun ? task.status.oomKilledMs : undefined } = status;
    const next: TaskStatus = {
      ...status,
      // A power cut soon after a start makes the engine forget that run. The container has served all the same.
      startedMs: status.startedMs ?? (status.state === 'prepared' ? task.status.startedMs : null),
      error: status.error ?? waitingError(task, status),
      ...(image === undefined ? {} : { image }),
      ...(oomKilledMs === undefined ? {} : { oomKilledMs }),
    };
    // It exited with 0 by itself, and its restart policy does not start it again: the job is done.
    const isDone =
      task.isDone ||
      (task.desired === 'running' &&
        status.desired === 'running' &&
        status.state === 'exited' &&
        status.exitCode === 0);
    if (isLeaving(task) && task.status.startedMs === null && status.startedMs !== null)
      late.push({ ...task, status: next });
    const failures = failuresAfter(task, reported);
    // After each change of leader, every node reports all its tasks again.
    if (
      failures === null &&
      isDone === task.isDone &&
      JSON.stringify(next) === JSON.stringify(task.status)
    )
      continue;
    changes.push(
      patch<'task'>(task, {
        status: next,
        ...failures,
        // A stop ends a series of crashes: the next start may have other files, as after a restore.
        ...(task.desired === 'stopped' &&
          !isDone &&
          task.failuresMs !== undefined && { failuresMs: [] }),
        ...(isDone && !task.isDone ? { isDone, desired: 'stopped' as const } : {}),
      }),
    );
  }
  for (const id of report.removedVolumes) {
    const volume = get(view, 'volume', id);
    const isConcerned = volume?.nodeId === report.nodeId || volume?.nodeId === null;
    if (volume?.desired !== 'removed' || !isConcerned) continue;
    const nodeId = nextNodeWith(view, volume, report.nodeId);
    changes.push(nodeId === null ? remove(volume) : patch<'volume'>(volume, { nodeId }));
  }
  const node = get(view, 'node', report.nodeId);
  if (node === undefined) return changes;
  changes.push(...reportedNode(view, node, report));
  if (late.length === 0) return changes;
  const draft = new Draft(view, view.timeMs);
  draft.apply(changes);
  for (const task of late) draft.apply(recordLateStart(draft.view, task));
  return draft.changes();
}

/**
 * Containers may have copies of a volume on their own nodes. Returns another node that still has to remove it;
 * null if none does.
 */
function nextNodeWith(
  view: View,
  { id, name, projectName }: VolumeObject,
  doneId: string,
): string | null {
  const tasks = (projectName === null ? [] : servicesOfProject(view, projectName)).flatMap((service) =>
    tasksOfService(view, service.id).filter((task) =>
      volumeIdsOf(asVersionOf(service, task).refs, task).includes(id),
    ),
  );
  const left = tasks.find(
    (one) =>
      isLeaving(one) && one.status.state !== 'removed' && one.nodeId !== doneId && one.nodeId !== null,
  );
  // NOTE: a new volume of the same name uses the same directories.
  const isReplaced = allOf(view, 'volume').some((one) => one.name === name && one.desired === 'present');
  const recorded = allOf(view, 'node').find(
    (node) => node.id !== doneId && node.data?.some((one) => one.source === id) === true,
  );
  return left?.nodeId ?? (isReplaced ? null : (recorded?.id ?? null));
}

/** The manager's reason why a task is waiting takes precedence over the agent's status during preparation. */
function waitingError(task: TaskObject, status: TaskStatus): ObjectError | null {
  const { error } = task.status;
  const isWaiting = status.desired !== 'running' && status.desired !== 'removed';
  return isWaiting && error?.code.startsWith('CLUSTER_') === true ? error : null;
}

/**
 * A node connects, possibly with existing tasks. A new boot ID means that none of its processes are left:
 * containers that were running, and that their restart policy starts again, pass their gate again, so that
 * the dependency order is respected after a reboot as after `up`; the others stay stopped.
 */
export function decideHello(
  view: View,
  {
    overlay,
    activity,
    isAhead = false,
    timeMs = view.timeMs,
    ...facts
  }: NodeIntroduction &
    Pick<AgentReport, 'overlay'> & {
      readonly activity?: NodeActivity | undefined;
      readonly isAhead?: boolean;
      readonly timeMs?: number;
    },
  held: HeldObjects | null = null,
  isBehind: boolean = false,
): Change[] {
  const { nodeId } = facts;
  const known = get(view, 'node', nodeId);
  const draft = new Draft(view, 0);
  // NOTE: first, because it has to know whether the node was awaited, and may change its records.
  if (held !== null) draft.apply(decideAdopt(view, { nodeId, held, isBehind }));
  const before = get(draft.view, 'node', nodeId) ?? {
    ...newNode(nodeId, 'manager'),
    hostname: facts.hostname,
  };
  const shutdown = activity?.isShuttingDown === true ? before.shutdown : undefined;
  const off = known?.bootId === facts.bootId ? undefined : activity?.off;
  const olderDisk = known && off && olderDiskOf(view, known, { off, nowMs: timeMs });
  const node = {
    ...introduced(view, before, facts),
    ...(known?.status === 'down' && {
      lastOutage: { beganMs: known.lastHeardMs ?? known.lastContactMs ?? timeMs, endedMs: timeMs },
    }),
    ...(shutdown && { shutdown }),
    ...(olderDisk && { olderDisk }),
    ...(isAhead && { aheadMs: timeMs }),
  };
  if (known === undefined || JSON.stringify(known) !== JSON.stringify(node)) draft.apply([put(node)]);
  const stored = get(draft.view, 'node', nodeId);
  // NOTE: only for a new node. Later keys come with reports, and may be newer than this one.
  if (stored !== undefined && stored.overlay === undefined && overlay !== undefined)
    draft.apply(reportedNode(draft.view, stored, { nodeId, tasks: [], removedVolumes: [], overlay }));
  // After a downgrade, it only accepts VXLAN again, and doesn't know that it would have to report that.
  if (stored?.overlay?.acceptsDirect === true && overlay?.acceptsDirect !== true)
    draft.apply([patch<'node'>(stored, { overlay: { publicKey: stored.overlay.publicKey } })]);
  draft.apply(noteReturn(draft.view, nodeId));
  if (known?.status === 'down') {
    draft.apply(reinstate(draft.view, nodeId, { healthy: activity?.healthy ?? [], nowMs: view.timeMs }));
    draft.apply(resumeWork(draft.view, nodeId, activity?.running ?? []));
  }
  const alive = held?.bootId === facts.bootId ? held.tasks.filter((one) => isAlive(one.task)) : [];
  const running = new Set([...alive.map((one) => one.task.id), ...(activity?.running ?? [])]);
  const ended = tasksOfNode(draft.view, nodeId).filter((task) => {
    // The node knows the status of a task that was just adopted.
    const bootId = get(view, 'task', task.id) === undefined ? held?.bootId : known?.bootId;
    return bootId !== undefined && bootId !== facts.bootId && !running.has(task.id);
  });
  const woken = startedByReboot(draft.view, ended);
  draft.apply(woken.map((one) => patch<'service'>(one, { desired: 'running', stopGraceMs: null })));
  for (const task of ended) {
    const repeated = known?.status === 'down' ? repeatWork(draft.view, task) : [];
    const isWoken = woken.some((one) => one.id === task.serviceId);
    draft.apply(repeated.length > 0 ? repeated : afterReboot(draft.view, task, isWoken));
  }
  return draft.changes();
}

/**
 * Services that were stopped by a command but are started by `restart: always` after a reboot, as with
 * Docker. Containers that never ran, are being replaced, or whose port another one serves stay as they are. So do
 * services that have not stopped yet: the command may have come after the reboot, and waits for them.
 */
function startedByReboot(view: View, tasks: readonly TaskObject[]): ServiceObject[] {
  const ids = [...new Set(tasks.map((task) => task.serviceId))];
  return ids.flatMap((id) => {
    const service = get(view, 'service', id);
    if (
      service === undefined ||
      service.desired !== 'stopped' ||
      tasksOfService(view, id).some((task) => isAlive(task) && !isLeaving(task))
    )
      return [];
    const isReplaced = (task: TaskObject): boolean =>
      isLeaving(task) ||
      tasksOfService(view, id).some(
        (one) => one.slot === task.slot && one.id !== task.id && !isLeaving(one),
      );
    const comesBack = (task: TaskObject): boolean =>
      task.status.startedMs !== null &&
      !isReplaced(task) &&
      !hasLostPort(new PortBook(view), task) &&
      comesBackAfterReboot(restartPolicyOf(asVersionOf(service, task).spec), false);
    return tasks.some((task) => task.serviceId === id && comesBack(task)) ? [service] : [];
  });
}

function afterReboot(view: View, task: TaskObject, isWoken: boolean): Change[] {
  if (isLeaving(task)) return [];
  const service = get(view, 'service', task.serviceId);
  const wasAlive = isAlive(task);
  // The status from before the reboot says nothing about now.
  const status: TaskStatus = {
    ...task.status,
    state: wasAlive ? 'exited' : task.status.state,
    health: 'none',
    desired: null,
  };
  if (isWoken && task.desired === 'stopped' && !task.isDone)
    return [patch<'task'>(task, { desired: 'prepared', status })];
  if (task.desired !== 'running') return [patch<'task'>(task, { status })];
  // NOTE: a container that was being started for the first time continues, because the `up` has not finished.
  // So does one that its node has not been able to start again yet, for example after a backup.
  const isStartPending = task.status.desired === 'prepared' || task.status.desired === null;
  const wasMeantToRun = wasAlive || task.status.error?.code === 'OS_DISK_FULL';
  const { startedMs } = task.status;
  const comesBack =
    startedMs === null ||
    isStartPending ||
    (service !== undefined &&
      comesBackAfterReboot(restartPolicyOf(asVersionOf(service, task).spec), wasMeantToRun));
  if (comesBack) return [patch<'task'>(task, { desired: 'prepared', status })];
  return [patch<'task'>(task, { desired: 'stopped', rebootedRunMs: startedMs, status })];
}
