import { rollBack } from '../problems/fix-actions.ts';

/** A rollback that is safe to repeat, because it has its number; or else the command that lists the numbers. */
export function rollbackAdvice(project: string, revision: number | undefined): string {
  return revision === undefined
    ? `see the revisions with \`flotilla app history -p ${project}\``
    : rollBack(project, revision).command;
}
