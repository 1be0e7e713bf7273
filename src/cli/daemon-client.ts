import { createClient } from '../api/client.ts';
import { ping } from '../api/ping.ts';
import { AppError, isAppError } from '../base/app-error.ts';
import { rootDirOf, runDirOf, socketPathOf } from '../base/daemon-dirs.ts';
import {
  daemonScript,
  isDaemonStarting,
  isServiceEnabled,
  startDaemon,
  startService,
} from '../os/daemon-start.ts';
import { isMac, whyLimaIsSilent } from '../os/desktop/lima.ts';
import { isClientOnly, packagingFile } from '../os/programs/packaging.ts';
import { realClock } from '../os/real-clock.ts';
import { isFirstBesideSystem, type LocalDaemon, localDaemon } from '../os/rootless/own-daemon.ts';
import { pathExistsSync } from '../os/sync-files.ts';
import { type HttpTransport, httpTransport } from '../wire/http-client.ts';
import type { ApiClient, CliContext } from './context.ts';
import { remoteOf } from './remote/contexts.ts';
import { startOrJoin } from './start-or-join.ts';
import { asUser } from './remote/as-user.ts';
import { refuseOnWindows } from '../os/desktop/windows.ts';

type Env = Readonly<Record<string, string | undefined>>;
type Context = Pick<CliContext, 'env' | 'err' | 'messages' | 'managers'>;

/** Like `connectOrStart`, but returns null instead of starting the daemon of this machine. */
export async function connectIfRunning(
  context: Context,
  warn: (warning: string) => void,
): Promise<ApiClient | null> {
  const { env } = context;
  const isThere = remoteOf(env) !== null || (await connectLocally(env)) !== null;
  return isThere ? connectOrStart(context, warn) : null;
}

/** The daemon of this machine, whichever context and access token are chosen. null: it is not running. */
export async function connectLocally(env: Env): Promise<ApiClient | null> {
  const client = createClient(transportTo(localDaemon(env)));
  return (await answers(client)) ? client : null;
}

/**
 * Returns a client for the daemon of the current context. It starts that of this machine if its first call finds none,
 * which costs nothing if it is running. `warn` gets the daemon's warnings, of which several responses may have the
 * same.
 */
export async function connectOrStart(
  context: Context,
  warn: (warning: string) => void,
): Promise<ApiClient> {
  const { env } = context;
  const remote = remoteOf(env);
  if (remote !== null)
    return (await import('./remote/remote-client.ts')).remoteClient(remote, context, warn);
  refuseOnWindows('a command without an https:// context or DOCKER_HOST');
  const local = localDaemon(env);
  const client = startingClient(asUser(transportTo(local), env, warn), local, warn);
  return { ...client, isStopped: !pathExistsSync(socketPathOf(local.env)) };
}

/** The user's daemon without root, whichever other one is chosen. In: the result of `ownDaemonEnv`. */
export function connectToOwn(env: Env): ApiClient {
  const own = { isRootless: true, env };
  return startingClient(transportTo(own), own, () => undefined);
}

function transportTo({ env }: LocalDaemon): HttpTransport {
  return httpTransport({ socketPath: socketPathOf(env) });
}

function startingClient(
  transport: HttpTransport,
  local: LocalDaemon,
  warn: (warning: string) => void,
): ApiClient {
  const client = createClient(transport);
  let isKnown = false;
  let starting: Promise<void> | undefined;
  return createClient(async (request) => {
    try {
      const response = await transport(request);
      isKnown = true;
      return response;
    } catch (error) {
      // NOTE: otherwise, repeating the call would not be safe. A killed daemon accepts connections until it has exited.
      const isRepeatable =
        isAppError(error, 'WIRE_NO_DAEMON') ||
        (isAppError(error, 'WIRE_LOST') && request.method === 'GET');
      if (!isRepeatable || (isKnown && starting === undefined)) throw error;
      if (isClientOnly() && !isMac())
        throw new AppError({
          code: 'CLI_DAEMON_NOT_STARTED',
          message: 'this command has no server, and the client package runs no containers itself',
          hint: 'name one of `flotilla context ls`: flotilla --context NAME …; or add one: flotilla setup USER@HOST',
        });
      // Concurrent calls share one start.
      starting ??= local.isRootless ? startOwn(client, local.env, warn) : start(client, local.env);
      await starting;
      return transport(request);
    }
  });
}

async function startOwn(client: ApiClient, env: Env, warn: (warning: string) => void): Promise<void> {
  const isFirst = isFirstBesideSystem(env);
  await (await import('../os/rootless/holder.ts')).startOwnDaemon(env, () => answers(client));
  if (isFirst)
    warn("started a daemon of your own, without root; it does not have root's applications and images");
}

async function start(client: ApiClient, env: Env): Promise<void> {
  if (isMac()) throw new AppError({ code: 'CLI_DAEMON_NOT_STARTED', ...whyLimaIsSilent(env) });
  if (process.getuid?.() !== 0) {
    throw new AppError({
      code: 'CLI_DAEMON_NOT_STARTED',
      message: `no daemon is running at ${socketPathOf(env)}, and only root can start one`,
      hint:
        'sudo flotilla …; to start the daemon at boot: sudo systemctl enable --now flotilla; ' +
        'or, for a daemon of your own without root: flotilla rootless enable',
    });
  }
  if (isServiceEnabled(env)) await startService();
  else
    await startOrJoin(
      {
        start: () =>
          startDaemon({
            launcher: packagingFile('run-daemon.sh'),
            script: daemonScript(process.argv[1] ?? ''),
            logDir: rootDirOf(env),
            env,
          }),
        isOtherStarting: () => isDaemonStarting(runDirOf(env)),
        answers: () => answers(client),
      },
      realClock,
    );
  // A daemon that learns of a new role restarts at once. That ends a request under way, but the next one waits.
  if ((await answers(client)) || (await answers(client))) return;
  throw new AppError({
    code: 'CLI_DAEMON_NOT_STARTED',
    message: 'the daemon was started but does not respond',
    hint: 'flotilla doctor',
  });
}

async function answers(client: ApiClient): Promise<boolean> {
  try {
    await client.call(ping, {});
    return true;
  } catch (error) {
    if (isAppError(error, 'WIRE_NO_DAEMON') || isAppError(error, 'WIRE_LOST')) return false;
    throw error;
  }
}
