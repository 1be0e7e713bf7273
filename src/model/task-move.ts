import type { TaskObject } from './task-object.ts';

/**
 * Why a task is to leave a node that is available. New behaviour gets a case here, and no further field.
 * - failing: it keeps failing there, or can't start there
 * - rebalanced: another node is emptier; it stays after all if it has not been replaced by `untilMs`
 */
export type Move =
  | { readonly kind: 'none' }
  | { readonly kind: 'failing'; readonly reason: string }
  | { readonly kind: 'rebalanced'; readonly untilMs: number };

/**
 * What the loss of a node has done to a task, and what follows when that node returns.
 * - given-up: its work must run once, and the leader has stopped waiting for it; it resumes if it still runs
 * - reinstatable: it is only being removed because its node is down; it serves again if it is healthy
 * - displaced: it has replaced a task of that node; its service is spread again
 */
export type Displacement =
  | { readonly kind: 'none' }
  | { readonly kind: 'given-up'; readonly sinceMs: number }
  | { readonly kind: 'reinstatable' }
  | { readonly kind: 'displaced'; readonly fromNodeId: string };

const none = { kind: 'none' } as const;

export function moveOf({
  misplacedBecause,
  rebalanceUntilMs = 0,
}: Pick<TaskObject, 'misplacedBecause' | 'rebalanceUntilMs'>): Move {
  if (misplacedBecause !== undefined) return { kind: 'failing', reason: misplacedBecause };
  // A cancelled move has the time 0.
  return rebalanceUntilMs > 0 ? { kind: 'rebalanced', untilMs: rebalanceUntilMs } : none;
}

/** The loss of its own node counts before that of its predecessor's. */
export function displacementOf({
  givenUpMs,
  isReinstatable,
  displacedFrom,
}: Pick<TaskObject, 'givenUpMs' | 'isReinstatable' | 'displacedFrom'>): Displacement {
  if (givenUpMs !== undefined) return { kind: 'given-up', sinceMs: givenUpMs };
  if (isReinstatable === true) return { kind: 'reinstatable' };
  return displacedFrom === undefined ? none : { kind: 'displaced', fromNodeId: displacedFrom };
}

/** The node whose task this one has replaced; null if its service is not to be spread again. */
export function displacedFromOf(task: TaskObject): string | null {
  const displacement = displacementOf(task);
  return displacement.kind === 'displaced' ? displacement.fromNodeId : null;
}

/** null if the leader has not given its work up. */
export function givenUpMsOf(task: TaskObject): number | null {
  const displacement = displacementOf(task);
  return displacement.kind === 'given-up' ? displacement.sinceMs : null;
}
