import { badRequest } from '../../base/bad-request.ts';
import { databaseFiles } from '../../init/databases.ts';
import { appOptionRows, type WantedDatabase, wantedDatabases } from '../../model/app-options.ts';
import { databaseFamilyOf } from '../../model/data/database-files.ts';
import { keepDataKey } from '../../model/generated-keys.ts';
import type { Project } from '../../model/project.ts';
import { databaseNames } from '../../model/revisions/override.ts';
import { withAdditions, writtenServices } from '../../spec/print/add-to-file.ts';
import { lastOf, type Reporting } from '../events.ts';
import type { ProjectSource } from '../load-project.ts';
import { findProject } from '../read-project.ts';
import { commonNetwork, ownServices } from '../revisions/add-database.ts';
import { withVolume } from '../revisions/add-volume.ts';
import { textAt } from '../revisions/from-revision.ts';
import { loadGenerating } from '../revisions/generated-variables.ts';
import { sourceFolder } from '../source-folder.ts';
import { dotenvWarnings, type RunOptions } from './generated-file.ts';

/** Adds the databases and volumes of the options to a project that has its own compose files. Errors: DAEMON_BAD_REQUEST. */
export async function* withOptionsFile(
  source: ProjectSource,
  options: RunOptions,
): Reporting<ProjectSource> {
  for (const { key, flag } of appOptionRows)
    if (options[key] !== undefined && !['dir', 'volumes', 'databases'].includes(key))
      yield {
        kind: 'warning',
        message: `${flag} has no effect, because the project has a compose file; to remove it: ${options.suggest(`${flag} ''`)}`,
      };
  const top = sourceFolder(source.cwd);
  const isOfInit =
    (source.file ?? []).length === 0 &&
    writtenServices(top.text('./compose.yaml') ?? '').some((one) => keepDataKey in one);
  if (isOfInit && top.text('./.env') !== null)
    for (const message of dotenvWarnings(top, Object.keys(source.variables ?? {}), options))
      yield { kind: 'warning', message };
  if ((options.databases ?? options.volumes) === undefined) return source;
  const { project } = (await lastOf(loadGenerating(source, { services: [] }, { client: null })))
    .deployment;
  let text = '';
  for (const one of wantedDatabases(options))
    text = yield* withWanted(text, one, { ...options, project });
  for (const path of options.volumes ?? []) {
    if (ownServices(project).length > 1)
      throw badRequest(
        `--volume does not say which service gets ${path}`,
        `${options.suggest("--volume ''")}, and then: flotilla volume add ${path} -p ${options.owner} --service NAME`,
      );
    text = withVolume({ path }, { projectName: options.owner, text, project });
  }
  if (text === '') return source;
  const path = `${source.cwd}/compose.options.yaml`;
  const texts = new Map([[path, text]]);
  return {
    ...source,
    file: [...findProject(source, source).input.files, path],
    fileAt: (one) => textAt(texts, one),
  };
}

async function* withWanted(
  text: string,
  wanted: WantedDatabase,
  { project, suggest }: RunOptions & { readonly project: Project },
): Reporting<string> {
  const { service: server, volume, variable: usual } = databaseNames[wanted.kind];
  const { kind, variable = usual } = wanted;
  const present = Object.entries(project.services).find(
    ([, { image = '' }]) => databaseFamilyOf(image) === databaseFamilyOf(kind),
  );
  if (present !== undefined) {
    yield {
      kind: 'note',
      text: `--with ${kind} adds nothing, because the service ${present[0]} is such a database`,
    };
    return text;
  }
  const clients = ownServices(project);
  const networks = new Set(clients.flatMap((client) => commonNetwork(project, { client, server })));
  const isTaken =
    Object.hasOwn(project.services, server) || Object.hasOwn(project.volumes ?? {}, volume);
  const edited = isTaken ? null : withAdditions(text, [...databaseFiles(wanted, clients), ...networks]);
  if (edited === null)
    throw badRequest(
      `--with ${kind} needs the names ${server}, ${volume} and ${variable}, and one of them is taken`,
      `write the database into the compose file, and run: ${suggest("--with ''")}`,
    );
  yield {
    kind: 'note',
    text: `--with ${kind} adds the service ${server}, and gives ${variable} to ${clients.join(', ')}`,
  };
  if (clients.some((one) => project.services[one]?.environment?.[variable]))
    yield {
      kind: 'warning',
      message: `--with ${kind} replaces another value of ${variable}; to keep that: ${suggest("--with ''")}`,
    };
  return edited;
}
