import {
  endDockerImport,
  importFromDocker,
  listDockerImports,
  takeImportStep,
} from '../../api/docker-import.ts';
import { importRecords } from '../../model/backups/docker-import.ts';
import { type Action, action, managerAction } from '../action.ts';
import { conduct } from '../data-steps/conduct.ts';

/** `import-docker`. Its code is loaded by the first call. */
export const dockerImportActions: readonly Action[] = [
  managerAction(importFromDocker, (context, { body }, caller) =>
    conduct(context, caller, async (command) =>
      (await import('./import.ts')).importAll(command, body, caller),
    ),
  ),
  managerAction(listDockerImports, async ({ queries }) =>
    queries.records(importRecords).map((one) => one.value),
  ),
  managerAction(endDockerImport, (context, { id, body }, caller) =>
    conduct(context, caller, async (command) => {
      const { finish, undo } = await import('./undo.ts');
      await (body.how === 'undo' ? undo(command, id, body.replacesNewer === true) : finish(command, id));
    }),
  ),
  action(takeImportStep, async (context, { body }) =>
    (await import('./copies.ts')).serveStep(context, body),
  ),
];
