import { isCrashing } from '../../../model/problems/crashing.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { isOut, isSound, type Moment, nextSoundMs } from './soundness.ts';

/** A part of `Slot` in update.ts. */
type Slot = {
  readonly slot: number;
  readonly successor: TaskObject | undefined;
  readonly former: TaskObject | undefined;
  readonly canBegin: boolean;
};

type Progress = {
  /** Without those in which the update has failed, and those of lost nodes. */
  readonly slots: readonly Slot[];
  /** Their old containers still run. */
  readonly waiting: readonly Slot[];
  /** They are being replaced, or their `delay` has not passed. */
  readonly busy: readonly Slot[];
  readonly lostCount: number;
  readonly parallelism: number;
};

/**
 * The members that an update replaces next. Broken ones come first. A sound one only stops when all successors have
 * their nodes and images, and every member that is not sound counts towards `parallelism`.
 */
export function nextMembers(
  moment: Moment,
  { slots, waiting, busy, lostCount, parallelism }: Progress,
): { readonly next: readonly Slot[]; readonly wakeAtMs: number } {
  const memberOf = (one: Slot): Slot['former'] => (waiting.includes(one) ? one.former : one.successor);
  const wakeAtMs = nextSoundMs(
    moment,
    slots.flatMap((one) => memberOf(one) ?? []),
  );
  const broken = waiting.filter(({ former, canBegin }) => canBegin && former && isOut(moment, former));
  if (broken.length > 0) {
    // A new member may need the others for its health check, and those that crash serve nobody.
    const crashing = broken.filter(({ former }) => former && isCrashing(former, moment.nowMs));
    const next =
      crashing.length > 0 ? crashing : broken.slice(0, Math.max(0, parallelism - busy.length));
    return { next, wakeAtMs };
  }
  if (!waiting.every((one) => one.canBegin)) return { next: [], wakeAtMs };
  const unsound = slots.filter((one) => busy.includes(one) || !isSound(moment, memberOf(one)));
  return { next: waiting.slice(0, Math.max(0, parallelism - unsound.length - lostCount)), wakeAtMs };
}
