import { isEqual } from '../../base/record.ts';
import { AppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import { routesOf } from '../../model/ingress/routes.ts';
import { autoscaleOf } from '../../model/services/autoscale.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import { runRecords } from '../../model/git.ts';
import type {
  DefinitionObject,
  RevisionObject,
  ServiceObject,
  ServiceVersion,
} from '../../model/objects.ts';
import type { DeploymentRecord } from '../../model/revisions/deployment-record.ts';
import { isStandalone } from '../../model/standalone.ts';
import type { Change } from '../../model/transaction.ts';
import {
  definitionsOfProject,
  deployedServices,
  get,
  revisionsOfProject,
  servicesOfProject,
  tasksOfService,
  type View,
} from '../state/view.ts';
import { withoutLogins } from '../lower/logins.ts';
import { withoutSeeds, withPathsOf } from '../lower/project-files.ts';
import { patch, put, unstored, type IdGenerator } from './draft.ts';
import { stableText } from './stable-text.ts';
import type { KeptSource } from '../../model/revisions/revision-source.ts';
import { recordOf } from '../state/records.ts';
import {
  checkSourceSize,
  filesEditedSince,
  keepSource,
  keepTypedFiles,
} from './revisions/kept-source.ts';
import { isCrashing } from '../../model/problems/crashing.ts';

type Content = Pick<RevisionObject, 'workingDir' | 'configFiles' | 'services' | 'networks' | 'volumes'>;

/**
 * Records the state of an application after a deployment, so that a rollback can restore it. If the newest
 * revision has the same content, that revision is updated instead, unless its deployment has failed, was
 * interrupted or was somebody else's: that stays in the history. In: the changes of the deployment, and its services.
 */
export function recordRevision(
  view: View,
  deployment: PreparedDeployment,
  { changes, deployed }: { readonly changes: readonly Change[]; readonly deployed: readonly string[] },
  idGenerator: IdGenerator,
): Change[] {
  const { project, workingDir, configFiles, run, source, commit: given } = deployment;
  // Containers of `run` have no revisions.
  if (run !== undefined || isStandalone(project.name)) return [];
  const known = definitionsOfProject(view, project.name);
  const added: DefinitionObject[] = [];
  const services: Record<string, { readonly definitionId: string; readonly replicas: number }> = {};
  for (const service of servicesAfter(view, project.name, changes)) {
    const { name, spec, refs, image = null, specHash, replicas } = service;
    const content = definitionText(service);
    let definition = known.find(
      (one) =>
        one.serviceName === name &&
        one.specHash === specHash &&
        definitionText(withPathsOf(one, service)) === content,
    );
    if (definition === undefined) {
      const fields = { projectName: project.name, serviceName: name, spec, refs, image, specHash };
      definition = { kind: 'definition', id: idGenerator.id(), ...unstored, ...fields };
      added.push(definition);
    }
    // The load is no part of a revision.
    services[name] = { definitionId: definition.id, replicas: autoscaleOf(spec)?.min ?? replicas };
  }
  const revisions = revisionsOfProject(view, project.name);
  const [last] = revisions;
  const content: Content = {
    workingDir,
    configFiles,
    services,
    networks: { ...last?.networks, ...project.networks },
    volumes: { ...last?.volumes, ...project.volumes },
  };
  const same = revisions.find((one) => isSameContent(one, content));
  const isRepeated =
    same !== undefined &&
    same === last &&
    !hasFailed(same) &&
    !['failed', 'interrupted'].includes(same.deployment?.result ?? '');
  const { kept, changes: stored } = keptSourceOf(view, { deployment, same }, idGenerator);
  const texts = kept === undefined ? (source ?? same?.source ?? []) : [];
  const origin =
    revisions.find((one) => one.number === deployment.redeploy?.restores) ??
    same ??
    (isAmendment(deployment) ? (presentRevision(view, project.name) ?? last) : undefined);
  const commit = given ?? origin?.commit;
  if (
    isRepeated &&
    commit === same.commit &&
    same.deployment?.adoptedFrom === undefined &&
    isEqual([kept ?? null, texts], [same.kept ?? null, same.source ?? []])
  )
    return [];
  const editedFiles = isRepeated ? filesEditedSince(view, same, deployment) : [];
  const record = {
    ...newRecord(view, deployment, { deployed, origin }),
    ...(editedFiles.length > 0 && { editedFiles }),
  };
  const isUpdated = isRepeated && (isAmendment(deployment) || isSameDeployer(same.deployment, record));
  const number = (last?.number ?? 0) + (isUpdated ? 0 : 1);
  const originalMs = isUpdated ? same.originalMs : (origin?.originalMs ?? origin?.createdMs);
  const revision: RevisionObject = {
    kind: 'revision',
    id: isUpdated ? same.id : idGenerator.id(),
    ...unstored,
    projectName: project.name,
    number,
    ...content,
    deployment: { ...record, ...(isUpdated && undoingOf(same)) },
    ...(originalMs === undefined ? {} : { originalMs }),
    ...(commit === undefined ? {} : { commit }),
    ...(kept === undefined ? {} : { kept }),
    ...(texts.length === 0 ? {} : { source: texts }),
  };
  return [...stored, ...added.map(put), put(revision)];
}

/** What a rollback or a restore has undone stays undone when its revision is updated. */
function undoingOf({ deployment }: RevisionObject): Pick<DeploymentRecord, 'restores' | 'savedMs'> {
  const { restores, savedMs } = deployment ?? {};
  return { ...(restores !== undefined && { restores }), ...(savedMs !== undefined && { savedMs }) };
}

/** `origin`: the revision whose commit the new one keeps, unless the deployment has a commit. */
function newRecord(
  view: View,
  {
    project,
    options,
    request,
    commit,
    restores,
    restoredFrom,
    savedMs,
    loadedFrom,
    spared = [],
    declinedPlaces = [],
  }: PreparedDeployment,
  {
    deployed,
    origin,
  }: { readonly deployed: readonly string[]; readonly origin: RevisionObject | undefined },
): DeploymentRecord {
  const runs = commit === undefined ? [] : recordOf(view, runRecords, project.name)?.value;
  const run = runs?.find((one) => one.commit === commit && one.state === 'running');
  const { subject, author } = (commit === undefined ? origin?.deployment : run) ?? {};
  const upload = commit === undefined ? origin?.deployment?.upload : run?.upload?.of;
  const user = run?.user ?? request?.user;
  const goal = options.noStart ? 'created' : (request?.goal ?? 'started');
  const failingBefore = failingServicesOf(view, project.name);
  return {
    result: 'running',
    ...(failingBefore.length === 0 ? {} : { failingBefore }),
    ...(user === undefined ? {} : { user }),
    ...(subject === undefined ? {} : { subject }),
    ...(author === undefined ? {} : { author }),
    ...(run === undefined ? {} : { run: run.number }),
    ...(upload === undefined ? {} : { upload }),
    ...(restores === undefined ? {} : { restores }),
    ...(spared.length === 0 ? {} : { spared, declinedPlaces }),
    ...(restoredFrom === undefined ? {} : { restoredFrom }),
    ...(savedMs === undefined ? {} : { savedMs }),
    ...(loadedFrom?.undelivered && { undelivered: loadedFrom.undelivered }),
    ...(options.isAtomic === true
      ? {}
      : { awaited: { goal, services: deployed, fromRevision: view.revision } }),
  };
}

/** The services that are crashing or unhealthy in the last revision that has not failed. */
function failingServicesOf(view: View, projectName: string): string[] {
  const failing = servicesOfProject(view, projectName)
    .flatMap((one) => (one.run === undefined ? tasksOfService(view, one.id) : []))
    .filter((task) => task.status.health === 'unhealthy' || isCrashing(task, view.timeMs));
  const working = revisionsOfProject(view, projectName).find((one) => !hasFailed(one));
  if (failing.length === 0 || working === undefined) return [];
  const versions = versionsOf(view, working);
  const own = failing.filter((task) => task.specHash === versions[task.serviceName]?.specHash);
  return [...new Set(own.map((task) => task.serviceName))];
}

/** Whether both are pushes, or commands of one user. A revision that was adopted or has no record is nobody's. */
function isSameDeployer(before: DeploymentRecord | undefined, after: DeploymentRecord): boolean {
  if (before === undefined || before.adoptedFrom !== undefined) return true;
  if (before.run !== undefined) return after.run !== undefined;
  return after.run === undefined && before.user === after.user;
}

/** Whether it changes the revision that runs, and brings no project of its own: an edit, or `service update`. */
function isAmendment({ redeploy, loadedFrom, source, kept, commit }: PreparedDeployment): boolean {
  return redeploy !== undefined || [loadedFrom, source, kept, commit].every((one) => one === undefined);
}

/** `same`: the revision with the same content, if there is one. */
function keptSourceOf(
  view: View,
  {
    deployment,
    same,
  }: { readonly deployment: PreparedDeployment; readonly same: RevisionObject | undefined },
  idGenerator: IdGenerator,
): { readonly kept: KeptSource | undefined; readonly changes: readonly Change[] } {
  const { project, loadedFrom: source, isConfined } = deployment;
  const mark = isConfined === true ? { isConfined } : {};
  if (source !== undefined && deployment.isSourceInline === true)
    return { kept: { keys: [], inline: source, ...mark }, changes: [] };
  if (source !== undefined) {
    const { keys, changes } = keepSource(view, { projectName: project.name, source }, idGenerator);
    return { kept: { keys, ...mark }, changes: [...changes, ...keepTypedFiles(view, deployment)] };
  }
  if (deployment.source !== undefined) return { kept: undefined, changes: [] };
  if (same !== undefined || deployment.kept !== undefined)
    return { kept: deployment.kept ?? same?.kept, changes: [] };
  const before = presentRevision(view, project.name) ?? revisionsOfProject(view, project.name)[0];
  if (before?.kept === undefined) return { kept: undefined, changes: [] };
  // A newer image for the same tag changes nothing that the files say.
  const versions = versionsOf(view, before);
  const isSame = Object.entries(project.services).every(([name, spec]) =>
    isEqual(spec, versions[name]?.spec),
  );
  return { kept: isSame ? before.kept : { ...before.kept, isAmended: true }, changes: [] };
}

/** Errors: CLUSTER_REVISION_CHANGED; BASE_LIMIT if the source is too large to keep. */
export function checkSource(
  view: View,
  { project, baseRevision, loadedFrom, source = [] }: PreparedDeployment,
): void {
  if (loadedFrom !== undefined) checkSourceSize(project.name, loadedFrom);
  if (
    source.reduce((sum, one) => sum + one.path.length + one.text.length, 0) >
    2 * limits.storedSourceBytesMax
  )
    throw new AppError({
      code: 'BASE_LIMIT',
      message: `the source of ${project.name} is too large to store`,
    });
  if (baseRevision === undefined) return;
  const newest = revisionsOfProject(view, project.name)[0]?.number ?? 0;
  if (newest === baseRevision) return;
  throw new AppError({
    code: 'CLUSTER_REVISION_CHANGED',
    message:
      newest === 0
        ? `${project.name} was removed after revision ${baseRevision}, which these files are based on`
        : baseRevision === 0
          ? `an application called ${project.name} already exists`
          : `${project.name} has revision ${newest} by now, and these files are based on revision ${baseRevision}`,
    hint: 'nothing was changed; its history shows what was deployed meanwhile',
  });
}

/** Without the keys that only name files on the machine that deployed it. */
function definitionText({ spec, refs }: Pick<ServiceVersion, 'spec' | 'refs'>): string {
  const { build: _build, develop: _develop, env_file: _env, label_file: _labels, ...rest } = spec;
  return stableText([rest, withoutSeeds(withoutLogins(refs))]);
}

/** Notes that the last deployment has failed. */
export function noteFailure(view: View, projectName: string, rejection: string | null): Change[] {
  const [last] = revisionsOfProject(view, projectName);
  return last === undefined || hasFailed(last)
    ? []
    : [
        patch<'revision'>(last, {
          failedDeployMs: deployedMsOf(last),
          ...(rejection === null ? {} : { rejection }),
        }),
      ];
}

/** The update of this service has succeeded after all, so a rollback must not skip its revision. */
export function noteRecovery(view: View, { projectName, name, specHash }: ServiceObject): Change[] {
  return revisionsOfProject(view, projectName)
    .filter((one) => hasFailed(one) && versionsOf(view, one)[name]?.specHash === specHash)
    .slice(0, 1)
    .map((failed) => {
      const { failedDeployMs: _, ...revision } = failed;
      const { error: _error, failedService: _service, ...record } = revision.deployment ?? {};
      return put({ ...revision, deployment: { ...record, result: 'succeeded' } });
    });
}

export function hasFailed(revision: RevisionObject): boolean {
  return revision.failedDeployMs !== undefined;
}

export function deployedMsOf(revision: RevisionObject): number {
  return revision.failedDeployMs ?? revision.deployment?.startedMs ?? revision.updatedMs;
}

/** Whether a later deployment has asked for the version that the service has now. */
export function isDeployedSince(
  view: View,
  { projectName, name, specHash }: ServiceObject,
  timeMs: number,
): boolean {
  return revisionsOfProject(view, projectName).some(
    (one) => deployedMsOf(one) > timeMs && versionsOf(view, one)[name]?.specHash === specHash,
  );
}

function keyOf(serviceName: string, specHash: string): string {
  return `${serviceName} ${specHash}`;
}

/** The services after these changes, sorted by name. */
function servicesAfter(view: View, projectName: string, changes: readonly Change[]): ServiceObject[] {
  const services = new Map(servicesOfProject(view, projectName).map((one) => [one.id, one]));
  for (const change of changes)
    if (change.kind === 'put' && change.object.kind === 'service')
      services.set(change.object.id, change.object);
  return [...services.values()]
    .filter((one) => one.run === undefined && one.desired !== 'removed')
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** The directory and the names of the files don't count: a rollback to the same content would change nothing. */
export function isSameContent(a: Content, b: Content): boolean {
  const text = ({ services, networks, volumes }: Content): string =>
    stableText([services, networks, volumes]);
  return text(a) === text(b);
}

/** The revision that is deployed now; null if none matches, for example after a partial deployment. */
export function presentRevision(view: View, projectName: string): RevisionObject | null {
  const services = deployedServices(view, projectName);
  const hashes = services.map((one) => keyOf(one.name, one.specHash)).sort();
  const isPresent = (revision: RevisionObject): boolean =>
    stableText(
      Object.entries(versionsOf(view, revision))
        .map(([name, { specHash }]) => keyOf(name, specHash))
        .sort(),
    ) === stableText(hashes);
  // A route is no part of a hash, so a failed change of a route has the hashes of what runs.
  const hasFailedRoute = (revision: RevisionObject): boolean =>
    hasFailed(revision) &&
    services.some(
      ({ name, spec }) =>
        stableText(routesOf(spec)) !== stableText(routesOf(versionsOf(view, revision)[name]?.spec)),
    );
  return (
    revisionsOfProject(view, projectName).find((one) => isPresent(one) && !hasFailedRoute(one)) ?? null
  );
}

export function versionsOf(
  view: View,
  revision: RevisionObject,
): Readonly<Record<string, ServiceVersion>> {
  return Object.fromEntries(
    Object.entries(revision.services).flatMap(([name, { definitionId }]) => {
      const definition = get(view, 'definition', definitionId);
      if (definition === undefined) return [];
      const { spec, refs, image = null, specHash } = definition;
      return [[name, { spec, refs, image, specHash }]];
    }),
  );
}

/** The IDs of images that a rollback may need, or a container on any node. */
export function neededImages(view: View): ReadonlySet<string> {
  const { definition, service } = view.tables;
  return new Set([...definition.values(), ...service.values()].flatMap(({ image }) => image?.id ?? []));
}
