import type { RegistryLogin } from '../api/image-transfers.ts';
import { isAppError } from '../base/app-error.ts';
import { parseImageName, registryOfServer } from '../base/image-reference.ts';
import type { Logins } from '../deploy/access.ts';
import { pathExistsSync } from '../os/sync-files.ts';
import { dockerConfigPath, readDockerConfig } from './docker-config.ts';
import { remoteOf } from './remote/contexts.ts';

type Env = Readonly<Record<string, string | undefined>>;

/** The configuration that the systemd service reads: credentials in it don't have to be sent. */
const daemonConfigPath = '/root/.docker/config.json';

/** The user's logins, for builds and deployments. */
export function loginsOf(env: Env): Logins {
  return (references, use, signal) =>
    use === 'push'
      ? loginsFor(references, env, signal)
      : loginsForPull(references, env, { isForOthers: use === 'cluster' });
}

/** The same, or nothing if the user has never logged in. Then a deployment makes one call less. */
export function loginsIfAny(env: Env): Logins | undefined {
  return pathExistsSync(dockerConfigPath(env)) ? loginsOf(env) : undefined;
}

/** All logins of the user, for a deployment whose images only the server knows. One that can't be read is left out. */
export async function allLogins(env: Env): Promise<readonly RegistryLogin[]> {
  const references = new Set(
    readDockerConfig(env).loginServers.map((one) => `${registryOfServer(one)}/any`),
  );
  const found = Array.from(references, (one) => loginsForPull([one], env, { isForOthers: true }));
  return (await Promise.all(found)).flat();
}

/**
 * Like `loginsFor`, for pulls, most of which need no credentials. So nothing is read if the daemon uses the
 * same file, unless other nodes pull too (`isForOthers`). Errors are ignored: a registry that requires a login
 * will say so.
 */
export async function loginsForPull(
  references: readonly string[],
  env: Env,
  { isForOthers = false }: { readonly isForOthers?: boolean } = {},
): Promise<readonly RegistryLogin[]> {
  if (dockerConfigPath(env) === daemonConfigPath && !isForOthers && remoteOf(env) === null) return [];
  try {
    return await loginsFor(references, env);
  } catch (error) {
    if (isAppError(error, 'ENGINE_REGISTRY_CREDENTIALS')) return [];
    throw error;
  }
}

/**
 * The user's credentials for the registries of these images, to send with a request: the daemon often runs as
 * another user, and credential helpers only open the keyring for its owner. Each registry only gets its own
 * credentials.
 */
async function loginsFor(
  references: readonly string[],
  env: Env,
  signal: AbortSignal = new AbortController().signal,
): Promise<readonly RegistryLogin[]> {
  const { credentialHelpers, dockerCredentials } = await import('../os/registry-credentials.ts');
  const find = dockerCredentials(dockerConfigPath(env), credentialHelpers(env));
  const registries = new Set(
    references.flatMap((reference) => {
      const name = parseImageName(reference);
      return name.ok ? [name.value.domain] : [];
    }),
  );
  const logins: RegistryLogin[] = [];
  for (const registry of registries) {
    const found = await find(registry, signal);
    if (found?.kind === 'identity') logins.push({ registry, identityToken: found.token.reveal() });
    if (found?.kind === 'password')
      logins.push({ registry, username: found.user, password: found.password.reveal() });
  }
  return logins;
}
