import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { RevisionObject, ServiceObject } from '../../../model/objects.ts';
import { awaitsSettings, type Release } from '../../../model/revisions/release.ts';
import type { Change } from '../../../model/transaction.ts';
import {
  deployedServices,
  get,
  revisionsOfProject,
  tasksOfService,
  type View,
} from '../../state/view.ts';
import { Draft, type IdGenerator, patch } from '../draft.ts';
import { judgeGoal } from '../goals.ts';
import { hasFailed, isSameContent, noteFailure, presentRevision, versionsOf } from '../revisions.ts';
import { isCrashing } from '../../../model/problems/crashing.ts';
import { reasonOfWait } from '../updates/waiting-update.ts';
import { differenceOf } from '../revisions/code-and-settings.ts';
import { runningTrial } from './running-trial.ts';
import { hasCrashed } from './crashed-services.ts';

type Decided = { readonly changes: readonly Change[]; readonly services: readonly string[] };

/**
 * Adds to the changes of a deployment what it means for the release of its application: an atomic deployment begins
 * one, and any other overrules one that is open or has failed.
 */
export function withRelease(
  view: View,
  deployment: PreparedDeployment,
  { changes, services, idGenerator }: Decided & { readonly idGenerator: IdGenerator },
): readonly Change[] {
  const { name } = deployment.project;
  const before = get(view, 'project', name)?.release;
  const isAtomic = deployment.options.isAtomic === true;
  if (
    deployment.run !== undefined ||
    (!isAtomic && before?.state !== 'open' && before?.state !== 'failed')
  )
    return changes;
  const draft = new Draft(view, view.timeMs);
  draft.apply(changes);
  const [project, [revision]] = [get(draft.view, 'project', name), revisionsOfProject(draft.view, name)];
  if (project === undefined || revision === undefined) return changes;
  const release: Release | undefined = isAtomic
    ? newRelease(view, deployment, { id: idGenerator.id(), revision, services, after: draft.view })
    : before && { ...before, state: 'overruled' };
  // The revision of an open release was never reached, so no rollback may choose it.
  const isAbandoned =
    before?.state === 'open' &&
    ![revision.id, before.previousId].includes(before.revisionId) &&
    (isAtomic || deployment.versions !== undefined);
  return [
    ...changes.filter((one) => one.kind !== 'put' || one.object.kind !== 'project'),
    ...(isAbandoned ? noteFailure(view, name, null) : []),
    patch<'project'>(project, release === undefined ? {} : { release }),
  ];
}

/** The last revision that has worked: what a deployment returns to if it fails now. */
export function workingRevision(view: View, projectName: string): RevisionObject | null {
  const release = get(view, 'project', projectName)?.release;
  if (release?.state === 'open') return get(view, 'revision', release.previousId ?? '') ?? null;
  const present = presentRevision(view, projectName);
  // After a failed migration, the services that wait for it still run an earlier revision.
  const isBlocked = deployedServices(view, projectName).some((one) => reasonOfWait(view, one) !== null);
  const isSound = (one: RevisionObject): boolean =>
    !hasFailed(one) && !(isBlocked && one.deployment?.result === 'failed');
  if (present !== null && isSound(present)) return present;
  return revisionsOfProject(view, projectName).find(isSound) ?? null;
}

/** The services that differ from a revision, including those that only one of the two has. Sorted. */
export function changedSince(view: View, revision: RevisionObject): string[] {
  const versions = versionsOf(view, revision);
  const present = new Map(deployedServices(view, revision.projectName).map((one) => [one.name, one]));
  return [...new Set([...present.keys(), ...Object.keys(versions)])]
    .filter((name) => present.get(name)?.specHash !== versions[name]?.specHash)
    .sort();
}

function newRelease(
  view: View,
  {
    project: { name: projectName },
    commit,
    releaseMsMax,
    restores,
    options: { trialMs = 0 },
  }: PreparedDeployment,
  next: Pick<Decided, 'services'> & { id: string; revision: RevisionObject; after: View },
): Release {
  const before = get(view, 'project', projectName)?.release;
  const working = workingRevision(view, projectName);
  // A release that repeats what has worked has no other revision to return to.
  const previous = working !== null && isSameContent(working, next.revision) ? next.revision : working;
  const existing = deployedServices(view, projectName);
  const changed = previous === null ? next.services : changedSince(next.after, previous);
  // A service that was broken before, and that the release does not change, must not make every release fail.
  const isBroken = ({ id, name, desired, specHash }: ServiceObject): boolean =>
    desired === 'running' &&
    !changed.includes(name) &&
    // After a failure, going back to the revision that has worked is a change, too.
    get(next.after, 'service', id)?.specHash === specHash &&
    (judgeGoal(view, { projectName, services: [name], goal: 'healthy' }).kind !== 'reached' ||
      tasksOfService(view, id).some((task) => isCrashing(task, view.timeMs)));
  const broken = new Set(existing.filter(isBroken).map((one) => one.name));
  const deployed = new Set(deployedServices(next.after, projectName).map((one) => one.name));
  const retried = existing
    .filter((one) => commit !== undefined && broken.has(one.name) && hasCrashed(view, one))
    .map((one) => one.name);
  const staysAsItIs = ({ id, specHash, replicas, desired }: ServiceObject): boolean => {
    const after = get(next.after, 'service', id);
    return after?.specHash === specHash && after.replicas === replicas && after.desired === desired;
  };
  const isUnchanged = previous === next.revision && existing.every(staysAsItIs);
  // A return only brings back code, so it can't help against a setting.
  const hasTrial =
    trialMs > 0 &&
    previous !== null &&
    differenceOf(next.after, { before: previous, after: next.revision }).hasOtherCode;
  const unfinished = before !== undefined && awaitsSettings(before) ? before.failure : undefined;
  return {
    id: next.id,
    state: 'open',
    ...(commit === undefined ? {} : { commit }),
    // `stepRelease` sets it, with the leader's clock.
    startedMs: 0,
    ...(releaseMsMax === undefined ? {} : { timeoutMs: releaseMsMax }),
    ...(hasTrial && { trial: { durationMs: trialMs } }),
    ...(isUnchanged && trialMs > 0 && continuedTrial(view, projectName)),
    ...(unfinished !== undefined && unfinished.returnedTo === restores && { completes: unfinished }),
    revisionId: next.revision.id,
    previousId: previous?.id ?? null,
    previousScale: before?.state === 'open' ? before.previousScale : scaleByHand(view, projectName),
    services: next.services.filter((name) => deployed.has(name) && !broken.has(name)),
    ...(retried.length > 0 && { retried }),
    ...(isUnchanged && { isUnchanged }),
    fromRevision: view.revision,
    updating: existing.filter((one) => one.update?.state === 'updating').map((one) => one.name),
  };
}

/** Takes over the running trial, so that a push which changes no service doesn't end it. */
function continuedTrial(view: View, projectName: string): Pick<Release, 'trial' | 'tried'> {
  const running = runningTrial(view, projectName, view.timeMs);
  if (running === null) return {};
  const { startedMs, previousId, previousScale, services, fromRevision } = running.release;
  return {
    trial: running.trial,
    tried: { startedMs, previousId, previousScale, services, fromRevision },
  };
}

/** The numbers of containers that `service scale` has set. */
export function scaleByHand(view: View, projectName: string): Record<string, number> {
  const scaled = deployedServices(view, projectName).filter((one) => one.isScaledByHand === true);
  return Object.fromEntries(scaled.map((one) => [one.name, one.replicas]));
}
