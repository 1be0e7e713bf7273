import { recoverApplications } from '../../api/app-backups.ts';
import { type Action, managerAction } from '../action.ts';
import { conduct } from '../data-steps/conduct.ts';

/** `backup recover`, which restores both applications and single volumes. */
export const recoveryActions: readonly Action[] = [
  managerAction(recoverApplications, (context, _, caller) =>
    conduct(context, caller, async (command) => (await import('./recover.ts')).recover(command, caller)),
  ),
];
