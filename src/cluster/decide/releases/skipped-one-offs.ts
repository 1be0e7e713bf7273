import type { Diagnostic } from '../../../base/diagnostic.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { ServiceObject, ServiceVersion } from '../../../model/objects.ts';
import type { Change } from '../../../model/transaction.ts';
import { get, revisionsOfProject, tasksOfService, type View } from '../../state/view.ts';
import { isLeaving } from '../facts.ts';
import { presentRevision, versionsOf } from '../revisions.ts';
import { sourceOfRevision } from '../revisions/kept-source.ts';
import { stableText } from '../stable-text.ts';
import { problem } from '../stack-objects.ts';
import { hasSameImage } from '../versions.ts';
import { isSkipped } from '../wake.ts';

/**
 * Whether a one-off that a rollback has skipped stays skipped in its next version. A deployment without the files
 * that only changes variables still has the old migration, which may refuse the newer schema.
 */
export function staysSkipped(
  view: View,
  deployment: PreparedDeployment,
  { existing, next }: { readonly existing: ServiceObject; readonly next: ServiceVersion },
): boolean {
  if (deployment.redeploy === undefined || deployment.options.services.includes(existing.name))
    return false;
  const tasks = tasksOfService(view, existing.id).filter((one) => !isLeaving(one));
  if (tasks.length === 0 || !tasks.every(isSkipped) || !hasSameImage(existing, next)) return false;
  if (commandOf(existing) !== commandOf(next) && areFilesEdited(view, deployment)) return false;
  return !hasFailedOnVariables(view, existing);
}

/** A warning for each one-off that stays skipped although it has changed. In: the changes of the deployment. */
export function skippedWarnings(
  view: View,
  deployment: PreparedDeployment,
  changes: readonly Change[],
): Diagnostic[] {
  return changes.flatMap((change) => {
    if (change.kind !== 'put' || change.object.kind !== 'service') return [];
    const next = change.object;
    const existing = get(view, 'service', next.id);
    if (existing === undefined || existing.specHash === next.specHash) return [];
    return staysSkipped(view, deployment, { existing, next })
      ? notRunWarning(next.projectName, next.name)
      : [];
  });
}

export function notRunWarning(projectName: string, name: string): Diagnostic {
  return problem({
    code: 'CLUSTER_NOT_RUN_AGAIN',
    severity: 'warning',
    message: `the earlier version of ${name} is not run again`,
    hint: `to run it: flotilla compose -p ${projectName} start ${name}`,
    path: `services.${name}`,
  });
}

function commandOf({ spec }: ServiceVersion): string {
  return stableText([spec.entrypoint ?? null, spec.command ?? null]);
}

function areFilesEdited(view: View, { project, loadedFrom }: PreparedDeployment): boolean {
  const present = presentRevision(view, project.name);
  const before = present && sourceOfRevision(view, present);
  return loadedFrom?.configFiles.some((path) => loadedFrom.files[path] !== before?.files[path]) ?? true;
}

/** It was only skipped because it has refused changed variables itself, so the next attempt has to pass it, too. */
function hasFailedOnVariables(view: View, service: ServiceObject): boolean {
  const [newest] = revisionsOfProject(view, service.projectName);
  const present = presentRevision(view, service.projectName);
  if (newest?.deployment?.failedService !== service.name || present === null) return false;
  const failed = versionsOf(view, newest)[service.name];
  const isAmendment = newest.originalMs === (present.originalMs ?? present.createdMs);
  return isAmendment && failed !== undefined && hasSameImage(failed, service);
}
