import { runRecords } from '../../model/git.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { backupRecords } from '../../model/schedules/schedules.ts';
import { awaitsStart, type ObjectError, type TaskObject } from '../../model/task-object.ts';
import { allRunsOf } from '../schedules/frequent-runs.ts';
import { isAlive } from '../state/node-use.ts';
import { recordOf, recordsOf } from '../state/records.ts';
import { get, type View } from '../state/view.ts';
import { isCurrent, isLeaving, projectGraph, type ProjectGraph } from './facts.ts';
import { startWaitOf } from './gate.ts';
import { holdOn } from './locations/holds.ts';
import { namespaceServices } from './namespaces.ts';
import { PortBook } from './port-book.ts';
import { portHoldersAwaitedBy } from './updates/passing-ports.ts';
import { runningMigrations } from './releases/release-outcome.ts';
import { slowStopText } from './updates/slow-stops.ts';
import { verdictOf } from './verdict.ts';
import { asVersionOf } from './versions.ts';

/** Lists what an application waits for, for `status`: its runs, and a new and a departing container of each service. */
export function waitsOf(view: View, projectName: string): string[] {
  const project = projectGraph(view, projectName);
  const ofServices = [...project.services.values()].flatMap((service) => {
    const tasks = project.tasks.get(service.name) ?? [];
    // The error of a container is a problem already.
    const waiting =
      service.desired === 'running'
        ? tasks.filter((one) => awaitsStart(one) && one.status.error === null)
        : [];
    const first = waiting.find((one) => isCurrent(one, service)) ?? waiting[0];
    return [first ?? [], tasks.find(isLeaving) ?? []]
      .flat()
      .map((task) => `${task.containerName} ${waitOf(project, service, task)}`);
  });
  return [...waitsOfRuns(view, projectName), ...ofServices];
}

function waitsOfRuns(view: View, projectName: string): string[] {
  const runs = recordOf(view, runRecords, projectName)?.value ?? [];
  const running = runs.find((one) => one.state === 'running');
  if (running === undefined) return [];
  const migrations = running.releaseId === undefined ? runningMigrations(view, projectName) : [];
  return [
    ...migrations.map((name) => `run ${running.number} can't deploy until ${name} has finished`),
    ...runs.flatMap(({ number, state }) =>
      state === 'waiting' ? `run ${number} waits for run ${running.number}` : [],
    ),
  ];
}

/** Lists what the open runs of backup schedules wait for. `projectName`: only those of that application. */
export function waitsOfBackups(view: View, projectName: string | undefined): string[] {
  return recordsOf(view, backupRecords).flatMap(
    ({
      key,
      value: {
        plan: { source },
      },
    }) => {
      const isShown =
        projectName === undefined || (source.kind === 'application' && source.name === projectName);
      const wait = allRunsOf(view, key, view.timeMs).find((one) => one.state === 'running')?.message;
      return isShown && wait !== undefined ? `the backup of schedule ${key} is ${wait}` : [];
    },
  );
}

/** Says what a task waits for that is being removed, or is not to run yet. The text follows its name. */
export function waitOf(project: ProjectGraph, service: ServiceObject, task: TaskObject): string {
  const { view } = project;
  const stopping = slowStopText(project, service, task);
  if (stopping !== null) return stopping;
  if (isLeaving(task)) return removalText(view, task);
  const ports = new PortBook(view);
  const own =
    task.desired === 'prepared'
      ? startWaitOf({ view, ports, project, service: asVersionOf(service, task), task })
      : null;
  const verdict = verdictOf(project, service);
  if (verdict.kind !== 'holds' && (own === null || holdOn(view, task) === undefined))
    return verdict.kind === 'waits' ? verdict.reason : `is not started: ${verdict.reason}`;
  if (own !== null) return own;
  if (!isCurrent(task, service)) return 'waits to be replaced';
  if (task.desired === 'prepared')
    return service.spec.pre_start === undefined
      ? 'is being started'
      : 'waits until another container has run pre_start';
  const [holder] = task.isAllocated ? [] : portHoldersAwaitedBy(view, service, task);
  if (holder !== undefined) return `waits until ${holder.containerName} has given up its port`;
  if (task.status.state !== 'fetched') return 'waits for its image';
  const former = project.tasks.get(service.name)?.find((one) => one !== task && one.slot === task.slot);
  if (former !== undefined)
    return isLeaving(former)
      ? 'waits until the previous container is removed'
      : 'waits for its turn to replace the previous container';
  const [owner] = namespaceServices(service.spec);
  return owner === undefined
    ? 'waits until the container that has its name is removed'
    : `waits for the container of ${owner.serviceName}, which it joins`;
}

function removalText(view: View, task: TaskObject): string {
  const node = get(view, 'node', task.nodeId ?? '');
  if (node !== undefined && node.status !== 'ready')
    return `is being removed, once node ${node.hostname} is back`;
  if (removalErrorOf(task) !== null) return 'is being removed, which keeps failing';
  return isAlive(task) ? 'is being removed, once it has stopped' : 'is being removed';
}

/** Why the node has failed to remove the container, or null. It then keeps trying. */
export function removalErrorOf({ status }: TaskObject): ObjectError | null {
  return status.desired === 'removed' ? status.error : null;
}
