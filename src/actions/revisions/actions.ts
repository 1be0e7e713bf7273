import {
  changeVariables,
  generateVariables,
  listVariables,
  readRevision,
  readVariables,
} from '../../api/revisions.ts';
import { isLimited } from '../../model/access/user.ts';
import type { StoredRevision } from '../../model/revisions/stored-revision.ts';
import { type Action, managerAction } from '../action.ts';
import type { Caller } from '../caller.ts';
import type { Context } from '../context.ts';
import { checkProjectName } from '../projects/project-name.ts';
import { editVariables, listedVariables, variablesOf } from './variables.ts';
import { storedRevision } from '../../cluster/decide/revisions/stored-revision.ts';

/** What applications are made from: the sources of their revisions, and their variables. */
export const revisionActions: readonly Action[] = [
  managerAction(readRevision, async (context, { project, revision = null }, caller) => ({
    revision: revisionFor(context, { project, number: revision }, caller),
  })),
  managerAction(readVariables, async ({ queries }, input) => variablesOf(queries, input)),
  managerAction(listVariables, async ({ queries }, input) => listedVariables(queries, input)),
  managerAction(changeVariables, ({ records, queries }, { project, set, body }, { user }) => {
    checkProjectName(project);
    return records.edit((table) => {
      editVariables(table, queries, { project, set, changes: body.variables, user });
      return {};
    });
  }),
  managerAction(generateVariables, async (context, input, caller) => {
    checkProjectName(input.project);
    await (await import('./generate-variables.ts')).storeGenerated(context, input, caller);
    return {};
  }),
];

/** `nodeId`: where the caller would read files. Paths are whatever a client has said, so only an admin's count. */
export function revisionFor(
  { queries, links }: Pick<Context, 'queries' | 'links'>,
  { project, number }: { readonly project: string; readonly number: number | null },
  { nodeId, user }: Pick<Caller, 'nodeId' | 'user'>,
): StoredRevision | null {
  const found = storedRevision(queries.view(), project, number);
  if (found === null) return null;
  const isHome = links === null || (queries.get('project', project)?.nodeId ?? nodeId) === nodeId;
  const isTrusted = !isLimited(user) && !found.isConfined && found.commit === undefined;
  // The directory of a laptop is not the one that this node may have at the same path.
  return { ...found, hasDirectory: isHome && isTrusted && found.source?.isRemote !== true };
}
