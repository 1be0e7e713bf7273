import type { ProxyProblem, RouteSummary } from '../../api/ingress.ts';
import { AppError } from '../../base/app-error.ts';
import { compareText } from '../../base/compare-text.ts';
import { counted } from '../../base/units.ts';
import { certificateProblemText, certificatesOf } from '../../model/ingress/certificate-text.ts';
import type { RoutedService } from '../../model/ingress/ingress.ts';
import { isHeldBack } from '../../model/ingress/moved-routes.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import { hostsOf, proxyProblemText, urlOf } from '../../model/ingress/routes.ts';
import type { Caller } from '../caller.ts';
import { certificatesOfHosts } from '../certificates.ts';
import type { Context } from '../context.ts';
import { publishedText, unusedPageWarning } from './notes.ts';
import { digestOf } from './own-proxy.ts';
import { type AskedProxy, askProxies, problemsOf, type ProxyParts } from './proxies.ts';

type Origin = Pick<Caller, 'signal'> & Partial<Pick<Caller, 'nodeId'>>;
export type RouteParts = ProxyParts & Pick<Context, 'manager'>;

/** `flotilla domain ls`. */
export async function describeRoutes(
  parts: RouteParts,
  projectName: string | null,
  caller: Origin,
): Promise<{ readonly routes: RouteSummary[]; readonly problems: ProxyProblem[] }> {
  const services = servicesOf(parts, projectName);
  const asked = services.length === 0 ? [] : await askProxies(parts, caller.signal);
  return { routes: await summariesOf(parts, { services, asked }, caller), problems: problemsOf(asked) };
}

/** `flotilla why`: service name → its lines. */
export async function explainRoutes(
  parts: RouteParts,
  projectName: string,
  caller: Origin,
): Promise<ReadonlyMap<string, readonly string[]>> {
  const { routes } = await describeRoutes(parts, projectName, caller);
  const lineOf = ({ url, port, ready, containers, isInMaintenance, waitsFor }: RouteSummary): string =>
    waitsFor !== undefined
      ? `${url} waits until ${waitsFor} gives up this route`
      : isInMaintenance === true
        ? `${url} shows the maintenance page`
        : `${url} leads to port ${port} (${ready} of ${counted(containers, 'container')} ready)`;
  const byService = Map.groupBy(routes, (one) => one.serviceName);
  return new Map([...byService].map(([name, own]) => [name, own.map(lineOf)]));
}

/**
 * The end of a deployment: waits until the proxies serve the routes of these services, and names their URLs.
 * Errors: INGRESS_PROXY_FAILED if none does.
 */
export async function* announceRoutes(
  parts: RouteParts,
  { projectName, names }: { readonly projectName: string; readonly names: ReadonlySet<string> },
  caller: Origin,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const services = servicesOf(parts, projectName).filter((one) => names.has(one.name));
  if (services.length === 0) return;
  const digest = digestOf(parts.queries.routed(), projectName);
  const asked = await askProxies(parts, caller.signal, { project: projectName, digest });
  const problems = problemsOf(asked);
  const [first] = problems;
  if (first !== undefined && asked.every((one) => (one.report?.problems.length ?? 0) > 0))
    throw new AppError({
      code: 'INGRESS_PROXY_FAILED',
      message: `${projectName} is deployed, but no proxy serves its routes: ${first.message}`,
      hint: first.hint ?? 'the daemon keeps trying; flotilla domain ls shows whether it has succeeded',
    });
  for (const one of problems) yield { kind: 'warning', code: one.code, message: proxyProblemText(one) };
  for (const { node, report } of asked)
    for (const { code, message, commands } of report?.firewall ?? []) {
      const place = asked.length > 1 ? `on node ${node.hostname}, ` : '';
      yield {
        kind: 'warning',
        code,
        message: `${place}${message}. To let them pass: ${commands.join(' && ')}`,
      };
    }
  if (services.some((one) => one.maintenance !== undefined))
    yield {
      kind: 'warning',
      code: 'INGRESS_MAINTENANCE',
      message:
        `${projectName} shows its maintenance page. ` +
        `To end that: flotilla domain maintenance off ${projectName}`,
    };
  if (asked.length > 1) yield* services.flatMap(confinedWarning);
  const owners = servicesOf(parts, null);
  const all = owners.flatMap((one) =>
    one.routes.filter((route) => !isHeldBack(route, one.projectName, owners)),
  );
  yield* services.flatMap((one) => unusedPageWarning(one, all));
  const summaries = await summariesOf(parts, { services, asked }, caller);
  // Those of secrets were checked before the deployment.
  for (const { host, status } of certificatesOf(summaries))
    if (status.source === 'acme' && status.problem !== null)
      yield {
        kind: 'warning',
        code: 'TRUST_NOT_RENEWED',
        message: certificateProblemText(host, status.problem),
      };
  for (const one of summaries)
    yield { kind: 'progress', id: `Route ${one.url}`, status: 'done', text: publishedText(one, all) };
}

function confinedWarning({ name, routes }: RoutedService): ChangeEvent[] {
  if (!routes.some((route) => route.servers.some((one) => one.isLocalOnly === true))) return [];
  const message = `the network of ${name} does not span nodes, so only the nodes of its containers serve its routes`;
  return [{ kind: 'warning', code: 'CLUSTER_KEY_UNHEEDED', message }];
}

function servicesOf({ queries }: ProxyParts, projectName: string | null): RoutedService[] {
  return queries
    .routed()
    .filter((one) => !one.isRemoved && (projectName ?? one.projectName) === one.projectName);
}

async function summariesOf(
  parts: RouteParts,
  {
    services,
    asked,
  }: { readonly services: readonly RoutedService[]; readonly asked: readonly AskedProxy[] },
  { nodeId }: Origin,
): Promise<RouteSummary[]> {
  const statuses = await certificatesOfHosts(parts);
  const ports = (asked.find((one) => one.node.id === nodeId) ?? asked[0])?.report ?? {};
  const owners = parts.queries.routed();
  const all = services.flatMap(({ projectName, name: serviceName, routes, maintenance }) =>
    routes.map((route): RouteSummary => {
      const { host, path, port, tls, redirectFrom, servers, isUi = false } = route;
      return {
        url: urlOf(route, ports),
        host,
        path,
        port,
        tls: tls.kind,
        redirectFrom,
        certificates: hostsOf(route).flatMap((one) => {
          const status = statuses.get(one);
          return status === undefined ? [] : [{ host: one, status }];
        }),
        projectName,
        serviceName,
        containers: isUi ? 1 : servers.filter((one) => one.state !== 'leaving').length,
        ready: isUi ? 1 : servers.filter((one) => one.state === 'serving').length,
        ...(maintenance === undefined ? {} : { isInMaintenance: true }),
        ...(isHeldBack(route, projectName, owners) ? { waitsFor: route.movedFrom ?? '' } : {}),
      };
    }),
  );
  return all.sort((a, b) => compareText(a.host, b.host) || compareText(a.path, b.path));
}
