import { planProject, upProject } from '../../api/deploy.ts';
import { rollbackProject } from '../../api/projects.ts';
import { AppError } from '../../base/app-error.ts';
import type { Deployment } from '../../model/deployment.ts';
import { type Action, managerAction } from '../action.ts';
import { storedLogins } from '../images/image-transfers.ts';
import { loginsFor } from '../revisions/logins.ts';
import { describePlan, dryRunUp } from './deployment/dry-run.ts';
import { rollback } from './deployment/rollback.ts';
import { up } from './deployment/up.ts';

/** `compose up`, its plan, and `compose rollback`. */
export const deployActions: readonly Action[] = [
  managerAction(upProject, (context, { project, body }, caller) => {
    const logins = loginsFor(context, body);
    return (body.dryRun === true ? dryRunUp : up)(
      context,
      { ...caller, logins },
      {
        ...context.queries.asRollback(ofProject(body.deployment, project)),
        logins: storedLogins(logins),
        kept: null,
      },
      body,
    );
  }),
  managerAction(planProject, (context, { project, body }, caller) =>
    describePlan(
      context,
      { ...caller, logins: loginsFor(context, body) },
      ofProject(body.deployment, project),
    ),
  ),
  managerAction(rollbackProject, (context, { project, body }, caller) =>
    rollback(context, caller, project, body),
  ),
];

export function ofProject(deployment: Deployment, projectName: string): Deployment {
  if (deployment.project.name === projectName) return deployment;
  const message = `deployment.project.name must be ${projectName} as in the path, not ${deployment.project.name}`;
  throw new AppError({
    code: 'DAEMON_BAD_REQUEST',
    message,
    at: { kind: 'object', object: 'deployment.project.name' },
  });
}
