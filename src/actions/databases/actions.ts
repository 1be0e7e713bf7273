import { resetDatabase, upgradeDatabase } from '../../api/databases.ts';
import { type Action, action, managerAction } from '../action.ts';
import { conduct } from '../data-steps/conduct.ts';
import { withStorage } from '../data-steps/named-storage.ts';
import { pullDatabaseImageOnNode } from '../../api/needs.ts';

export const databaseActions: readonly Action[] = [
  managerAction(upgradeDatabase, (context, { project, body }, caller) =>
    conduct(context, caller, async (command) => {
      const { upgrade } = await import('./upgrade.ts');
      await upgrade(command, { ...withStorage(context.queries, body, caller.user), project }, caller);
    }),
  ),
  managerAction(resetDatabase, (context, { project }, caller) =>
    conduct(context, caller, async (command) =>
      (await import('./reset.ts')).reset(command, project, caller),
    ),
  ),
  action(pullDatabaseImageOnNode, async ({ engine }, { body }, { signal }) =>
    (await import('./images.ts')).pullBeside(engine, body, signal),
  ),
];
