import type { ServiceObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Change } from '../../model/transaction.ts';
import { get, taskOfContainer, tasksOfService, type View } from '../state/view.ts';
import { patch } from './draft.ts';
import { isLeaving } from './facts.ts';
import { howToStop, stopping } from './stops.ts';
import { asStarted, wake } from './wake.ts';

export type ReplicaCommand = {
  readonly containerId: string;
  readonly action: 'start' | 'stop' | 'restart';
  readonly stopGraceMs: number | null;
  readonly stopSignal: string | null;
};

/**
 * Starts, stops or restarts one container of a service that has several. The others stay as they are, and the service
 * counts as stopped when all of them are. `up` and `compose start` start it again.
 */
export function decideReplica(view: View, command: ReplicaCommand): Change[] {
  const task = taskOfContainer(view, command.containerId);
  const service = get(view, 'service', task?.serviceId ?? '');
  if (task === null || isLeaving(task) || service === undefined || service.desired === 'removed')
    return [];
  const others = tasksOfService(view, service.id).filter((one) => one !== task && !isLeaving(one));
  if (command.action === 'stop') {
    const stopped = stopping(task, command);
    const isLast = service.desired === 'running' && others.every((one) => one.desired === 'stopped');
    return isLast
      ? [stopped, patch<'service'>(service, { desired: 'stopped', ...howToStop(service, command) })]
      : [stopped];
  }
  const woken = wake(service, [task]);
  if (woken.length > 0 || task.desired === 'prepared') return [running(service), ...woken];
  if (command.action === 'start') return [];
  return [patch<'task'>(task, { restartCount: task.restartCount + 1, ...howToStop(task, command) })];
}

function running(service: ServiceObject): Change {
  return patch<'service'>(service, { desired: 'running', stopGraceMs: null, ...asStarted(service, []) });
}

/** The count that restarts all containers of a service, also those that were restarted on their own. */
export function nextRestartCount(service: ServiceObject, tasks: readonly TaskObject[]): number {
  return tasks.reduce((most, one) => Math.max(most, one.restartCount), service.restartCount) + 1;
}
