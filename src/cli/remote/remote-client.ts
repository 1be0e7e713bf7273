import { createClient } from '../../api/client.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { shellWord } from '../../base/shell-word.ts';
import { type HttpTransport, lostChangeHint } from '../../wire/http-client.ts';
import type { ApiClient, CliContext } from '../context.ts';
import { announcing, note } from './announce.ts';
import { asUser } from './as-user.ts';
import { currentContextName, defaultContext, type Remote, storedContexts } from './contexts.ts';
import { tokenOf } from './tokens.ts';
import { fallingBack, type Route } from './fall-back.ts';
import { learnManagers, type Managers, managersOf } from './managers.ts';

type Context = Pick<CliContext, 'env' | 'err' | 'messages' | 'managers'>;

/** How long a manager may take to accept a connection if another one could be tried. */
const connectMs = 4000;

/** By origin and address. All parts of a command share one connection, and name the machine once. */
const clients = new Map<string, Promise<ApiClient>>();

/** The client for the daemon of another machine. */
export function remoteClient(
  remote: Remote,
  context: Context,
  warn: (warning: string) => void,
): Promise<ApiClient> {
  const key = `${remote.origin} ${remote.address}`;
  const client = clients.get(key) ?? open(remote, context, warn);
  clients.set(key, client);
  return client;
}

async function open(
  remote: Remote,
  context: Context,
  warn: (warning: string) => void,
): Promise<ApiClient> {
  const { env } = context;
  const name = currentContextName(env);
  const [own, exported] = [tokenOf(env, name), env['FLOTILLA_ACCESS_TOKEN']];
  if (own !== null && exported && exported !== own)
    warn(`FLOTILLA_ACCESS_TOKEN is not used, because context ${name} has its own token`);
  const routeTo = async (to: Remote): Promise<Route> => {
    const { send: plain, host } = await transportOf(to, env);
    const send = asUser(plain, { FLOTILLA_ACCESS_TOKEN: own ?? exported }, warn);
    // Over TLS, the certificate has proved that the server may have the token.
    return { host: to.via ?? host, send, probe: isSsh(to.address) ? plain : send };
  };
  const usual = learning(await routeTo(remote), name, context);
  const known = context.managers?.mayFallBack === true ? managersOf(env, name) : null;
  const send =
    known === null
      ? namingOthers(usual.send, () => otherManagerHint(env, remote, name))
      : fallingBack(
          {
            clusterId: known.clusterId,
            own: learning(await routeTo({ ...remote, connectMs }), name, context),
            others: await Promise.all(
              standIns(env, remote, known).map((one) => routeTo({ ...one, connectMs })),
            ),
            last: usual,
          },
          (line) => note(context, line),
        );
  const { host } = usual;
  const title = name === defaultContext || name === host ? host : `${name} (${host})`;
  return announcing({ ...createClient(send), remoteHost: host }, title, context);
}

/** Adds the way to another manager to the error about a server that can't be reached. */
function namingOthers(send: HttpTransport, hintOf: () => string | null): HttpTransport {
  return (request) =>
    send(request).catch((error: unknown) => {
      if (!isAppError(error, 'CLI_REMOTE') || error.hint === lostChangeHint) throw error;
      const other = hintOf();
      if (other === null) throw error;
      throw new AppError({
        ...error.toJSON(),
        hint: `${other}; otherwise, ${error.hint}`,
        cause: error,
      });
    });
}

function otherManagerHint(env: Context['env'], remote: Remote, name: string): string | null {
  const known = name === defaultContext ? null : managersOf(env, name);
  if (known === null || known.addresses.length === 0) return null;
  if (!isSsh(remote.address))
    return `to use another manager, create a context for ${known.addresses.join(' or ')}`;
  const options = [
    ...otherContexts(env, remote, known).map((one) => `--context ${shellWord(one.name)}`),
    ...known.addresses.map((ip) => {
      const url = new URL(remote.address);
      url.hostname = ip.includes(':') ? `[${ip}]` : ip;
      return `--host ${shellWord(url.href)}`;
    }),
  ];
  return `to use another manager, put ${options.join(' or ')} before the command's name`;
}

/** Has a context learn its other managers once its own server has answered. */
function learning(route: Route, name: string, { env, managers }: Context): Route {
  if (managers === undefined || name === defaultContext) return route;
  const send: HttpTransport = async (request) => {
    const response = await route.send(request);
    if (response.status === 200) managers.learned ??= learnManagers(env, name, createClient(route.send));
    return response;
  };
  return { ...route, send };
}

function otherContexts(
  env: Context['env'],
  remote: Remote,
  { clusterId }: Managers,
): ReturnType<typeof storedContexts> {
  return storedContexts(env).filter(
    ({ name, host }) =>
      [host, remote.address].every(isSsh) &&
      host !== remote.address &&
      managersOf(env, name)?.clusterId === clusterId,
  );
}

/** Lists the ways to other managers. The user's contexts come first, as the managers' addresses may be private. */
function standIns(env: Context['env'], remote: Remote, known: Managers): Remote[] {
  return [
    ...otherContexts(env, remote, known).map(({ name, host }) => ({
      address: host,
      origin: `context ${name}`,
    })),
    ...known.addresses.map((via) => ({ ...remote, via })),
  ];
}

function isSsh(address: string): boolean {
  return address.startsWith('ssh://');
}

async function transportOf(
  remote: Remote,
  env: Context['env'],
): Promise<{ readonly send: HttpTransport; readonly host: string }> {
  if (remote.address.startsWith('https://'))
    return (await import('./tls-transport.ts')).tlsTransport(remote);
  const named = (await import('./address.ts')).sshTargetOf(remote.address, remote.origin);
  const target = { ...named, host: remote.via ?? named.host, connectMs: remote.connectMs };
  return { send: (await import('./ssh-transport.ts')).sshTransport(target, env), host: target.host };
}
