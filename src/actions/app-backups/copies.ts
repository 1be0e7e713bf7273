import { isWithin } from '../../base/absolute-path.ts';
import { AppError } from '../../base/app-error.ts';
import { writtenBy } from '../../model/backups/data-alone.ts';
import type { Manifest } from '../../model/backups/manifest.ts';
import { asideSuffix, copyRecords, looksLikeCopy } from '../../model/backups/records.ts';
import { usedKeys } from '../../model/confine/needs.ts';
import { isOldCopy } from '../../model/data/data-hold.ts';
import type { Deployment } from '../../model/deployment.ts';
import { variableSets } from '../../model/revisions/variables.ts';
import type { ManagerContext } from '../context.ts';
import { presentRevisionOf } from '../projects/sources.ts';
import { variablesOf } from '../revisions/variables.ts';
import type { Command } from '../data-steps/command.ts';
import { warn } from '../data-steps/backup-steps.ts';

/** Whether an application is deployed from a definition of its own, and is no mere copy. */
export function isOwnApplication({ queries }: ManagerContext, name: string): boolean {
  if (queries.services(name).length === 0) return false;
  const revision = presentRevisionOf(queries, name);
  // A copy of version 0.3.0 has no record.
  return queries.record(copyRecords, name) === null
    ? !looksLikeCopy(revision ?? {})
    : (revision?.configFiles ?? []).length > 0;
}

/** An application that is down still has its volumes, so it must not become a copy. Errors: CLUSTER_BACKUP_REFUSED. */
export function requireFreeName(command: Command, copy: Manifest, from: string): void {
  const { queries } = command.context;
  const { name: project } = copy.deployment.project;
  const record = queries.record(copyRecords, project)?.value;
  if (queries.services(project).length > 0 || (record !== undefined && record.hasOwnFile !== true))
    return;
  const volumes = queries
    .all('volume')
    .filter((one) => one.projectName === project && one.desired === 'present' && !isOldCopy(one));
  // After `compose rm`, the project is still there.
  const left = queries.get('project', project);
  const hasVolumes = volumes.some((one) => (left === null ? one.isOfOriginal : !looksLikeCopy(left)));
  const hasVariables = variableSets.some(
    (set) => Object.keys(variablesOf(queries, { project, set })).length > 0,
  );
  const [own, saved] = [variablesOf(queries, { project }), copy.variables['production'] ?? {}];
  const names = Object.keys({ ...own, ...saved });
  // A removed copy leaves the variables of its original.
  const isLeftover = names.length > 0 && names.every((name) => own[name]?.value === saved[name]?.value);
  const forDataAlone =
    `to give it only the data, first run \`flotilla compose -p ${project} create\` in the directory of its ` +
    'compose file';
  if (hasVolumes)
    throw new AppError({
      code: 'CLUSTER_BACKUP_REFUSED',
      message: `${project} is not deployed, but has volumes of its own, so it must not get the keys of ${from}`,
      hint: `${forDataAlone}; to make a copy, choose a new name with -p, or remove its volumes`,
    });
  // Other values may be those of a copy too, because the original may have changed its variables since.
  if (hasVariables && !isLeftover)
    warn(
      command,
      `${project} has stored variables. It now becomes a copy, and runs with the passwords and keys of ${from} ` +
        `(${forDataAlone})`,
    );
  // After a `down` with version 0.3.0, nothing tells whether the application was a copy.
  if (volumes.length > 0)
    warn(
      command,
      `${project} has volumes from an earlier version. It becomes a copy, with the keys of ${from}`,
    );
}

/** Only the removal of a copy ends its isolation. */
export function isIsolatedCopy(context: ManagerContext, name: string): boolean {
  return (
    context.queries.record(copyRecords, name)?.value.isIsolated === true && !isRemoved(context, name)
  );
}

/** Those of these volumes and paths that have data of the application `from`. */
export function dataOf(
  { queries }: ManagerContext,
  from: string,
  { volumes, paths }: ReturnType<typeof writtenBy>,
): string[] {
  const ids = queries.services(from).flatMap(({ refs }) => Object.values(refs.volumes));
  const own = queries
    .all('volume')
    .flatMap(({ id, name, projectName }) => (projectName === from || ids.includes(id) ? name : []));
  const written = writtenBy({
    name: from,
    services: Object.fromEntries(queries.services(from).map((one) => [one.name, one.spec])),
  });
  return [
    ...volumes.filter((one) => own.includes(one)),
    ...paths.filter(
      (one) =>
        !one.endsWith('.sock') &&
        written.paths.some((other) => isWithin(one, other) || isWithin(other, one)),
    ),
  ];
}

/** The original's compose file must not connect a copy to the original. Errors: CLUSTER_BACKUP_REFUSED. */
export async function keepCopyApart(
  context: ManagerContext,
  { project, configFiles, run }: Deployment,
  isDryRun: boolean,
): Promise<void> {
  const { queries } = context;
  const { name } = project;
  const { from = '', isIsolated = false } = queries.record(copyRecords, name)?.value ?? {};
  if (isRemoved(context, name)) return isDryRun ? undefined : forgetRemovedCopy(context, name);
  const networks = queries
    .services(from)
    .flatMap(({ refs }) => Object.values(refs.networks))
    .flatMap((id) => queries.get('network', id) ?? []);
  const shared = [
    ...dataOf(context, from, writtenBy(project)),
    ...networks.flatMap((one) =>
      (isIsolated || one.projectName === from) &&
      Object.values(project.networks ?? {}).some((other) => other.name === one.name)
        ? `network ${one.name}`
        : [],
    ),
    ...Object.values(project.services).flatMap(({ network_mode: mode = '' }) =>
      isIsolated && /^(?:host|bridge|container:)/.test(mode) ? `network ${mode}` : [],
    ),
  ];
  if (shared.length > 0)
    throw new AppError({
      code: 'CLUSTER_BACKUP_REFUSED',
      message:
        `${name} is a restored copy of ${from}, and must not use what ${from} uses: ` +
        [...new Set(shared)].join(', '),
      hint: "run the command in a directory without a compose file, so that it uses the copy's own definition",
    });
  if (isIsolated) refuseOpenNetworks(context, project);
  if (!isDryRun && run === undefined && configFiles.length > 0)
    await context.records.edit((table) => {
      const record = table.get(copyRecords, name);
      if (record !== null) table.put(copyRecords, name, { ...record, hasOwnFile: true });
    });
}

/** The copy's own networks are made internal, but those of others stay as they are. */
function refuseOpenNetworks({ queries }: ManagerContext, project: Deployment['project']): void {
  for (const key of usedKeys(project).networks) {
    const { name = key, external = false } = project.networks?.[key] ?? {};
    const known = queries.all('network').find((one) => one.name === name);
    const isOfOthers = external || (known !== undefined && known.projectName !== project.name);
    if (isOfOthers && name !== 'none' && known?.isInternal !== true)
      throw new AppError({
        code: 'CLUSTER_BACKUP_REFUSED',
        message: `${project.name} is an isolated copy, and network ${name} allows outgoing traffic`,
        hint: 'use a network of the copy, or an internal one',
      });
  }
}

/**
 * A shell follows its directory when a restore renames that. Only under a name of the user's choice is a deployment
 * of the former files meant. Errors: CLUSTER_BACKUP_REFUSED.
 */
export function refuseFormerDirectory(
  { queries }: ManagerContext,
  { project: { name }, workingDir }: Deployment,
): void {
  const [, suffix = ''] = asideSuffix.exec(workingDir) ?? [];
  const restored = workingDir.replace(asideSuffix, '');
  const deployed = queries.get('project', name)?.workingDir;
  if (deployed === undefined ? name.endsWith(suffix) : deployed === restored)
    throw new AppError({
      code: 'CLUSTER_BACKUP_REFUSED',
      message: `${workingDir} has the files from before a restore`,
      hint: `enter ${restored} again; or, to run the former files, choose a new name with -p`,
    });
}

/** The next application with the name of a removed copy is no copy. */
export async function forgetRemovedCopy(context: ManagerContext, name: string): Promise<void> {
  if (context.queries.record(copyRecords, name) !== null && isRemoved(context, name))
    await context.records.edit((table) => table.remove(copyRecords, name));
}

function isRemoved({ queries }: ManagerContext, name: string): boolean {
  return (
    queries.services(name).length === 0 && !queries.all('volume').some((one) => one.projectName === name)
  );
}
