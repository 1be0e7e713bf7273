import type { SentFileFacts } from '../../agent/sent-files.ts';
import { describeSentFilesOnNode } from '../../api/project-files.ts';
import { leftMsOf } from '../../cluster/decide/locations/shell-files.ts';
import {
  digestOf,
  type FormerLists,
  isCode,
  type SendResult,
  type SentEntry,
} from '../../model/data/sent-files.ts';
import { supports } from '../../model/node-version.ts';
import type { ManagerContext } from '../context.ts';
import { whileUp } from '../images/node-images.ts';
import { unlessRefused } from './in-place.ts';

/** A move puts the files in their place just after it has been recorded. */
const placingMsMax = 60_000;

type Comparing = {
  readonly project: string;
  readonly path: string;
  /** The node that has the path now. */
  readonly nodeId: string;
  readonly entries: readonly SentEntry[];
  readonly former: FormerLists;
  /** The files come from the shell in whose directory the path was. */
  readonly isLocal?: boolean | undefined;
  readonly signal: AbortSignal;
};

/**
 * Compares a project's files with a path, and completes the `former` lists if the node takes files for a container's
 * work. Version 0.5 has moved paths without their receipts, so those are still on the node that the data has left.
 */
export async function compareAfterMoves(
  context: ManagerContext,
  comparing: Comparing,
  compare: (former: FormerLists) => Promise<SendResult>,
): Promise<{ readonly result: SendResult; readonly former: FormerLists }> {
  const result = await compare(comparing.former);
  const differing = new Set(result.differing);
  const doubtful = comparing.entries.filter(
    (one) => differing.has(one.name) && one.kind === 'file' && isCode(one),
  );
  const found =
    doubtful.length === 0 ? [] : await untouchedFiles(context, { ...comparing, entries: doubtful });
  if (found.length === 0) return { result, former: comparing.former };
  const former = [...comparing.former, { entries: found, placedMs: 0, isOfShell: true }];
  return { result: await compare(former), former };
}

/** The entries that no container has changed, with the digests that they have on the node. */
async function untouchedFiles(
  { queries, node }: ManagerContext,
  { project, path, nodeId, entries, isLocal, signal }: Comparing,
): Promise<SentEntry[]> {
  const others = queries.all('node').filter((one) => one.id !== nodeId);
  if (others.length === 0) return [];
  const ask = async (id: string): Promise<readonly SentFileFacts[]> => {
    const asked = queries.get('node', id);
    if (asked?.status !== 'ready' || !supports(asked, 'movedReceipts')) return [];
    using up = whileUp(queries, id);
    const body = { project, path, entries };
    const call = node(id).call(describeSentFilesOnNode, { body }, AbortSignal.any([signal, up]));
    return (await unlessRefused(call, up)) ?? [];
  };
  const here = await ask(nodeId);
  if (here.every((one) => one.received !== null)) return [];
  const elsewhere = await Promise.all(others.map((one) => ask(one.id)));
  const leftMs = leftMsOf(queries.view(), project, path);
  return entries.flatMap((entry, at) => {
    const present = here[at]?.present;
    if (present == null) return [];
    const found = { ...entry, digest: present.digest };
    // `cp -p` and `mv` keep a file's old time of modification, so the time of its last change counts too.
    const isOlder = present.modifiedMs < leftMs && present.changedMs < leftMs + placingMsMax;
    // The shell's own file has all that containers wrote before the move.
    const isOfShell = isLocal === true && leftMs !== Infinity && isOlder;
    return isOfShell || elsewhere.some((facts) => facts[at]?.received === digestOf(found)) ? found : [];
  });
}
