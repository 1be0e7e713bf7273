import { isAppError } from './app-error.ts';
import type { ErrorCode } from './error-codes.ts';

// The policy for failures of work that nobody waits for. A temporary failure is tried again, with growing pauses. A
// final one is set aside and reported.

/** The pause after the first failure, and the longest one. */
export type Pauses = { readonly firstMs: number; readonly longestMs: number };

/** A server that asks for a longer pause may be wrong, and nobody could correct it. */
export const retryAfterMsMax: number = 60 * 60_000;

const temporaryCodes: readonly ErrorCode[] = [
  'CLUSTER_DATA_BUSY',
  'CLUSTER_HOLD_LOST',
  'DAEMON_NODE_UNREACHABLE',
  'DAEMON_TIMEOUT',
  'MANAGER_ETCD_UNREACHABLE',
  'MANAGER_NOT_LEADER',
  'MANAGER_NO_LEADER',
  'MANAGER_NO_QUORUM',
  'MANAGER_OUTCOME_UNKNOWN',
  'MANAGER_STORE_FULL',
  'MANAGER_STORE_UNAVAILABLE',
  'WIRE_LOST',
];

/** Whether another attempt would fail in the same way. An unexpected error gets the benefit of the doubt. */
export function isFinal(error: unknown): boolean {
  return isAppError(error) && !error.isTemporary && !temporaryCodes.includes(error.code);
}

/** Whether the same HTTP request may succeed later. Source: RFC 9110, section 15; RFC 6585, section 4. */
export function isTemporaryStatus(status: number): boolean {
  return status === 408 || status === 429 || (status >= 500 && status !== 501);
}

/** The pause after `count` failures in a row. It doubles each time, and lasts as long as `error` asks for. */
export function pauseMsAfter(count: number, { firstMs, longestMs }: Pauses, error?: unknown): number {
  return Math.max(Math.min(firstMs * 2 ** (count - 1), longestMs), askedPauseMs(error));
}

/** 0 unless a server has said when to try again. */
export function askedPauseMs(error: unknown): number {
  return isAppError(error) ? Math.min(error.retryAfterMs, retryAfterMsMax) : 0;
}

/** Reads the header Retry-After, which has a number of seconds or a date. 0: it asks for no pause. */
export function retryAfterMs(header: string | null | undefined, nowMs: number): number {
  const seconds = Number(header ?? 0);
  const ms = Number.isFinite(seconds) ? seconds * 1000 : Date.parse(header ?? '') - nowMs;
  return Number.isFinite(ms) && ms > 0 ? ms : 0;
}
