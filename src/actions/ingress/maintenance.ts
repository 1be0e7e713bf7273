import { maintenanceSettings, type ProxyProblem } from '../../api/ingress.ts';
import { AppError } from '../../base/app-error.ts';
import { maintenances } from '../../model/ingress/maintenance.ts';
import { routeItemsMax, subnetOf } from '../../model/ingress/routes.ts';
import { clusterGap } from '../../model/node-version.ts';
import type { ManagerContext } from '../context.ts';
import { digestOf } from './own-proxy.ts';
import { askProxies, problemsOf } from './proxies.ts';
import { type Update, withKeptSettings } from '../../model/kept-settings.ts';
import type { Caller } from '../caller.ts';

type Switched = { readonly problems: ProxyProblem[] };

/** Each waits a few seconds for a busy node. */
const attemptsMax = 5;

/** Errors: DAEMON_BAD_REQUEST, DAEMON_NODE_OUTDATED, INGRESS_NO_ROUTE. */
export async function switchOn(
  context: ManagerContext,
  {
    project,
    body,
    ...update
  }: Update & {
    readonly project: string;
    readonly body: { readonly allow?: readonly string[] | undefined };
  },
  { signal, warn }: Caller,
): Promise<Switched & { readonly allow: readonly string[] }> {
  const present = context.queries.record(maintenances, project)?.value;
  const { allow = [] } = withKeptSettings({
    ...update,
    settings: maintenanceSettings,
    present,
    given: body,
    warn,
  });
  const subnets = checkedSubnets(allow);
  requireRoutes(context, project);
  const gap = clusterGap(context.queries.all('node'), 'maintenancePage');
  if (gap !== null)
    throw new AppError({ code: 'DAEMON_NODE_OUTDATED', message: gap.message, hint: gap.hint });
  await context.records.edit((table) => table.put(maintenances, project, { allow: subnets }));
  return { ...(await whenSwitched(context, project, signal)), allow };
}

/** Also works after the application was removed. Errors: INGRESS_NO_ROUTE. */
export async function switchOff(
  context: ManagerContext,
  project: string,
  signal: AbortSignal,
): Promise<Switched> {
  if (context.queries.record(maintenances, project) === null) requireRoutes(context, project);
  else await context.records.edit((table) => table.remove(maintenances, project));
  return whenSwitched(context, project, signal);
}

/** Waits until the proxies follow the stored record. */
export async function whenSwitched(
  context: ManagerContext,
  project: string,
  signal: AbortSignal,
): Promise<Switched> {
  if (!hasRoutes(context, project)) return { problems: [] };
  for (let attempt = 1; ; attempt += 1) {
    const digest = digestOf(context.queries.routed(), project);
    const asked = await askProxies(context, signal, { project, digest });
    const late = asked.filter(({ report }) => report === null || report.isBehind === true);
    if (late.length > 0 && attempt < attemptsMax) continue;
    return {
      problems: problemsOf(asked.map((one) => (late.includes(one) ? { ...one, report: null } : one))),
    };
  }
}

function hasRoutes({ queries }: ManagerContext, project: string): boolean {
  return queries.routed().some((one) => one.projectName === project && one.routes[0]?.isUi !== true);
}

function requireRoutes(context: ManagerContext, project: string): void {
  if (hasRoutes(context, project)) return;
  throw new AppError({
    code: 'INGRESS_NO_ROUTE',
    message: `no route belongs to an application named ${project}`,
    hint: 'flotilla domain ls lists the routes',
  });
}

function checkedSubnets(allow: readonly string[]): string[] {
  const refusal = (message: string): AppError =>
    new AppError({
      code: 'DAEMON_BAD_REQUEST',
      message,
      hint: 'write for example 192.0.2.7 or 192.0.2.0/24',
    });
  if (allow.length > routeItemsMax)
    throw refusal(`allow takes at most ${routeItemsMax} addresses or subnets`);
  return allow.map((one) => {
    const subnet = subnetOf(one);
    if (subnet === null)
      throw refusal(`allow takes addresses or subnets, not ${JSON.stringify(one.slice(0, 60))}`);
    return subnet;
  });
}
