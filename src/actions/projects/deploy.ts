import { planProject, upProject } from '../../api/deploy.ts';
import { rollbackProject } from '../../api/projects.ts';
import { AppError, isAppError } from '../../base/app-error.ts';
import { createPacer } from '../../base/pacer.ts';
import { lockData, requireDeployable } from '../../manager/data-lock.ts';
import { asideSuffix, copyRecords } from '../../model/backups/records.ts';
import type { Deployment, PreparedDeployment } from '../../model/deployment.ts';
import type { Plan } from '../../model/plan.ts';
import type { ChangeEvent, Goal } from '../../model/progress.ts';
import { standbyKey } from '../../model/standby/policy.ts';
import { type Action, managerAction } from '../action.ts';
import type { Caller } from '../caller.ts';
import type { ManagerContext } from '../context.ts';
import type { CheckOptions } from './check-on-nodes.ts';
import { imageFacts, missingImages } from './deployed-images.ts';
import { ImageChoice } from './image-choice.ts';
import { share } from '../images/shared-images.ts';
import { refuseProxyConflicts, routeEvents } from '../ingress/in-deployments.ts';
import { missingFilesOf } from './missing-files.ts';
import { trafficWarnings } from '../networks/traffic.ts';
import { pausedIn, pausedWarnings } from './paused-containers.ts';
import { preflight, startedServices } from './preflight.ts';
import { admitRollback, admitStart, currentGateOf, imageGateOf } from '../policy/admit.ts';
import { loginsFor } from '../revisions/logins.ts';
import { awaitRoutedPorts, follow } from './follow-change.ts';
import { storedLogins } from '../images/image-transfers.ts';
import { isLimited } from '../../model/access/user.ts';
import { inlineSourceCharsMax } from '../../model/revisions/revision-source.ts';
import type { RevisionObject } from '../../model/objects.ts';
import { awaitMigrations, leftOnNewVersion } from './releases.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import type { Surveyed } from '../machine-survey/before-up.ts';

/** `compose up`, its plan, and `compose rollback`. */
export const deployActions: readonly Action[] = [
  managerAction(upProject, (context, { project, body }, caller) => {
    const logins = loginsFor(context, body);
    return up(
      context,
      { ...caller, logins },
      { ...ofProject(body.deployment, project), logins: storedLogins(logins), kept: null },
      body,
    );
  }),
  managerAction(planProject, (context, { project, body }, caller) =>
    plan(context, ofProject(body.deployment, project), { ...caller, logins: loginsFor(context, body) }),
  ),
  managerAction(rollbackProject, (context, { project, body }, caller) =>
    rollback(context, caller, project, body),
  ),
];

/**
 * Everything that can be checked in advance is checked first: images, ports and host paths, before
 * anything is changed.
 */
export async function* up(
  context: ManagerContext,
  caller: Caller & Pick<CheckOptions, 'logins'>,
  given: Deployment & Pick<PreparedDeployment, 'logins' | 'kept' | 'put'>,
  {
    goal,
    timeoutMs = null,
    dryRun: isDryRun = false,
    imagesOn = caller.nodeId,
    isRestore = false,
  }: {
    readonly goal: Goal;
    readonly timeoutMs?: number | null | undefined;
    readonly dryRun?: boolean | undefined;
    /** The node whose images the user means, if it is not the one with the files. */
    readonly imagesOn?: string;
    /** The restore of a backup deploys it. */
    readonly isRestore?: boolean;
  },
): AsyncGenerator<ChangeEvent, void, undefined> {
  if (!isDryRun && !isRestore) requireDeployable(context, given.project.name);
  const request = { user: caller.user?.name, goal };
  const wanted = { ...(isDryRun ? withoutRelease(given) : await storable(context, given)), request };
  const isAtomic = wanted.options.isAtomic === true;
  const deployment = await confined(
    context,
    isAtomic && timeoutMs !== null ? { ...wanted, releaseMsMax: timeoutMs } : wanted,
    caller,
  );
  if (!isRestore && context.queries.record(copyRecords, given.project.name) !== null)
    await (await import('../app-backups/copies.ts')).keepCopyApart(context, given, isDryRun);
  if (!isRestore && asideSuffix.test(given.workingDir))
    (await import('../app-backups/copies.ts')).refuseFormerDirectory(context, given);
  if (!isDryRun) context.engine.containers.expectStart();
  // Only a new network needs a subnet.
  if (hasOwnNetworks(deployment)) await context.refreshHost();
  const located = await locate(context, deployment, caller);
  const control = isDryRun
    ? context.dryRun(await imageFacts(context.engine, deployment), caller.signal).control
    : context.control;
  const choice = new ImageChoice(context, deployment, { ...caller, nodeId: imagesOn, isDryRun });
  const { images, checked, nodesWithFiles } = yield* check({ ...context, control }, located, {
    ...caller,
    choice,
    isDryRun,
    isRestore,
  });
  if (isDryRun)
    for (const { name, action } of await missingImages(context.engine, deployment, choice.settled()))
      yield {
        kind: 'progress',
        id: `Image ${name}`,
        status: 'done',
        text: action === 'pull' ? 'Pulled' : 'Built',
      };
  else yield* provideImages(context, deployment, { choice, signal: caller.signal });
  if (isAtomic) yield* awaitMigrations(context, deployment, caller.signal);
  const fetched = choice.pins();
  // A pull may have taken minutes, in which containers have written to the paths that were compared.
  const relocated =
    located.missingFiles?.length === 0 ? located : await locate(context, deployment, caller);
  const pinned = { ...relocated, images: fetched, ...(nodesWithFiles && { nodesWithFiles }) };
  const gate = await (isDryRun ? imageGateOf : currentGateOf)(context, caller);
  const admitted = gate === null ? pinned : yield* gate.admit(pinned, { isDryRun });
  const isSame =
    relocated === located && admitted === pinned && JSON.stringify(fetched) === JSON.stringify(images);
  const { name } = deployment.project;
  let whenKept: (() => Promise<ChangeEvent[]>) | undefined;
  let undoneBy: RevisionObject | null = null;
  const change = async (): ReturnType<typeof control.deploy> => {
    // While the images were pulled, a permit may have been withdrawn, or a restore may have begun.
    await confined(context, deployment, { ...caller, isPlan: true });
    if (!isDryRun && !isRestore) requireDeployable(context, name);
    const before = context.queries.workingRevision(name);
    const result = await control.deploy(
      admitted,
      isSame && nodesWithFiles === undefined ? checked : undefined,
    );
    // The error of a single service says itself what has become of it.
    if (!isAtomic && !isDryRun && deployment.run === undefined && result.services.length > 1)
      undoneBy = before;
    if (!isDryRun && deployment.run === undefined) choice.renewTags();
    if (!isDryRun && deployment.run === undefined) whenKept = gate?.keepImages();
    return result;
  };
  const services = new Set(startedServices(deployment).map(([serviceName]) => serviceName));
  const warnings = async (): Promise<ChangeEvent[]> =>
    isDryRun || caller.signal.aborted
      ? []
      : trafficWarnings(
          context,
          context.queries.tasks(name).filter((one) => services.has(one.serviceName)),
          caller,
        );
  const isLocking = !isDryRun && !isRestore && deployment.run === undefined;
  using _lock = isLocking ? await lockData(context, { operation: 'deployment', project: name }) : null;
  const paused = (): ChangeEvent[] =>
    pausedWarnings(pausedIn(context, { projectName: name, services: [...services] }));
  // Nobody reads the events of a one-off container after its end.
  if (deployment.run !== undefined) yield* paused();
  try {
    for await (const event of follow({ ...context, control }, caller, name, goal, timeoutMs, change)) {
      if (event.kind === 'done') yield* [...((await whenKept?.()) ?? []), ...(await warnings())];
      if (event.kind === 'done' && !isDryRun) {
        if (deployment.run === undefined) yield* paused();
        if (
          isLocking &&
          Object.values(deployment.project.volumes ?? {}).some((one) => standbyKey in one)
        )
          yield* (await import('../../manager/protection.ts')).failoverWarnings(context.records, name);
        yield* routeEvents(context, { deployment, services: startedServices(deployment) }, caller);
        if (goal === 'healthy' && !isAtomic)
          yield* awaitRoutedPorts(context, caller, { name, services, timeoutMs });
      }
      yield event;
    }
  } catch (error) {
    // A firewall may be the reason why a service has not become healthy.
    yield* await warnings();
    if (undoneBy !== null) yield* leftOnNewVersion(context, undoneBy);
    throw error;
  }
}

/** Every way to deploy passes here. Errors: DAEMON_NOT_PERMITTED if it is more than a deployer may have. */
export async function confined<Given extends Deployment & Pick<PreparedDeployment, 'kept'>>(
  context: ManagerContext,
  deployment: Given,
  caller: Caller & Pick<CheckOptions, 'logins'> & { readonly isPlan?: boolean },
): Promise<Given> {
  // A rollback has the mark of its revision. An amended revision may have rights that an admin has added.
  const { kept } = deployment;
  const isMarked =
    deployment.isConfined === true || (kept?.isConfined === true && kept.isAmended !== true);
  if (!isLimited(caller.user) && !isMarked) return deployment;
  const { confineDeployment } = await import('../confine/deployments.ts');
  return confineDeployment(context, { ...deployment, isConfined: true }, caller);
}

/**
 * An ordinary `up` doesn't raise the feature level of the store: until something else has, a revision holds a small
 * source itself. While a manager is too old for records, it has to do without a large one.
 */
async function storable<Given extends Deployment>(
  { records }: ManagerContext,
  deployment: Given,
): Promise<Given> {
  const { loadedFrom, source } = deployment;
  if (loadedFrom === undefined || records.isPrepared()) return deployment;
  const isSmall = JSON.stringify(loadedFrom).length <= inlineSourceCharsMax;
  try {
    // Typed files are records in any case.
    if (isSmall && source === undefined) return { ...deployment, isSourceInline: true };
    await records.prepare();
    return deployment;
  } catch (error) {
    if (!isAppError(error, 'MANAGER_FEATURE_LEVEL')) throw error;
    return isSmall ? { ...deployment, isSourceInline: true } : { ...deployment, loadedFrom: undefined };
  }
}

/** Checks a deployment, and chooses its images. Returns the decision, and the images that it is based on. */
async function* check(
  context: ManagerContext,
  deployment: PreparedDeployment,
  {
    choice,
    isRestore = false,
    ...options
  }: Omit<CheckOptions, 'checked'> & { readonly choice: ImageChoice; readonly isRestore?: boolean },
): AsyncGenerator<
  ChangeEvent,
  Required<Pick<PreparedDeployment, 'images'>> & Pick<CheckOptions, 'checked'> & Surveyed,
  undefined
> {
  await choice.fromNodes();
  const images = choice.pins();
  const checked = await createPacer(context.clock)(() =>
    context.control.check({ ...deployment, images }),
  );
  // An image that is missing everywhere is an error, which needs no warning before it.
  const warnings = await choice.fromRegistries(checked);
  const gate = await imageGateOf(context, options);
  await gate?.checkEarly({ ...deployment, images: choice.pins() }, options.isDryRun === true);
  if (gate !== null && deployment.options.noRecreate) {
    const services = startedServices(deployment).map(([name]) => name);
    await admitStart(context, options, { projectName: deployment.project.name, services });
  }
  // A restore brings its own data, and a one-off container without mounts has none.
  const isBare =
    deployment.run !== undefined &&
    Object.values(deployment.project.services).every((one) => !one.volumes?.length);
  const surveyed: Surveyed =
    isRestore || isBare || checked.decision.changes.length === 0
      ? { warnings: [] }
      : await (
          await import('../machine-survey/before-up.ts')
        ).surveyBeforeUp(context, deployment, { ...options, checked });
  for (const one of surveyed.warnings) yield { kind: 'warning', ...one };
  yield* preflight(context, deployment, {
    ...options,
    checked,
    settled: choice.settled(),
    moved: choice.moved(),
  });
  yield* warnings;
  return { ...surveyed, images, checked };
}

/** A single node has pulled its images by now. In a cluster, the managers get those that no registry has. */
async function* provideImages(
  context: ManagerContext,
  { run }: Deployment,
  { choice, signal }: { readonly choice: ImageChoice; readonly signal: AbortSignal },
): AsyncGenerator<ChangeEvent, void, undefined> {
  if (context.queries.all('node').length < 2) return await choice.fromNodes();
  for (const [source, names] of run === undefined ? choice.unshared() : [])
    for await (const event of share(context, { names, source, signal }))
      if (event.kind !== 'done') yield event;
}

/** Adds the node that its paths refer to, and what they lack if it comes from another directory. */
async function locate(
  context: ManagerContext,
  deployment: Deployment,
  caller: Caller,
): Promise<PreparedDeployment> {
  const before = deployment.redeploy && context.queries.get('project', deployment.project.name)?.nodeId;
  const isThere = before !== undefined && context.queries.get('node', before) !== null;
  const located = { ...deployment, nodeId: isThere ? before : caller.nodeId };
  return { ...located, missingFiles: await missingFilesOf(context, located, caller.signal) };
}

/** A simulation assumes that nothing fails. */
function withoutRelease<Given extends Deployment>(deployment: Given): Given {
  return { ...deployment, options: { ...deployment.options, isAtomic: false } };
}

function hasOwnNetworks({ project }: Deployment): boolean {
  return Object.values(project.networks ?? {}).some((one) => one.external !== true);
}

/** Adds the other errors of a deployment to its missing permits, so that one attempt shows all. */
async function refuseAll(
  { control }: ManagerContext,
  deployment: Deployment,
  error: unknown,
): Promise<never> {
  if (!isAppError(error, 'DAEMON_NOT_PERMITTED') || error.reasons.length === 0) throw error;
  const others = await control.check(deployment).then(
    () => [],
    (other: unknown) => (isAppError(other) ? other.reasons : []),
  );
  // An error about something that the caller may not use would tell what others have.
  const isOfPermitted = ({ path = '' }: Diagnostic): boolean =>
    path.startsWith('services.') &&
    error.reasons.every((one) => !path.startsWith(one.path ?? '') && !(one.path ?? '').startsWith(path));
  throw new AppError({
    ...error.toJSON(),
    reasons: [...error.reasons, ...others.filter(isOfPermitted)],
  });
}

/** Rejects everything that `up` would reject. */
async function plan(
  context: ManagerContext,
  given: Deployment,
  caller: Caller & Pick<CheckOptions, 'logins'>,
): Promise<Plan> {
  const deployment = await confined(context, withoutRelease(given), { ...caller, isPlan: true }).catch(
    (error: unknown) => refuseAll(context, given, error),
  );
  await context.refreshHost();
  const dryRun = context.dryRun(await imageFacts(context.engine, deployment), caller.signal);
  const located = await locate(context, deployment, caller);
  const choice = new ImageChoice(context, deployment, { ...caller, isDryRun: true });
  const { control } = dryRun;
  const checks = check({ ...context, control }, located, { ...caller, choice, isDryRun: true });
  let step = await checks.next();
  while (!step.done) step = await checks.next();
  const { nodesWithFiles, warnings: surveyed } = step.value;
  const pinned = { ...located, images: choice.pins(), ...(nodesWithFiles && { nodesWithFiles }) };
  const gate = await imageGateOf(context, caller);
  const { warnings } = await control.deploy((await gate?.pinAsPlanned(pinned)) ?? pinned);
  const dangers = warnings
    .filter((one) => ['CLUSTER_SEVERAL_WRITERS', 'CLUSTER_BACKUP_ABANDONED'].includes(one.code))
    .concat(surveyed)
    .map((one) => one.message);
  return {
    images: await missingImages(context.engine, deployment, choice.settled()),
    ...dryRun.plan(deployment.project.name),
    ...(dangers.length === 0 ? {} : { warnings: dangers }),
  };
}

type RollbackRequest = {
  readonly revision?: number | undefined;
  readonly wait?: boolean | undefined;
  readonly timeoutMs?: number | null | undefined;
  readonly dryRun?: boolean | undefined;
};

async function* rollback(
  context: ManagerContext,
  caller: Caller,
  projectName: string,
  { revision, wait: isWaiting = false, timeoutMs = null, dryRun: isDryRun = false }: RollbackRequest,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const control = isDryRun ? context.dryRun(new Map(), caller.signal).control : context.control;
  const wanted = { projectName, number: revision ?? null };
  const deployment = context.queries.rollbackDeployment(wanted);
  if (deployment !== null) await confined(context, deployment, caller);
  requireDeployable(context, projectName);
  await admitRollback(context, caller, deployment);
  const missingFiles =
    deployment === null ? [] : await missingFilesOf(context, deployment, caller.signal);
  const restored = deployment && { deployment, services: startedServices(deployment) };
  if (restored !== null) await refuseProxyConflicts(context, restored, caller.signal);
  // After another deployment in the meantime, the previous revision is not the one that was checked.
  const latest = context.queries.rollbackDeployment(wanted);
  if (latest !== null) await confined(context, latest, caller);
  const goal = isWaiting ? 'healthy' : 'started';
  const result = await control.rollback({
    ...wanted,
    missingFiles,
    request: { user: caller.user?.name, goal },
  });
  const id = `Revision ${result.restored}`;
  yield { kind: 'progress', id, status: 'working', text: 'Restoring' };
  for await (const event of follow(
    { ...context, control },
    caller,
    projectName,
    goal,
    timeoutMs,
    async () => result,
  )) {
    if (event.kind === 'done' && restored !== null && !isDryRun)
      yield* routeEvents(context, restored, caller);
    if (event.kind === 'done') yield { kind: 'progress', id, status: 'done', text: 'Restored' };
    yield event;
  }
}

export function ofProject(deployment: Deployment, projectName: string): Deployment {
  if (deployment.project.name === projectName) return deployment;
  const message = `deployment.project.name must be ${projectName} as in the path, not ${deployment.project.name}`;
  throw new AppError({
    code: 'DAEMON_BAD_REQUEST',
    message,
    at: { kind: 'object', object: 'deployment.project.name' },
  });
}
