import { isWithin } from '../../base/absolute-path.ts';
import { isAppError } from '../../base/app-error.ts';
import { cleanPath } from '../../base/clean-path.ts';
import { isEqual, pick } from '../../base/record.ts';
import { fileKeysOf, volumeKeysOf } from '../../cluster/decide/stack-refs.ts';
import { isLimited } from '../../model/access/user.ts';
import type { Manifest } from '../../model/backups/manifest.ts';
import { recipeOf } from '../../model/backups/recipes/recipes.ts';
import { databaseNamed, databaseWithDir, isDataDir } from '../../model/data/databases.ts';
import type { Deployment } from '../../model/deployment.ts';
import {
  configKeysOf,
  hostsOf,
  routesOf,
  secretKeysOf,
  withExposedPorts,
} from '../../model/ingress/routes.ts';
import type { Extensions, Service } from '../../model/project.ts';
import { type OverrideChange, overrideRecords } from '../../model/revisions/override.ts';
import { hasOverride } from '../../model/revisions/settings.ts';
import type { RestoredSettings, RestoreJob } from '../../model/source-jobs.ts';
import { standbyKey } from '../../model/standby/policy.ts';
import type { Caller } from '../caller.ts';
import { warn } from '../data-steps/backup-steps.ts';
import type { Command } from '../data-steps/command.ts';
import { runJobAs } from '../projects/sources.ts';
import { chosenVariables, settingsOf } from './passwords.ts';
import { databaseOf } from '../../model/data/database-server.ts';

/** `overrideChange`: gives the added databases the version and the volume of the backup. */
export type FittedBackup = {
  readonly backup: Manifest;
  readonly overrideChange?: OverrideChange | undefined;
};

/**
 * Fits a backup and the present settings of its application to each other, so that the next deployment doesn't undo the
 * restore. `present`: what is deployed.
 */
export async function fitToSettings(
  command: Command,
  backup: Manifest,
  { caller, present }: { readonly caller: Caller; readonly present: Deployment | undefined },
): Promise<FittedBackup> {
  const { project, loadedFrom } = backup.deployment;
  const override = command.context.queries.record(overrideRecords, project.name)?.value.text ?? '';
  const passwords = laterPasswords(command, backup);
  const isOverrideSame =
    override === '' || (loadedFrom !== undefined && hasOverride(loadedFrom, override));
  if (isOverrideSame && Object.keys(passwords).length === 0) return { backup };
  const saved = { ...backup.deployment, files: {} };
  const found = await read(
    command,
    {
      kind: 'restore',
      projectName: project.name,
      saved,
      passwords,
      override,
      isDeployed: present !== undefined,
    },
    caller,
  );
  if (found === null) return { backup };
  const next = found.reloaded === undefined ? backup : withPasswords(backup, found.reloaded, passwords);
  const later = present ?? { ...saved, ...found.merged };
  const deployment = withStandbys(withDomains(withMounts(next, later, found), later, found), later);
  // Only an admin may store an override file.
  const isChanged = found.override !== override && !isLimited(caller.user);
  return {
    backup: { ...next, deployment },
    overrideChange: isChanged ? { text: found.override, replaces: override } : undefined,
  };
}

/** null: the files can't be loaded, which must not prevent a restore. */
async function read(
  command: Command,
  job: RestoreJob,
  caller: Caller,
): Promise<RestoredSettings | null> {
  try {
    for await (const found of runJobAs(command.context, job, caller)) return found;
  } catch (error) {
    if (!isAppError(error) || caller.signal.aborted) throw error;
    warn(command, `the backup is restored with its own passwords and domains: ${error.message}`);
  }
  return null;
}

/** Returns the stored variables that were passwords of a dumped database, and have another value now. */
function laterPasswords({ context }: Command, { deployment, parts }: Manifest): Record<string, string> {
  const former = parts.flatMap(({ dump }) => {
    const accounts = databaseNamed((dump && recipeOf(dump)) ?? '')?.login?.accounts ?? [];
    const settings = settingsOf(deployment, dump?.service ?? '');
    return accounts
      .flatMap((one) => one.passwords)
      .flatMap((name) => [settings[name], settings[`${name}_FILE`]]);
  });
  // A database that comes back as files keeps its former password.
  const { name: projectName, services } = deployment.project;
  const ofFiles = Object.entries(services).flatMap(([name, spec]) => {
    const { isServer = false, login } = databaseOf({ projectName, spec }) ?? {};
    const isDumped = parts.some((one) => one.dump?.service === name);
    return isServer && login !== undefined && !isDumped
      ? Object.values(settingsOf(deployment, name))
      : [];
  });
  const present = chosenVariables(context.queries, deployment.project.name);
  return Object.fromEntries(
    Object.entries(deployment.loadedFrom?.stored ?? {}).flatMap(([name, value]) => {
      const later = present[name]?.value || value;
      const forms = [value, Buffer.from(value).toString('base64')];
      const isPassword =
        forms.some((one) => former.includes(one)) && !forms.some((one) => ofFiles.includes(one));
      return isPassword && later !== value ? [[name, later]] : [];
    }),
  );
}

/** Takes the keys that can hold a password from the files, as they were loaded again. Paths and images stay. */
function withPasswords(
  backup: Manifest,
  reloaded: NonNullable<RestoredSettings['reloaded']>,
  passwords: Readonly<Record<string, string>>,
): Manifest {
  const { deployment, variables } = backup;
  const { loadedFrom, secretData, configData } = deployment;
  const hasPassword = ([, value]: [string, unknown]): boolean =>
    Object.values(passwords).some((one) =>
      JSON.stringify(value ?? null).includes(JSON.stringify(one).slice(1, -1)),
    );
  const withThem = (all: object): object => Object.fromEntries(Object.entries(all).filter(hasPassword));
  const changed = withServices(deployment, (spec, name) => {
    const {
      environment = {},
      command,
      entrypoint,
      healthcheck,
    } = reloaded.project.services[name] ?? spec;
    return {
      ...spec,
      ...withThem({ command, entrypoint, healthcheck }),
      ...(spec.environment && { environment: { ...spec.environment, ...withThem(environment) } }),
    };
  });
  const production = Object.entries(variables['production'] ?? {}).filter(
    ([name]) => !Object.hasOwn(passwords, name),
  );
  return {
    ...backup,
    deployment: {
      ...changed,
      secretData: { ...secretData, ...reloaded.secretData },
      configData: { ...configData, ...reloaded.configData },
      ...(loadedFrom && {
        loadedFrom: { ...loadedFrom, stored: { ...loadedFrom.stored, ...passwords } },
      }),
    },
    variables: { ...variables, production: Object.fromEntries(production) },
  };
}

/** Adds the override file's later mounts, with their volumes and files. It skips those that would hide saved data. */
function withMounts(
  { deployment: saved, parts }: Manifest,
  present: Deployment,
  { mountEnds }: RestoredSettings,
): Deployment {
  const added: Service[] = [];
  const next = withServices(saved, (spec, name) => {
    const ends = new Map(mountEnds).get(name)?.map(cleanPath) ?? [];
    const database = databaseOf({ projectName: saved.project.name, spec });
    const isTaken = (path: string): boolean =>
      (spec.volumes ?? []).some(({ target = '', read_only: isReadOnly }) =>
        isReadOnly === true ? cleanPath(target) === path : isWithin(cleanPath(target), path),
      ) ||
      parts.some(
        (one) => one.kind === 'anonymous' && one.owner?.serviceName === name && isWithin(one.name, path),
      ) ||
      // Another version or kind of database has its files in another directory.
      (database?.isServer === true &&
        (isDataDir(database, path) || databaseWithDir(path) !== undefined));
    const volumes = (present.project.services[name]?.volumes ?? []).filter(
      ({ target = '' }) => ends.includes(cleanPath(target)) && !isTaken(cleanPath(target)),
    );
    added.push({ ...spec, volumes });
    return volumes.length === 0 ? spec : { ...spec, volumes: [...(spec.volumes ?? []), ...volumes] };
  });
  const volumes = {
    ...pick(present.project.volumes, added.flatMap(volumeKeysOf)),
    ...saved.project.volumes,
  };
  const files = { ...pick(present.files, added.flatMap(fileKeysOf)), ...saved.files };
  return { ...next, files, project: { ...next.project, volumes } };
}

/** Adds the present routes of these hosts that the backup lacks, with the certificates and pages that they name. */
function withDomains(
  saved: Deployment,
  present: Deployment,
  { hosts, followingRoutes }: RestoredSettings,
): Deployment {
  const known = Object.values(saved.project.services).flatMap(routesOf).flatMap(hostsOf);
  const itemsOf = (spec: Service | undefined): unknown[] => [spec?.['x-ingress'] ?? []].flat();
  const next = withServices(saved, (spec, name) => {
    const later = itemsOf(present.project.services[name]).filter((item) =>
      routesOf({ ...spec, 'x-ingress': [item] }).some(
        (route) => hosts.includes(route.host) && hostsOf(route).every((host) => !known.includes(host)),
      ),
    );
    return later.length === 0 ? spec : { ...spec, 'x-ingress': [...itemsOf(spec), ...later] };
  });
  const { secretData, configData } = next;
  const project = withExposedPorts(
    next.project,
    followingRoutes.filter((address) => !known.includes(address)),
  );
  const secretKeys = Object.values(project.services).flatMap(secretKeysOf);
  const configKeys = Object.values(project.services).flatMap(configKeysOf);
  return {
    ...next,
    project: {
      ...project,
      secrets: { ...pick(present.project.secrets, secretKeys), ...project.secrets },
      configs: { ...pick(present.project.configs, configKeys), ...project.configs },
    },
    secretData: { ...pick(present.secretData, secretKeys), ...secretData },
    configData: { ...pick(present.configData, configKeys), ...configData },
  };
}

/** Keeps the standby copies that volumes, and the paths of services, have got since the backup. */
function withStandbys(saved: Deployment, { project: present }: Deployment): Deployment {
  const withPolicy = <Holder extends Extensions>(one: Holder, now: Holder | undefined): Holder =>
    now?.[standbyKey] === undefined ? one : { ...one, [standbyKey]: now[standbyKey] };
  const next = withServices(saved, (spec, name) => withPolicy(spec, present.services[name]));
  const { project } = next;
  if (project.volumes === undefined) return next;
  const volumes = Object.entries(project.volumes).map(
    ([key, one]) => [key, withPolicy(one, present.volumes?.[key])] as const,
  );
  return { ...next, project: { ...project, volumes: Object.fromEntries(volumes) } };
}

/** Changes the services of a deployment. A changed one loses the hash of its former definition. */
function withServices(
  deployment: Deployment,
  change: (spec: Service, name: string) => Service,
): Deployment {
  const { project, serviceHashes } = deployment;
  const services = Object.fromEntries(
    Object.entries(project.services).map(([name, one]) => [name, change(one, name)]),
  );
  const hashes = Object.entries(serviceHashes).filter(([name]) =>
    isEqual(services[name], project.services[name]),
  );
  return { ...deployment, project: { ...project, services }, serviceHashes: Object.fromEntries(hashes) };
}
