import { AppError } from '../../base/app-error.ts';
import { isLoopback } from '../../os/outbound/loopback.ts';
import type { ProxySettings } from '../../os/outbound/proxy-rules.ts';

/** The daemon's settings for registries. */
export type RegistrySettings = {
  /** For each registry, the mirrors to try first. */
  readonly mirrors: Readonly<Record<string, readonly string[]>>;
  /**
   * `host[:port]` of registries whose certificate is not checked, or that use plain HTTP. Loopback addresses
   * don't need an entry.
   */
  readonly insecure: readonly string[];
  /** Missing: no proxies. */
  readonly proxies?: ProxySettings;
  /**
   * A directory with subdirectories `HOST[:PORT]` for certificates, as in Docker; missing: Docker's own
   * directory.
   */
  readonly certificatesDir?: string;
};

/**
 * A registry or a mirror. `registry` is the domain in the image's name: credentials are for that one, or for
 * the mirror's own host.
 */
export type Endpoint = {
  readonly base: URL;
  readonly isMirror: boolean;
  readonly checksCertificate: boolean;
  readonly credentialsOf: string;
  /** The number of attempts before the next endpoint is used. */ readonly attemptsMax: number;
};

const attempts = { mirror: 2, beforePlain: 1, last: 4 } as const;
const dockerHubHost = 'registry-1.docker.io';

/**
 * The endpoints for a registry in order: mirrors first. Plain HTTP is only used on loopback and if
 * configured.
 */
export function endpointsOf(domain: string, settings: RegistrySettings): Endpoint[] {
  const mirrors = (settings.mirrors[domain] ?? []).flatMap((text) => mirrorEndpoint(text, settings));
  const host = domain === 'docker.io' ? dockerHubHost : domain;
  // The grammar of image names allows `sail-8.4/app`, but a host name can't end with a number.
  if (!URL.canParse(`https://${host}/`))
    throw new AppError({
      code: 'ENGINE_PULL_NOT_FOUND',
      message: `the name of the image begins with ${domain}, which is not the address of a registry`,
      hint: 'build the image, or correct its name',
    });
  const isInsecure = settings.insecure.includes(domain) || isLoopback(host);
  const secure: Endpoint = {
    base: new URL(`https://${host}/`),
    isMirror: false,
    checksCertificate: !isInsecure,
    credentialsOf: domain,
    attemptsMax: isInsecure ? attempts.beforePlain : attempts.last,
  };
  return [
    ...mirrors,
    secure,
    ...(isInsecure ? [{ ...secure, base: new URL(`http://${host}/`), attemptsMax: attempts.last }] : []),
  ];
}

/** The registry that another one has redirected to: it has its own login and its own TLS settings. */
export function endpointAt(url: URL, settings: RegistrySettings): Endpoint {
  return {
    base: new URL('/', url),
    isMirror: false,
    checksCertificate: !settings.insecure.includes(url.host) && !isLoopback(url.host),
    credentialsOf: url.host === dockerHubHost ? 'docker.io' : url.host,
    attemptsMax: 1,
  };
}

function mirrorEndpoint(text: string, settings: RegistrySettings): Endpoint[] {
  if (!URL.canParse(text)) return [];
  const base = new URL(text.endsWith('/') ? text : `${text}/`);
  const isInsecure = settings.insecure.includes(base.host) || isLoopback(base.host);
  if (base.protocol === 'http:' ? !isInsecure : base.protocol !== 'https:') return [];
  return [
    {
      base,
      isMirror: true,
      checksCertificate: !isInsecure,
      credentialsOf: base.host,
      attemptsMax: attempts.mirror,
    },
  ];
}

/** Invalid mirrors in the configuration, for the log and `info`. */
export function refusedMirrors(settings: RegistrySettings): string[] {
  return Object.values(settings.mirrors).flatMap((list) =>
    list.filter((text) => mirrorEndpoint(text, settings).length === 0),
  );
}
