import { nullIfRefused } from '../../base/app-error.ts';
import { withoutLogins } from '../../base/shown-url.ts';
import { applicationScheduleOf } from '../../cluster/decide/locations/rescue.ts';
import { sourceOfRevision } from '../../cluster/decide/revisions/kept-source.ts';
import { revisionsOfProject } from '../../cluster/state/view.ts';
import { appOptionRecords } from '../../model/app-options.ts';
import type { Manifest } from '../../model/backups/manifest.ts';
import { factOf, isRelated, manifestTag } from '../../model/data/snapshots.ts';
import type { Collection } from '../../model/record.ts';
import { overrideRecords } from '../../model/revisions/override.ts';
import { variableRecords, type Variables, variableSets } from '../../model/revisions/variables.ts';
import type { BackupPlan } from '../../model/schedules/schedules.ts';
import { listSnapshots } from '../../os/programs/restic.ts';
import { archiveOf } from '../app-backups/repository.ts';
import { warn } from '../data-steps/backup-steps.ts';
import type { Command } from '../data-steps/command.ts';
import { restoreVariables, variablesOf } from '../revisions/variables.ts';

// A restored store may be older than the backups of the applications, and lack what has happened in between.

type Chosen = { readonly project: string; readonly saved: Manifest; readonly savedMs: number };

/**
 * Replaces the settings that the store has not changed since the backup was made. Returns the backup without the
 * variables that were removed since.
 */
export async function storeNewerSettings(command: Command, chosen: Chosen): Promise<Manifest> {
  const { queries, records } = command.context;
  const { project, saved, savedMs } = chosen;
  const production = await records.edit((table) => {
    const replace = <Value>(of: Collection<Value>, value: Value | undefined): void => {
      if ((queries.record(of, project)?.updatedMs ?? 0) >= savedMs) return;
      if (value === undefined) table.remove(of, project);
      else table.put(of, project, value);
    };
    replace(overrideRecords, saved.override === undefined ? undefined : { text: saved.override });
    replace(appOptionRecords, saved.options);
    const older = variableSets.filter((set) => changedMsOf(command, project, set) < savedMs);
    const sets = {
      ...Object.fromEntries(older.map((set) => [set, saved.variables[set] ?? {}])),
      production: newerVariables(command, chosen),
    };
    restoreVariables(table, { project, sets, isOfDeployer: false, isWhole: true });
    return sets.production;
  });
  const all = Object.entries(saved.variables['production'] ?? {});
  const removed = all.flatMap(([name, one]) =>
    Object.hasOwn(production, name) || one.isGenerated === true ? [] : name,
  );
  if (removed.length > 0)
    warn(
      command,
      `these variables were removed after the backup: ${removed.join(', ')}. ` +
        `The restored containers of ${project} have them until the next deployment`,
    );
  return {
    ...saved,
    variables: { production: Object.fromEntries(all.filter(([name]) => !removed.includes(name))) },
  };
}

/** Chooses the newer variables of production. Those that were set or removed since `store restore` stay as they are. */
function newerVariables(command: Command, { project, saved, savedMs }: Chosen): Variables {
  const { queries } = command.context;
  const [present, ofBackup] = [variablesOf(queries, { project }), saved.variables['production'] ?? {}];
  const changedMs = changedMsOf(command, project, 'production');
  if (changedMs < savedMs) return ofBackup;
  const restoredMs = queries.all('cluster')[0]?.restore?.timeMs ?? 0;
  const last = revisionsOfProject(queries.view(), project).find((one) => one.createdMs < restoredMs);
  if (changedMs < restoredMs || (last?.createdMs ?? 0) > savedMs) return present;
  // The last revision of the restored store shows which values that store had.
  const former = new Map(Object.entries((last && sourceOfRevision(queries.view(), last)?.stored) ?? {}));
  const isChanged = ([name]: [string, unknown]): boolean => present[name]?.value !== former.get(name);
  const unchanged = Object.entries(ofBackup).filter((one) => !isChanged(one));
  return Object.fromEntries([...unchanged, ...Object.entries(present).filter(isChanged)]);
}

/** When a set of variables was last changed. Removing its last variable leaves no record, so that counts as new. */
function changedMsOf({ context: { queries } }: Command, project: string, set: string): number {
  return queries.record(variableRecords, `${project}/${set}`)?.updatedMs ?? Infinity;
}

/** Names the applications that have backups in the repositories of these schedules, but no schedule in the store. */
export async function warnOfOtherBackups(
  command: Command,
  schedules: readonly { readonly plan: BackupPlan }[],
): Promise<void> {
  const all = schedules.flatMap(({ plan: { source } }) =>
    source.kind === 'store' ? [] : [source.repository],
  );
  for (const [place = '', given] of new Map(all.map((one) => [one['RESTIC_REPOSITORY'], one]))) {
    const list = async (): Promise<string[]> => {
      const { repository, installation } = archiveOf(command, { project: '', given, user: undefined });
      const own = (await listSnapshots(repository, manifestTag)).filter((one) =>
        isRelated(one, installation),
      );
      return own.flatMap((one) => factOf(one, 'application') ?? []);
    };
    for (const name of new Set(await list().catch(nullIfRefused)))
      if (applicationScheduleOf(command.context.queries.view(), name) === undefined)
        warn(
          command,
          `${name} has backups, but no schedule in the restored store, so it is not restored ` +
            `(to restore it: flotilla backup restore -p ${name} --repo ${withoutLogins(place)})`,
        );
  }
}
