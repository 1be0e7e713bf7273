import { planProject, upProject } from '../../api/deploy.ts';
import { rollbackCode, rollbackProject } from '../../api/projects.ts';
import { AppError } from '../../base/app-error.ts';
import type { Deployment } from '../../model/deployment.ts';
import { overrideRecords } from '../../model/revisions/override.ts';
import { hasOverride } from '../../model/revisions/settings.ts';
import type { Caller } from '../caller.ts';
import type { Context } from '../context.ts';
import { type Action, managerAction } from '../action.ts';
import { storedLogins } from '../images/image-transfers.ts';
import { loginsFor } from '../revisions/logins.ts';
import { describePlan, dryRunUp } from './deployment/dry-run.ts';
import { rollback } from './deployment/rollback.ts';
import { up } from './deployment/up.ts';
import { asRollback } from '../../cluster/decide/revisions/code-rollback.ts';

/** `compose up`, its plan, and both rollbacks. */
export const deployActions: readonly Action[] = [
  managerAction(upProject, async function* (context, { project, body }, caller) {
    const isDryRun = body.dryRun === true;
    const deployment = await withSettings(context, ofProject(body.deployment, project), {
      caller,
      isDryRun,
    });
    const logins = loginsFor(context, { ...body, deployment });
    yield* (isDryRun ? dryRunUp : up)(
      context,
      { ...caller, logins },
      { ...asRollback(context.queries.view(), deployment), logins: storedLogins(logins), kept: null },
      body,
    );
  }),
  managerAction(planProject, async (context, { project, body }, caller) => {
    const sent = ofProject(body.deployment, project);
    // The check before a build has no source yet, and that of a new override file has one that is not stored yet.
    const isFinal = sent.loadedFrom !== undefined && sent.redeploy === undefined;
    const deployment = isFinal ? await withSettings(context, sent, { caller, isDryRun: true }) : sent;
    return describePlan(context, { ...caller, logins: loginsFor(context, body) }, deployment);
  }),
  managerAction(rollbackCode, async function* (context, input, caller) {
    yield* (await import('../revisions/roll-back.ts')).rollBackCode(context, input, caller);
  }),
  managerAction(rollbackProject, (context, { project, body }, caller) =>
    rollback(context, caller, project, body),
  ),
];

/** Merges the override file into a deployment that lacks it, as that of an older command does. */
async function withSettings(
  context: Context,
  sent: Deployment,
  call: { readonly caller: Caller; readonly isDryRun: boolean },
): Promise<Deployment> {
  const { project, loadedFrom, commit } = sent;
  const override = context.queries.record(overrideRecords, project.name)?.value.text;
  // A change of the file during a push starts another run.
  if (override === undefined || commit !== undefined) return sent;
  if (loadedFrom !== undefined && hasOverride(loadedFrom, override)) return sent;
  return (await import('../revisions/missing-override.ts')).mergeOverride(context, sent, {
    ...call,
    override,
  });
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
