import { canaryOf, canaryText } from '../../../model/services/canary.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { isSameVersion, type CanaryTrial, type ServiceUpdate } from '../../../model/service-update.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { isAlive } from '../../state/node-use.ts';
import { patch } from '../draft.ts';
import { isCurrent, type ProjectGraph } from '../facts.ts';
import { updateOrderOf } from '../update-config.ts';
import { type UpdatePolicy } from '../../../model/services/update-policy.ts';

/*
 * The trial of a new version in an update. Its first containers run beside those that they replace, and only count as
 * ready once the trial is over. Until then, the update treats them like any that are not healthy yet: the old ones
 * stay, and a failure removes the new ones. manager/canary-watch.ts counts the requests, and canary-verdict.ts judges
 * them.
 */

/** For an update that begins. There is none for a rollback, or for a version that already serves. */
export function beginTrial(
  service: ServiceObject,
  tasks: readonly TaskObject[],
): Pick<ServiceUpdate, 'canary'> {
  const canary = canaryOf(service.spec);
  if (canary === null || service.isRestored === true) return {};
  const serving = tasks.filter(
    (one) => one.desired === 'running' && isAlive(one) && one.rollout?.readyMs !== null,
  );
  return serving.length === 0 || serving.some((one) => isCurrent(one, service))
    ? {}
    : { canary: { state: 'testing', reason: canaryText(canary) } };
}

/** Whether the current version has yet to pass its trial. */
export function isUnproven(service: ServiceObject): boolean {
  const { update } = service;
  if (update?.canary === undefined || update.state.startsWith('rollback')) return false;
  const { canary, to } = update;
  const isOpen = canary.state === 'testing' || canary.state === 'rejected';
  return isOpen && isSameVersion(to, service);
}

/** Whether its requests have to be counted. */
export function isOnTrial(service: ServiceObject): boolean {
  const { desired, update } = service;
  return (
    desired === 'running' &&
    update?.endedMs === null &&
    update.canary?.state === 'testing' &&
    isUnproven(service)
  );
}

export function endTrial(service: ServiceObject, canary: CanaryTrial): Change[] {
  return service.update == null || !isOnTrial(service)
    ? []
    : [patch<'service'>(service, { update: { ...service.update, canary } })];
}

/** Why a trial can't take place after all; null if it can. In: the new tasks of slots whose old container serves. */
export function reasonAgainstTrial(
  project: ProjectGraph,
  service: ServiceObject,
  successors: readonly (TaskObject | undefined)[],
): string | null {
  if (canaryOf(service.spec) === null) return 'x-canary was removed';
  if (successors.length === 0) return 'no container of the previous version is running';
  const image = successors.find((one) => one?.status.image !== undefined)?.status.image;
  if (image === undefined) return null;
  const { order, reason } = updateOrderOf(project, service, image, false);
  return order === 'start-first' ? null : `the update is stop-first: ${reason}`;
}

/** A rejected version never continues, and is only left paused if the file asks for that. */
export function policyAfterRejection({ spec }: ServiceObject, policy: UpdatePolicy): UpdatePolicy {
  const asked = spec.deploy?.update_config?.failure_action;
  const failureAction = asked === 'pause' || asked === 'rollback' ? asked : 'safe-rollback';
  return { ...policy, failureAction, maxFailureRatio: 0 };
}

/** The largest weight that the proxy has. */
const weightMax = 256;

/**
 * The weights that give the new version its share of the requests, or none after it has failed; null if all containers
 * are equal. In: those that get requests.
 */
export function trialWeights(
  service: ServiceObject,
  serving: readonly TaskObject[],
): { readonly canary: number; readonly previous: number } | null {
  const share = (canaryOf(service.spec)?.sharePercent ?? 0) / 100;
  const others = serving.filter((one) => !isCurrent(one, service)).length;
  if (!isUnproven(service) || others === 0) return null;
  if (!isOnTrial(service)) return { canary: 0, previous: weightMax };
  // The node of the first one knows earlier than the leader that it is ready.
  const canaries = Math.max(1, serving.length - others);
  const ratio = share / canaries / ((1 - share) / others);
  const scaled = (part: number): number => Math.max(1, Math.round(weightMax * Math.min(1, part)));
  return { canary: scaled(ratio), previous: scaled(1 / ratio) };
}

/** For `why`. A rejection is the message of its update. */
export function trialLines(service: ServiceObject, { canary }: ServiceUpdate): string[] {
  if (canary?.state === 'passed') return [`the new version passed as a canary: ${canary.reason}`];
  if (canary?.state === 'skipped')
    return [`the new version was not judged as a canary: ${canary.reason}`];
  return isOnTrial(service) ? [`the new version is a canary: it gets ${canary?.reason ?? ''}`] : [];
}
