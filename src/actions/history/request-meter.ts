import { createPacer, slicesOf } from '../../base/pacer.ts';
import { type AccessLine, parseAccessLine } from '../../ingress/access-line.ts';
import { failureColumns, outcomeOf } from '../../ingress/failed-requests.ts';
import { routeCountersOf } from '../../ingress/traffic.ts';
import { type Figures, minuteMs, slowMs } from '../../model/history/series.ts';
import type { RoutedService } from '../../model/ingress/ingress.ts';
import type { NodeParts } from '../context.ts';
import type { Entry, Reading } from './tables.ts';
import { Tally } from './tally.ts';

export type RequestParts = Pick<NodeParts, 'proxy' | 'ingress' | 'facts' | 'clock'>;
type Requests = {
  readonly readings: readonly Reading[];
  readonly entries: readonly Entry[];
  readonly mark: string;
};
type Counts = { readonly requests: number; readonly failed: number };

/** Of each kind, for a service and a minute. */
const examplesMax = 5;
const textLengthMax = 200;

/** Out: counts the requests after a mark in the proxy's log; null if there are none. Errors: INGRESS_PROXY_FAILED. */
export function createRequestMeter(parts: RequestParts): (mark: string) => Promise<Requests | null> {
  const { proxy, clock } = parts;
  let known: ReadonlyMap<string, Counts> = new Map();
  return async (from) => {
    const { services } = (await parts.ingress()).state;
    if (services.length === 0) return null;
    const before = known;
    known = countsOf(await proxy.command('@1 show stat -1 2 -1'));
    // The log has megabytes, and an idle node need not read them.
    if (JSON.stringify([...known]) === JSON.stringify([...before])) return null;
    const { lines, mark, hasGap } = await proxy.accessLogAfter(from);
    const [count, pace] = [new RequestCount(services, parts.facts.hostname), createPacer(clock)];
    for (const some of slicesOf(lines)) await pace(() => some.forEach((one) => count.add(one)));
    if (hasGap) count.addUnlogged({ before, after: known, timeMs: clock.nowMs() - 1_000 });
    return { readings: count.tally.readings(), entries: count.entries, mark };
  };
}

/** By the ID of the route. HAProxy counts a request for its backend when it logs it. */
function countsOf(table: string): Map<string, Counts> {
  const classes = ['1xx', '2xx', '3xx', '4xx', '5xx', 'other'];
  return new Map(
    Array.from(routeCountersOf(table), ([name, field]) => [
      name,
      {
        requests: classes.reduce((sum, one) => sum + field(`hrsp_${one}`), 0),
        failed: failureColumns.byStatus.reduce((sum, one) => sum + field(one), 0),
      },
    ]),
  );
}

class RequestCount {
  readonly tally = new Tally();
  readonly entries: Entry[] = [];
  readonly #node: string;
  readonly #services: readonly RoutedService[];
  readonly #byRoute: ReadonlyMap<string, RoutedService>;

  constructor(services: readonly RoutedService[], node: string) {
    this.#node = node;
    this.#services = services;
    this.#byRoute = new Map(services.flatMap((one) => one.routes.map(({ id }) => [id, one])));
  }

  add(text: string): void {
    const line = parseAccessLine(text);
    const service = this.#byRoute.get(line?.routeId ?? '');
    if (line === null || service === undefined || outcomeOf(line) === 'ignored') return;
    const [{ projectName: project, name }, { timeMs, status, durationMs }] = [service, line];
    const figures = figuresOf(line);
    const kind = figures.failed === 1 ? 'failed' : 'slow';
    const number = this.tally.add({ project, name, timeMs }, figures)[kind] ?? 0;
    if (figures[kind] === 0 || number > examplesMax) return;
    const cut = (part: string): string => part.slice(0, textLengthMax);
    const target = { method: cut(line.method), host: cut(line.host), path: cut(line.path) };
    this.entries.push({
      project,
      key: `${name} ${Math.floor(timeMs / minuteMs)} ${number}`,
      incident: { kind, timeMs, node: this.#node, serviceName: name, ...target, status, durationMs },
    });
  }

  /** A busy proxy overwrites its log within a round. Its counters have the rest, which took as long on average. */
  addUnlogged({
    before,
    after,
    timeMs,
  }: Record<'before' | 'after', ReadonlyMap<string, Counts>> & { readonly timeMs: number }): void {
    const readings = Map.groupBy(this.tally.readings(), (one) => `${one.project} ${one.name}`);
    for (const { projectName: project, name, routes } of this.#services) {
      const logged = (key: keyof Figures): number =>
        (readings.get(`${project} ${name}`) ?? []).reduce(
          (sum, one) => sum + (one.figures[key] ?? 0),
          0,
        );
      const grown = (id: string, key: keyof Counts): number =>
        Math.max(0, (after.get(id)?.[key] ?? 0) - (before.get(id)?.[key] ?? Infinity));
      const rest = (key: keyof Counts): number =>
        Math.max(0, routes.reduce((sum, { id }) => sum + grown(id, key), 0) - logged(key));
      const requests = rest('requests');
      const scaled = (key: keyof Figures): number =>
        (logged(key) * requests) / Math.max(1, logged('requests'));
      if (requests > 0)
        this.tally.add(
          { project, name, timeMs },
          { requests, failed: rest('failed'), slow: scaled('slow'), durationMs: scaled('durationMs') },
        );
    }
  }
}

function figuresOf(line: AccessLine): Figures {
  // A WebSocket stays open on purpose.
  const durationMs = line.status === 101 ? 0 : line.durationMs;
  return {
    requests: 1,
    failed: Number(outcomeOf(line) === 'failed'),
    slow: Number(durationMs >= slowMs),
    durationMs,
    slowestMs: durationMs,
  };
}
