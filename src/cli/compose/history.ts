import { listRevisions, type Revision } from '../../api/projects.ts';
import { originTexts, updateFailedText } from '../../model/revisions/deployment-record.ts';
import type { CliContext } from '../context.ts';
import { spanText } from '../print/human.ts';
import { plainText } from '../print/plain-text.ts';
import { formatTable } from '../print/table.ts';
import type { ComposeFlags } from './flags.ts';
import { projectNameOf } from './project-name.ts';
import { wordOf } from './options.ts';

/** Lists revisions, the newest first: a line for each change. */
export async function history(
  context: CliContext,
  flags: ComposeFlags,
  { format }: Readonly<Record<string, unknown>>,
): Promise<void> {
  wordOf('--format', format, ['table', 'json']);
  const { name } = await projectNameOf(context, flags);
  const revisions = await (await context.daemon()).call(listRevisions, { project: name });
  if (format === 'json') return void context.out.write(`${JSON.stringify(revisions)}\n`);
  context.out.write(historyText(revisions, context.nowMs()));
}

export function historyText(revisions: readonly Revision[], nowMs: number): string {
  const hasCommits = revisions.some((one) => one.commit !== undefined);
  const column = (text: string = ''): string[] => (hasCommits ? [text.slice(0, 12)] : []);
  const rows = revisions.flatMap((revision) => {
    const { number, deployedMs, isPresent, commit, changes } = revision;
    // Earlier revisions are removed after a while.
    const oldest = number === 1 ? 'first deployment' : 'oldest revision';
    const [first = number === revisions.at(-1)?.number ? oldest : 'no container changed', ...others] =
      changes;
    return [
      [
        `${number}${isPresent ? ' *' : ''}`,
        `${spanText(nowMs - deployedMs)} ago`,
        ...column(commit),
        first,
      ],
      ...[...others, ...resultTexts(revision), ...originTexts(revision).map(plainText)].map((change) => [
        '',
        '',
        ...column(),
        change,
      ]),
    ];
  });
  return formatTable(['REVISION', 'DEPLOYED', ...column('COMMIT'), 'CHANGES'], rows);
}

function resultTexts({ result, failedService, changes }: Revision): string[] {
  if (result === 'running') return ['its deployment is still running'];
  if (result === 'interrupted') return ['its deployment was interrupted by another command'];
  if (result !== 'failed' || changes.includes(updateFailedText)) return [];
  return [`its deployment failed${failedService === undefined ? '' : ` at service ${failedService}`}`];
}
