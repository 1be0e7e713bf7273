import { publicationSettings, type publishUi, type UiPublication } from '../../api/web.ts';
import { AppError } from '../../base/app-error.ts';
import { parseIp } from '../../base/cidr.ts';
import type { ValueOf } from '../../base/shape.ts';
import { putRecord, recordOf, recordsOf, removeRecord } from '../../cluster/state/records.ts';
import { uiSessions } from '../../model/access/ui-session.ts';
import { onlyKey } from '../../model/ingress/certificate.ts';
import { type PublishedUi, publishedUis, uiProjectName } from '../../model/ingress/published-ui.ts';
import { hostsOf, readRoute } from '../../model/ingress/routes.ts';
import type { Caller } from '../caller.ts';
import { certificatesOfHosts } from '../certificates.ts';
import type { ManagerContext } from '../context.ts';
import { askProxies, problemsOf } from './proxies.ts';
import { publishedUrl } from './published-url.ts';
import { announceRoutes } from './routes.ts';
import { type Update, withKeptSettings } from '../../model/kept-settings.ts';
import { reportedError } from '../../base/reported-error.ts';

type Wanted = ValueOf<typeof publishUi.body.shape>;

/** Returns once the proxies serve it. Errors: DAEMON_BAD_REQUEST, INGRESS_*. */
export async function publish(
  context: ManagerContext,
  { body, ...update }: Update & { readonly body: Wanted },
  caller: Caller,
): Promise<{ readonly publication: UiPublication; readonly warnings: string[] }> {
  const former = context.queries.record(publishedUis, onlyKey)?.value;
  const present = former && { allow: former.allow, ...(former.tls !== 'auto' && { tls: former.tls }) };
  const published = checked(
    withKeptSettings({
      ...update,
      settings: publicationSettings,
      present,
      given: body,
      warn: caller.warn,
    }),
  );
  await refuseWithoutProxy(context, caller.signal);
  await context.records.write(() => {
    refuseTakenHost(context, published.host);
    return { changes: [putRecord(publishedUis, onlyKey, published)], result: null };
  });
  const warnings: string[] = [];
  for await (const event of announceRoutes(
    context,
    { projectName: uiProjectName, names: new Set(['ui']) },
    caller,
  ))
    if (event.kind === 'warning' && event.code !== 'TRUST_NOT_RENEWED') warnings.push(event.message);
  const publication = await publicationOf(context);
  if (publication === null) throw notPublished();
  return { publication, warnings };
}

export async function publicationOf(context: ManagerContext): Promise<UiPublication | null> {
  const [published, url] = [context.queries.record(publishedUis, onlyKey)?.value, publishedUrl(context)];
  if (published === undefined || url === null) return null;
  const { host, allow } = published;
  return { url, host, allow, certificate: (await certificatesOfHosts(context)).get(host) ?? null };
}

/** Errors: DAEMON_UI_NOT_SERVED. */
export function unpublish({ records }: ManagerContext): Promise<null> {
  return records.write((view) => {
    if (recordOf(view, publishedUis, onlyKey) === null) throw notPublished();
    const sessions = recordsOf(view, uiSessions).map(({ key }) => removeRecord(uiSessions, key));
    return { changes: [removeRecord(publishedUis, onlyKey), ...sessions], result: null };
  });
}

function checked({ name, tls = 'auto', allow = [] }: Wanted): PublishedUi {
  const refusal = (message: string, hint: string): AppError =>
    new AppError({ code: 'DAEMON_BAD_REQUEST', message, hint });
  const { route, mistakes } = readRoute({
    host: name,
    port: 443,
    ...(allow.length > 0 ? { allow } : {}),
  });
  const ofAllow = mistakes.find((one) => one.path[0] === 'allow');
  if (ofAllow !== undefined) throw refusal(ofAllow.message, ofAllow.hint);
  if (route === null || route.host.startsWith('*'))
    throw refusal(
      `${JSON.stringify(name)} is not a host name`,
      'write one name without a scheme, port or path, such as ops.example.com',
    );
  if (tls === 'auto' && parseIp(route.host) !== null)
    throw refusal(
      `there is no automatic certificate for the address ${route.host}`,
      `use a name, or the internal CA: flotilla ui publish ${route.host} --tls internal`,
    );
  return { host: route.host, tls, allow: route.allow };
}

function refuseTakenHost({ queries }: ManagerContext, host: string): void {
  const owner = queries
    .routed()
    .filter((one) => !one.isRemoved && one.projectName !== uiProjectName)
    .find((one) => one.routes.flatMap(hostsOf).includes(host));
  if (owner === undefined) return;
  throw new AppError({
    code: 'INGRESS_HOST_TAKEN',
    message: `${host} belongs to service ${owner.name} of project ${owner.projectName}`,
    hint: 'choose another host, or remove that route first',
  });
}

/** As for the first route of an application, every node must be able to start its proxy. */
async function refuseWithoutProxy(context: ManagerContext, signal: AbortSignal): Promise<void> {
  if (publishedUrl(context) !== null) return;
  const asked = await askProxies(context, signal);
  const [first] = problemsOf(asked.filter((one) => one.report !== null));
  if (first === undefined) return;
  const message = `${asked.length > 1 ? `node ${first.node}: ` : ''}${first.message}`;
  throw reportedError({ ...first, message }, 'INGRESS_PROXY_FAILED');
}

function notPublished(): AppError {
  return new AppError({
    code: 'DAEMON_UI_NOT_SERVED',
    message: 'the web UI is not published',
    hint: 'flotilla ui publish HOST',
  });
}
