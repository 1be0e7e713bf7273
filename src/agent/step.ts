import { freshHistory, type RestartHistory } from '../cluster/restart.ts';
import { type ContainerInfo, isUp } from '../model/container.ts';
import type { TaskDesired, TaskStatus } from '../model/task-object.ts';

/** What the agent remembers about a task in addition to its container; stored on disk. */
export type TaskMemory = {
  /** The desired state that was last reached: an exited container is only started again by a newer one. */
  readonly fulfilled: TaskDesired | null;
  readonly restartCountDone: number;
  /** Restarts by the restart policy. */
  readonly restarts: number;
  /** The restart policy does not start this container again. */
  readonly hasGivenUp: boolean;
  /**
   * Its last run was stopped because it was unhealthy, which counts as a failure whatever its exit code is.
   */
  readonly wasUnhealthy?: boolean;
  /** When the last run started that has been healthy; only kept for containers with data. */
  readonly healthyRunMs?: number;
  /** How many steps of `pre_start` have succeeded. */
  readonly preStartsDone?: number;
  /** It is being started, and `post_start` has not finished. */
  readonly isPostStartDue?: boolean;
  /** The run that has got its stop signal, and when it is to be killed, by the wall clock. */
  readonly stop?: { readonly runStartedMs: number; readonly killMs: number } | undefined;
  readonly stopFailure?: TaskStatus['stopFailure'];
  readonly lastFailure?: TaskStatus['lastFailure'];
  /** The input of the restart policy. */
  readonly history: RestartHistory;
};

export const freshMemory: TaskMemory = {
  fulfilled: null,
  restartCountDone: 0,
  restarts: 0,
  hasGivenUp: false,
  history: freshHistory,
};

export type StepInput = {
  readonly desired: TaskDesired;
  readonly restartCount: number;
  readonly hasSpec: boolean;
  readonly container: ContainerInfo | null;
  readonly memory: TaskMemory;
  /** A failure that remains until the task's desired state changes. */
  readonly isRejected: boolean;
  readonly isRestartPending: boolean;
  /** Its container's name differs from the task's, because it replaced another container. */
  readonly hasWrongName: boolean;
  /** Its limits or reloadable files may have changed since it was started. */
  readonly mayDiffer: boolean;
  /** It is unhealthy, and its restart policy restarts such containers. */
  readonly isToEnd: boolean;
  /** It has got its stop signal from a former agent, and is still running. */
  readonly isStopBegun: boolean;
  /** It is only kept for its output: see ended-run.ts. */
  readonly isToDisconnect: boolean;
};

/**
 * The next operation on a container. Each one brings it closer to the desired state; `idle` means that
 * it has been reached.
 */
export type Step =
  | { readonly kind: 'idle' }
  /** Only the image: everything else still belongs to the predecessor. */
  | { readonly kind: 'fetch' }
  | { readonly kind: 'prepare' }
  | { readonly kind: 'start' }
  /** A requested restart: stop, then start the same container. */
  | { readonly kind: 'restart' }
  | { readonly kind: 'stop' }
  /** The process exited by itself: ask the restart policy. */
  | { readonly kind: 'consider-restart' }
  | { readonly kind: 'rename' }
  /** Limits, and files that are replaced in place. */
  | { readonly kind: 'adjust' }
  | { readonly kind: 'end-unhealthy' }
  /** Removes its network namespace, which the next start creates again. */
  | { readonly kind: 'disconnect' }
  | { readonly kind: 'remove' }
  | { readonly kind: 'forget' };

/** Pure: the same input gives the same step, so a step that a crash interrupted is taken again. */
export function nextStep(input: StepInput): Step {
  const step = stepToDesired(input);
  return step.kind === 'idle' && input.isToDisconnect ? { kind: 'disconnect' } : step;
}

function stepToDesired(input: StepInput): Step {
  const { container, desired } = input;
  // After a failure, wait for the next attempt, whatever the desired state is.
  if (input.isRejected && input.isRestartPending) return { kind: 'idle' };
  // An unhealthy container is left to its restart policy afterwards.
  if (input.isStopBegun && !input.isRejected)
    return { kind: input.memory.wasUnhealthy === true ? 'end-unhealthy' : 'stop' };
  if (container !== null && input.hasWrongName && desired !== 'removed' && !input.isRejected)
    return { kind: 'rename' };
  switch (desired) {
    case 'removed':
      if (container === null) return { kind: 'forget' };
      return isUp(container) ? { kind: 'stop' } : { kind: 'remove' };
    case 'stopped':
      if (container === null) return prepareIfPossible(input);
      return isUp(container) ? { kind: 'stop' } : { kind: 'idle' };
    case 'fetched':
      if (container !== null) return isUp(container) ? { kind: 'stop' } : { kind: 'idle' };
      return input.memory.fulfilled === 'fetched' || input.isRejected || !input.hasSpec
        ? { kind: 'idle' }
        : { kind: 'fetch' };
    case 'prepared':
      // Back from running to prepared: a dependency is being replaced.
      if (container === null) return prepareIfPossible(input);
      return isUp(container) ? { kind: 'stop' } : { kind: 'idle' };
    case 'running':
      return stepToRun(input);
  }
}

function stepToRun(input: StepInput): Step {
  const { container, memory } = input;
  if (container === null) return prepareIfPossible(input);
  const wantsRestart = memory.restartCountDone < input.restartCount && memory.fulfilled === 'running';
  if (isUp(container)) {
    if (input.isRejected) return { kind: 'idle' };
    if (wantsRestart) return { kind: 'restart' };
    if (memory.isPostStartDue === true) return { kind: 'start' };
    if (input.isToEnd) return { kind: 'end-unhealthy' };
    return input.mayDiffer ? { kind: 'adjust' } : { kind: 'idle' };
  }
  if (input.isRejected) return { kind: 'idle' };
  if (container.state === 'created' || memory.fulfilled !== 'running' || wantsRestart)
    return { kind: 'start' };
  return input.isRestartPending || memory.hasGivenUp ? { kind: 'idle' } : { kind: 'consider-restart' };
}

function prepareIfPossible(input: StepInput): Step {
  return input.hasSpec && !input.isRejected ? { kind: 'prepare' } : { kind: 'idle' };
}
