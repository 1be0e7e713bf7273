import type { Clock } from '../base/clock.ts';
import type { Random } from '../base/random.ts';
import { restartPolicyOf } from '../cluster/restart.ts';
import type { AssignedTask } from '../model/assignment.ts';

const firstMs = 5_000;
const mostMs = 60_000;
/** Registries lock accounts after too many wrong passwords. */
const deniedMostMs = 3_600_000;

/** Repeats an operation that has failed, at increasing intervals. */
export class Retry {
  readonly #parts: { readonly clock: Pick<Clock, 'after'>; readonly random: Pick<Random, 'float'> };
  readonly #onRetry: () => void;
  #count = 0;
  #cancel: (() => void) | null = null;
  #isUnderWay = false;

  constructor(
    parts: { readonly clock: Pick<Clock, 'after'>; readonly random: Pick<Random, 'float'> },
    onRetry: () => void,
  ) {
    this.#parts = parts;
    this.#onRetry = onRetry;
  }

  /** From a further attempt until it fails (`later`) or is over (`reset`). */
  get isUnderWay(): boolean {
    return this.#isUnderWay;
  }

  /** `isDenied`: by a registry, which may go on until somebody logs in. */
  later({ isDenied = false } = {}): void {
    const { clock, random } = this.#parts;
    const delayMs =
      Math.min(firstMs * 2 ** this.#count, isDenied ? deniedMostMs : mostMs) *
      (0.75 + random.float() / 2);
    this.#count += 1;
    this.#isUnderWay = false;
    this.#cancel?.();
    this.#cancel = clock.after(
      delayMs,
      () => {
        this.#isUnderWay = true;
        this.#onRetry();
      },
      true,
    );
  }

  /** For a cheap attempt that may succeed at any moment. */
  soon(): void {
    this.#count = 0;
    this.later();
  }

  /** The operation has succeeded, or is no longer wanted. */
  reset(): void {
    this.#cancel?.();
    this.#cancel = null;
    this.#count = 0;
    this.#isUnderWay = false;
  }
}

/**
 * Whether a container that could not be created is tried again: the registry, another node or free disk space may
 * return. Not for commands that run a container, which report the failure. An update that has failed removes the
 * container, which ends the attempts.
 * `isResumed`: the container has run before, and was held back: after a reboot, for a backup, or by a full disk
 * during its restart. Nobody may be watching that start, so it is tried again if the container has a restart policy.
 */
export function isRetried(
  { task, service, spec }: AssignedTask,
  { step, isResumed }: { readonly step: string; readonly isResumed: boolean },
): boolean {
  if (service.run !== undefined || task.desired === 'removed' || task.desired === 'stopped')
    return false;
  if (step === 'start' || step === 'restart')
    return isResumed && restartPolicyOf(spec ?? {}).condition !== 'no';
  return step === 'fetch' || step === 'prepare';
}
