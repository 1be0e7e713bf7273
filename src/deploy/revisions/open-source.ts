import type { Client } from '../../api/client.ts';
import { readOverride, readRevision, readVariables } from '../../api/revisions.ts';
import type { Variables } from '../../model/revisions/variables.ts';
import { loadProjectName } from '../../spec/load.ts';
import type { Reporting } from '../events.ts';
import type { ProjectSource } from '../load-project.ts';
import { findProject, newReader, runLoader } from '../read-project.ts';
import { isDeployer } from '../other-nodes.ts';
import { nullIfUnknown } from '../older-leader.ts';

/**
 * Adds what the daemon has of an application to a source: its variables, its override file, and if there are no
 * compose files, the revision that runs. `onError` makes the variables optional. Errors: those of the API.
 */
export async function* openSource(
  source: ProjectSource,
  client: Client<unknown>,
  onError?: (error: unknown) => Variables,
): Reporting<ProjectSource> {
  if (source.variables !== undefined) return source;
  if (source.isOfRevision === true) return yield* withoutFiles(source, client);
  const found = findProject(source, source);
  if (found.input.files.length === 0) return yield* withoutFiles(source, client);
  const reader = newReader(found.typedFiles, source.fileAt);
  const named = runLoader(reader, ({ provided, links }) =>
    loadProjectName({ ...found.input, provided, links }),
  );
  // The loader reports why there is no name.
  if (named.kind === 'failed' || named.projectName === '') return { ...source, reader };
  if (client.isStopped === true)
    await (await import('./refuse-broken-files.ts')).refuseBrokenFiles({ ...source, reader });
  const [variables, override] = await Promise.all([
    variablesOf(named.projectName, client).catch(onError),
    // The same error is reported once.
    overrideOf(named.projectName, client).catch(onError && (() => undefined)),
  ]);
  if (variables === null) return { ...source, reader, isLeaderOlder: true };
  // These two have chosen the application.
  const { COMPOSE_FILE: _file, COMPOSE_PROJECT_NAME: _name, ...others } = variables;
  const projectName =
    Object.keys(others).length === 0 && override === undefined ? {} : { projectName: named.projectName };
  return { ...source, ...projectName, reader, variables: others, override };
}

async function* withoutFiles(source: ProjectSource, client: Client<unknown>): Reporting<ProjectSource> {
  const project = source.projectName || source.env['COMPOSE_PROJECT_NAME'];
  if (!project || source.needsFiles === true) return source;
  const [variables, override, found] = await Promise.all([
    variablesOf(project, client),
    source.override ?? overrideOf(project, client),
    client.call(readRevision, { project }).catch(nullIfUnknown),
  ]);
  const revision = found?.revision ?? null;
  if (revision === null) return source;
  for (const lack of revision.lacks)
    yield { kind: 'warning', message: `revision ${revision.number} of ${project} lacks ${lack}` };
  const { ambientWarnings, fromRevision, withoutShell } = await import('./from-revision.ts');
  const isForeign = revision.isConfined && !(await isDeployer(client));
  const env = isForeign ? yield* withoutShell(revision, source.env) : source.env;
  yield* ambientWarnings(revision, env);
  if (revision.partlyReturnedTo !== undefined)
    yield {
      kind: 'warning',
      message:
        `revision ${revision.number} has failed, but some services stay on it, so it is deployed again; ` +
        `if the previous version can read the data, you can go back first: ` +
        `flotilla rollback -p ${project} ${revision.partlyReturnedTo}`,
    };
  const hasDirectory = revision.hasDirectory && client.remoteHost === undefined;
  return fromRevision(
    { ...revision, hasDirectory },
    {
      ...source,
      env,
      projectName: project,
      variables: variables ?? {},
      override: override ?? '',
      isLeaderOlder: variables === null,
    },
  );
}

/** null: the leader is of an earlier release. */
export function variablesOf(project: string, client: Client<unknown>): Promise<Variables | null> {
  return client.call(readVariables, { project }).catch(nullIfUnknown);
}

/** undefined: it has none, or the daemon is of an earlier release. */
export async function overrideOf(project: string, client: Client<unknown>): Promise<string | undefined> {
  return (await client.call(readOverride, { project }).catch(nullIfUnknown))?.text;
}
