import type { AppError } from '../base/app-error.ts';
import { shorten } from '../base/shorten.ts';
import { type ContainerInfo, isUp } from '../model/container.ts';
import type { ClosedPort, TaskDesired, TaskImage, TaskState, TaskStatus } from '../model/task-object.ts';
import type { TaskMemory } from './step.ts';

export type TaskFacts = {
  readonly desired: TaskDesired;
  readonly leaseMs?: number | null;
  readonly container: ContainerInfo | null;
  readonly memory: TaskMemory;
  /** The state that an operation in progress stands for. */
  readonly doing: TaskState | null;
  readonly failure: AppError | null;
  readonly image: TaskImage | null;
  readonly roomForCopies?: number | undefined;
  readonly isRestartPending: boolean;
  readonly isWarmingUp: boolean;
  readonly closedPort?: ClosedPort | null;
};

/** What the manager learns about a task. */
export function taskStatusOf(facts: TaskFacts): TaskStatus {
  const { desired, container, memory, failure, image, roomForCopies } = facts;
  return {
    state: stateOf(facts),
    desired,
    health: container?.health ?? 'none',
    exitCode: container === null ? null : exitCodeOf(container, memory),
    startedMs: container?.startedMs ?? null,
    finishedMs: container?.finishedMs ?? null,
    oomKilled: container?.oomKilled ?? false,
    restarts: memory.restarts,
    restartCountDone: memory.restartCountDone,
    error:
      failure === null
        ? null
        : {
            code: failure.code,
            message: shorten(failure.message, messageLengthMax),
            hint: failure.hint ?? null,
            // A fact repeats parts of its message, so the same limit holds.
            ...(failure.fact && failure.message.length <= messageLengthMax && { fact: failure.fact }),
          },
    ...(image === null ? {} : { image }),
    ...(desired === 'fetched' && roomForCopies !== undefined ? { roomForCopies } : {}),
    ...(memory.stopFailure === undefined ? {} : { stopFailure: memory.stopFailure }),
    ...(memory.lastFailure === undefined ? {} : { lastFailure: memory.lastFailure }),
    ...(container?.oomKilledMs === undefined ? {} : { oomKilledMs: container.oomKilledMs }),
    ...(facts.isWarmingUp ? { isWarmingUp: true } : {}),
    ...(facts.leaseMs == null ? {} : { leaseMs: facts.leaseMs }),
    ...(facts.closedPort == null ? {} : { closedPort: facts.closedPort }),
  };
}

function stateOf({ desired, container, memory, ...facts }: TaskFacts): TaskState {
  if (facts.doing !== null) return facts.doing;
  const isPolicyWaiting = facts.isRestartPending && desired === 'running';
  if (facts.failure !== null && !isPolicyWaiting && (container === null || !isUp(container)))
    return 'rejected';
  if (container === null)
    return desired === 'fetched' && memory.fulfilled === 'fetched' ? 'fetched' : 'assigned';
  if (isUp(container)) return 'running';
  if (facts.isRestartPending) return 'restarting';
  if (container.state === 'created') return 'prepared';
  return desired === 'prepared' ? 'prepared' : 'exited';
}

const unhealthyExitCode = 1;

/** A container that was stopped because it was unhealthy has failed, even if it exited with 0. */
export function exitCodeOf(
  { exitCode }: Pick<ContainerInfo, 'exitCode'>,
  { wasUnhealthy }: Pick<TaskMemory, 'wasUnhealthy'>,
): number | null {
  return exitCode === 0 && wasUnhealthy === true ? unhealthyExitCode : exitCode;
}

/** NOTE: it may quote an image or a program, and the store rejects large objects. */
const messageLengthMax = 4000;
