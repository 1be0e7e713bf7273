import { isAppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import {
  emptySlot,
  type RouteHistory,
  type Slot,
  slotMs,
  slotsMax,
  sumOfSlots,
} from '../model/problems/route-history.ts';
import { readUploads, type Upload } from './failed-requests.ts';
import type { Proxy } from './proxy.ts';
import { readServers, type ServerRow } from './traffic.ts';
import { takeWaitedRoutes } from './waiting.ts';

/** `uploads`: the requests in flight that only wait for their clients. */
type Row = ServerRow & { readonly uploads: number };
type Counted = Slot & Pick<ServerRow, 'routeId' | 'taskId'>;
type RouteSlot = Slot & { readonly byTask: readonly Counted[]; readonly hasWaited?: true };

/** HAProxy's list of the requests in flight has 300 bytes for each. */
const listedMax = 10_000;
const blamedSlots = 6;
/** One slow request does not make a container a failing one. */
const failuresMin = 2;

/**
 * Keeps the last minutes of HAProxy's counters for each route. It reads those of servers, because HAProxy only counts
 * a request for its backend when the request has ended, which takes ten minutes if it hangs. So the proxy's own pages,
 * such as the one for maintenance, are not counted.
 */
export class RouteWatch {
  readonly #clock: Clock;
  readonly #command: Proxy['command'];
  /** null before the first reading: an adopted proxy may have been counting for weeks. */
  #rows: readonly Row[] | null = null;
  /** By worker. */
  #uploads: ReadonlyMap<string, ReadonlyMap<string, Upload>> = new Map();
  /** Newest first, by the ID of the route. */
  #slots: readonly ReadonlyMap<string, RouteSlot>[] = [];
  #cancel: (() => void) | null = null;

  constructor(clock: Clock, command: Proxy['command']) {
    this.#clock = clock;
    this.#command = command;
  }

  /** Does nothing if it is watching already. */
  start(): void {
    if (this.#cancel === null) this.#readAfter(0);
  }

  stop(): void {
    this.#cancel?.();
    this.#cancel = null;
    this.#rows = null;
    this.#slots = [];
  }

  /** Only the routes that had requests. */
  history(): RouteHistory[] {
    const routeIds = new Set(this.#slots.flatMap((one) => [...one.keys()]));
    return Array.from(routeIds, (routeId) => {
      const slots = this.#slots.map((one) => one.get(routeId));
      const listOf = (key: keyof Slot): number[] => slots.map((one) => one?.[key] ?? 0);
      const lists = (['errors', 'unanswered', 'unfinished'] as const)
        .map((key) => [key, listOf(key)] as const)
        .filter(([, list]) => list.some((count) => count !== 0));
      const blamed = slots.slice(0, blamedSlots).flatMap((one) => one?.byTask ?? []);
      const failingTaskIds = [...Map.groupBy(blamed, (one) => one.taskId)].flatMap(([id, counts]) => {
        const { errors, unanswered } = sumOfSlots(counts);
        return errors + Math.max(0, unanswered) < failuresMin ? [] : id;
      });
      const waitingMs = [...slots, undefined].findIndex((one) => one?.hasWaited !== true) * slotMs;
      return {
        routeId,
        ...(waitingMs > 0 && { waitingMs }),
        requests: listOf('requests'),
        ...Object.fromEntries(lists),
        failingTaskIds,
      };
    });
  }

  async #readProxy(): Promise<{
    readonly rows: readonly Row[];
    readonly waited: readonly string[];
  }> {
    const { rows } = await readServers(this.#command);
    return { rows: await this.#withUploads(rows), waited: await takeWaitedRoutes(this.#command) };
  }

  async #withUploads(rows: readonly ServerRow[]): Promise<Row[]> {
    const uploads = new Map<string, ReadonlyMap<string, Upload>>();
    for (const [worker, some] of Map.groupBy(rows, (one) => one.worker)) {
      const inFlight = some.reduce((sum, one) => sum + one.inFlight, 0);
      if (inFlight === 0 || inFlight > listedMax) continue;
      uploads.set(
        worker,
        await readUploads(this.#command, worker, this.#uploads.get(worker) ?? new Map()),
      );
    }
    this.#uploads = uploads;
    const arriving = [...uploads].flatMap(([worker, some]) =>
      [...some.values()].flatMap((one) => (one.isStuck ? [] : { ...one, worker })),
    );
    const byServer = Map.groupBy(arriving, keyOf);
    return rows.map((row) => ({ ...row, uploads: byServer.get(keyOf(row))?.length ?? 0 }));
  }

  #readAfter(ms: number): void {
    const read = async (): Promise<void> => {
      const { rows, waited } = await this.#readProxy().catch((error: unknown) => {
        if (!isAppError(error, 'INGRESS_PROXY_FAILED')) throw error;
        return { rows: null, waited: [] };
      });
      if (this.#cancel !== cancel) return;
      const counted = rows === null || this.#rows === null ? [] : countedBetween(this.#rows, rows);
      this.#rows = rows ?? this.#rows;
      const slot = byRoute(counted);
      for (const id of waited)
        slot.set(id, { ...emptySlot, byTask: [], ...slot.get(id), hasWaited: true });
      this.#slots = [slot, ...this.#slots].slice(0, slotsMax);
    };
    const again = (): void => {
      if (this.#cancel === cancel) this.#readAfter(slotMs);
    };
    const cancel = this.#clock.after(ms, () => void read().finally(again), true);
    this.#cancel = cancel;
  }
}

function byRoute(counted: readonly Counted[]): Map<string, RouteSlot> {
  const changed = counted.filter(
    (one) => one.requests !== 0 || one.errors !== 0 || one.unanswered !== 0 || one.unfinished !== 0,
  );
  return new Map(
    Array.from(
      Map.groupBy(changed, (one) => one.routeId),
      ([routeId, some]) => {
        const failing = some.filter((one) => one.errors > 0 || one.unanswered !== 0);
        return [routeId, { ...sumOfSlots(some), byTask: failing }];
      },
    ),
  );
}

function keyOf({ worker, routeId, taskId }: Pick<Row, 'worker' | 'routeId' | 'taskId'>): string {
  return `${worker} ${routeId} ${taskId}`;
}

/** What each server has counted between two readings. */
function countedBetween(before: readonly Row[], after: readonly Row[]): Counted[] {
  const earlier = new Map(before.map((one) => [keyOf(one), one]));
  const present = new Set(after.map(keyOf));
  const gone = before
    .filter((one) => !present.has(keyOf(one)))
    .map((one) => ({ ...one, inFlight: 0, uploads: 0, isEnabled: false }));
  return [...after, ...gone].map((row) => countedSince(earlier.get(keyOf(row)), row));
}

function countedSince(before: Row | undefined, row: Row): Counted {
  // A server that was deleted and added again counts from 0.
  const from = before !== undefined && before.attempts <= row.attempts ? before : undefined;
  const grown = (key: Exclude<keyof Row, 'worker' | 'routeId' | 'taskId' | 'isEnabled'>): number =>
    row[key] - (from?.[key] ?? 0);
  const { routeId, taskId } = row;
  const requests = Math.max(0, grown('attempts') - grown('retries'));
  const waiting = grown('inFlight') - grown('uploads');
  const unfinished = waiting - grown('upgrades');
  const counted = { routeId, taskId, requests, errors: grown('serverErrors'), unfinished };
  // Clients that poll move from a leaving container to its replacement, and wait there instead.
  if (!row.isEnabled) return { ...counted, unanswered: Math.min(0, waiting) };
  const unanswered = grown('attempts') - grown('retries') - grown('responses') - grown('uploads');
  // Browsers cancel requests all the time. That only says something about a container that answers none, and
  // nothing if the request was not complete yet.
  const excusedMax = grown('responses') > 0 ? Infinity : (from?.uploads ?? 0);
  const cancelled = Math.min(grown('cancelled'), Math.max(0, unanswered), excusedMax);
  return { ...counted, unanswered: unanswered - cancelled };
}
