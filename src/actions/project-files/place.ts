import { gzipSync } from 'node:zlib';
import { receiveProjectFiles } from '../../api/project-files.ts';
import { messageOf } from '../../base/app-error.ts';
import { base64FromBytes } from '../../base/base64.ts';
import { limits } from '../../base/limits.ts';
import type { Placing } from '../../cluster/decide/locations/placed-files.ts';
import { listsOfShell } from '../../cluster/decide/locations/shell-files.ts';
import {
  allDuePlacings,
  inputOf,
  type PlacingInput,
  recordPlacing,
} from '../../manager/placed-files.ts';
import type { Controller, Due } from '../../manager/runner.ts';
import { contentsOf, type FileList, parseFileList } from '../../model/data/file-list.ts';
import type { PlacingOutcome } from '../../model/data/placed-files.ts';
import {
  type FormerLists,
  hasFiles,
  type SendResult,
  type SentEntry,
  withoutPlaceholders,
} from '../../model/data/sent-files.ts';
import { supports } from '../../model/node-version.ts';
import { joinParts, openArchive } from '../../os/packed-files.ts';
import type { ManagerContext } from '../context.ts';
import { whileUp } from '../images/node-images.ts';
import { supplyContents } from './contents.ts';
import { compareAfterMoves } from './moved-files.ts';

type Work = Due & { readonly placing: Placing };
/** `contents`: by digest, those that the archive has itself. */
type Opened = FileList & { readonly contents: ReadonlyMap<string, Uint8Array> };

const namedMax = 5;
/** A node that has just reconnected fails a call or two, which is no reason to fail a deployment. */
const attemptsMax = 3;

/** Places the files of revisions in writable paths: see cluster/decide/locations/placed-files.ts. */
export function filePlacer(context: ManagerContext): Controller<Work> {
  return {
    name: 'project files',
    concerns: ({ events }) =>
      events.some(({ object }) => object.kind !== 'config' && object.kind !== 'secret'),
    due: (view) =>
      allDuePlacings(view).map((placing) => ({
        key: `${placing.projectName} ${placing.nodeId} ${placing.path}`,
        basis: `${placing.digest} ${placing.round}`,
        pauses: { firstMs: 1_000, longestMs: 15_000 },
        placing,
      })),
    // Paths may be nested, and the outer one comes first.
    hasRoom: ({ placing: { projectName, nodeId } }, running) =>
      running.every(({ placing }) => placing.projectName !== projectName || placing.nodeId !== nodeId),
    run: async ({ placing }, signal) => {
      using up = whileUp(context.queries, placing.nodeId);
      await place(context, placing, AbortSignal.any([signal, up]));
    },
    noteFailure: async ({ placing }, { error, isFinal, count }) => {
      if ((isFinal || count >= attemptsMax) && placing.error !== messageOf(error))
        await recordPlacing(context.records, placing, { error: messageOf(error) });
    },
  };
}

async function place(context: ManagerContext, placing: Placing, signal: AbortSignal): Promise<void> {
  const { queries, records, clock } = context;
  const { projectName: project, path, nodeId } = placing;
  const input = inputOf(records.read(), placing);
  const { entries, contents, isLocal } = await wantedEntries(input);
  const { ownDir, nodeId: projectNodeId } = queries.get('project', project) ?? {};
  // A shell's own directory is mounted as it is.
  if (isLocal === true && nodeId === projectNodeId)
    return recordPlacing(records, placing, { placedMs: clock.nowMs() });
  const isNew = supports(queries.get('node', nodeId), 'placedFiles');
  const inherited = await formerLists(input, entries);
  const known = inherited.length > 0 ? inherited : listsOfShell(records.read(), { ...placing, isLocal });
  const sending = {
    project,
    path,
    isComplete: isNew || entries.every((one) => one.claim === 'tracked'),
    ...(ownDir && { ownDir }),
    ...(isNew && { writers: input.writers }),
  };
  const send = (
    sent: readonly SentEntry[],
    former: FormerLists,
    dryRun: boolean,
  ): Promise<SendResult> => {
    const body = {
      ...sending,
      ...(isNew && { former }),
      entries: isNew ? sent : sent.flatMap(forOlderNode),
      dryRun,
    };
    return context.node(nodeId).call(receiveProjectFiles, { body }, signal);
  };
  const { result: planned, former } = await compareAfterMoves(
    context,
    { project, path, nodeId, entries, former: known, isLocal, signal },
    (lists) => send(entries, lists, true),
  );
  const due = new Set(planned.written);
  const listed = entries.filter((one) => due.has(one.name) && !contents.has(one.digest));
  await supplyContents(context, { project, nodeId, digests: contentsOf(listed), signal });
  const withContent = (one: SentEntry): SentEntry => {
    const content = one.kind === 'file' && due.has(one.name) ? contents.get(one.digest) : undefined;
    return content === undefined
      ? one
      : { ...one, content: base64FromBytes(gzipSync(content, { level: 1 })) };
  };
  const result = await send(entries.map(withContent), former, false);
  await recordPlacing(records, placing, {
    placedMs: result.writtenMs ?? clock.nowMs(),
    isUnversioned: hasNoVersions(entries),
    ...(hasFiles(entries) && { hasFiles: true }),
    ...outcomeOf(entries, result),
  });
}

/** The files of the revision, with what the seed says about them. */
export async function wantedEntries({
  fill,
  seed,
  mounted,
}: Pick<PlacingInput, 'fill' | 'seed' | 'mounted'>): Promise<Opened> {
  const files = await open(fill);
  const { entries: seeded = [], isLocal } = seed.length === 0 ? {} : await open(seed);
  // A seed has every entry, apart from the digests that the other archive has.
  const digests = new Map(files.entries.map((one) => [one.name, one.digest]));
  const entries = seeded.map((one) => ({ ...one, digest: one.digest || (digests.get(one.name) ?? '') }));
  const all = withoutPlaceholders(entries.length > 0 ? entries : files.entries, mounted);
  return { entries: all, contents: files.contents, isLocal };
}

async function open(parts: readonly string[]): Promise<Opened> {
  const opened = await openArchive(joinParts(parts), limits.deployedFilesUnpackedMax);
  if (typeof opened === 'string') return { ...parseFileList(opened), contents: new Map() };
  return {
    entries: opened.map(({ content: _content, ...one }) => ({ ...one, claim: 'tracked' })),
    contents: new Map(opened.flatMap((one) => (one.kind === 'file' ? [[one.digest, one.content]] : []))),
  };
}

async function formerLists(
  { former, mounted }: PlacingInput,
  wanted: readonly SentEntry[],
): Promise<FormerLists> {
  return Promise.all(
    former.map(async ({ fill, placedMs, isUnversioned = hasNoVersions(wanted) }) => {
      const claim = isUnversioned ? 'unversioned' : 'tracked';
      const { entries } = await open(fill);
      return {
        entries: withoutPlaceholders(entries, mounted).map((one) => ({ ...one, claim })),
        placedMs,
      };
    }),
  );
}

function hasNoVersions(entries: readonly SentEntry[]): boolean {
  return entries.some((one) => one.claim === 'unversioned');
}

function forOlderNode(entry: SentEntry): SentEntry[] {
  return entry.claim === 'withheld'
    ? []
    : [entry.claim === 'unversioned' ? { ...entry, claim: 'untracked' } : entry];
}

function outcomeOf(entries: readonly SentEntry[], result: SendResult): { outcome?: PlacingOutcome } {
  const named = new Map(entries.map((one) => [one.name, one]));
  const writtenCount = result.written.filter((name) => named.get(name)?.kind !== 'dir').length;
  // The command has named the files outside version control before the deployment.
  const differing = result.differing.filter((name) => named.get(name)?.claim !== 'untracked');
  const gone = new Set(result.removed);
  const removed = result.removed
    .filter((name) => !gone.has(name.slice(0, Math.max(0, name.lastIndexOf('/')))))
    .sort();
  if (writtenCount + removed.length + differing.length === 0) return {};
  return {
    outcome: {
      writtenCount,
      removed: removed.slice(0, namedMax),
      removedCount: removed.length,
      differing: differing.slice(0, namedMax),
      differingCount: differing.length,
    },
  };
}
