import type { Clock } from '../../base/clock.ts';

type Addresses = ReadonlyMap<string, readonly string[]>;

const keptMs = 30_000;
const waitMsMax = 1_000;
const hostsMax = 200;

/**
 * Returns a function that tells the addresses of hosts. It asks for one host at a time, because a lookup blocks a
 * thread that files need, too. Slow answers are there for the next call.
 */
export function hostRecords(
  clock: Clock,
  resolve: (host: string) => Promise<readonly string[]>,
): (hosts: readonly string[]) => Promise<Addresses> {
  const known = new Map<string, readonly string[]>();
  let dueMs = -Infinity;
  const refresh = async (hosts: readonly string[]): Promise<void> => {
    dueMs = Infinity;
    // The record of a wildcard answers for any label. A name that doesn't resolve leads to no node.
    for (const host of hosts)
      known.set(host, await resolve(host.replace('*', 'flotilla-probe')).catch(() => []));
    dueMs = clock.monotonicMs() + keptMs;
  };
  return async (hosts) => {
    for (const host of known.keys()) if (!hosts.includes(host)) known.delete(host);
    if (hosts.length > 0 && clock.monotonicMs() >= dueMs)
      await Promise.race([refresh([...new Set(hosts)].slice(0, hostsMax)), clock.sleep(waitMsMax)]);
    return known;
  };
}
