import { dirname } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import { isRecord, type JsonRecord, recordIn, textIn } from '../../base/record.ts';
import { sha256Hex } from '../../base/sha256.ts';
import { listDirSync, pathExistsSync } from '../../os/sync-files.ts';
import { dockerConfigPath, readDockerConfig, readJson } from '../docker-config.ts';
import { compareText } from '../../base/compare-text.ts';

type Env = Readonly<Record<string, string | undefined>>;

/** A context in Docker's store, which both programs share. Source: docker/cli, context store. */
export type StoredContext = {
  readonly name: string;
  readonly host: string;
  readonly description: string;
  /** The whole file. */
  readonly meta: JsonRecord;
};

/** `caFile`: the only certificates to trust. */
export type Remote = {
  readonly address: string;
  readonly origin: string;
  readonly caFile?: string;
  /** The IP address of another manager, to connect to in place of the address's host. */
  readonly via?: string;
  readonly connectMs?: number;
};

/** Whether an option or a variable names the machine. They beat a link and `context use`. */
export function isMachineGiven(env: Env): boolean {
  return Boolean(env['FLOTILLA_SOCKET'] || env['DOCKER_CONTEXT'] || env['DOCKER_HOST']);
}

/** The file in which Flotilla keeps something of its own beside Docker's contexts. */
export function ownFileOf(
  env: Env,
  part: 'includes' | 'links' | 'managers' | 'tokens',
  key: string,
): string {
  return `${dirname(dockerConfigPath(env))}/flotilla/${part}/${sha256Hex(key)}.json`;
}

export const defaultContext = 'default';

/** The context that the variables or Docker's configuration select. DOCKER_HOST belongs to the default one. */
export function currentContextName(env: Env): string {
  if ((env['DOCKER_CONTEXT'] ?? '') !== '') return env['DOCKER_CONTEXT'] ?? '';
  return (env['DOCKER_HOST'] ?? '') === ''
    ? (readDockerConfig(env).currentContext ?? defaultContext)
    : defaultContext;
}

/**
 * The address of the daemon, and what has selected it; null for that of this machine. A local socket belongs to
 * another engine, and is ignored. Errors: CLI_CONTEXT.
 */
export function remoteOf(env: Env): Remote | null {
  if ((env['FLOTILLA_SOCKET'] ?? '') !== '') return null;
  const [named, host] = [env['DOCKER_CONTEXT'] ?? '', env['DOCKER_HOST'] ?? ''];
  const name = currentContextName(env);
  if (name === defaultContext)
    return named === '' && isRemote(host) ? { address: host, origin: 'DOCKER_HOST' } : null;
  const found = findContext(env, name);
  // NOTE: removing Docker Desktop leaves its context selected.
  if (found === null && named === '') return null;
  if (found === null) throw noSuchContext(name);
  if (isRemote(host) && host !== found.host)
    throw new AppError({
      code: 'CLI_CONTEXT',
      message: `DOCKER_HOST and DOCKER_CONTEXT (${name}) name different machines`,
      hint: 'unset one of them',
    });
  if (!isRemote(found.host)) return null;
  const [origin, caFile] = [`context ${name}`, caFileOf(env, name)];
  // Docker writes an address with TLS as tcp://, beside its CA.
  if (!/^(tcp|https):/.test(found.host) || !pathExistsSync(caFile))
    return { address: found.host, origin };
  return { address: found.host.replace(/^tcp:/, 'https:'), origin, caFile };
}

export function caFileOf(env: Env, name: string): string {
  return `${contextDir(env, 'tls', name)}/docker/ca.pem`;
}

function isRemote(host: string): boolean {
  return host !== '' && !host.startsWith('unix://');
}

function storeDir(env: Env, part: 'meta' | 'tls'): string {
  return `${dirname(dockerConfigPath(env))}/contexts/${part}`;
}

export function contextDir(env: Env, part: 'meta' | 'tls', name: string): string {
  return `${storeDir(env, part)}/${sha256Hex(name)}`;
}

export function findContext(env: Env, name: string): StoredContext | null {
  return readContext(contextDir(env, 'meta', name));
}

function readContext(dir: string): StoredContext | null {
  const meta = readJson(`${dir}/meta.json`);
  const name = isRecord(meta) ? textIn(meta, 'Name') : '';
  if (!isRecord(meta) || name === '') return null;
  return {
    name,
    host: textIn(recordIn(recordIn(meta, 'Endpoints') ?? {}, 'docker') ?? {}, 'Host'),
    description: textIn(recordIn(meta, 'Metadata') ?? {}, 'Description'),
    meta,
  };
}

export function noSuchContext(name: string): AppError {
  return new AppError({
    code: 'CLI_CONTEXT',
    message: `context "${name}" does not exist`,
    hint: 'flotilla context ls',
  });
}

export function storedContexts(env: Env): StoredContext[] {
  const dir = storeDir(env, 'meta');
  const stored = listDirSync(dir).flatMap((one) => readContext(`${dir}/${one}`) ?? []);
  return stored.toSorted((a, b) => compareText(a.name, b.name));
}

/** The names of the contexts for other machines. */
export function remoteContextNames(env: Env): string[] {
  return storedContexts(env).flatMap((one) => (isRemote(one.host) ? one.name : []));
}
