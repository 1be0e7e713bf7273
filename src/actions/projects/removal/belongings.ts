import type { Belonging } from '../../../api/projects.ts';
import { isWithin } from '../../../base/absolute-path.ts';
import { AppError } from '../../../base/app-error.ts';
import type { Queries } from '../../../manager/queries.ts';
import { appOptionRecords } from '../../../model/app-options.ts';
import { keptPathRecords } from '../../../model/backups/records.ts';
import { copyLabels, isOldCopy, keptUntilMs } from '../../../model/data/data-hold.ts';
import { runRecords } from '../../../model/git.ts';
import { maintenances } from '../../../model/ingress/maintenance.ts';
import { routesOf } from '../../../model/ingress/routes.ts';
import type { Collection } from '../../../model/record.ts';
import { removalRecords } from '../../../model/removed-applications.ts';
import { overrideRecords } from '../../../model/revisions/override.ts';
import { variableRecords, type VariableSet } from '../../../model/revisions/variables.ts';
import { backupRecords } from '../../../model/schedules/schedules.ts';
import { permitRecords } from '../../confine/holdings.ts';
import type { ManagerContext } from '../../context.ts';
import { previewsOf, sourceRecords } from '../../git/records.ts';
import { lastingTasks, ownDataOf } from '../../own-data/find.ts';
import { dirOf } from '../../own-dirs/left-dirs.ts';
import { variablesOf } from '../../revisions/variables.ts';
import { imagesToRemove } from '../project-images.ts';
import { checkProjectName } from '../project-name.ts';
import { sha256Hex } from '../../../base/sha256.ts';
import type { RecordTable } from '../../../manager/records.ts';

/** The settings that are stored under the name of an application. */
export const settingRecords: Readonly<Record<string, Collection<unknown>>> = {
  'the connection to its repository': sourceRecords,
  'the override file': overrideRecords,
  'the build options': appOptionRecords,
  permits: permitRecords,
  'the maintenance page': maintenances,
};

/** Lists all that an application has, or has left. Errors: CLUSTER_PROJECT_NOT_FOUND if that is nothing. */
export async function belongingsOf(context: ManagerContext, project: string): Promise<Belonging[]> {
  checkProjectName(project);
  const { queries } = context;
  const services = queries.services(project);
  const volumes = volumesOf(queries, project);
  const namesIn = (set: VariableSet): string[] => Object.keys(variablesOf(queries, { project, set }));
  const built = { projectName: project, which: 'local', named: [], services: null } as const;
  const dir = dirOf(context, project);
  const all = [
    ...listed(false, {
      services: services.map((one) => one.run?.of ?? one.name),
      domains: services.flatMap((one) => routesOf(one.spec)).map((one) => one.host),
      'previews, with their data': previewsOf(queries, project).map((one) => one.branch),
      'variables of tests and previews': [...namesIn('tests'), ...namesIn('previews')],
      settings: Object.entries(settingRecords).flatMap(([name, of]) =>
        queries.record(of, project) === null ? [] : name,
      ),
      'backup schedules': schedulesOf(queries, project, volumes),
      images: imagesToRemove(await context.engine.images.list(), built),
      revisions: queries
        .all('revision')
        .flatMap((one) => (one.projectName === project ? one.number : []))
        .toSorted((a, b) => b - a)
        .map(String),
      runs: (queries.record(runRecords, project)?.value ?? []).map((one) => String(one.number)),
    }),
    ...listed(true, {
      volumes,
      paths: queries
        .all('node')
        .flatMap(({ data = [] }) => data.flatMap(({ source }) => (isWithin(dir, source) ? source : []))),
      'files outside volumes': (await ownDataOf(context, lastingTasks(context, project))).map(
        (one) => one.path,
      ),
      'former data': copiesOf(queries, project),
      variables: namesIn('production'),
    }),
  ];
  const removal = queries.record(removalRecords, project)?.value;
  if (all.length > 0 || (removal !== undefined && removal.untilMs === undefined)) return all;
  throw new AppError({
    code: 'CLUSTER_PROJECT_NOT_FOUND',
    message: `no application is named ${project}`,
    hint: 'flotilla status lists the applications',
  });
}

function listed(isKept: boolean, byKind: Readonly<Record<string, readonly string[]>>): Belonging[] {
  return Object.entries(byKind).flatMap(([kind, names]) =>
    names.length === 0 ? [] : { kind, names: [...new Set(names)], isKept },
  );
}

export function volumesOf(queries: Queries, project: string): string[] {
  return queries
    .all('volume')
    .flatMap((one) =>
      one.projectName === project && one.desired === 'present' && !isOldCopy(one) ? one.name : [],
    );
}

/** The volumes and paths in which restores, moves and `down` have left data that never expires. */
export function copiesOf(queries: Queries, project: string): string[] {
  const own = volumesOf(queries, project);
  return [
    ...queries
      .all('volume')
      .filter((one) => isOldCopy(one) && one.desired === 'present' && keptUntilMs(one) === undefined)
      .filter((one) => one.ownerName === project || own.includes(one.labels[copyLabels.of] ?? ''))
      .map((one) => one.name),
    ...queries
      .records(keptPathRecords)
      .flatMap(({ value }) => (value.project === project ? value.name : [])),
  ];
}

/** The backup schedules of the application, and of these volumes. */
export function schedulesOf(queries: Queries, project: string, volumes: readonly string[]): string[] {
  return queries.records(backupRecords).flatMap(({ key, value }) => {
    const { source } = value.plan;
    const isOwn =
      source.kind === 'volume'
        ? volumes.includes(source.name)
        : source.kind === 'application' && source.name === project;
    return isOwn ? key : [];
  });
}

/** A digest of production's variables, which shows whether someone has set or removed one. */
export function variablesDigestOf(table: RecordTable, project: string): string {
  const all = Object.entries(table.get(variableRecords, `${project}/production`) ?? {});
  return sha256Hex(JSON.stringify(all.map(([name, { value }]) => `${name}=${value}`).toSorted()));
}
