import type { DatabaseImage } from '../../api/needs.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { badRequest } from '../../base/bad-request.ts';
import { cleanPath } from '../../base/clean-path.ts';
import type { Manifest } from '../../model/backups/manifest.ts';
import * as scripts from '../../model/backups/recipes/postgres-upgrade.ts';
import { loadCommandOf, storedRecipe } from '../../model/backups/recipes/recipes.ts';
import { maintenances } from '../../model/ingress/maintenance.ts';
import { type OverrideChange, overridePath } from '../../model/revisions/override.ts';
import { hasOverride } from '../../model/revisions/settings.ts';
import { changeRecord } from '../app-backups/restore-record.ts';
import { relay, restoreFrom, type Restoring } from '../app-backups/restore.ts';
import type { Caller } from '../caller.ts';
import { ask } from '../data-steps/backup-steps.ts';
import { type Command, never } from '../data-steps/command.ts';
import { backupFailure } from '../data-steps/container-command.ts';
import { whenSwitched } from '../ingress/maintenance.ts';
import { follow } from '../projects/follow-change.ts';
import { runJobAs } from '../projects/sources.ts';
import { overrideOf } from '../revisions/variables.ts';
import { type DeployedDatabase, emptyVolumeSource, findDatabase } from './deployed-database.ts';

type Upgrade = {
  readonly image: string;
  readonly next: DatabaseImage;
  readonly caller: Caller;
  /** Names the dump in the history. */
  readonly text: string;
};

/** The image of the new server, and where it mounts its volume. */
type Server = { readonly image: string; readonly target: string };

/** Restores PostgreSQL into another image from a dump of itself. Until the rows are compared, a failure undoes that. */
export async function upgradeThroughDump(
  command: Command,
  database: DeployedDatabase,
  { image, next, caller, text }: Upgrade,
): Promise<void> {
  const server = { image, target: mountPointFor(database, next) };
  const overrideChange = await editedOverride(command, database, { server, caller });
  const recipe = loadCommandOf(storedRecipe('postgres'), { keepsLogins: false });
  const load = scripts.closeServer + recipe + scripts.gatherStatistics;
  const source = emptyVolumeSource(command, database, {
    service: database.service.name,
    dump: '',
    load,
  });
  const backup = withServer(source.backup, database, { ...server, override: overrideChange.text });
  let formerRows = '';
  const beforeStop = async (restoring: Restoring, restartOnUndo: () => Promise<void>): Promise<void> => {
    requireUnchanged(restoring, database, overrideChange);
    await stopWriters(restoring, database);
    await restartOnUndo();
    // NOTE: not cancelled with the command, because the script has to put the server's files back.
    await readFrom({ ...restoring, signal: never }, database, scripts.closeServer);
    await dumpBesideVolume(restoring, database);
    formerRows = await readFrom(restoring, database, scripts.countRows);
  };
  const afterLoad = async (restoring: Restoring): Promise<void> => {
    const event = { kind: 'progress', id: 'Rows' } as const;
    restoring.report({ ...event, status: 'working', text: 'Comparing' });
    const rows = await readFrom(restoring, database, scripts.countRows);
    if (rows !== formerRows)
      throw backupFailure(`the new database has ${rows}, but the former one has ${formerRows}`);
    restoring.report({ ...event, status: 'done', text: 'Equal', details: rows });
    // The server stays closed until it restarts. Stop it now, so that it only opens once the upgrade is final.
    await stopServices(restoring, [database.service.name]);
  };
  await restoreFrom(
    command,
    { ...source, purpose: 'upgrade', backup, text, overrideChange, beforeStop, afterLoad },
    caller,
  );
}

/** Chooses the volume that the image declares, unless the service names a directory in its present mount. */
function mountPointFor(
  { service, mount }: DeployedDatabase,
  { environment, volumes }: DatabaseImage,
): string {
  const { target = '' } = mount;
  const dir = service.spec.environment?.['PGDATA'];
  if (dir == null)
    return volumes.map(cleanPath).find((one) => isWithin(one, environment['PGDATA'] ?? '')) ?? target;
  if (isWithin(target, cleanPath(dir))) return target;
  throw badRequest(
    `PGDATA of ${service.name} is outside its volume at ${target}`,
    'upgrade it by hand: see "Update the database" in docs/guide/databases.md',
  );
}

async function editedOverride(
  { context }: Command,
  { project, application }: DeployedDatabase,
  { server, caller }: { readonly server: Server; readonly caller: Caller },
): Promise<OverrideChange> {
  const replaces = overrideOf(context.queries, project) ?? '';
  const job = { kind: 'upgrade', projectName: project, override: replaces, ...server } as const;
  let text = '';
  for await (const edited of runJobAs(context, job, caller)) text = edited;
  const { loadedFrom } = application.deployment;
  if (loadedFrom !== undefined && hasOverride(loadedFrom, replaces)) return { text, replaces };
  throw badRequest(
    `${project} does not run with its stored override file`,
    `first run: flotilla env apply -p ${project}`,
  );
}

/** Changes the database in the running revision, and nothing else. */
function withServer(
  backup: Manifest,
  { service: { name, spec }, mount }: DeployedDatabase,
  { image, target, override }: Server & { readonly override: string },
): Manifest {
  const { deployment } = backup;
  const { project, loadedFrom } = deployment;
  const { [name]: _pin, ...images } = backup.images;
  const { [name]: _hash, ...serviceHashes } = deployment.serviceHashes;
  const volumes = (spec.volumes ?? []).map((one) => (one === mount ? { ...one, target } : one));
  const services = { ...project.services, [name]: { ...spec, image, volumes } };
  const files = { ...loadedFrom?.files, [overridePath]: Buffer.from(override).toString('base64') };
  return {
    ...backup,
    images,
    deployment: {
      ...deployment,
      project: { ...project, services },
      serviceHashes,
      ...(loadedFrom && { loadedFrom: { ...loadedFrom, files } }),
    },
  };
}

/** Refuses to undo what was deployed before the upgrade has got its lock. */
function requireUnchanged(
  command: Command,
  { project, application }: DeployedDatabase,
  { replaces }: OverrideChange,
): void {
  const { revision } = findDatabase(command, project).application;
  if (revision !== application.revision || overrideOf(command.context.queries, project) !== replaces)
    throw backupFailure(`${project} was changed while the upgrade began`, 'run the command again');
}

/** Shows the maintenance page, and stops all other services. */
async function stopWriters(restoring: Restoring, { service }: DeployedDatabase): Promise<void> {
  const { context, project, signal } = restoring;
  await context.records.edit((table) => {
    const hasClosedSite = table.get(maintenances, project) === null;
    if (hasClosedSite) table.put(maintenances, project, { allow: [] });
    changeRecord(table, restoring, () => ({ upgrade: { hasClosedSite } }));
  });
  await whenSwitched(context, project, signal);
  const services = context.queries
    .services(project)
    .filter(({ id, run, desired }) => id !== service.id && run === undefined && desired !== 'removed')
    .map((one) => one.name);
  if (services.length > 0) await stopServices(restoring, services);
}

async function stopServices(restoring: Restoring, services: readonly string[]): Promise<void> {
  const { context, project, caller } = restoring;
  const stopping = follow(context, caller, project, 'stopped', null, () =>
    context.control.stop({ projectName: project, services, stopGraceMs: null }),
  );
  await relay(restoring, stopping);
}

async function dumpBesideVolume(
  restoring: Restoring,
  { node, task, volumeName }: DeployedDatabase,
): Promise<void> {
  restoring.report({ kind: 'progress', id: `Volume ${volumeName}`, status: 'working', text: 'Dumping' });
  await ask(restoring, node, {
    kind: 'fetch-dump',
    place: { kind: 'volume', name: volumeName },
    suffix: restoring.suffix,
    container: task.containerName,
    command: scripts.dumpForUpgrade,
  });
}

async function readFrom(
  restoring: Restoring,
  { project, kind }: DeployedDatabase,
  command: string,
): Promise<string> {
  const { node, task, volumeName: name } = findDatabase(restoring, project, kind);
  const { output = '' } = await ask(restoring, node, {
    kind: 'read',
    name,
    container: task.containerName,
    command,
  });
  return output.trim();
}
