import { AppError } from '../base/app-error.ts';
import type { NodeSample, TaskTraffic } from '../model/samples.ts';
import type { Proxy } from './proxy.ts';

export type ProxyTraffic = Pick<NodeSample, 'epoch' | 'traffic'> & {
  /** The IDs of the tasks that get new requests, or have some in flight. */
  readonly busy: ReadonlySet<string>;
};

type Row = TaskTraffic & { readonly isEnabled: boolean };

/**
 * What the proxy sends to each container. Totals are those of the current worker; requests in flight include those of
 * former ones, and open WebSockets. Errors: INGRESS_PROXY_FAILED.
 */
export async function readTraffic(command: Proxy['command']): Promise<ProxyTraffic> {
  const processes = await command('show proc');
  if (processes === '') return { epoch: '', traffic: [], busy: new Set() };
  const [current, ...former] = Array.from(
    processes.matchAll(/^(\d+) +worker /gm),
    ([, pid = '']) => pid,
  );
  const statsOf = (pid: string): Promise<string> => command(`@!${pid} show stat -1 4 -1`);
  const rows = parseRows(current === undefined ? processes : await statsOf(current));
  for (const pid of former) {
    const stats = await statsOf(pid);
    // It has finished its last request in the meantime.
    if (stats.startsWith("Can't find the target")) continue;
    rows.push(...parseRows(stats).map((one) => ({ ...one, requests: 0, errors: 0, isEnabled: false })));
  }
  const traffic = Array.from(
    Map.groupBy(rows, (one) => one.taskId),
    ([taskId, some]) => {
      const sum = (key: 'requests' | 'errors' | 'inFlight'): number =>
        some.reduce((total, one) => total + one[key], 0);
      return { taskId, requests: sum('requests'), errors: sum('errors'), inFlight: sum('inFlight') };
    },
  );
  const busy = new Set(rows.filter((one) => one.isEnabled || one.inFlight > 0).map((one) => one.taskId));
  return { epoch: current ?? '', traffic, busy };
}

/** NOTE: an answer that was cut short by a reload must not look like a proxy without requests. */
function parseRows(csv: string): Row[] {
  if (!csv.startsWith('# pxname,') || !csv.endsWith('\n\n'))
    throw new AppError({
      code: 'INGRESS_PROXY_FAILED',
      message: `HAProxy has not sent its counters: ${csv.slice(0, 100)}`,
    });
  const [columns = [], ...lines] = csv.split('\n').map((line) => line.split(','));
  return lines
    .filter(([backend = '']) => backend.startsWith('r_'))
    .map((values) => {
      const field = (name: string): string => values[columns.indexOf(name)] ?? '';
      const count = (name: string): number => Number(field(name));
      return {
        taskId: field('svname'),
        requests: count('stot'),
        // The proxy's own 502, 503 and 504 are only counted as failed responses and connections.
        errors: count('hrsp_5xx') + count('eresp') + count('econ'),
        inFlight: count('scur') + count('qcur'),
        isEnabled: !field('status').startsWith('MAINT'),
      };
    });
}
