import { isWithin } from '../../base/absolute-path.ts';
import { nullIfRefused } from '../../base/app-error.ts';
import { isLimited } from '../../model/access/user.ts';
import { partIn } from '../../model/backups/data-alone.ts';
import type { Manifest, Part } from '../../model/backups/manifest.ts';
import { partText } from '../../model/backups/manifest.ts';
import { withoutReadOnlyParts, withReadOnlyParts } from '../../model/backups/read-only-parts.ts';
import { upkeepRecords } from '../../model/backups/records.ts';
import { underName } from '../../model/backups/rehearsal.ts';
import { ownPathOf } from '../../model/confine/own-paths.ts';
import { withOneDataMount } from '../../model/data/added-database.ts';
import { pathOf, pathsOf, projectDirOf } from '../../model/data/mount-kinds.ts';
import {
  chooseSnapshot,
  factOf,
  isRelated,
  manifestTag,
  partialTag,
  snapshotText,
} from '../../model/data/snapshots.ts';
import type { Service } from '../../model/project.ts';
import { overridePath } from '../../model/revisions/override.ts';
import { backupRecords } from '../../model/schedules/schedules.ts';
import { listSnapshots } from '../../os/programs/restic.ts';
import type { Caller } from '../caller.ts';
import { confined } from '../projects/deployment/accept.ts';
import { presentRevisionOf } from '../projects/sources.ts';
import type { Command } from '../data-steps/command.ts';
import { backupFailure } from '../data-steps/container-command.ts';
import { warnOfLoss } from '../data-steps/loss-warning.ts';
import { variablesOf } from '../revisions/variables.ts';
import { dataOf, requireFreeName } from './copies.ts';
import { warnOfPasswords, withRecipeLoads } from './passwords.ts';
import { confineCopy, confineData } from './permits.ts';
import { type Archive, isManifest, readManifest } from './repository.ts';
import { warn } from '../data-steps/backup-steps.ts';
import { applicationData } from '../../cluster/decide/locations/application-data.ts';
import { type FittedBackup, fitToSettings } from './present-settings.ts';

/** In a recovery: stores the newer settings, and returns the backup without those that must not come back. */
export type Recovering = { readonly settle?: (saved: Manifest, savedMs: number) => Promise<Manifest> };

type Wanted = Recovering & {
  readonly project: string;
  readonly from: string;
  readonly snapshot?: string | undefined;
  readonly isDataOnly?: boolean;
  readonly isIsolated?: boolean | undefined;
  readonly isRehearsal?: boolean | undefined;
  readonly caller: Caller;
};

/** The backup to restore, as it is to be deployed. Errors: ENGINE_VOLUME_BACKUP, DAEMON_NOT_PERMITTED. */
export async function chooseBackup(
  command: Command,
  archive: Archive,
  { project, from, snapshot: id, caller, isDataOnly = false, isIsolated, isRehearsal, settle }: Wanted,
): Promise<FittedBackup & { readonly text: string; readonly savedMs: number }> {
  const all = await archive.list();
  const manifests = all.filter(isManifest);
  const nowMs = command.context.clock.nowMs();
  const wanted = { id, installation: archive.installation, nowMs };
  const last = chooseSnapshot(manifests, wanted);
  // A complete backup of another installation must not take the place of a partial one of this installation.
  const complete = manifests.filter(
    (one) =>
      !one.tags.includes(partialTag) && isRelated(one, factOf(last?.snapshot ?? one, 'installation')),
  );
  const found =
    last?.snapshot.tags.includes(partialTag) === true
      ? (chooseSnapshot(complete, wanted) ?? last)
      : last;
  if (last !== null && found !== last)
    warn(
      command,
      `backup ${snapshotText(last.snapshot)} is newer, but partial ` +
        `(to restore that one: --snapshot ${last.snapshot.id.slice(0, 8)})`,
    );
  const hint = `flotilla backup snapshots -p ${from}`;
  if (found === null)
    throw backupFailure(
      `the repository has no backup ${id === undefined ? '' : `${id} `}of ${from}`,
      manifests.length > 0 || isLimited(caller.user) ? hint : await namesHint(archive),
    );
  const text = snapshotText(found.snapshot);
  for (const one of found.warnings) warn(command, one);
  if (id === undefined) warnOfLoss(command, { kind: 'application', name: from });
  warnOfDamage(command, archive);
  const savedMs = Date.parse(found.snapshot.time);
  const read = withOneDatabaseMount(await readManifest(archive, found.snapshot));
  const whole = (await settle?.(read, savedMs)) ?? read;
  // Read-only paths belong to the revision. A deployer gets its copies of them, which need no permit.
  const saved =
    isDataOnly || isLimited(caller.user) ? withoutReadOnlyParts(whole) : withReadOnlyParts(whole);
  for (const one of saved.missing ?? []) warn(command, `the backup is partial: it lacks ${one}`);
  // NOTE: only snapshots of this application are read, whatever the manifest says.
  const own = all.filter(
    (one) => factOf(one, 'set') === saved.id || factOf(one, 'digest') !== undefined,
  );
  const needed = [...saved.parts, ...Object.values(saved.images), { snapshot: saved.contents }].flatMap(
    (one) => one.snapshot ?? [],
  );
  const missing = needed.find((one) => !own.some((other) => other.id.startsWith(one)));
  if (missing !== undefined || saved.deployment.project.name !== from)
    throw backupFailure(
      `backup ${text} is damaged: its snapshot ${missing ?? ''} is missing`,
      `choose another one: ${hint}`,
    );
  const copy =
    isDataOnly || project === from ? null : underName(saved, project, { isIsolated, isRehearsal });
  const isInPlace = copy === null && !isDataOnly;
  const deployed = isInPlace ? presentOf(command, project) : null;
  // The revision of an older store has nothing that came after the backup.
  const isOlder = (presentRevisionOf(command.context.queries, project)?.createdMs ?? 0) < savedMs;
  const present = settle !== undefined && isOlder ? null : deployed;
  const { backup: given, overrideChange }: FittedBackup = isInPlace
    ? await fitToSettings(command, inPlace(command, saved), { caller, present: present?.deployment })
    : { backup: copy?.backup ?? dataAlone(command, saved, project) };
  const taken = copy?.backup.parts.find((one) => isOfOther(command, one, project));
  if (taken !== undefined)
    throw backupFailure(`volume ${taken.name} belongs to another application`, 'choose another name');
  if (project !== from) await confineCopy(command, saved, { project, user: caller.user });
  const accepted = await confined(command.context, given.deployment, caller);
  const backup = inDirectoryOf(given, accepted);
  if (accepted.isConfined === true) confineData(command, backup);
  // NOTE: only after the checks above, because these tell whether two passwords are equal.
  if (isDataOnly) warnOfPasswords(command, saved, backup, { parts: backup.parts });
  else if (project === from)
    warnOfPasswords(command, given, present ?? given, {
      replaced: replacedValues(command, saved),
    });
  if (copy !== null) {
    requireFreeName(command, backup, from);
    warnOfCopy(command, copy.dropped, { project, from, isIsolated });
  }
  const parts = withRecipeLoads(backup, { saved, isDataOnly });
  return { backup: { ...backup, parts }, overrideChange, text, savedMs };
}

/** In a backup of 0.7.0, an added database may have a second data mount, which would make the restore fail. */
function withOneDatabaseMount(backup: Manifest): Manifest {
  const { deployment } = backup;
  if (deployment.loadedFrom?.files[overridePath] === undefined) return backup;
  return { ...backup, deployment: { ...deployment, project: withOneDataMount(deployment.project) } };
}

function warnOfDamage(command: Command, { variables }: Archive): void {
  const { queries } = command.context;
  for (const { key, value } of queries.records(backupRecords)) {
    const { source } = value.plan;
    const damage = queries.record(upkeepRecords, key)?.value.readBack?.damage;
    const place = source.kind === 'store' ? null : source.repository['RESTIC_REPOSITORY'];
    if (damage !== undefined && place === variables['RESTIC_REPOSITORY'])
      return warn(
        command,
        `the repository is damaged, so the restore may fail (see flotilla status): ${damage}`,
      );
  }
}

/** An application's own directory may be another one on this cluster. Its paths then move with the deployment. */
function inDirectoryOf(backup: Manifest, deployment: Manifest['deployment']): Manifest {
  const from = projectDirOf(backup.deployment);
  const to = projectDirOf(deployment);
  if (deployment.workingDir === backup.deployment.workingDir) return backup;
  const mounted = Object.values(deployment.project.services).flatMap(pathsOf);
  const hasMoved = ({ kind, name }: Part): boolean =>
    kind === 'path' && isWithin(from, name) && !mounted.includes(name);
  const parts = backup.parts.map((one) =>
    hasMoved(one) ? { ...one, name: ownPathOf(one.name, from, to) } : one,
  );
  return { ...backup, deployment, parts };
}

/** null: the application is not deployed, or is one that no backup can have. */
function presentOf({ context }: Command, project: string): Pick<Manifest, 'deployment'> | null {
  try {
    return applicationData(context.queries.view(), project);
  } catch (error) {
    return nullIfRefused(error);
  }
}

/** The generated passwords that give way to those of the backup. */
function replacedValues({ context }: Command, { deployment, variables }: Manifest): string[] {
  return Object.entries(variablesOf(context.queries, { project: deployment.project.name })).flatMap(
    ([name, { value, isGenerated }]) =>
      isGenerated === true && Object.hasOwn(variables['production'] ?? {}, name) ? value : [],
  );
}

async function namesHint({ repository }: Archive): Promise<string> {
  const all = await listSnapshots(repository, manifestTag);
  const names = [...new Set(all.flatMap((one) => factOf(one, 'application') ?? []))].sort();
  return names.length === 0
    ? 'it has no backup of any application; for a backup of a single volume, use flotilla volume restore'
    : `it has backups of ${names.join(', ')}; choose one with -p, or with --from to restore it under another name`;
}

function warnOfCopy(
  command: Command,
  dropped: readonly string[],
  { project, from, isIsolated }: Pick<Wanted, 'project' | 'from' | 'isIsolated'>,
): void {
  if (dropped.length > 0)
    warn(command, `${project} is a copy, so these settings are left out: ${dropped.join(', ')}`);
  if (isIsolated !== true && command.context.queries.services(from).length > 0)
    warn(
      command,
      `${project} can't reach the ports of any node, but can reach the internet (to prevent that: --isolated)`,
    );
}

/** The saved data with the revision that is deployed. */
function dataAlone(command: Command, saved: Manifest, project: string): Manifest {
  const { context } = command;
  const original = saved.deployment.project;
  if (context.queries.services(project).length === 0)
    throw backupFailure(
      `${project} is not deployed, so its data has no place`,
      `in the directory of its compose file, first run: flotilla compose -p ${project} create`,
    );
  const { deployment } = applicationData(context.queries.view(), project);
  const parts = saved.parts.flatMap((one) => {
    const part = partIn(deployment.project, one, original);
    const names = [part?.name ?? ''];
    const places = { volumes: names, paths: one.kind === 'path' ? names : [] };
    const isShared = project !== original.name && dataOf(context, original.name, places).length > 0;
    if (part !== null && !isShared && !isOfOther(command, part, project)) return part;
    warn(command, `${partText(one)} is not restored, because ${project} has no place of its own for it`);
    return [];
  });
  if (parts.length === 0)
    throw backupFailure(
      `the backup has no data for ${project}`,
      'to make a copy, choose a new name with -p',
    );
  return {
    ...saved,
    deployment,
    parts,
    images: {},
    variables: {},
    external: { secret: [], config: [] },
  };
}

function inPlace(command: Command, saved: Manifest): Manifest {
  const { project } = saved.deployment;
  const others = saved.parts.filter((one) => isOfOther(command, one, project.name));
  for (const one of others)
    warn(command, `${partText(one)} is not restored, because it belongs to another application`);
  // A path only gets its files after the deployment.
  const isRestored = (path: string | null): boolean =>
    path !== null && saved.parts.some((one) => one.kind === 'path' && isWithin(one.name, path));
  const creating = ({ volumes, ...service }: Service): Service => ({
    ...service,
    ...(volumes && {
      volumes: volumes.map((one) =>
        isRestored(pathOf(one)) ? { ...one, bind: { ...one.bind, create_host_path: true } } : one,
      ),
    }),
  });
  const services = Object.fromEntries(
    Object.entries(project.services).map(([name, one]) => [name, creating(one)]),
  );
  return {
    ...saved,
    deployment: { ...saved.deployment, project: { ...project, services } },
    parts: saved.parts.filter((one) => !others.includes(one)),
  };
}

function isOfOther({ context }: Command, { kind, name }: Part, project: string): boolean {
  return (
    kind === 'volume' &&
    context.queries
      .all('volume')
      .some((one) => one.name === name && (one.projectName ?? project) !== project)
  );
}
