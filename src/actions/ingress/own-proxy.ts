import type { NodeProxyReport } from '../../api/ingress.ts';
import { type AppError, isAppError } from '../../base/app-error.ts';
import { sha256Hex } from '../../base/sha256.ts';
import { findHaproxy, portError } from '../../ingress/requirements.ts';
import type { IngressState, RoutedService } from '../../model/ingress/ingress.ts';
import { hostsOf, routeText } from '../../model/ingress/routes.ts';
import type { Context } from '../context.ts';

type Awaited = { readonly project: string; readonly digest: string };

const arrivalMsMax = 2_000;
const againMs = 20;

export async function inspectOwnProxy(
  context: Context,
  awaited: Awaited | null,
  signal: AbortSignal,
): Promise<NodeProxyReport> {
  const { proxy, net } = context;
  const isBehind = awaited !== null && !(await whenServed(context, awaited, signal));
  const { address, httpPort, httpsPort } = proxy.settings;
  const { isRunning, error } = await proxy.status();
  const lacks = isRunning ? [] : await lacksOf(proxy);
  const problems = lacks.length > 0 || error === null ? lacks : [problemOf(error, null)];
  const hostPorts = [httpPort, httpsPort].map((port) => ({ address, port }));
  const firewall =
    awaited === null || !isRunning
      ? []
      : await net.checkTraffic({ networkIds: [], ports: new Set(), hostPorts, needsAnswers: false });
  const history = awaited === null ? { history: await proxy.history() } : {};
  return {
    address,
    httpPort,
    httpsPort,
    problems,
    firewall,
    ...history,
    ...(isBehind ? { isBehind } : {}),
  };
}

/** The same on the leader and on a node once that knows an application's routes, and which of them have a container. */
export function digestOf(services: readonly RoutedService[], projectName: string): string {
  const lines = services
    .filter((one) => one.projectName === projectName)
    .flatMap(({ routes, logins, pages, maintenance }) => [
      ...routes.map(
        (route) =>
          `${route.id} ${routeText(route)} ${route.servers.some((one) => ['serving', 'running'].includes(one.state))}`,
      ),
      ...[logins, pages, maintenance].flatMap((one) => (one === undefined ? [] : JSON.stringify(one))),
    ]);
  return sha256Hex(lines.sort().join('\n'));
}

/** Gives up after a moment, with false: the application may have changed again. */
async function whenServed(
  { proxy, clock, ...parts }: Context,
  { project, digest }: Awaited,
  signal: AbortSignal,
): Promise<boolean> {
  const ingress = await parts.ingress();
  const endMs = clock.monotonicMs() + arrivalMsMax;
  const hasArrived = (state: IngressState): boolean =>
    digestOf(state.services, project) === digest && hasCertificates(state, project);
  while (!hasArrived(ingress.state) && clock.monotonicMs() < endMs) await clock.sleep(againMs, signal);
  // A container of this deployment may just have released the proxy's port.
  if ((await proxy.status()).error !== null) ingress.changed();
  const isCurrent = digestOf(ingress.state.services, project) === digest;
  await ingress.whenApplied();
  return isCurrent;
}

function hasCertificates({ services, tls }: IngressState, projectName: string): boolean {
  const hosts = new Set(tls?.certificates.flatMap((one) => one.hosts));
  return services
    .flatMap((one) => (one.projectName === projectName ? one.routes : []))
    .every((route) => route.tls.kind === 'off' || hostsOf(route).every((host) => hosts.has(host)));
}

/** What would keep the proxy from starting. */
async function lacksOf(proxy: Context['proxy']): Promise<NodeProxyReport['problems']> {
  const found: NodeProxyReport['problems'][number][] = [];
  try {
    await findHaproxy();
  } catch (error) {
    if (!isAppError(error)) throw error;
    found.push(problemOf(error, null));
  }
  for (const port of [proxy.settings.httpPort, proxy.settings.httpsPort]) {
    const error = await portError(proxy, port);
    if (error !== null && found.at(-1)?.message !== error.message) found.push(problemOf(error, port));
  }
  return found;
}

function problemOf(
  { code, message, hint }: AppError,
  port: number | null,
): NodeProxyReport['problems'][number] {
  return { code, message, hint: hint ?? null, port };
}
