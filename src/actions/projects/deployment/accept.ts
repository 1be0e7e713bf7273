import { isAppError } from '../../../base/app-error.ts';
import { isLimited } from '../../../model/access/user.ts';
import { asideSuffix, copyRecords } from '../../../model/backups/records.ts';
import type { Deployment, PreparedDeployment } from '../../../model/deployment.ts';
import type { Goal } from '../../../model/progress.ts';
import { inlineSourceCharsMax } from '../../../model/revisions/revision-source.ts';
import type { Caller } from '../../caller.ts';
import { defaultDirOf } from '../../confine/own-dir.ts';
import type { ManagerContext } from '../../context.ts';
import type { CheckOptions } from '../check-on-nodes.ts';
import { isRelativeBind, pathsOf } from '../../../model/data/mount-kinds.ts';
import { badRequest } from '../../../base/bad-request.ts';

export type DeployingCaller = Caller & Pick<CheckOptions, 'logins'>;
export type GivenDeployment = Deployment &
  Pick<PreparedDeployment, 'logins' | 'kept' | 'put' | 'restoredFrom' | 'savedMs'>;

export type UpOptions = {
  readonly goal: Goal;
  readonly timeoutMs?: number | null | undefined;
  /** The node whose images the user means, if it is not the one with the files. */
  readonly imagesOn?: string | undefined;
};

/** A deployment that its caller may make. */
export type DeploymentRequest = UpOptions & {
  readonly context: ManagerContext;
  readonly caller: DeployingCaller;
  readonly deployment: GivenDeployment;
  readonly isDryRun: boolean;
};

/** Adds who has asked for the deployment, and how long it may take. Errors: those of `confined`. */
export async function accept(request: DeploymentRequest): Promise<DeploymentRequest> {
  const { context, caller, deployment, goal, timeoutMs = null } = request;
  const wanted = {
    ...deployment,
    request: { user: caller.user?.name, goal },
    ...(deployment.options.isAtomic === true && timeoutMs !== null && { releaseMsMax: timeoutMs }),
  };
  const accepted = await confined(context, await placed(context, wanted, caller), caller);
  // Only a new network needs a subnet.
  if (Object.values(deployment.project.networks ?? {}).some((one) => one.external !== true))
    await context.refreshHost();
  return { ...request, deployment: accepted };
}

/**
 * A restored copy must stay apart from its original, and the files that a restore has put aside are not deployed.
 * Errors: CLUSTER_BACKUP_REFUSED.
 */
export async function guardRestoredCopies({
  context,
  deployment,
  isDryRun,
}: DeploymentRequest): Promise<void> {
  if (context.queries.record(copyRecords, deployment.project.name) !== null)
    await (await import('../../app-backups/copies.ts')).keepCopyApart(context, deployment, isDryRun);
  if (asideSuffix.test(deployment.workingDir))
    (await import('../../app-backups/copies.ts')).refuseFormerDirectory(context, deployment);
}

/**
 * Maps a project's paths to their places on the nodes, unless it is in a directory of the server. The paths of a backup
 * are already mapped.
 */
export async function placed<Given extends GivenDeployment>(
  context: ManagerContext,
  deployment: Given,
  caller: Caller,
): Promise<Given> {
  const { project, isRemote, isConfined, restoredFrom } = deployment;
  if (restoredFrom === undefined) refuseRelativeBinds(deployment);
  const isFromElsewhere = isRemote === true || isConfined === true || isLimited(caller.user);
  const hasPaths = Object.values(project.services).some((one) => pathsOf(one).length > 0);
  if (!isFromElsewhere || !hasPaths || restoredFrom !== undefined) return deployment;
  return (await import('../../project-files/places.ts')).onItsPlaces(context, deployment, caller);
}

/**
 * Refuses a bind mount with a relative source, which would be created below the daemon's own directory.
 * Errors: DAEMON_BAD_REQUEST.
 */
function refuseRelativeBinds({ project }: Deployment): void {
  for (const [name, { volumes = [] }] of Object.entries(project.services)) {
    const mount = volumes.find(isRelativeBind);
    if (mount !== undefined)
      throw badRequest(
        `service ${name} mounts ${JSON.stringify(mount.source ?? '')}, which is not an absolute path`,
        'begin the source with /; on Windows, run the command in WSL2',
      );
  }
}

/** Every way to deploy passes here. Errors: DAEMON_NOT_PERMITTED if it is more than a deployer may have. */
export async function confined<Given extends Deployment & Pick<PreparedDeployment, 'kept'>>(
  context: ManagerContext,
  deployment: Given,
  caller: DeployingCaller & { readonly isPlan?: boolean },
): Promise<Given> {
  // A rollback has the mark of its revision. An amended revision may have rights that an admin has added.
  const { kept } = deployment;
  const isMarked =
    deployment.isConfined === true || (kept?.isConfined === true && kept.isAmended !== true);
  if (!isLimited(caller.user) && !isMarked) return guardedIfMounted(context, deployment);
  const { confineDeployment } = await import('../../confine/deployments.ts');
  return confineDeployment(context, { ...deployment, isConfined: true }, caller);
}

/** Guards the application's directory if a service mounts all of it, because that service could create links there. */
function guardedIfMounted<Given extends Deployment>(context: ManagerContext, deployment: Given): Given {
  const { name, services } = deployment.project;
  const ownDir = defaultDirOf(context, name);
  const isMounted = Object.values(services).some(({ volumes = [] }) =>
    volumes.some((one) => one.source === ownDir),
  );
  return isMounted ? { ...deployment, ownDir } : deployment;
}

/**
 * An ordinary `up` doesn't raise the feature level of the store: until something else has, a revision holds a small
 * source itself. While a manager is too old for records, it has to do without a large one.
 */
export async function storable<Given extends Deployment>(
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
