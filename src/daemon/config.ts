import { AppError } from '../base/app-error.ts';
import { parseCidr } from '../base/cidr.ts';
import { rootDirOf, runDirOf, socketPathOf } from '../base/daemon-dirs.ts';
import { isRecord, type JsonRecord } from '../base/record.ts';
import { Secret } from '../base/secret.ts';
import { proxiesOfEnvironment, type ProxySettings, readProxy } from '../engine/image/proxy-rules.ts';
import { refusedMirrors } from '../engine/image/registry-endpoints.ts';
import { limits } from '../base/limits.ts';
import { ramInBytes } from '../base/units.ts';
import type { AcmeSettings } from '../model/certificate.ts';
import type { IngressSettings } from '../model/ingress.ts';
import { readTextIfThere } from '../os/files.ts';
import type { WebSettings } from '../server/web/settings.ts';
import { acmeSettingsOf } from './acme-settings.ts';
import { type MetricsSettings, metricsSettingsOf } from './metrics.ts';
import { ingressSettingsOf, withIngressVariables } from './ingress-settings.ts';
import { webSettingsOf } from './web-settings.ts';

/** The daemon's configuration: directories from the environment, the rest from the file. */
export type DaemonConfig = {
  /** Contains images, containers, volumes and the store. */
  readonly rootDir: string;
  /** Contains sockets, namespaces and secrets: a tmpfs, empty after a reboot. */
  readonly runDir: string;
  readonly socketPath: string;
  readonly registries: {
    /** Registry host → base URLs that are tried before it. */
    readonly mirrors: Readonly<Record<string, readonly string[]>>;
    /** Registries that may be used without TLS, in addition to those on loopback. */
    readonly insecure: readonly string[];
    /** From the file; otherwise from the environment. */
    readonly proxies: ProxySettings;
  };
  /** Empty: Docker's default pools. */
  readonly addressPools: readonly { readonly cidr: string; readonly prefixLength: number }[];
  /** Lets other links forward packets, even if forwarding was off until containers needed it. */
  readonly ipForwardNoDrop: boolean;
  /** What a mount of Docker's socket gets. `auto`: that of Docker if the host has one, otherwise ours. */
  readonly dockerSocket: 'auto' | 'flotilla';
  /** The maximum size of the build cache. */
  readonly buildCacheBytesMax: number;
  /** In a cluster, images that nothing needs stay even if the disk runs low. */
  readonly keepImages: boolean;
  readonly acme: AcmeSettings;
  /** null: off. */
  readonly metrics: MetricsSettings | null;
  readonly logLevel: 'debug' | 'info' | 'warn' | 'error';
  readonly ui: WebSettings;
  readonly ingress: IngressSettings;
  /** Where a manager receives the webhooks of git servers; null: only with the web UI. */
  readonly webhookListen: { readonly host: string; readonly port: number } | null;
};

export async function readConfig(
  env: Readonly<Record<string, string | undefined>>,
): Promise<DaemonConfig> {
  const file = env['FLOTILLA_CONFIG'] ?? '/etc/flotilla/config.json';
  const given = parseConfig(await readTextIfThere(file), file);
  return {
    rootDir: rootDirOf(env),
    runDir: runDirOf(env),
    socketPath: socketPathOf(env),
    registries: { ...given.registries, proxies: { ...proxiesOfEnvironment(env), ...given.proxies } },
    addressPools: given.addressPools,
    ipForwardNoDrop: given.ipForwardNoDrop,
    dockerSocket: given.dockerSocket,
    buildCacheBytesMax: given.buildCacheBytesMax,
    keepImages: given.keepImages,
    acme: given.acme,
    metrics: given.metrics,
    logLevel: given.logLevel,
    ui: given.ui,
    ingress: withIngressVariables(given.ingress, env),
    webhookListen: given.webhookListen,
  };
}

type Given = Pick<
  DaemonConfig,
  | 'addressPools'
  | 'ipForwardNoDrop'
  | 'dockerSocket'
  | 'buildCacheBytesMax'
  | 'keepImages'
  | 'acme'
  | 'metrics'
  | 'logLevel'
  | 'ui'
  | 'ingress'
  | 'webhookListen'
> & {
  readonly registries: Omit<DaemonConfig['registries'], 'proxies'>;
  readonly proxies: Partial<ProxySettings>;
};

/** Unknown keys are errors; all errors in the file are reported at once. */
export function parseConfig(text: string | null, file: string): Given {
  const errors: string[] = [];
  const value = text === null ? {} : parseJson(text, file);
  const root = record(value, 'the file', errors);
  refuseUnknown(
    root,
    [
      'registries',
      'proxies',
      'addressPools',
      'ipForwardNoDrop',
      'dockerSocket',
      'buildCacheMax',
      'keepImages',
      'acme',
      'metrics',
      'logLevel',
      'ui',
      'ingress',
      'webhookListen',
    ],
    '',
    errors,
  );
  const registries = record(root['registries'] ?? {}, 'registries', errors);
  refuseUnknown(registries, ['mirrors', 'insecure'], 'registries.', errors);
  const mirrors: Record<string, readonly string[]> = {};
  for (const [host, urls] of Object.entries(
    record(registries['mirrors'] ?? {}, 'registries.mirrors', errors),
  ))
    mirrors[host] = texts(urls, `registries.mirrors.${host}`, errors);
  // As with Docker, an entry may be written like the URL of a mirror.
  const insecure = texts(registries['insecure'] ?? [], 'registries.insecure', errors).map((one) =>
    one.replace(/^https?:\/\/|\/$/g, ''),
  );
  for (const mirror of refusedMirrors({ mirrors, insecure }))
    errors.push(
      `registries.mirrors: ${mirror} must be an https URL, or an http URL of a host on loopback or in ` +
        'registries.insecure',
    );
  const proxies = proxiesOf(record(root['proxies'] ?? {}, 'proxies', errors), errors);
  const addressPools = pools(root['addressPools'] ?? [], errors);
  const noDrop = root['ipForwardNoDrop'] ?? false;
  if (typeof noDrop !== 'boolean') errors.push('ipForwardNoDrop must be true or false');
  const dockerSocket = root['dockerSocket'] ?? 'auto';
  if (dockerSocket !== 'auto' && dockerSocket !== 'flotilla')
    errors.push('dockerSocket must be auto or flotilla');
  const cacheMax = ramInBytes(String(root['buildCacheMax'] ?? limits.buildCacheBytesMax));
  if (!cacheMax.ok) errors.push(`buildCacheMax must be a size such as 20GB: ${cacheMax.message}`);
  const keepImages = root['keepImages'] ?? false;
  if (typeof keepImages !== 'boolean') errors.push('keepImages must be true or false');
  const acme = acmeSettingsOf(root['acme'], errors);
  const metrics = metricsSettingsOf(root['metrics'], errors);
  const logLevel = root['logLevel'] ?? 'info';
  const isLevel =
    logLevel === 'debug' || logLevel === 'info' || logLevel === 'warn' || logLevel === 'error';
  if (!isLevel) errors.push('logLevel must be debug, info, warn or error');
  const ui = webSettingsOf(root['ui'], errors);
  const ingress = ingressSettingsOf(root['ingress'], errors);
  const webhookListen = webhookListenOf(root['webhookListen'] ?? ':7381', errors);
  if (errors.length > 0)
    throw new AppError({
      code: 'DAEMON_BAD_CONFIG',
      message: `${file}: ${errors.join('; ')}`,
      hint: 'docs/configuration.md lists the keys',
    });
  return {
    registries: { mirrors, insecure },
    proxies,
    addressPools,
    ipForwardNoDrop: noDrop === true,
    dockerSocket: dockerSocket === 'flotilla' ? dockerSocket : 'auto',
    buildCacheBytesMax: cacheMax.ok ? cacheMax.value : 0,
    keepImages: keepImages === true,
    acme,
    metrics,
    logLevel: isLevel ? logLevel : 'info',
    ui,
    ingress,
    webhookListen,
  };
}

function webhookListenOf(value: unknown, errors: string[]): DaemonConfig['webhookListen'] {
  if (value === 'off') return null;
  const [, host6, host, port] =
    /^(?:\[([\da-f:]+)\]|([\d.]*)):(\d{1,5})$/i.exec(typeof value === 'string' ? value : '') ?? [];
  if (Number(port) >= 1 && Number(port) <= 65_535)
    return { host: host6 ?? host ?? '', port: Number(port) };
  errors.push('webhookListen must be ADDRESS:PORT, :PORT or off');
  return null;
}

/** Docker's names for these settings. Values may contain passwords, so errors don't include them. */
function proxiesOf(given: JsonRecord, errors: string[]): Partial<ProxySettings> {
  refuseUnknown(given, ['httpProxy', 'httpsProxy', 'noProxy'], 'proxies.', errors);
  const found: { -readonly [K in keyof ProxySettings]?: ProxySettings[K] } = {};
  for (const name of ['httpProxy', 'httpsProxy'] as const) {
    const value = given[name];
    if (value === undefined) continue;
    if (typeof value === 'string' && (value === '' || readProxy(value).url !== null))
      found[name] = new Secret(value);
    else
      errors.push(`proxies.${name} must be the URL of a proxy, such as http://proxy.example.com:3128`);
  }
  const { noProxy } = given;
  if (typeof noProxy === 'string') found.noProxy = noProxy;
  else if (noProxy !== undefined)
    errors.push('proxies.noProxy must be a comma-separated list of hosts, .domains and networks');
  return found;
}

function parseJson(text: string, file: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new AppError({
      code: 'DAEMON_BAD_CONFIG',
      message: `${file} is not JSON: ${cause instanceof Error ? cause.message : ''}`,
      cause,
    });
  }
}

function record(value: unknown, what: string, errors: string[]): JsonRecord {
  if (isRecord(value)) return value;
  errors.push(`${what} must be an object`);
  return {};
}

function refuseUnknown(
  value: JsonRecord,
  known: readonly string[],
  prefix: string,
  errors: string[],
): void {
  for (const key of Object.keys(value))
    if (!known.includes(key)) errors.push(`unknown key ${prefix}${key} (known: ${known.join(', ')})`);
}

function texts(value: unknown, what: string, errors: string[]): readonly string[] {
  if (Array.isArray(value) && value.every((one) => typeof one === 'string')) return value;
  errors.push(`${what} must be a list of strings`);
  return [];
}

function pools(value: unknown, errors: string[]): DaemonConfig['addressPools'] {
  if (!Array.isArray(value)) {
    errors.push('addressPools must be a list');
    return [];
  }
  return value.flatMap((one: unknown, index) => {
    const pool = record(one, `addressPools[${index}]`, errors);
    const { cidr, prefixLength } = pool;
    refuseUnknown(pool, ['cidr', 'prefixLength'], `addressPools[${index}].`, errors);
    if (typeof cidr !== 'string' || typeof prefixLength !== 'number') {
      errors.push(`addressPools[${index}] needs cidr and prefixLength`);
      return [];
    }
    const parsed = parseCidr(cidr);
    if (parsed === null || parsed.family !== 4)
      errors.push(
        `addressPools[${index}].cidr must be an IPv4 subnet such as 10.200.0.0/16, not "${cidr}"`,
      );
    else if (!Number.isInteger(prefixLength) || prefixLength < parsed.prefix || prefixLength > 29)
      errors.push(
        `addressPools[${index}].prefixLength must be a whole number from ${parsed.prefix} to 29, not ` +
          `${prefixLength}`,
      );
    return [{ cidr, prefixLength }];
  });
}
