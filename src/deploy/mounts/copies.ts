import { join } from 'node:path';
import { withParents } from '../../base/absolute-path.ts';
import { messageOf } from '../../base/app-error.ts';
import { base64FromBytes } from '../../base/base64.ts';
import { limits } from '../../base/limits.ts';
import { bytesSize } from '../../base/units.ts';
import type { FileList } from '../../model/data/file-list.ts';
import type { SentEntry } from '../../model/data/sent-files.ts';
import type { Deployment } from '../../model/deployment.ts';
import {
  asCommitted,
  hasList,
  packAsCommitted,
  type PackedFiles,
  packFiles,
  packList,
  packTexts,
} from '../../os/packed-files.ts';
import {
  emptyDigest,
  fitsLimits,
  listEntries,
  type ListLimits,
} from '../../os/paths/project-entries.ts';
import { readBytesSync, statFileSync } from '../../os/sync-files.ts';

export type Files = NonNullable<Deployment['files']>;

/** What a copy leaves out, by name. Each of `mountPoints` is there as an empty file or directory. */
export type LeftOut = {
  readonly isWanted?: (name: string) => boolean;
  readonly mountPoints?: readonly string[];
};

const inStoreLimits: ListLimits = { bytesMax: limits.deployedFilesUnpackedMax, entriesMax: Infinity };

/** Packs the files that travel with one deployment, within its limits. */
export class Packer {
  readonly files: Record<string, Files[string]> = {};
  /** Digest → path, for the contents that the managers have to get before the deployment. */
  readonly contents: Map<string, string> = new Map();
  /** Where digests are remembered for the next deployment. Absent: each file is read. */
  readonly cacheDir: string | undefined;
  /** Whether files that are too large for the store are listed there instead. */
  readonly #mayList: boolean;
  #leftBytes = limits.deployedFilesBytesMax;
  #leftListedBytes = limits.listedFilesBytesMax;

  constructor({ mayList, cacheDir }: { readonly mayList: boolean; readonly cacheDir?: string }) {
    this.cacheDir = cacheDir;
    this.#mayList = mayList;
  }

  /** What one path can have. */
  get limits(): ListLimits {
    const bytesMax = this.#mayList ? this.#leftListedBytes : limits.deployedFilesUnpackedMax;
    return { bytesMax, entriesMax: limits.sentEntriesMax };
  }

  get tooLarge(): string {
    return tooLarge(this.#mayList);
  }

  /** Adds the copy of a read-only path. Returns the reason if it can't travel. */
  addCopy(path: string, { isWanted = () => true, mountPoints = [] }: LeftOut = {}): string | undefined {
    const isCopied = (name: string): boolean => isWanted(name) && !mountPoints.includes(name);
    const empties = new Map(
      mountPoints.map((name) => [
        name,
        statFileSync(join(path, name))?.isFile === true ? new Uint8Array() : null,
      ]),
    );
    try {
      const packed = fitsLimits(path, inStoreLimits, isCopied)
        ? packFiles(path, inStoreLimits.bytesMax, isCopied, this.#leftBytes)
        : null;
      if (packed !== null)
        return this.#add(path, empties.size === 0 ? packed : packTexts(empties, packed.archive));
      const listed = this.#mayList ? listEntries(path, this.limits, isCopied, this.cacheDir) : null;
      if (listed === null) return this.tooLarge;
      const entries = listed.map((one) => ({ ...one, claim: 'tracked' }) as const);
      this.#noteContents(path, entries);
      return this.#add(path, packList(JSON.stringify({ entries: this.#withEmpties(entries, empties) })));
    } catch (error) {
      return messageOf(error);
    }
  }

  /** Adds the files of a writable path that belong to the revision. Returns the reason if they can't travel. */
  addFill(key: string, path: string, entries: readonly SentEntry[]): string | undefined {
    const names = new Set(entries.map((one) => one.name));
    const isSmall = fitsLimits(path, inStoreLimits, (name) => names.has(name));
    const packed = isSmall
      ? packAsCommitted((name) => readWhole(join(path, name)), entries, this.#leftBytes)
      : null;
    if (packed !== null) return this.#add(key, packed);
    if (!this.#mayList) return this.tooLarge;
    this.#noteContents(path, entries);
    const committed = entries.map((one) => ({ ...asCommitted(one), claim: 'tracked' }));
    return this.#add(key, packList(JSON.stringify({ entries: committed })));
  }

  /** Adds a seed. The entries that `addFill` has got lose their digests. */
  addSeed(key: string, path: string, { entries, isLocal }: FileList): string | undefined {
    this.#noteContents(
      path,
      entries.filter((one) => one.claim === 'untracked'),
    );
    const short = entries.map(({ content: _content, ...one }) =>
      one.claim === 'untracked' ? one : { ...one, digest: '' },
    );
    return this.#add(key, packList(JSON.stringify({ entries: short, isLocal }), { isOptional: true }));
  }

  #add(key: string, packed: PackedFiles): string | undefined {
    const files = inParts(packed);
    // A list is bounded by the number of its entries, so it has room beside any archives.
    if (!hasList(files.parts[0] ?? '')) this.#leftBytes -= packed.archive.length;
    if (this.#leftListedBytes < 0) return this.tooLarge;
    this.files[key] = files;
    return undefined;
  }

  #noteContents(path: string, entries: readonly SentEntry[]): void {
    for (const { kind, name, digest } of entries) {
      if (kind !== 'file' || this.contents.has(digest)) continue;
      const file = digest === emptyDigest ? '/dev/null' : join(path, name);
      this.contents.set(digest, file);
      this.#leftListedBytes -= statFileSync(file)?.sizeBytes ?? 0;
    }
  }

  #withEmpties(
    entries: readonly SentEntry[],
    empties: ReadonlyMap<string, Uint8Array | null>,
  ): SentEntry[] {
    const named = new Map(entries.map((one) => [one.name, one]));
    const dir = { kind: 'dir', digest: '', mode: 0o755, uid: 0, gid: 0, claim: 'tracked' } as const;
    for (const [point, content] of empties)
      for (const name of withParents(point).filter((one) => !named.has(one))) {
        const isFile = name === point && content !== null;
        named.set(name, {
          ...dir,
          name,
          ...(isFile && { kind: 'file', digest: emptyDigest, mode: 0o644 }),
        });
        if (isFile) this.contents.set(emptyDigest, '/dev/null');
      }
    return [...named.values()];
  }
}

function readWhole(path: string): Uint8Array {
  const bytes = readBytesSync(path);
  if (bytes === null) throw new Error(`${path} was removed while it was packed`);
  return bytes;
}

export function tooLarge(mayList: boolean): string {
  return mayList
    ? `the files of a project that travel with it can have ${bytesSize(limits.listedFilesBytesMax)} in total, ` +
        `and a path can have ${limits.sentEntriesMax} of them`
    : `the files of a project that travel with it can have ${bytesSize(limits.deployedFilesBytesMax)} in ` +
        'total, compressed';
}

/** For a check, which only has to know which files travel with the project. */
export function withoutFileContents(deployment: Deployment): Deployment {
  if (deployment.files === undefined) return deployment;
  const files = Object.entries(deployment.files).map(
    ([path, { digest }]) => [path, { digest, parts: [''] }] as const,
  );
  return { ...deployment, files: Object.fromEntries(files) };
}

export function inParts({ digest, archive }: PackedFiles): Files[string] {
  const size = limits.deployedPartBytesMax;
  const parts = Array.from({ length: Math.ceil(archive.length / size) }, (_, index) =>
    base64FromBytes(archive.subarray(index * size, (index + 1) * size)),
  );
  return { digest, parts };
}
