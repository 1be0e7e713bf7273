import type { TaskSummary } from '../../api/tasks.ts';
import { shorten } from '../../base/shorten.ts';
import { currentState, exitText } from '../../docker/swarm/tasks.ts';
import { capital, spanText } from './human.ts';
import type { Columns, Row } from './rows.ts';
import { serviceNameOf, slotNameOf } from '../../model/services/names.ts';

/** The columns of `node ps`, `service ps` and `stack ps`, by Docker's field names. */
export const taskColumns: Columns = {
  ID: 'ID',
  Name: 'NAME',
  Image: 'IMAGE',
  Node: 'NODE',
  DesiredState: 'DESIRED STATE',
  CurrentState: 'CURRENT STATE',
  Error: 'ERROR',
  Ports: 'PORTS',
};

const errorLengthMax = 30;

export function taskRows(
  tasks: readonly TaskSummary[],
  options: {
    readonly nowMs: number;
    readonly isTruncated: boolean;
    readonly isResolved: boolean;
    readonly isTable: boolean;
  },
): Row[] {
  const seen = new Set<string>();
  return tasks.map((task) => {
    const name = slotNameOf(serviceNameOf(task), task.slot);
    // A table shows the previous containers of a slot as branches of the current one.
    const isFormer = options.isTable && seen.has(name);
    seen.add(name);
    const error = task.error === null ? exitText(task) : task.error.message;
    return {
      ID: options.isTruncated ? task.id.slice(0, 12) : task.id,
      Name: `${isFormer ? ' \\_ ' : ''}${options.isResolved ? name : slotNameOf(task.serviceName, task.slot)}`,
      Image: task.image,
      Node: (options.isResolved ? task.hostname : task.nodeId) ?? '',
      DesiredState: desiredText(task),
      CurrentState: `${capital(currentState(task))} ${spanText(options.nowMs - task.sinceMs).toLowerCase()} ago`,
      Error: error === '' ? '' : `"${options.isTruncated ? shorten(error, errorLengthMax) : error}"`,
      Ports: task.ports
        .map((port) => `*:${port.hostPort}->${port.containerPort}/${port.protocol}`)
        .join(','),
    };
  });
}

/** Swarm's name for the desired state of a task. One that has ended for good is no longer meant to run. */
export function desiredText({ desired, state }: Pick<TaskSummary, 'desired' | 'state'>): string {
  return {
    fetched: 'Ready',
    prepared: 'Ready',
    running: state === 'exited' ? 'Shutdown' : 'Running',
    stopped: 'Shutdown',
    removed: 'Remove',
  }[desired];
}
