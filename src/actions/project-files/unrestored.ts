import { digestFilesOnNode, findSentPathsOnNode } from '../../api/project-files.ts';
import { firstOf } from '../../base/units.ts';
import { mountName } from '../../model/data/mount-table.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import type { Context } from '../context.ts';
import { unlessRefused } from './in-place.ts';
import { timeout } from '../../base/clock.ts';
import { chosenRevision } from '../../cluster/decide/rollback.ts';
import { unkeptFiles, type UnkeptFiles } from '../../cluster/decide/revisions/rollback-files.ts';

type Parts = Pick<Context, 'queries' | 'node' | 'clock'>;
type Asked = UnkeptFiles & {
  readonly project: string;
  readonly signal: AbortSignal;
};

export type RollbackReport = {
  readonly warnings: readonly Extract<ChangeEvent, { kind: 'warning' }>[];
  /** The words of the rollback's last line. */
  readonly ending: { readonly text: string; readonly details?: string };
};

const namedMax = 20;
const answerMsMax = 5_000;

/** Names the files that a rollback to this revision doesn't bring back. Call it before the rollback. */
export async function unrestoredFiles(
  parts: Parts,
  { project, number }: { readonly project: string; readonly number: number },
  signal: AbortSignal,
): Promise<RollbackReport> {
  // A node that doesn't answer must not hold up a rollback.
  using late = timeout(parts.clock, answerMsMax);
  const asked = {
    ...unkeptFiles(parts.queries.view(), chosenRevision(parts.queries.view(), project, number)),
    project,
    signal: AbortSignal.any([signal, late]),
  };
  const [sent, differing] = await Promise.all([sentPaths(parts, asked), differingFiles(parts, asked)]);
  const names = (paths: readonly string[]): string =>
    firstOf(
      paths.map(
        (one) => mountName(one, asked.workingDir) + (asked.inPlace[one] === null ? ' (new)' : ''),
      ),
      namedMax,
    );
  const messages: string[] = [];
  if (sent.length > 0)
    messages.push(
      `revision ${number} has not kept its files in ${names(sent)}, so the present ones stay ` +
        '(to get the former files back, deploy that version from its directory)',
    );
  if (differing.length > 0)
    messages.push(
      `the containers mount files in ${asked.workingDir} that differ from those of this revision: ` +
        `${names(differing)} (put them back, and run: flotilla restart -p ${project})`,
    );
  return {
    warnings: messages.map((message) => ({ kind: 'warning', code: 'CLUSTER_ROLLBACK_RISK', message })),
    ending: { text: 'Restored', ...(messages.length > 0 && { details: 'without some of its files' }) },
  };
}

/** Lists the paths that have got files from some deployment. Only the nodes know what version 0.5 has sent. */
async function sentPaths(
  { queries, node }: Parts,
  { project, paths, replaced, signal }: Asked,
): Promise<string[]> {
  const holders = queries
    .all('node')
    .filter(
      ({ status, data = [] }) => status === 'ready' && data.some((one) => paths.includes(one.source)),
    );
  const body = { project, paths };
  const answers = await Promise.all(
    holders.map(({ id }) => unlessRefused(node(id).call(findSentPathsOnNode, { body }, signal), signal)),
  );
  return [...new Set([...replaced, ...answers.flatMap((one) => one?.paths ?? [])])];
}

/** Lists the files in a shell's directory that differ from the revision. */
async function differingFiles(
  { queries, node }: Parts,
  { project, inPlace, signal }: Asked,
): Promise<string[]> {
  const nodeId = queries.get('project', project)?.nodeId;
  const paths = Object.keys(inPlace);
  if (nodeId === undefined || paths.length === 0) return [];
  const found = await unlessRefused(
    node(nodeId).call(digestFilesOnNode, { body: { paths } }, signal),
    signal,
  );
  return paths.filter((path, index) => found !== null && found.digests[index] !== inPlace[path]);
}
