import { createClient } from '../../api/client.ts';
import type { HttpTransport } from '../../wire/http-client.ts';
import type { ApiClient, CliContext } from '../context.ts';
import { announcing } from './announce.ts';
import { asUser } from './as-user.ts';
import { currentContextName, defaultContext, type Remote } from './contexts.ts';
import { tokenOf } from './tokens.ts';

type Context = Pick<CliContext, 'env' | 'err' | 'messages'>;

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
  const { send, host } = await transportOf(remote, env);
  const client = createClient(asUser(send, { FLOTILLA_ACCESS_TOKEN: own ?? exported }, warn));
  const title = name === defaultContext || name === host ? host : `${name} (${host})`;
  return announcing({ ...client, remoteHost: host }, title, context);
}

async function transportOf(
  remote: Remote,
  env: Context['env'],
): Promise<{ readonly send: HttpTransport; readonly host: string }> {
  if (remote.address.startsWith('https://'))
    return (await import('./tls-transport.ts')).tlsTransport(remote);
  const target = (await import('./address.ts')).sshTargetOf(remote.address, remote.origin);
  return { send: (await import('./ssh-transport.ts')).sshTransport(target, env), host: target.host };
}
