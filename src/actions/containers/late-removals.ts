import type { Clock } from '../../base/clock.ts';
import { waitAtMost, waitUntil } from '../../base/wait-until.ts';
import type { Containers } from '../../engine/engine.ts';
import type { Queries } from '../../manager/queries.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { isNodeDown } from './summaries.ts';

/** Both count from the start of a removal. After the first, it only delays the calls that name it. */
const anyCallMsMax = 2_000;
export const cleanUpMsMax = 30_000;

type Removal = {
  readonly names: readonly string[];
  readonly done: Promise<void>;
  readonly doneOrSlow: Promise<void>;
};

/**
 * The clean-up that goes on after a call has returned: `rm` returns before the store has forgotten the container, and
 * `run --rm` as soon as the process has exited. The dispatcher lets later calls wait for it, so nobody finds such a
 * container, and its name and addresses are free.
 */
export class LateRemovals {
  readonly #clock: Clock;
  readonly #queries: Queries;
  /** By the ID of the task. */
  readonly #pending = new Map<string, Removal>();

  constructor(clock: Clock, queries: Queries, containers: Pick<Containers, 'onEvent'>) {
    this.#clock = clock;
    this.#queries = queries;
    containers.onEvent(({ kind, containerId }) => {
      const task = kind === 'removed' ? queries.taskOfContainer(containerId) : null;
      if (task?.desired === 'removed') this.add(task);
    });
  }

  /** For a task that is about to be removed. One whose container this node has removed is added by itself. */
  add({ id, containerId, containerName, projectName }: TaskObject): void {
    if (this.#pending.has(id)) return;
    const [clock, queries] = [this.#clock, this.#queries];
    const isOver = (): boolean => isRemovalOver(queries, id);
    const done = waitUntil(isOver, queries.onCommit, { clock, msMax: cleanUpMsMax });
    const names = [containerId, containerName, projectName];
    this.#pending.set(id, { names, done, doneOrSlow: waitAtMost(clock, anyCallMsMax, done) });
    void done.then(() => this.#pending.delete(id));
  }

  /** Waits for the removals under way, except for slow ones. */
  async finished(): Promise<void> {
    await Promise.all(Array.from(this.#pending.values(), (one) => one.doneOrSlow));
  }

  /** Waits for the removals of these containers, and in these projects. */
  async finishedOf(names: readonly unknown[]): Promise<void> {
    const named = [...this.#pending.values()].filter((one) =>
      one.names.some((name) => names.includes(name)),
    );
    await Promise.all(named.map((one) => one.done));
  }
}

/** Also true if waiting is of no use, because the removal has failed or its node is down. */
export function isRemovalOver(queries: Queries, taskId: string): boolean {
  const task = queries.get('task', taskId);
  if (task === null || isNodeDown(queries, task)) return true;
  const { state, desired, error } = task.status;
  return state === 'removed' || (desired === 'removed' && error !== null);
}
