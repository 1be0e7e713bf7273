import type { NodeObject } from '../objects.ts';

const settleMs = 15_000;

/** Whether a node's tunnels should work by now. A node that returns has its session before its tunnels. */
export function isSettled({ status, updatedMs }: NodeObject, nowMs: number): boolean {
  return status === 'ready' && Math.abs(nowMs - updatedMs) >= settleMs;
}

/** In: an entry of `silentNodes`, such as `node2 (192.0.2.2)`. */
export function isNamedBy({ hostname }: NodeObject, entry: string): boolean {
  return entry.startsWith(`${hostname} (`);
}
