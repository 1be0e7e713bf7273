import type { PreparedDeployment } from '../../../model/deployment.ts';

/** What a deployment is for. */
export type Intent =
  /** One of Docker's commands, such as `compose up` or `service update`. */
  | 'up'
  /** A one-off container. */
  | 'run'
  /** New code from a push, from `deploy` or from the editor. */
  | 'code'
  /** The running code with other variables, or with another override file. */
  | 'settings'
  /** `flotilla rollback` */
  | 'code rollback'
  /** `compose rollback` or `service rollback` */
  | 'whole rollback'
  | 'restore'
  /** The automatic return after a failure. */
  | 'return';

export function intentOf(deployment: PreparedDeployment): Intent {
  const { run, restoredFrom, isReturn, redeploy, restores, versions, commit, source } = deployment;
  if (run !== undefined) return 'run';
  if (restoredFrom !== undefined) return 'restore';
  if (isReturn === true) return 'return';
  if (redeploy !== undefined) return restores === undefined ? 'settings' : 'code rollback';
  if (commit !== undefined || source !== undefined) return 'code';
  return versions === undefined ? 'up' : 'whole rollback';
}

/** Whether a harm may stop this deployment, or change it. The others do what they are told, with a warning. */
export function isGuarded(deployment: PreparedDeployment): boolean {
  const intent = intentOf(deployment);
  return intent === 'code' || intent === 'settings' || intent === 'code rollback';
}
