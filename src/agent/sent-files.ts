import { withParents } from '../base/absolute-path.ts';
import { limits } from '../base/limits.ts';
import { digestOf } from '../model/data/sent-files.ts';
import { packAsCommitted, type PackedFiles } from '../os/packed-files.ts';
import { FilledPath } from '../os/paths/filled-path.ts';
import { Receipts } from './receipts.ts';

type Wanted = { readonly project: string; readonly path: string; readonly names: readonly string[] };

/**
 * Packs the files that a command of version 0.5 has sent to a path, and that no container has changed: those under
 * version control, and those of `names`. One of `names` needs no receipt. null: they are too large for the store.
 * `dataDir`: that of the agent.
 */
export async function packSentFiles(
  dataDir: string,
  { project, path, names }: Wanted,
): Promise<PackedFiles | null> {
  const { named } = await Receipts.open(dataDir, project, path);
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
