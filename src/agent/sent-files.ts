import { withParents } from '../base/absolute-path.ts';
import { limits } from '../base/limits.ts';
import { digestOf, type FormerLists } from '../model/data/sent-files.ts';
import { packAsCommitted, type PackedFiles } from '../os/packed-files.ts';
import { FilledPath } from '../os/paths/filled-path.ts';
import { Receipts } from './receipts.ts';

type Wanted = {
  readonly project: string;
  readonly path: string;
  readonly names: readonly string[];
  readonly former: FormerLists;
};

/**
 * Packs the files that a path has got from its project, and that no container has changed: those under version
 * control, and those of `names`. One of `names` needs no receipt. null: they are too large for the store.
 * `dataDir`: that of the agent.
 */
export async function packSentFiles(
  dataDir: string,
  { project, path, names, former }: Wanted,
): Promise<PackedFiles | null> {
  const receipts = await Receipts.open(dataDir, project, path);
  receipts.replay(former);
  const { named } = receipts;
  const [place, also] = [new FilledPath(path), new Set(names)];
  const sent = [...named].flatMap(([name, receipt]) => {
    const found = receipt.isTracked || also.has(name) ? place.entry(name) : null;
    return found !== null && digestOf({ kind: found.kind, digest: found.digest() }) === receipt.digest
      ? name
      : [];
  });
  const unsent = names.filter((name) => !named.has(name) && place.entry(name) !== null);
  const entries = [...new Set([...sent, ...unsent].sort().flatMap(withParents))].flatMap((name) => {
    const found = place.entry(name);
    return found === null ? [] : { ...found, name, digest: found.kind === 'link' ? found.digest() : '' };
  });
  const sizeBytes = entries.reduce((sum, one) => sum + one.sizeBytes, 0);
  if (entries.length === 0 || sizeBytes > limits.deployedFilesUnpackedMax / 2) return null;
  return packAsCommitted(
    (name) => place.read(name) ?? new Uint8Array(),
    entries,
    limits.deployedPartBytesMax,
  );
}

/** Returns those of the paths to which this node has written files of the project. */
export async function findSentPaths(
  dataDir: string,
  { project, paths }: { readonly project: string; readonly paths: readonly string[] },
): Promise<string[]> {
  const ofDirectory = digestOf({ kind: 'dir', digest: '' });
  const found: string[] = [];
  for (const path of paths) {
    const { named } = await Receipts.open(dataDir, project, path);
    if (named.values().some((one) => one.digest !== ofDirectory)) found.push(path);
  }
  return found;
}

/** `received`: as `digestOf` writes it. */
export type SentFileFacts = {
  readonly received: string | null;
  readonly present: {
    readonly digest: string;
    readonly modifiedMs: number;
    readonly changedMs: number;
  } | null;
};

/** Says what the node has got for each entry of a writable path, and which file it has there now. */
export async function describeSentFiles(
  dataDir: string,
  {
    project,
    path,
    entries,
  }: {
    readonly project: string;
    readonly path: string;
    readonly entries: readonly { readonly name: string }[];
  },
): Promise<SentFileFacts[]> {
  const receipts = await Receipts.open(dataDir, project, path);
  const place = new FilledPath(path);
  return entries.map(({ name }) => {
    const found = place.entry(name);
    return {
      received: receipts.named.get(name)?.digest ?? null,
      present:
        found?.kind === 'file'
          ? { digest: found.digest(), modifiedMs: found.modifiedMs, changedMs: found.changedMs }
          : null,
    };
  });
}
