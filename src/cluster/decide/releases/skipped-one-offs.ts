import type { Diagnostic } from '../../../base/diagnostic.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { ServiceObject, ServiceVersion } from '../../../model/objects.ts';
import type { Change } from '../../../model/transaction.ts';
import { get, revisionsOfProject, tasksOfService, type View } from '../../state/view.ts';
import { isLeaving } from '../facts.ts';
import { presentRevision } from '../revisions.ts';
import { sourceOfRevision } from '../revisions/kept-source.ts';
import { problem } from '../stack-objects.ts';
import { isSkipped } from '../wake.ts';
import { isSameProgram, keepsProgramSince } from './same-program.ts';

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
  if (tasks.length === 0 || !tasks.every(isSkipped)) return false;
  const [newest] = revisionsOfProject(view, existing.projectName);
  const base = presentRevision(view, existing.projectName) ?? newest;
  if (base === undefined || newest === undefined) return false;
  // If it was only skipped because it has refused changed variables itself, the next attempt has to pass it, too.
  const hasRefused =
    newest.deployment?.failedService === existing.name &&
    newest.originalMs === (base.originalMs ?? base.createdMs) &&
    keepsProgramSince(view, base, existing.name);
  const before = { version: existing, source: sourceOfRevision(view, base) };
  return !hasRefused && isSameProgram(before, { version: next, source: deployment.loadedFrom });
}

/** A warning for each one-off that is skipped although it has changed. In: the changes of the deployment. */
export function skippedWarnings(
  view: View,
  deployment: PreparedDeployment,
  changes: readonly Change[],
): Diagnostic[] {
  return changes.flatMap((change) => {
    if (change.kind !== 'put' || change.object.kind !== 'service') return [];
    const next = change.object;
    const existing = get(view, 'service', next.id);
    if (existing?.specHash === next.specHash) return [];
    const isSkipped =
      (deployment.restores !== undefined && deployment.completed?.includes(next.name) === true) ||
      (existing !== undefined && staysSkipped(view, deployment, { existing, next }));
    return isSkipped ? notRunWarning(next.projectName, next.name) : [];
  });
}

function notRunWarning(projectName: string, name: string): Diagnostic {
  return problem({
    code: 'CLUSTER_NOT_RUN_AGAIN',
    severity: 'warning',
    message: `the earlier version of ${name} is not run again`,
    hint: `to run it: flotilla app start -p ${projectName} ${name}`,
    path: `services.${name}`,
  });
}
