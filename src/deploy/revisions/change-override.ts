import type { Client } from '../../api/client.ts';
import { listContainers } from '../../api/containers.ts';
import { storeOverride } from '../../api/overrides.ts';
import { addPermits, listPermits, removePermits } from '../../api/permits.ts';
import { readOverride, readRevision } from '../../api/revisions.ts';
import { listServices } from '../../api/services.ts';
import type { Project } from '../../model/project.ts';
import {
  type DatabaseKind,
  databaseNames,
  type OverrideChange,
  overrideEditSteps,
  overridePath,
} from '../../model/revisions/override.ts';
import { yamlOf } from '../../spec/session.ts';
import type { Logins } from '../access.ts';
import { deploy } from '../deploy.ts';
import { lastOf, type Reporting } from '../events.ts';
import type { ProjectSource } from '../load-project.ts';
import { hasError, invalidProject, ProjectError } from '../project-error.ts';
import { newReader } from '../read-project.ts';
import { withDatabase } from './add-database.ts';
import { withVolume } from './add-volume.ts';
import { loadGenerating } from './generated-variables.ts';
import { openSource } from './open-source.ts';
import { editedOverride } from './override-edits.ts';
import { downProject } from '../../api/projects.ts';
import { scopedName } from '../../model/services/names.ts';
import type { OverrideJob, AdditionsJob } from '../../model/source-jobs.ts';
import { databasesIn } from '../../spec/print/edit-databases.ts';
import { droppedRoutes, withFollowingRoute } from '../../spec/print/edit-routes.ts';
import { nullIfRefused } from '../../base/app-error.ts';

/**
 * Edits the override file of an application, and deploys the running revision with it. The file is stored once the plan
 * has passed, and is taken back if the deployment fails. Errors: those of `deploy` and `editedOverride`.
 */
export async function* changeOverrideFile(
  { projectName: project, edit, formerOverride }: OverrideJob,
  client: Client<unknown>,
  logins: Logins,
): Reporting {
  const { text: stored = null } = await client.call(readOverride, { project });
  const { revision } = await client.call(readRevision, { project });
  const source: ProjectSource = { cwd: '/', env: {}, projectName: project, isOfRevision: true };
  const { text, host } = await editedOverride(edit, {
    projectName: project,
    text: stored ?? '',
    formerOverride,
    loadRunning: async () => (revision === null ? null : projectOf(source, client)),
    exposedPorts: async (service) =>
      (await client.call(listContainers, { project }))
        .flatMap((one) => (one.serviceName === service ? one.ports : []))
        .flatMap((one) => (one.protocol === 'tcp' ? one.containerPort : [])),
  });
  const next = text.trim() === '' ? null : text;
  const undoing: (() => Promise<unknown>)[] = [];
  const store = async (): Promise<void> => {
    await client.call(storeOverride, { project, body: { text: next, replaces: stored } });
    undoing.push(() => client.call(storeOverride, { project, body: { text: stored, replaces: next } }));
  };
  try {
    // The first deployment may be a push.
    if (host !== undefined && revision?.isConfined !== false)
      undoing.push(await permit(client, project, host));
    if (revision === null) {
      checkSyntax(text);
      await store();
      return yield {
        kind: 'warning',
        message: `${project} is not deployed; its first deployment gets this change`,
      };
    }
    const changed = { ...source, override: next ?? '' };
    // Services that only the former file had are removed, unless that would take others with them.
    const removeOrphans =
      ['replace', 'remove-database'].includes(edit.kind) && !(await hasOrphans(source, client));
    const options = { deployment: { isAtomic: true, noRerun: true, removeOrphans }, logins };
    // The deployment repeats the warnings of the plan.
    await lastOf(deploy(changed, { ...options, mode: 'plan' }, client));
    await store();
    yield* deploy(changed, options, client);
    undoing.length = 0;
    if (edit.kind === 'replace') yield* waysBack(client, project, { former: stored ?? '', text });
    if (edit.kind === 'remove-database') yield* removeDatabase(client, project, edit.database);
  } catch (error) {
    for (const undo of undoing) await undo();
    throw error;
  }
}

/** Says how to get back the domains and databases that only the former file had. */
async function* waysBack(
  client: Client<unknown>,
  project: string,
  { former, text }: Readonly<Record<'former' | 'text', string>>,
): Reporting {
  for (const { service, host, keys } of droppedRoutes(former, text)) {
    const { host: _host, port: written = '', ...others } = keys;
    const port = String(written);
    // `domain add` would publish a route without its password.
    const way =
      Object.keys(others).length > 0 || `${host}${port}`.includes('$')
        ? `add ${JSON.stringify(keys)} to x-ingress of ${service} (${overrideEditSteps(project)})`
        : `flotilla domain add ${host} -p ${project} --service ${service}${port === '' ? '' : ` --port ${port}`}`;
    yield { kind: 'warning', message: `the route of ${host} was removed; to get it back: ${way}` };
  }
  for (const kind of databasesIn(former))
    if (!(await isDeployed(client, project, kind)))
      yield {
        kind: 'warning',
        message:
          `the new file lacks the ${kind} database, so it was removed; ` +
          `to get it back with its data: flotilla database add -p ${project} ${kind}`,
      };
}

async function isDeployed(
  client: Client<unknown>,
  project: string,
  kind: DatabaseKind,
): Promise<boolean> {
  const services = await client.call(listServices, { project });
  return services.some((one) => one.serviceName === databaseNames[kind].service);
}

/**
 * Removes the service of a database if it has stayed with other orphans, and says that its data stays. A service of
 * that name in the application's own files stays, too.
 */
async function* removeDatabase(client: Client<unknown>, project: string, kind: DatabaseKind): Reporting {
  const { service, volume } = databaseNames[kind];
  if ((await runningProject(project, client))?.services[service] !== undefined) return;
  if (await isDeployed(client, project, kind))
    for await (const event of client.events(downProject, { project, body: { services: [service] } }))
      yield { kind: 'progress', step: 'change', event };
  const message =
    `the data stays in the volume ${scopedName(project, volume)}, ` +
    'which the database gets if you add it again';
  yield { kind: 'warning', message };
}

/** Stores the override file with what a run has asked for. That run deploys it. */
export async function addToOverrideFile(
  { projectName, additions }: AdditionsJob,
  client: Client<unknown>,
): Promise<OverrideChange> {
  const { text: stored = null } = await client.call(readOverride, { project: projectName });
  let text = stored ?? '';
  for (const one of additions) {
    const present = { projectName, text, project: null };
    if (one.kind === 'following') text = withFollowingRoute(text, one);
    else text = one.kind === 'volume' ? withVolume(one, present) : withDatabase(one, present);
  }
  await client.call(storeOverride, {
    project: projectName,
    body: { text, replaces: stored, isOfRun: true },
  });
  return { text, replaces: stored };
}

/** The project of the running revision; null if there is none, or it can't be loaded. */
export function runningProject(projectName: string, client: Client<unknown>): Promise<Project | null> {
  return projectOf({ cwd: '/', env: {}, projectName, isOfRevision: true }, client).catch(nullIfRefused);
}

export async function projectOf(source: ProjectSource, client: Client<unknown>): Promise<Project> {
  const opened = await lastOf(openSource(source, client));
  const isStack = opened.revision?.source.isStack;
  const loading = loadGenerating(opened, { services: [], isStack }, { client: null });
  return (await lastOf(loading)).deployment.project;
}

/** Whether services are deployed that the running revision's files lack. Files with errors may lack any. */
async function hasOrphans(source: ProjectSource, client: Client<unknown>): Promise<boolean> {
  const deployed = await client.call(listServices, { project: source.projectName });
  const known = await projectOf(source, client).then(
    (project) => project.services,
    (error: unknown) => (error instanceof ProjectError ? {} : Promise.reject(error)),
  );
  return deployed.some((one) => !Object.hasOwn(known, one.serviceName));
}

/** Lets pushes and deployers keep a host that an admin has chosen. Out: what takes that back. */
async function permit(
  client: Client<unknown>,
  project: string,
  host: string,
): Promise<() => Promise<unknown>> {
  const input = { project, permits: [`domain=${host}`] };
  const before = (await client.call(listPermits, { project })).flatMap((one) => one.permits);
  await client.call(addPermits, input);
  return async () =>
    input.permits.some((one) => before.includes(one)) ? null : client.call(removePermits, input);
}

/** Without the other files, only this can be checked. */
function checkSyntax(text: string): void {
  const file = { kind: 'file', content: text } as const;
  const reader = newReader();
  reader.provided.set(overridePath, file);
  const { diagnostics } = yamlOf(overridePath, file);
  if (hasError(diagnostics)) throw invalidProject(diagnostics, reader);
}
