import { type AccessEntry, readAccessLogOnNode } from '../../api/ingress.ts';
import { isAppError } from '../../base/app-error.ts';
import { createPacer } from '../../base/pacer.ts';
import { parseAccessLine } from '../../ingress/access-line.ts';
import { hasProject } from '../../model/access/has-project.ts';
import { supports } from '../../model/node-version.ts';
import type { RoutedService } from '../../model/ingress/ingress.ts';
import { hostsOf } from '../../model/ingress/routes.ts';
import type { Caller } from '../caller.ts';
import type { Context } from '../context.ts';
import { EventQueue } from '../event-queue.ts';

type Wanted = {
  readonly project?: string | undefined;
  readonly host?: string | undefined;
  readonly tail?: number | undefined;
  readonly follow?: boolean | undefined;
};

const tailDefault = 100;
const linesPerStep = 1_000;

/**
 * The past of all nodes in the order of time, then new entries as they arrive.
 * NOTE: it resolves with the past, because only warnings from before the response's first line reach the user.
 */
export async function entriesOfCluster(
  { queries, node }: Context,
  wanted: Wanted,
  caller: Pick<Caller, 'signal' | 'warn' | 'user'>,
): Promise<AsyncGenerator<AccessEntry, void, undefined>> {
  if (!hasRoute(queries.routed(), wanted))
    caller.warn('INGRESS_NO_ROUTE: no route matches at present; `flotilla domain ls` lists them');
  const end = new AbortController();
  const signal = AbortSignal.any([caller.signal, end.signal]);
  const tail = wanted.tail ?? tailDefault;
  // Nodes don't know the user, and the requests of other applications must not count towards `tail`.
  const isNarrowed = wanted.project === undefined && caller.user?.projects != null;
  const asked = isNarrowed && tail > 0 ? { ...wanted, tail: Number.MAX_SAFE_INTEGER } : wanted;
  const isShown = ({ projectName }: AccessEntry): boolean =>
    !isNarrowed || (projectName !== null && hasProject(caller.user, projectName, queries));
  const past: AccessEntry[] = [];
  const fresh = new EventQueue<AccessEntry>(linesPerStep);
  const nodes = queries.all('node').filter((one) => one.status === 'ready' && supports(one, 'routes'));
  const readers = nodes.map(({ id, hostname }) => {
    const hasPast = Promise.withResolvers<void>();
    const read = async (): Promise<void> => {
      let isPast = true;
      try {
        for await (const entry of node(id).events(readAccessLogOnNode, asked, signal))
          if (entry === null) {
            isPast = false;
            hasPast.resolve();
          } else if (!isPast) await fresh.push(entry);
          else if (isShown(entry)) past.push(entry);
      } catch (error) {
        const reason = isAppError(error) ? error.message : String(error);
        if (!signal.aborted)
          caller.warn(
            `DAEMON_NODE_UNREACHABLE: the requests of node ${hostname} are missing: ${reason}`,
          );
      }
    };
    return { hasPast: hasPast.promise, done: read().finally(hasPast.resolve) };
  });
  void Promise.all(readers.map((one) => one.done)).then(() => fresh.end());
  signal.addEventListener('abort', () => fresh.end(), { once: true });
  await Promise.all(readers.map((one) => one.hasPast));
  return (async function* () {
    using _ = { [Symbol.dispose]: () => end.abort() };
    yield* past.sort((a, b) => a.timeMs - b.timeMs).slice(Math.max(0, past.length - tail));
    yield* fresh;
  })();
}

function hasRoute(services: readonly RoutedService[], { project, host }: Wanted): boolean {
  const name = host?.toLowerCase();
  return services
    .filter((one) => (project ?? one.projectName) === one.projectName)
    .flatMap((one) => one.routes.flatMap(hostsOf))
    .some((one) => name === undefined || one === name || one === name.replace(/^[^.]+/, '*'));
}

export async function* entriesOfNode(
  context: Context,
  wanted: Wanted,
  signal: AbortSignal,
): AsyncGenerator<AccessEntry | null, void, undefined> {
  const ingress = await context.ingress();
  const pace = createPacer(context.clock);
  const isWanted = ({ projectName, host }: AccessEntry): boolean =>
    (wanted.project ?? projectName) === projectName && (wanted.host?.toLowerCase() ?? host) === host;
  let isPast = true;
  for await (const lines of context.proxy.accessLog(wanted.follow === true ? signal : null)) {
    const entryOf = entryReader(ingress.state.services, context.facts.hostname);
    const entries: AccessEntry[] = [];
    for (let index = 0; index < lines.length; index += linesPerStep)
      await pace(() =>
        entries.push(
          ...lines
            .slice(index, index + linesPerStep)
            .flatMap(entryOf)
            .filter(isWanted),
        ),
      );
    yield* isPast
      ? [...entries.slice(Math.max(0, entries.length - (wanted.tail ?? tailDefault))), null]
      : entries;
    isPast = false;
  }
}

function entryReader(services: readonly RoutedService[], node: string): (line: string) => AccessEntry[] {
  const byRoute = new Map(
    services.flatMap((service) => service.routes.map((route) => [route.id, { service, route }])),
  );
  return (line) => {
    const parsed = parseAccessLine(line);
    if (parsed === null) return [];
    const { routeId, taskId, isMaintenance: _, ...request } = parsed;
    const { service, route } = byRoute.get(routeId) ?? {};
    const containerName = route?.servers.find((one) => one.taskId === taskId)?.containerName ?? null;
    return [
      {
        ...request,
        node,
        projectName: service?.projectName ?? null,
        serviceName: service?.name ?? null,
        containerName,
      },
    ];
  };
}
