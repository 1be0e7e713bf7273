import { listGitRuns } from '../../api/git.ts';
import { listRevisions, inspectDeployment, type Revision } from '../../api/projects.ts';
import { isAppError } from '../../base/app-error.ts';
import {
  type FailedPush,
  newsTexts,
  originTexts,
  updateFailedText,
  withFailedPushes,
} from '../../model/revisions/deployment-record.ts';
import type { CliContext } from '../context.ts';
import { spanText } from '../print/human.ts';
import { plainLine } from '../print/plain-text.ts';
import { formatTable } from '../print/table.ts';
import type { ComposeFlags } from './flags.ts';
import { projectNameOf } from './project-name.ts';
import { revisionArgument, wordOf } from './options.ts';
import { forShell } from '../application/hints.ts';

/** Lists deployments, the newest first: a line for each change. With a revision, shows its deployment and the log. */
export async function history(
  context: CliContext,
  flags: ComposeFlags,
  given: string | undefined,
  { format }: Readonly<Record<string, unknown>>,
): Promise<void> {
  wordOf('--format', format, ['table', 'json']);
  const revision = revisionArgument(given);
  const { name: project } = await projectNameOf(context, flags);
  const client = await context.daemon();
  const revisions = await client.call(listRevisions, { project });
  if (revision !== undefined) {
    const { log: lines } = await client.call(inspectDeployment, { project, revision });
    const found = revisions.find((one) => one.number === revision);
    if (format === 'json') return context.out.write(`${JSON.stringify({ ...found, log: lines })}\n`);
    const log = lines.map(plainLine).join('\n') || 'This deployment has no log.';
    return context.out.write(`${historyText(revisions, context.nowMs(), revision)}\n${log}\n`);
  }
  if (format === 'json') return context.out.write(`${JSON.stringify(revisions)}\n`);
  const runs = await client.call(listGitRuns, { project }).catch((error: unknown) => {
    if (isAppError(error, 'DAEMON_GIT_NOT_FOUND') || isAppError(error, 'DAEMON_NODE_OUTDATED'))
      return [];
    throw error;
  });
  const all = withFailedPushes(revisions, runs);
  await context.out.write(historyText(all, context.nowMs()));
  const [failed] = all;
  if (failed?.number === null)
    await context.err.write(
      forShell(
        context,
        `To see why a push has made no revision: flotilla git logs ${project} ${failed.run}\n`,
      ),
    );
}

/** `only`: the number of the one revision to show. */
export function historyText(
  all: readonly (Revision | FailedPush)[],
  nowMs: number,
  only?: number,
): string {
  const hasCommits = all.some((one) => one.commit !== undefined);
  const column = (text: string = ''): string[] => (hasCommits ? [text.slice(0, 12)] : []);
  const oldest = all.findLast((one) => one.number !== null);
  const rows = all
    .filter((one) => only === undefined || one.number === only)
    .flatMap((one) => {
      const name = one.number === null ? '-' : `${one.number}${one.isPresent ? ' *' : ''}`;
      const [first = '', ...others] = [
        ...(one.number === null
          ? [one.reason]
          : [...changeTexts(one, one === oldest), ...resultTexts(one), ...newsTexts(one)]),
        ...originTexts(one),
      ].map(plainLine);
      return [
        [name, `${spanText(nowMs - one.deployedMs)} ago`, ...column(one.commit), first],
        ...others.map((text) => ['', '', ...column(), text]),
      ];
    });
  return formatTable(['REVISION', 'DEPLOYED', ...column('COMMIT'), 'CHANGES'], rows);
}

function changeTexts({ number, changes }: Revision, isOldest: boolean): readonly string[] {
  if (changes.length > 0) return changes;
  if (!isOldest) return ['no container changed'];
  // Earlier revisions are removed after a while.
  return [number === 1 ? 'first deployment' : 'oldest revision'];
}

function resultTexts({ result, failedService, changes, trialEndsMs }: Revision): string[] {
  if (trialEndsMs !== undefined) return ['it is on trial'];
  if (result === 'running') return ['its deployment is still running'];
  if (result === 'interrupted') return ['its deployment was interrupted by another command'];
  if (result !== 'failed' || changes.includes(updateFailedText)) return [];
  return [`its deployment failed${failedService === undefined ? '' : ` at service ${failedService}`}`];
}
