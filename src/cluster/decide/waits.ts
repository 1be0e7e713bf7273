import { runRecords } from '../../model/git.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { isAlive } from '../state/node-use.ts';
import { recordOf } from '../state/records.ts';
import { get, type View } from '../state/view.ts';
import { isLeaving, projectGraph, type ProjectGraph } from './facts.ts';
import { startWaitOf } from './gate.ts';
import { holdOn } from './locations/holds.ts';
import { namespaceServices } from './namespaces.ts';
import { PortBook } from './port-book.ts';
import { portHoldersAwaitedBy } from './updates/passing-ports.ts';
import { slowStopText } from './updates/slow-stops.ts';
import { verdictOf } from './verdict.ts';

/** Lists what an application waits for, for `status`: its deployments, and one container of each service. */
export function waitsOf(view: View, projectName: string): string[] {
  const project = projectGraph(view, projectName);
  const runs = recordOf(view, runRecords, projectName)?.value ?? [];
  const running = runs.find((one) => one.state === 'running');
  const queued = runs.flatMap(({ number, state }) =>
    state === 'waiting' && running !== undefined
      ? `run ${number} waits until run ${running.number} has ended`
      : [],
  );
  const ofServices = [...project.services.values()].flatMap((service) => {
    const waiting = (project.tasks.get(service.name) ?? []).filter(
      (task) =>
        isLeaving(task) ||
        (isHeldBack(task) && service.desired === 'running' && task.status.error === null),
    );
    const task = waiting.find(isLeaving) ?? waiting[0];
    return task === undefined ? [] : `${task.containerName} ${waitOf(project, service, task)}`;
  });
  return [...queued, ...ofServices];
}

function isHeldBack({ desired }: TaskObject): boolean {
  return desired === 'fetched' || desired === 'prepared';
}

/** Says what a task waits for that is being removed, or is not to run yet. The text follows its name. */
export function waitOf(project: ProjectGraph, service: ServiceObject, task: TaskObject): string {
  const { view } = project;
  const stopping = slowStopText(project, service, task);
  if (stopping !== null) return stopping;
  if (isLeaving(task)) return removalText(view, task);
  const verdict = verdictOf(project, service);
  if (verdict.kind !== 'holds' && holdOn(view, task) === undefined)
    return verdict.kind === 'waits' ? verdict.reason : `is not started: ${verdict.reason}`;
  if (task.desired === 'prepared')
    return (
      startWaitOf({ view, ports: new PortBook(view), project, service, task }) ?? 'is being started'
    );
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
  if (isRemovalFailing(task)) return 'is being removed, which keeps failing';
  return isAlive(task) ? 'is being removed, once it has stopped' : 'is being removed';
}

/** Whether the node has tried to remove the container, and has failed. It then keeps trying. */
export function isRemovalFailing({ desired, status }: TaskObject): boolean {
  return desired === 'removed' && status.desired === 'removed' && status.error !== null;
}
