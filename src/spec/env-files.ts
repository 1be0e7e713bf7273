import type { Diagnostic } from '../base/diagnostic.ts';
import { settingsOwnerOf } from '../model/generated-keys.ts';
import type { EnvFile, Project, Service } from '../model/project.ts';
import { envFileError, parseDotenv, parseRawEnv } from './dotenv/parse.ts';
import type { DotenvResult } from './dotenv/parse.ts';
import type { Lookup } from './interpolate/template.ts';
import type { Loaded } from './input.ts';
import type { Finding } from './report.ts';
import { selectServices } from './select.ts';
import { countText, peek, textOfFile } from './session.ts';
import type { Session } from './session.ts';
import { whyUnread } from './unread-file.ts';

type Place = ReturnType<Loaded['locate']>;
/** Where an entry of a service's `env_file` or `label_file` is. */
type PlaceOf = (key: 'env_file' | 'label_file', index: number) => Place;

/**
 * Adds the values of env files and label files to the services. Values of the service take precedence over
 * files, and later files over earlier ones. `$NAME` in a file refers to the environment of the project, that
 * of the service, and earlier files. The env files of services that the command doesn't use may be missing.
 */
export function resolveEnvFiles(
  session: Session,
  project: Project,
  environment: ReadonlyMap<string, string>,
  locate: Loaded['locate'],
): Project {
  const { phases } = session;
  const used = usedServices(project, session.input.used ?? []);
  const services: { [name: string]: Service } = Object.create(null);
  for (const [name, service] of Object.entries(project.services)) {
    let next = service;
    for (const { path } of service.env_file ?? []) session.envFiles.add(path);
    const placeOf: PlaceOf = (key, index) => locate(['services', name, key, String(index)]);
    if (phases.resolveEnvironment)
      next = withEnvironment(session, next, { environment, placeOf, isUsed: Object.hasOwn(used, name) });
    next = withLabels(session, next, placeOf);
    if (phases.discardEnvFiles) {
      const { env_file: envFiles, label_file: labelFiles, ...rest } = next;
      const isDiscarded =
        (envFiles !== undefined && phases.resolveEnvironment) || labelFiles !== undefined;
      if (isDiscarded)
        next =
          phases.resolveEnvironment || envFiles === undefined ? rest : { ...rest, env_file: envFiles };
    }
    services[name] = next;
  }
  // The variables of `x-settings-of` rank above a service's env files, and below its `environment`.
  for (const [name, own] of Object.entries(services)) {
    const written = project.services[name]?.environment ?? {};
    const shared = Object.entries(services[settingsOwnerOf(own) ?? '']?.environment ?? {}).filter(
      ([key]) => !Object.hasOwn(written, key),
    );
    if (shared.length > 0)
      services[name] = { ...own, environment: { ...own.environment, ...Object.fromEntries(shared) } };
  }
  return { ...project, services };
}

function usedServices(project: Project, names: readonly string[]): Project['services'] {
  if (names.length === 0) return project.services;
  const selected = selectServices(project, ['*'], names);
  // An unknown name is the error to report, whatever files are missing.
  return 'unknown' in selected ? {} : selected.project.services;
}

function withEnvironment(
  session: Session,
  service: Service,
  {
    environment,
    placeOf,
    isUsed,
  }: {
    readonly environment: ReadonlyMap<string, string>;
    readonly placeOf: PlaceOf;
    readonly isUsed: boolean;
  },
): Service {
  const own = new Map(
    Object.entries(service.environment ?? {}).map(([key, value]) => [
      key,
      value ?? environment.get(key) ?? null,
    ]),
  );
  const values = new Map<string, string>();
  for (const [key, value] of own) if (value !== null) values.set(key, value);
  const lookup: Lookup = (name) => environment.get(name) ?? own.get(name) ?? undefined;
  for (const [index, envFile] of (service.env_file ?? []).entries()) {
    const wanted = isUsed ? envFile : { ...envFile, required: false };
    const read = readEnvFile(session, wanted, { lookup, earlier: values }, placeOf('env_file', index));
    for (const [key, value] of read ?? []) values.set(key, value);
    if (wanted.path === `${session.input.workingDir}/.env`)
      for (const [name, value] of Object.entries(session.input.storedVariables ?? {}))
        values.set(name, value);
  }
  const all = new Map<string, string | null>([...values, ...own]);
  if (all.size === 0) return service;
  const { environment: _, ...rest } = service;
  return reordered(service, { ...rest, environment: sortedMap(all) });
}

function withLabels(session: Session, service: Service, placeOf: PlaceOf): Service {
  if (service.label_file === undefined) return service;
  const values = new Map<string, string>();
  for (const [index, path] of service.label_file.entries()) {
    const read = readEnvFile(
      session,
      { path },
      { lookup: (name) => values.get(name), earlier: values },
      placeOf('label_file', index),
    );
    for (const [key, value] of read ?? []) values.set(key, value);
  }
  for (const [key, value] of Object.entries(service.labels ?? {})) values.set(key, value);
  return values.size === 0 ? service : { ...service, labels: sortedMap(values) };
}

function readEnvFile(
  session: Session,
  envFile: Pick<EnvFile, 'path' | 'format' | 'required'>,
  options: { readonly lookup: Lookup; readonly earlier: ReadonlyMap<string, string> },
  place: Place,
): DotenvResult['values'] | undefined {
  const { report } = session;
  const refuse = (code: Diagnostic['code'], message: string, hint?: string): undefined => {
    report.error({ code, message, hint, ...place });
    return undefined;
  };
  // NOTE: the canonical form omits empty strings, so the path can be missing.
  const path = envFile.path ?? '';
  if (path === '')
    return refuse(
      'SPEC_BAD_VALUE',
      'the path of an env file is empty',
      'set a path, or remove the entry',
    );
  const provided = peek(session, path);
  if (provided === undefined) return undefined;
  if (provided.kind === 'missing') {
    if (envFile.required !== false) report.error({ ...missingFile(session, path), ...place });
    return undefined;
  }
  if (provided.kind !== 'file')
    return refuse('SPEC_ENV_FILE', `the env file ${path} ${whyUnread(provided).reason}`);
  const format = envFile.format ?? '';
  if (format !== '' && format !== 'raw' && format !== '.env')
    return refuse(
      'SPEC_BAD_VALUE',
      `unknown format \`${format}\` of the env file ${path}`,
      'use `raw`, or omit `format`',
    );
  const text = textOfFile(provided.content);
  const onUnset = (variable: string, line: number): void =>
    report.warnUnset(variable, { file: path, line });
  const read =
    format === 'raw' ? parseRawEnv(text, options.lookup) : parseDotenv(text, { ...options, onUnset });
  if (!read.ok) report.error(envFileError(path, read.error));
  for (const value of read.values.values()) countText(report, value.length);
  return read.values;
}

function missingFile({ input: { workingDir, projectName } }: Session, path: string): Finding {
  const missing = {
    code: 'SPEC_FILE_NOT_FOUND',
    message: `the env file ${path} does not exist`,
  } as const;
  if (path !== `${workingDir}/.env`)
    return {
      ...missing,
      hint: 'create it, or set `required: false`',
      fact: { kind: 'env-file-missing', path },
    };
  const command = `flotilla env set ${projectName?.isExplicit === true ? projectName.name : 'APP'} --env-file FILE`;
  return {
    ...missing,
    hint: `create it, set \`required: false\`, or store its variables: ${command}`,
    fact: { kind: 'dotenv-missing', path },
  };
}

/** Keeps the order of keys if `environment` is new. */
function reordered(before: Service, after: Service): Service {
  return before.environment === undefined ? after : { ...before, ...after };
}

function sortedMap<T extends string | null>(
  values: ReadonlyMap<string, T>,
): { readonly [key: string]: T } {
  const made: { [key: string]: T } = Object.create(null);
  for (const key of [...values.keys()].sort()) {
    const value = values.get(key);
    if (value !== undefined) made[key] = value;
  }
  return made;
}
