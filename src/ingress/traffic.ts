import { AppError } from '../base/app-error.ts';
import type { NodeSample, TaskTraffic } from '../model/samples.ts';
import { failureColumns, isOfContainers } from './failed-requests.ts';
import type { Proxy } from './proxy.ts';

export type ProxyTraffic = Pick<NodeSample, 'epoch' | 'traffic'> & {
  /** The IDs of the tasks that get new requests, or have some in flight. */
  readonly busy: ReadonlySet<string>;
};

/** The counters of one container of a route, in one worker. */
export type ServerRow = {
  readonly worker: string;
  readonly routeId: string;
  readonly taskId: string;
  /** It gets new requests. */
  readonly isEnabled: boolean;
  readonly inFlight: number;
  /** Requests, with those that were then tried again, here or on another container. */
  readonly attempts: number;
  readonly retries: number;
  /** Counted when their headers arrive. */
  readonly responses: number;
  readonly upgrades: number;
  readonly serverErrors: number;
  readonly proxyErrors: number;
  /** By their clients. */
  readonly cancelled: number;
};

/**
 * What the proxy sends to each container. Totals are those of the current worker; requests in flight include those of
 * former ones, and open WebSockets. Errors: INGRESS_PROXY_FAILED.
 */
export async function readTraffic(command: Proxy['command']): Promise<ProxyTraffic> {
  const { epoch, rows } = await readServers(command);
  const traffic = Array.from(
    Map.groupBy(rows, (one) => one.taskId),
    ([taskId, some]): TaskTraffic => {
      const current = some.filter((one) => one.worker === epoch);
      return {
        taskId,
        requests: current.reduce((sum, one) => sum + one.attempts, 0),
        errors: current.reduce((sum, one) => sum + one.serverErrors + one.proxyErrors, 0),
        inFlight: some.reduce((sum, one) => sum + one.inFlight, 0),
      };
    },
  );
  const busy = new Set(rows.filter((one) => one.isEnabled || one.inFlight > 0).map((one) => one.taskId));
  return { epoch, traffic, busy };
}

/** The servers of all workers. `epoch` is the current worker. Errors: INGRESS_PROXY_FAILED. */
export async function readServers(
  command: Proxy['command'],
): Promise<{ readonly epoch: string; readonly rows: readonly ServerRow[] }> {
  const processes = await command('show proc');
  if (processes === '') return { epoch: '', rows: [] };
  const [epoch = '', ...former] = Array.from(
    processes.matchAll(/^(\d+) +worker /gm),
    ([, pid = '']) => pid,
  );
  const statsOf = (pid: string): Promise<string> => command(`@!${pid} show stat -1 4 -1`);
  const rows = parseRows(epoch === '' ? processes : await statsOf(epoch), epoch);
  for (const pid of former) {
    const stats = await statsOf(pid);
    // It has finished its last request in the meantime.
    if (stats.startsWith("Can't find the target")) continue;
    rows.push(...parseRows(stats, pid).map((one) => ({ ...one, isEnabled: false })));
  }
  return { epoch, rows };
}

/** NOTE: an answer that was cut short by a reload must not look like a proxy without requests. */
function parseRows(csv: string, worker: string): ServerRow[] {
  if (!csv.startsWith('# pxname,') || !csv.endsWith('\n\n'))
    throw new AppError({
      code: 'INGRESS_PROXY_FAILED',
      message: `HAProxy has not sent its counters: ${csv.slice(0, 100)}`,
    });
  const [columns = [], ...lines] = csv.split('\n').map((line) => line.split(','));
  return lines
    .filter(([backend = '']) => isOfContainers(backend))
    .map((values) => {
      const field = (name: string): string => values[columns.indexOf(name)] ?? '';
      const count = (...names: string[]): number =>
        names.reduce((sum, name) => sum + Number(field(name)), 0);
      return {
        worker,
        routeId: field('# pxname').slice('r_'.length),
        taskId: field('svname'),
        isEnabled: !field('status').startsWith('MAINT'),
        inFlight: count('scur', 'qcur'),
        attempts: count('stot'),
        retries: count('wretr', 'wredis'),
        responses: count('hrsp_1xx', 'hrsp_2xx', 'hrsp_3xx', 'hrsp_4xx', 'hrsp_5xx', 'hrsp_other'),
        upgrades: count('hrsp_1xx'),
        serverErrors: count(...failureColumns.byStatus),
        proxyErrors: count(...failureColumns.byProxy),
        cancelled: count('cli_abrt'),
      };
    });
}

/** In: the CSV of `show stat`. Out: the fields of the backend that has each route's containers, by the route's ID. */
export function routeCountersOf(table: string): ReadonlyMap<string, (name: string) => number> {
  const [names = [], ...rows] = table.split('\n').map((line) => line.split(','));
  return new Map(
    rows
      .filter(([backend = '']) => isOfContainers(backend))
      .map((row) => [row[0]?.slice('r_'.length) ?? '', (name) => Number(row[names.indexOf(name)] ?? 0)]),
  );
}
