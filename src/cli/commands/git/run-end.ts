import { AppError } from '../../../base/app-error.ts';
import { type GitRun, stateText } from '../../../model/git.ts';
import type { CliContext } from '../../context.ts';
import { plainLine } from '../../print/plain-text.ts';
import { knownCodeOf } from '../../application/known-code.ts';
import { rollbackAdvice } from '../../../model/revisions/rollback-advice.ts';

const failureTexts: Readonly<Record<string, string>> = {
  superseded: 'was overtaken by a newer one',
  paused: 'was stopped, because the repository is paused',
  cancelled: 'was cancelled',
  overruled: 'was overruled by another command',
};

/** Says what has happened to a run that has deployed nothing, as the end of a sentence. */
export function failureText(run: GitRun): string {
  return failureTexts[stateText(run)] ?? 'has failed';
}

/** Prints how cancelled runs have ended. Errors: DAEMON_GIT_FAILED if one was deployed all the same. */
export async function reportCancelled(
  context: CliContext,
  project: string,
  ended: readonly GitRun[],
): Promise<void> {
  for (const run of ended.toReversed()) {
    const lines = (run.message ?? '').split('\n').map(plainLine).join('\n');
    await context.out.write(`Run ${run.number}: ${stateText(run)}${lines === '' ? '' : `: ${lines}`}\n`);
  }
  const deployed = ended.find((one) => one.state === 'deployed');
  if (deployed === undefined) return;
  const { rollbackRevision } = await knownCodeOf(context, project, { withRollback: true });
  throw new AppError({
    code: 'DAEMON_GIT_FAILED',
    message: `run ${deployed.number} was deployed before it could be cancelled`,
    hint: rollbackAdvice(project, rollbackRevision),
  });
}
