import { AppError } from '../base/app-error.ts';
import { cleanPath } from '../base/clean-path.ts';
import { rootDirOf, runDirOf, socketPathOf } from '../base/daemon-dirs.ts';
import { isRecord, type JsonRecord, recordIn } from '../base/record.ts';
import { cleanSaved, savingFault } from '../base/saved-text.ts';
import { flag, oneOf } from '../base/shape.ts';
import { proxiesOfEnvironment, type ProxySettings } from '../os/outbound/proxy-rules.ts';
import { readSavedIfThere } from '../os/files.ts';
import { rootless } from '../os/rootless/user-namespace.ts';
import { acme } from './settings/acme.ts';
import { addressPools, buildCacheMax, proxies, registries } from './settings/engine.ts';
import { ingress, withIngressVariables } from './settings/ingress.ts';
import { type Collision, collisionsOf, metrics, webhookListen } from './settings/listeners.ts';
import { type Address, plain } from './settings/setting.ts';
import { ui } from './settings/ui.ts';

/** The keys of the file. A new setting is one line here, and one row in docs/configuration.md. */
export const settings = {
  registries,
  proxies,
  addressPools,
  /** Lets other links forward packets, even if forwarding was off until containers needed it. */
  ipForwardNoDrop: plain(flag, false),
  /** What a mount of Docker's socket gets. `auto`: that of Docker if the host has one, otherwise ours. */
  dockerSocket: plain(oneOf('auto', 'flotilla'), 'auto'),
  buildCacheMax,
  /** In a cluster, images that nothing needs stay even if the disk runs low. */
  keepImages: plain(flag, false),
  acme,
  metrics,
  logLevel: plain(oneOf('debug', 'info', 'warn', 'error'), 'info'),
  ui,
  ingress,
  webhookListen,
};

type Read = { readonly [Key in keyof typeof settings]: ReturnType<(typeof settings)[Key]> };
type Given = Omit<Read, 'buildCacheMax'> & {
  readonly buildCacheBytesMax: number;
  readonly collisions: readonly Collision[];
};

/** The daemon's configuration: directories from the environment, the rest from the file. */
export type DaemonConfig = Omit<Given, 'proxies'> & {
  /** Contains images, containers, volumes and the store. */
  readonly rootDir: string;
  /** Contains sockets, namespaces and secrets: a tmpfs, empty after a reboot. */
  readonly runDir: string;
  readonly socketPath: string;
  /** Without root: the state directory of the RootlessKit that forwards the host's ports to this daemon. */
  readonly rootlessKitDir?: string | undefined;
  /** DOCKER_HOST, or ''. Absent: no other engine is looked for. */
  readonly dockerHost?: string;
  /** See `Context`. */
  readonly sharedDirs?: readonly string[] | undefined;
  /** The proxies are from the file; otherwise from the environment. */
  readonly registries: { readonly proxies: ProxySettings };
};

type Environment = Readonly<Record<string, string | undefined>>;

export async function readConfig(env: Environment): Promise<DaemonConfig> {
  const file = fileOf(env);
  const isRootless = rootless() !== null;
  const { proxies: own, ...given } = parseConfig(await readSavedIfThere(file), file, isRootless);
  return {
    ...given,
    rootlessKitDir: isRootless ? env['ROOTLESSKIT_STATE_DIR'] : undefined,
    sharedDirs: env['FLOTILLA_SHARED_DIRS']?.split(':').filter(Boolean).map(cleanPath),
    dockerHost: env['DOCKER_HOST'] ?? '',
    rootDir: rootDirOf(env),
    runDir: runDirOf(env),
    socketPath: socketPathOf(env),
    registries: { ...given.registries, proxies: { ...proxiesOfEnvironment(env), ...own } },
    ingress: withIngressVariables(given.ingress, env),
  };
}

/** Also refuses collisions, with which the daemon would start. Errors: DAEMON_BAD_CONFIG. */
export async function checkConfig(env: Environment): Promise<void> {
  const { collisions } = await readConfig(env);
  if (collisions.length > 0)
    throw badConfig(`${fileOf(env)}: ${collisions.map((one) => one.message).join('; ')}`);
}

function fileOf(env: Environment): string {
  return env['FLOTILLA_CONFIG'] ?? '/etc/flotilla/config.json';
}

/** Unknown keys are errors; all errors in the file are reported at once. */
export function parseConfig(text: string | null, file: string, isRootless: boolean = false): Given {
  const written = text === null ? {} : parseObject(cleanSaved(text), file);
  const root = isRootless ? withRootlessDefaults(written) : written;
  const errors = Object.keys(root)
    .filter((key) => !Object.hasOwn(settings, key))
    .map((key) => `unknown key ${key} (known: ${Object.keys(settings).join(', ')})`);
  const entries = Object.entries(settings).map(([key, read]) => [key, read(root[key], key, errors)]);
  // NOTE: each key has what its own setting returned.
  const { buildCacheMax: buildCacheBytesMax, ...rest } = Object.fromEntries(entries) as Read;
  if (errors.length > 0) throw badConfig(`${file}: ${errors.join('; ')}`);
  return { ...rest, buildCacheBytesMax, collisions: collisionsOf(listenersOf(rest, written)) };
}

/** Ports 80 and 443 need root, and so does the socket of the host's Docker. */
function withRootlessDefaults({ ingress: given = {}, ...rest }: JsonRecord): JsonRecord {
  const ports = { httpPort: 7080, httpsPort: 7443 };
  return {
    dockerSocket: 'flotilla',
    ...rest,
    ingress: isRecord(given) ? { ...ports, ...given } : given,
  };
}

/** Routes and webhooks only take their ports once they are used, so they count if the file names them. */
function listenersOf(
  given: Omit<Read, 'buildCacheMax'>,
  root: JsonRecord,
): Record<string, Address | null> {
  const proxyPort = (key: 'httpPort' | 'httpsPort'): Address | null =>
    recordIn(root, 'ingress')?.[key] === undefined
      ? null
      : { host: given.ingress.address ?? '', port: given.ingress[key] };
  return {
    'ingress.httpPort': proxyPort('httpPort'),
    'ingress.httpsPort': proxyPort('httpsPort'),
    'ui.listen': given.ui.network,
    'metrics.listen': given.metrics,
    webhookListen: root['webhookListen'] === undefined ? null : given.webhookListen,
  };
}

function parseObject(text: string, file: string): JsonRecord {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    const fault = savingFault(text);
    const reason = fault === null ? String(error) : `${fault.message}; ${fault.hint}`;
    throw badConfig(`${file} is not JSON: ${reason.replace(/^SyntaxError: /, '')}`);
  }
  if (isRecord(value)) return value;
  throw badConfig(`${file}: the file must be an object`);
}

function badConfig(message: string): AppError {
  return new AppError({
    code: 'DAEMON_BAD_CONFIG',
    message,
    hint: 'docs/configuration.md lists the keys',
  });
}
