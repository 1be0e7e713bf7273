import { type DataMount, isDataMount } from '../model/data/mount-kinds.ts';
import { updatePolicyOf } from '../model/services/update-policy.ts';
import { awaitedRestartsMax } from '../cluster/restart.ts';
import type { AssignedTask } from '../model/assignment.ts';
import type { ContainerInfo } from '../model/container.ts';
import { releaseStallMsMax } from '../model/revisions/release.ts';
import { type TaskStatus, untouchedHoldMs } from '../model/task-object.ts';
import type { DriverParts } from './driver-parts.ts';

/** The restart and the report of a container wait for the answer. */
const lookMsMax = 3_000;

/**
 * Finds out whether a new container that has exited left its data as it was, so that the previous version may return.
 * That is only reported while the container stays down, because its next run could write.
 */
export class UntouchedData {
  readonly #parts: Pick<DriverParts, 'engine' | 'clock'>;
  /** The end of the last run after which the data was as before. */
  #provenMs: number | null = null;
  /** When the container had got its project's files, and had not run yet. */
  #filledMs: number | null = null;
  #mayBeTouched = false;
  #staysDown = false;
  /** An exit must not be reported meanwhile, because the restart policy has not decided yet. */
  isLooking: boolean = false;

  constructor(parts: Pick<DriverParts, 'engine' | 'clock'>) {
    this.#parts = parts;
  }

  /** Call it before each start, once the files of the project are in place. */
  noteFilled(container: ContainerInfo | null): void {
    if (container !== null && !container.startedMs) this.#filledMs ??= this.#parts.clock.nowMs();
  }

  /** Call it after an exit, before the restart policy. null: there is nothing to find out. */
  look({ task, spec }: AssignedTask, container: ContainerInfo | null): Promise<void> | null {
    if (container === null || task.rollout === undefined || this.#mayBeTouched) return null;
    const { id, createdMs, finishedMs } = container;
    if (finishedMs === null || finishedMs === this.#provenMs) return null;
    this.#provenMs = null;
    const isNew = finishedMs >= createdMs && finishedMs - createdMs < releaseStallMsMax;
    if (!isNew || spec?.deploy?.update_config?.failure_action !== undefined) return null;
    const mounts = this.#parts.engine.containers
      .mounts(id)
      .filter(isDataMount)
      .filter((one) => !one.readOnly);
    return mounts.length === 0 ? null : this.#prove(mounts, container);
  }

  /** The delay of a restart. After an exit that fails the deployment, the leader gets the time to decide. */
  delayMsOf(
    { task, spec }: AssignedTask,
    { delayMs, restarts }: { readonly delayMs: number; readonly restarts: number },
  ): number {
    if (this.#provenMs === null || spec === null) return delayMs;
    const { restartsMax, monitorMs } = updatePolicyOf(spec, false);
    const isMonitored = (task.rollout?.readyMs ?? Infinity) + monitorMs >= this.#provenMs;
    const isDecisive = restarts === (isMonitored ? restartsMax - 1 : awaitedRestartsMax);
    this.#staysDown = isDecisive || delayMs >= untouchedHoldMs;
    return isDecisive ? Math.max(delayMs, untouchedHoldMs) : delayMs;
  }

  addTo(status: TaskStatus): TaskStatus {
    const isDown = status.state === 'exited' || (status.state === 'restarting' && this.#staysDown);
    const isProven = this.#provenMs !== null && this.#provenMs === status.finishedMs;
    return isDown && isProven ? { ...status, isDataUntouched: true } : status;
  }

  async #prove(mounts: readonly DataMount[], { createdMs, finishedMs }: ContainerInfo): Promise<void> {
    const { engine, clock } = this.#parts;
    this.isLooking = true;
    const end = new AbortController();
    const sinceMs = Math.max(createdMs, this.#filledMs ?? 0);
    const looks = mounts.map((one) => engine.volumes.isUnchangedSince(one, sinceMs, end.signal));
    // Data that can't be read counts as changed, and so does a mount that doesn't answer.
    const late = clock.sleep(lookMsMax, end.signal).then(() => [false]);
    const results = await Promise.race([Promise.all(looks), late]).catch(() => [false]);
    end.abort();
    this.isLooking = false;
    this.#mayBeTouched = results.includes(false);
    if (!this.#mayBeTouched) this.#provenMs = finishedMs;
  }
}
