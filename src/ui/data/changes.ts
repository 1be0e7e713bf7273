import type { ChangeEvent, ProgressEvent } from '../../model/progress.ts';
import { lostConnection, type Problem, problemOf } from './problem.ts';
import { refreshQueries } from './query.ts';
import { Store } from './store.ts';

/** A change that the user has started. */
export type Change = {
  readonly id: number;
  readonly title: string;
  readonly state: 'running' | 'done' | 'failed';
  readonly steps: readonly ProgressEvent[];
  readonly warnings: readonly string[];
  /** What it waits for, until its next step. */
  readonly waiting?: string | undefined;
  readonly problem: Problem | null;
};

/** Those that the corner of the page shows. */
export const changes = new Store<readonly Change[]>([]);

const shownMs = 4_000;
let lastId = 0;

/** A dialog that gets this waits for the end, so that a refused form keeps its input. */
export type Started = { readonly ended: Promise<Change> };

/**
 * Runs a change, and shows its progress. It stays in view if it fails or warns. `isKept` is for work on data, which
 * stays in view until the next change. Leaving the page would undo such work, so the browser asks first.
 */
export function startChange(
  title: string,
  work: AsyncIterable<ChangeEvent> | Promise<unknown>,
  { isKept = false } = {},
): Started {
  const show = (change: Change, isNew: boolean): void => {
    const known = changes.get();
    const open = known.filter((one) => one.state !== 'done' || one.warnings.length > 0);
    changes.set(
      isNew ? [...open.slice(-2), change] : known.map((one) => (one.id === change.id ? change : one)),
    );
    if (change.state === 'done' && change.warnings.length === 0 && !isKept)
      setTimeout(() => dismissChange(change.id), shownMs);
  };
  const over = new AbortController();
  if (isKept)
    addEventListener('beforeunload', (event) => event.preventDefault(), { signal: over.signal });
  const ended = followChange(title, work instanceof Promise ? eventsOf(work) : work, show);
  return { ended: ended.finally(() => over.abort()) };
}

export function dismissChange(id: number): void {
  changes.set(changes.get().filter((one) => one.id !== id));
}

export function dismissFailedChanges(): void {
  changes.set(changes.get().filter((one) => one.state !== 'failed'));
}

/** Never fails: the last state has the problem. */
export async function followChange(
  title: string,
  events: AsyncIterable<ChangeEvent>,
  show: (change: Change, isNew: boolean) => void,
): Promise<Change> {
  const steps = new Map<string, ProgressEvent>();
  let change: Change = {
    id: (lastId += 1),
    title,
    state: 'running',
    steps: [],
    warnings: [],
    problem: null,
  };
  let isDone = false;
  show(change, true);
  try {
    for await (const event of events) {
      if (event.kind === 'done') isDone = true;
      else if (event.kind === 'warning' && event.code === 'DAEMON_STILL_WAITING')
        change = { ...change, waiting: event.message };
      else if (event.kind === 'warning')
        change = { ...change, warnings: [...change.warnings, event.message] };
      else if (event.parentId === undefined)
        change = { ...change, waiting: undefined, steps: [...steps.set(event.id, event).values()] };
      show(change, false);
    }
    if (!isDone) throw lostConnection(null);
    change = { ...change, state: 'done' };
  } catch (error) {
    change = { ...change, state: 'failed', problem: problemOf(error) };
  }
  show(change, false);
  refreshQueries('all');
  return change;
}

async function* eventsOf(call: Promise<unknown>): AsyncGenerator<ChangeEvent, void, undefined> {
  await call;
  yield { kind: 'done' };
}
