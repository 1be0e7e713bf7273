import type { NodeObject } from './objects.ts';

/** A key of a service, and the first version that supports it. */
export type RecentKey = { readonly key: string; readonly version: '0.2' | '0.3' };

/** Before version 0.3.0, a node knows neither standby copies nor the backups of applications. */
export function isOfEarlierRelease(node: Pick<NodeObject, 'daemonVersion'> | null): boolean {
  return /^0\.[12]\./.test(node?.daemonVersion ?? '');
}

/** Before version 0.4.0, a node sets no volumes aside, reads no repository back, and tries only one address. */
export function isBeforeVersion4(node: Pick<NodeObject, 'daemonVersion'> | null | undefined): boolean {
  return /^0\.[123]\./.test(node?.daemonVersion ?? '');
}

/** Before version 0.5.0, a node replaces every path in a restore, even one of the system. */
export function isBeforeVersion5(node: Pick<NodeObject, 'daemonVersion'> | null): boolean {
  return /^0\.[1-4]\./.test(node?.daemonVersion ?? '');
}
