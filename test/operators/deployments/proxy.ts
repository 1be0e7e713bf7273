import { slotMs, slotsMax } from '../../../src/model/problems/route-history.ts';
import { inspectOwnProxy as withoutRequests } from '../mounts/proxy.ts';

// What daemons get instead of their proxies. All requests arrive at the leader's machine.

export { digestOf } from '../../../src/actions/ingress/own-proxy.ts';

/** Oldest first. */
export const requests: { timeMs: number; client: string; path: string; status: number }[] = [];

export async function inspectOwnProxy({ manager, queries, clock }) {
  const route = manager === null ? undefined : queries.routed()[0]?.routes[0];
  const slots = Map.groupBy(
    requests,
    (one) => Math.floor(clock.nowMs() / slotMs) - Math.floor(one.timeMs / slotMs) - 1,
  );
  const count = (statusMin: number): number[] =>
    Array.from(
      { length: slotsMax },
      (_, age) => slots.get(age)?.filter((one) => one.status >= statusMin).length ?? 0,
    );
  const history = route
    ? [{ routeId: route.id, requests: count(0), errors: count(500), failingTaskIds: [] }]
    : [];
  return { ...(await withoutRequests()), history };
}

export async function entriesOfCluster() {
  return requests.map((one) => ({
    ...one,
    method: 'GET',
    serviceName: 'web',
    end: '--',
    durationMs: 1,
  }));
}
