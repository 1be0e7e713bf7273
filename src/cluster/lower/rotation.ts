import type { AssignedTask, RemoteTask } from '../../model/assignment.ts';
import type { TaskAttachment, TaskObject } from '../../model/task-object.ts';
import type { TaskFacts } from './task-facts.ts';

/** A task of this node, and what the node knows about it. */
export type LocalTask = {
  readonly id: string;
  readonly assigned: AssignedTask;
  readonly facts: TaskFacts | null;
  /** Its container has a network namespace; the others may only hold ports. */
  readonly isConnected: boolean;
};

/** A container that new connections to its service can go to. */
export type Member = {
  readonly taskId: string;
  readonly isHealthy: boolean;
  readonly attachments: readonly Pick<TaskAttachment, 'networkId' | 'ip' | 'ip6'>[];
};

/**
 * The containers of a service that are in rotation, on all nodes: those that are running and healthy. If there are
 * none, all running ones are, because an unreliable answer is better than none.
 */
export function membersOf(local: readonly LocalTask[], remote: readonly RemoteTask[]): Member[] {
  const running = [
    ...local.flatMap(({ assigned: { task, isInRotation }, facts }): Member[] =>
      facts?.isRunning === true ? [memberOf(task, isInRotation && facts.isHealthy)] : [],
    ),
    ...remote
      .filter((one) => one.state === 'serving' || one.state === 'running')
      .map((one) => memberOf(one, one.state === 'serving')),
  ];
  const healthy = running.filter((one) => one.isHealthy);
  return healthy.length > 0 ? healthy : running;
}

function memberOf(
  { id, attachments }: { readonly id: string; readonly attachments: Member['attachments'] },
  isHealthy: boolean,
): Member {
  return { taskId: id, isHealthy, attachments };
}

type Replaceable = {
  readonly isComing: boolean;
  readonly isLeaving: boolean;
  readonly isSuccessor: boolean;
};

/**
 * Whether new connections to a service wait, because one of its containers is being replaced, or restarted by a
 * command. This does not include containers that crashed and wait for their restart policy, because that may take
 * minutes.
 */
export function isAwaited(
  local: readonly Pick<LocalTask, 'assigned' | 'facts'>[],
  remote: readonly Pick<RemoteTask, 'state' | 'isSuccessor'>[],
): boolean {
  const all: Replaceable[] = [
    ...local.map(({ assigned: { task }, facts }) => ({
      isComing: isComing(task, facts),
      isLeaving: task.desired === 'removed',
      isSuccessor: isSuccessor(task),
    })),
    ...remote.map(({ state, isSuccessor }) => ({
      isComing: state === 'coming',
      isLeaving: state === 'leaving',
      isSuccessor,
    })),
  ];
  const isLeaving = all.some((one) => one.isLeaving);
  return all.some((one) => one.isComing && (one.isSuccessor || isLeaving));
}

/**
 * Whether it has taken the place of another container, or was restarted by a command.
 * Not before its turn, which may never come.
 */
export function isSuccessor({ desired, restartCount, inheritedIps }: TaskObject): boolean {
  return desired !== 'fetched' && (restartCount > 0 || Object.keys(inheritedIps).length > 0);
}

function isComing({ desired, status }: AssignedTask['task'], known: TaskFacts | null): boolean {
  const isWanted = desired === 'running' || desired === 'prepared' || desired === 'fetched';
  const isDown = known?.isRunning === true || known?.hasEnded === true || known?.isWaiting === true;
  return isWanted && status.error === null && !isDown;
}
