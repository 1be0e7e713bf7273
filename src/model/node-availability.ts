import type { NodeObject } from './objects.ts';

/** NOTE: a leader of version 0.3 keeps the announcement beyond the boot. */
export function shutdownOf(node: NodeObject | undefined): NodeObject['shutdown'] {
  return node?.shutdown?.bootId === node?.bootId ? node?.shutdown : undefined;
}

/** Whether the node gets new tasks. */
export function isAvailable(node: NodeObject): boolean {
  return node.status === 'ready' && node.availability === 'active' && shutdownOf(node) === undefined;
}

/** Whether the node is down, or soon will be. */
export function isAway(node: NodeObject | undefined): boolean {
  return node?.status === 'down' || shutdownOf(node) !== undefined;
}

/** Whether tasks without data move from this node to others. */
export function isVacated(node: NodeObject | undefined): boolean {
  return isAway(node) || node?.availability === 'drain';
}
