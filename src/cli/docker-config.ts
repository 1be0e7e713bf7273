import { isRecord, type JsonRecord, textIn } from '../base/record.ts';
import { limits } from '../base/limits.ts';
import { decodeSaved } from '../base/saved-text.ts';
import { readPlainFile } from '../os/plain-file.ts';

type Env = Readonly<Record<string, string | undefined>>;

/** The parts of Docker's configuration that a command uses. The daemon reads the logins. */
export type DockerConfig = {
  readonly currentContext: string | null;
  /** The registries for which it has a login, or names a credential helper. */
  readonly loginServers: readonly string[];
  /** The proxy variables that Docker passes to every container. */
  readonly proxyVariables: Readonly<Record<string, string>>;
};

/**
 * Reads `config.json` in DOCKER_CONFIG or ~/.docker. An unreadable file counts as empty: the daemon reports
 * it at the next pull.
 * Source: docker/cli, config file and context store.
 */
export function readDockerConfig(env: Env): DockerConfig {
  const path = dockerConfigPath(env);
  const config = recordOf(readJson(path));
  return {
    currentContext: textIn(config, 'currentContext') || null,
    loginServers: Object.keys({ ...recordOf(config['auths']), ...recordOf(config['credHelpers']) }),
    proxyVariables: variablesOf(recordOf(recordOf(config['proxies'])['default'])),
  };
}

export function dockerConfigPath(env: Env): string {
  const dir = env['DOCKER_CONFIG'] ?? '';
  return `${dir === '' ? `${env['HOME'] ?? env['USERPROFILE'] ?? ''}/.docker` : dir}/config.json`;
}

const proxyKeys = {
  httpProxy: 'HTTP_PROXY',
  httpsProxy: 'HTTPS_PROXY',
  noProxy: 'NO_PROXY',
  ftpProxy: 'FTP_PROXY',
  allProxy: 'ALL_PROXY',
} as const;

/** In upper and lower case, since programs read either. */
function variablesOf(proxies: Readonly<Record<string, unknown>>): Readonly<Record<string, string>> {
  const found = Object.entries(proxyKeys).flatMap(([key, name]) => {
    const value = proxies[key];
    return typeof value === 'string' && value !== ''
      ? [
          [name, value],
          [name.toLowerCase(), value],
        ]
      : [];
  });
  return Object.fromEntries(found);
}

export function readJson(path: string): unknown {
  try {
    const found = readPlainFile(path, { maxBytes: limits.composeFileBytesMax });
    return found.kind === 'file' ? JSON.parse(decodeSaved(found.content)) : {};
  } catch {
    return {};
  }
}

function recordOf(value: unknown): JsonRecord {
  return isRecord(value) ? value : {};
}
