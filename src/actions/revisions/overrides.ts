import { changeOverride, settleOptions, storeOverride } from '../../api/overrides.ts';
import { readOverride } from '../../api/revisions.ts';
import { AppError } from '../../base/app-error.ts';
import type { Queries } from '../../manager/queries.ts';
import {
  type DatabaseKind,
  databaseNames,
  overrideCharsMax,
  overridePath,
  overrideRecords,
} from '../../model/revisions/override.ts';
import { type Action, managerAction } from '../action.ts';
import { parentOfPreview } from '../../model/git-previews.ts';
import { appOptionRecords } from '../../model/app-options.ts';
import { editAppOptions } from './app-options.ts';
import { runRecords } from '../../model/git.ts';
import { isRecipeName } from '../../model/backups/recipes/recipes.ts';
import { clusterGap, warningOf } from '../../model/node-version.ts';
import { requestRun } from '../git/records.ts';
import { checkProjectName } from '../projects/project-name.ts';
import { runSourceJob } from '../projects/sources.ts';
import { settlementsOf } from './settled-options.ts';
import { overrideOf } from './variables.ts';
import { badRequest } from '../../base/bad-request.ts';
import { databaseNamed } from '../../model/data/databases.ts';
import { hasFailed } from '../../cluster/decide/revisions.ts';
import { sourceOfRevision } from '../../cluster/decide/revisions/kept-source.ts';
import { volumeKeysOf } from '../../cluster/decide/stack-refs.ts';
import { get, revisionsOfProject } from '../../cluster/state/view.ts';

const overridesMax = 1_000;

export const overrideActions: readonly Action[] = [
  managerAction(readOverride, async ({ queries }, { project }) => ({
    text: overrideOf(queries, project),
  })),
  managerAction(storeOverride, ({ queries, records, clock }, { project, body }) => {
    checkOwner(queries, project);
    return records.edit((table) => {
      const present = table.get(overrideRecords, project)?.text ?? null;
      if (present !== body.replaces)
        throw new AppError({
          code: 'DAEMON_FILE_CHANGED',
          message: `another command has changed the override file of ${project} meanwhile`,
          hint: 'try again',
        });
      const isFull = present === null && queries.records(overrideRecords).length >= overridesMax;
      if (body.text !== null && (isFull || body.text.length > overrideCharsMax))
        throw new AppError({
          code: 'BASE_LIMIT',
          message: `there can be ${overridesMax} override files, with ${overrideCharsMax} characters each`,
          hint: "move settings into the application's own compose file",
        });
      if (body.text === null) table.remove(overrideRecords, project);
      else table.put(overrideRecords, project, { text: body.text });
      // A run may have read the file for the last time, and would then deploy the former one.
      const open = table
        .get(runRecords, project)
        ?.find((one) => one.state === 'running' && one.releaseId === undefined);
      if (open !== undefined && open.upload === undefined && body.isOfRun !== true)
        requestRun(table, project, { trigger: 'update', ref: open.ref, createdMs: clock.nowMs() });
      return null;
    });
  }),
  // A run is not trusted with the text, so a process that has read none of its files writes that.
  managerAction(
    settleOptions,
    async ({ queries, records, daemon }, { project, body: { additions, settled } }, { signal }) => {
      checkOwner(queries, project);
      const job = { kind: 'additions', projectName: project, additions, env: daemon.clientEnv } as const;
      if (additions.length > 0)
        for await (const change of runSourceJob({ daemon }, job, signal))
          // A route that follows its service also suits the former code, so a failed run leaves it.
          if (additions.some((one) => one.kind !== 'following'))
            settlementsOf(queries).set(project, { ...change, additions, settled });
      return records.edit((table) => {
        const left = (key: 'volumes' | 'databases'): string[] => [
          '',
          ...(table.get(appOptionRecords, project)?.[key] ?? []).filter(
            (one) => !settled[key]?.includes(one),
          ),
        ];
        editAppOptions(table, queries, {
          project,
          options: { volumes: left('volumes'), databases: left('databases') },
        });
        return null;
      });
    },
  ),
  managerAction(changeOverride, (context, { project, body }, { warn }) => {
    checkOwner(context.queries, project);
    if (body.kind === 'add-database') refuseOtherFiles(context.queries, project, body.database);
    const nodes = context.queries.all('node');
    const lack = body.kind === 'add-volume' ? clusterGap(nodes, 'ownData') : null;
    if (lack !== null)
      throw new AppError({ code: 'DAEMON_NODE_OUTDATED', message: lack.message, hint: lack.hint });
    const addsRecipe = body.kind === 'add-database' && isRecipeName(body.database);
    const gap = clusterGap(nodes, 'overrideFiles') ?? (addsRecipe ? clusterGap(nodes, 'recipes') : null);
    if (gap !== null) warn(`DAEMON_NODE_OUTDATED: ${warningOf(gap)}`);
    const job = {
      kind: 'override',
      projectName: project,
      edit: body,
      ...(body.kind === 'add-database' && {
        formerOverride: lastOverrideWith(context.queries, project, body.database),
      }),
      env: context.daemon.clientEnv,
    } as const;
    return toTheEnd(runSourceJob(context, job, new AbortController().signal));
  }),
];

/** Finds the override file with which a removed database has last run. Its volume needs the same version again. */
function lastOverrideWith(queries: Queries, project: string, kind: DatabaseKind): string | undefined {
  const [view, { service }] = [queries.view(), databaseNames[kind]];
  const revision = revisionsOfProject(view, project).find((one) => {
    const definition = get(view, 'definition', one.services[service]?.definitionId ?? '');
    // A later service with the database's name may be a proxy, which has no volume.
    return !hasFailed(one) && definition !== undefined && volumeKeysOf(definition.spec).length > 0;
  });
  const file = revision && sourceOfRevision(view, revision)?.files[overridePath];
  return file == null ? undefined : Buffer.from(file, 'base64').toString();
}

/** PostgreSQL and MariaDB use the same name for their volume, which outlasts `database rm`. */
function refuseOtherFiles(queries: Queries, project: string, kind: DatabaseKind): void {
  const { service, volume: key } = databaseNames[kind];
  if (queries.services(project).some((one) => one.name === service)) return;
  const volume = queries
    .all('volume')
    .find((one) => one.projectName === project && one.key === key && one.desired === 'present');
  const former = queries
    .all('definition')
    .filter((one) => one.projectName === project && one.serviceName === service)
    .filter((one) => volumeKeysOf(one.spec).includes(key))
    .toSorted((a, b) => a.createdMs - b.createdMs)
    .at(-1)?.spec.image;
  if (volume === undefined || former === undefined || databaseNamed(former) === databaseNamed(kind))
    return;
  throw badRequest(
    `volume ${volume.name} still has the files of ${former}`,
    `to delete them: flotilla volume rm ${volume.name}`,
  );
}

function checkOwner(queries: Queries, project: string): void {
  checkProjectName(project);
  const parent = parentOfPreview(queries, project);
  if (parent !== null)
    throw new AppError({
      code: 'DAEMON_BAD_REQUEST',
      message: `${project} is a preview, and uses the override file of ${parent}`,
      hint: `flotilla override show ${parent}`,
    });
}

/** The job goes on if the caller leaves, because it takes the file back after a failed deployment. */
async function* toTheEnd<Event>(events: AsyncIterator<Event>): AsyncGenerator<Event, void, undefined> {
  const skipRest = async (): Promise<void> => {
    while ((await events.next()).done !== true);
  };
  try {
    for (let step = await events.next(); step.done !== true; step = await events.next())
      yield step.value;
  } finally {
    // The history has the error.
    skipRest().catch(() => undefined);
  }
}
