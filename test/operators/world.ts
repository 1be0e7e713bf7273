import { setImmediate } from 'node:timers/promises';
import { type Random, randomBelow } from '../../src/base/random.ts';
import { seededRandom } from '../fakes/seeded-random.ts';
import { Scheduler } from '../sim/scheduler.ts';

export type Invariant =
  | 'data'
  | 'prune'
  | 'backup'
  | 'restore'
  | 'standby'
  | 'fence'
  | 'stopped'
  | 'downgrade'
  | 'job'
  | 'release'
  | 'preview'
  | 'one path'
  | 'one ending'
  | 'trial'
  | 'digest'
  | 'old disk'
  | 'ready'
  | 'assignment'
  | 'exit 0'
  | 'stuck'
  | 'error';
export type Failure = { readonly invariant: Invariant; readonly message: string };
export type TraceLine = { readonly text: string; readonly isDetail: boolean };

const loadCheckMs = 500;

/** The time, the trace and the result of one run. */
export class World {
  readonly scheduler: Scheduler = new Scheduler();
  /** For the product and the machines. Steps have their own, so that one can be left out without changing others. */
  readonly random: Random;
  readonly trace: TraceLine[] = [];
  readonly tally: Map<string, number> = new Map();
  /** The first one; it ends the run. */
  failure: Failure | null = null;
  /** Waits for code that is loaded on demand. That takes real time, in which virtual time must not race on. */
  modulesLoaded: (() => Promise<void>) | null = null;

  constructor(seed: number) {
    this.random = seededRandom(seed);
  }

  get nowMs(): number {
    return this.scheduler.nowMs;
  }

  /** What the operator did, or what happened to a machine. */
  note(text: string): void {
    this.#add(text, false);
  }

  detail(text: string): void {
    this.#add(`    ${text}`, true);
  }

  count(name: string): void {
    this.tally.set(name, (this.tally.get(name) ?? 0) + 1);
  }

  fail(invariant: Invariant, message: string): void {
    this.note(`✗ ${message}`);
    this.failure ??= { invariant, message };
  }

  /** Lets time pass until `isDone`, for `ms` at most. All promises settle between two events. */
  async pass(ms: number, isDone: () => boolean = () => false): Promise<void> {
    const untilMs = this.nowMs + ms;
    let loadedMs = this.nowMs;
    do {
      await this.settle();
      if (this.modulesLoaded === null || this.nowMs - loadedMs < loadCheckMs) continue;
      loadedMs = this.nowMs;
      await this.modulesLoaded();
    } while (this.failure === null && !isDone() && this.scheduler.step(untilMs));
  }

  protected settle(): Promise<void> {
    return setImmediate();
  }

  #add(text: string, isDetail: boolean): void {
    if (this.failure !== null) return;
    this.trace.push({ text: `${(this.nowMs / 1000).toFixed(3).padStart(8)}  ${text}`, isDetail });
  }
}

export function pick<T>(random: Random, choices: readonly T[]): T {
  const chosen = choices[randomBelow(random, choices.length)];
  if (chosen === undefined) throw new Error('there is nothing to choose from');
  return chosen;
}
