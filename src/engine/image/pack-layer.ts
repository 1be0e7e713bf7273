import { AppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import { changeTimesAt, closeFd, getXattr, listXattrs, removeTreeAt } from '../../os/fd-ops.ts';
import type { FileTime } from '../../os/fd-ops.ts';
import { fdFiles } from '../../os/fd-files.ts';
import { overlayXattr } from '../../os/rootless/user-namespace.ts';
import { treeFacts } from '../../os/tree-facts.ts';
import type { NodeFacts } from '../../os/tree-facts.ts';
import { isImageXattr, opaqueName, whiteoutPrefix } from './layer-rules.ts';
import { shownPath } from './layer-path.ts';
import { PieceHash } from './piece-hash.ts';
import { encodeTarHeader, tarEnd, tarPadding } from '../../os/tar-header.ts';
import type { TarEntry } from './tar-reader.ts';
import { SkeletonWriter } from './tar-skeleton.ts';

export type PackJob = {
  /** The changes: the upper directory of an overlay that is not mounted and that nobody writes to. */
  readonly dir: string;
  /** Where to write the skeleton of the archive. A partial one, of an attempt that was killed, is replaced. */
  readonly skeletonPath: string;
  /** Limits times to this one, in the archive and in the directory: SOURCE_DATE_EPOCH. null keeps them. */
  readonly modifiedMaxSeconds: number | null;
  /** It belongs to a container, which keeps it: nothing in it is changed. */
  readonly isInUse?: boolean;
};

export type PackFacts = {
  readonly diffId: string;
  readonly entries: number;
  /** Of the files' contents. */ readonly sizeBytes: number;
};

/**
 * A file in the directory that the caller has just written. It has no extended attributes and no other names.
 */
export type KnownFile = {
  readonly facts: NodeFacts;
  /** In chunks; each is valid until the next one. */
  readonly content: () => Iterable<Uint8Array>;
};

const readBytes = 1024 * 1024;
const noBytes = new Uint8Array();
const opaqueXattr = overlayXattr('opaque');
/**
 * If these are set, overlayfs takes a part of a file or directory from the layers below, so this directory
 * alone is not a complete layer.
 */
const partialXattrs: readonly string[] = [overlayXattr('metacopy'), overlayXattr('redirect')];

/**
 * Converts an overlay's upper directory to the tar archive of a layer, and returns its digest. Only the
 * skeleton of the archive is stored. The same tree gives the same bytes: entries are sorted by name,
 * directories come before their contents, files before their hard links, and inodes, access times and user
 * names are omitted. Synchronous: use it in a separate process.
 * `known`: by their paths in latin1; they are not read.
 * Errors: ENGINE_LAYER_INVALID for what a layer can't contain; ENGINE_LAYER_LIMIT.
 * Source: OCI image-spec, layer.md; Linux, filesystems/overlayfs.rst.
 */
export function packLayer(job: PackJob, known: ReadonlyMap<string, KnownFile> = new Map()): PackFacts {
  const packer = new LayerPacker(job, known);
  try {
    return packer.pack();
  } finally {
    packer.close();
  }
}

class LayerPacker {
  readonly #job: PackJob;
  readonly #known: ReadonlyMap<string, KnownFile>;
  readonly #root: Buffer;
  readonly #skeleton: SkeletonWriter;
  readonly #hash = new PieceHash();
  readonly #buffer = Buffer.allocUnsafeSlow(readBytes);
  /** The first path of each file that has several. */
  readonly #linked = new Map<string, Buffer>();
  #entries = 0;
  #sizeBytes = 0;

  constructor(job: PackJob, known: ReadonlyMap<string, KnownFile>) {
    this.#job = job;
    this.#known = known;
    this.#root = Buffer.from(job.dir);
    this.#skeleton = new SkeletonWriter(job.skeletonPath);
  }

  pack(): PackFacts {
    const facts = this.#factsOf(Buffer.alloc(0));
    // The root is only included if it differs from the default.
    if (facts.mode !== 0o755 || facts.uid !== 0 || facts.gid !== 0)
      this.#add(entryOf(facts, { path: Buffer.from('./'), xattrs: new Map() }));
    this.#packDir(Buffer.alloc(0));
    this.#literal(tarEnd);
    this.#skeleton.finish();
    return {
      diffId: `sha256:${this.#hash.hex()}`,
      entries: this.#entries,
      sizeBytes: this.#sizeBytes,
    };
  }

  close(): void {
    this.#skeleton.close();
  }

  /** `path` is empty for the root; otherwise, it ends with a slash. */
  #packDir(path: Buffer): void {
    for (const name of treeFacts.names(this.#inLayer(path))) this.#packNamed(path, name);
  }

  #packNamed(parent: Buffer, name: Buffer): void {
    const path = Buffer.concat([parent, name]);
    // In a layer, this name marks a deletion, so the file itself is removed too. The container then sees the
    // same files wherever the image is used.
    if (name.subarray(0, whiteoutPrefix.length).equals(whiteoutPrefix)) {
      if (this.#job.isInUse === true) return;
      const root = fdFiles.openDir(this.#job.dir);
      removeTreeAt(root, path);
      closeFd(root);
      return;
    }
    const known = this.#known.get(path.toString('latin1'));
    if (known !== undefined) return this.#packKnown(path, known);
    const facts = this.#factsOf(path);
    if (facts.kind === 'socket') return;
    if (facts.kind === 'char' && facts.device.major === 0 && facts.device.minor === 0) {
      this.#add(whiteout(Buffer.concat([parent, whiteoutPrefix, name])));
      return;
    }
    const attributes = listXattrs(this.#inLayer(path));
    const partial = attributes.find((one) => partialXattrs.includes(one));
    if (partial !== undefined) throw unfit(path, `is only a part of a file system (${partial})`);
    if (facts.kind === 'dir') this.#packTree(path, facts, attributes);
    else this.#packLeaf(path, facts, attributes);
  }

  #packKnown(path: Buffer, { facts, content }: KnownFile): void {
    this.#add(entryOf(this.#timed(path, facts), { path, xattrs: noXattrs }));
    if (facts.sizeBytes === 0) return;
    this.#count(facts.sizeBytes);
    for (const piece of content()) this.#hash.bytes(piece);
    this.#skeleton.content(path, facts.sizeBytes);
    this.#literal(tarPadding(facts.sizeBytes));
  }

  #packTree(path: Buffer, facts: NodeFacts, attributes: readonly string[]): void {
    const below = Buffer.concat([path, Buffer.from('/')]);
    this.#add(entryOf(facts, { path: below, xattrs: this.#xattrsOf(path, attributes) }));
    const isOpaque =
      attributes.includes(opaqueXattr) &&
      Buffer.from(getXattr(this.#inLayer(path), opaqueXattr) ?? noBytes).toString('latin1') === 'y';
    if (isOpaque) this.#add(whiteout(Buffer.concat([below, Buffer.from(opaqueName)])));
    this.#packDir(below);
  }

  #packLeaf(path: Buffer, facts: NodeFacts, attributes: readonly string[]): void {
    const first = facts.linkKey === null ? undefined : this.#linked.get(facts.linkKey);
    if (first !== undefined) {
      this.#add({
        ...entryOf(facts, { path, xattrs: new Map() }),
        kind: 'hardlink',
        linkTarget: first,
        sizeBytes: 0,
        device: noDevice,
      });
      return;
    }
    if (facts.linkKey !== null) this.#linked.set(facts.linkKey, path);
    const linkTarget = facts.kind === 'symlink' ? treeFacts.linkTarget(this.#inLayer(path)) : noBytes;
    this.#add({ ...entryOf(facts, { path, xattrs: this.#xattrsOf(path, attributes) }), linkTarget });
    if (facts.sizeBytes > 0) this.#content(path, facts.sizeBytes);
  }

  #count(sizeBytes: number): void {
    this.#sizeBytes += sizeBytes;
    if (this.#sizeBytes > limits.layerBytesMax)
      throw new AppError({
        code: 'ENGINE_LAYER_LIMIT',
        message: `the layer contains more than ${limits.layerBytesMax} bytes`,
      });
  }

  #content(path: Buffer, sizeBytes: number): void {
    this.#count(sizeBytes);
    const fd = (this.#job.isInUse === true ? treeFacts.openLiveFile : treeFacts.openFile)(
      this.#inLayer(path),
    );
    try {
      for (let done = 0; done < sizeBytes;) {
        const count = fdFiles.read(
          fd,
          this.#buffer.subarray(0, Math.min(readBytes, sizeBytes - done)),
          done,
        );
        if (count === 0) throw unfit(path, 'became shorter while it was read');
        this.#hash.bytes(this.#buffer.subarray(0, count));
        done += count;
      }
    } finally {
      closeFd(fd);
    }
    this.#skeleton.content(path, sizeBytes);
    this.#literal(tarPadding(sizeBytes));
  }

  #add(entry: TarEntry): void {
    this.#entries += 1;
    if (this.#entries > limits.layerEntriesMax)
      throw new AppError({
        code: 'ENGINE_LAYER_LIMIT',
        message: `the layer has more than ${limits.layerEntriesMax} entries`,
      });
    if (entry.path.length > limits.layerPathBytesMax)
      throw unfit(entry.path, `is longer than ${limits.layerPathBytesMax} bytes`);
    this.#literal(encodeTarHeader(entry));
  }

  #literal(bytes: Buffer): void {
    this.#hash.bytes(bytes);
    this.#skeleton.bytes(bytes);
  }

  #factsOf(path: Buffer): NodeFacts {
    return this.#timed(path, treeFacts.facts(this.#inLayer(path)));
  }

  #timed(path: Buffer, facts: NodeFacts): NodeFacts {
    const latest = this.#job.modifiedMaxSeconds;
    if (latest === null || facts.modified.seconds < latest) return facts;
    const modified: FileTime = { seconds: latest, nanoseconds: 0 };
    // NOTE: also changed on disk, so that containers see the same here as where the image is pulled.
    if (facts.modified.seconds !== latest || facts.modified.nanoseconds !== 0)
      changeTimesAt(noDir, this.#inLayer(path), modified);
    return { ...facts, modified };
  }

  #xattrsOf(path: Buffer, names: readonly string[]): ReadonlyMap<string, Uint8Array> {
    const found = names
      .filter((name) => isImageXattr(name))
      .map((name) => [name, getXattr(this.#inLayer(path), name) ?? noBytes] as const);
    return new Map(found);
  }

  #inLayer(path: Buffer): Buffer {
    return path.length === 0 ? this.#root : Buffer.concat([this.#root, Buffer.from('/'), path]);
  }
}

/** An absolute path does not need a directory descriptor. */
const noDir = -1;
const noXattrs: ReadonlyMap<string, Uint8Array> = new Map();
const noDevice = { major: 0, minor: 0 };

function entryOf(
  facts: NodeFacts,
  own: { readonly path: Buffer; readonly xattrs: ReadonlyMap<string, Uint8Array> },
): TarEntry {
  const { mode, uid, gid, sizeBytes } = facts;
  return {
    ...own,
    kind: facts.kind === 'socket' ? 'file' : facts.kind,
    linkTarget: noBytes,
    mode,
    uid,
    gid,
    sizeBytes,
    modified: { seconds: facts.modified.seconds, nanoseconds: 0 },
    device: facts.kind === 'char' || facts.kind === 'block' ? facts.device : noDevice,
  };
}

/**
 * An empty file whose name marks the deletion of something below. It has no time, so that the same deletion
 * gives the same bytes.
 */
function whiteout(path: Buffer): TarEntry {
  const modified = { seconds: 0, nanoseconds: 0 };
  return {
    kind: 'file',
    path,
    linkTarget: noBytes,
    mode: 0,
    uid: 0,
    gid: 0,
    sizeBytes: 0,
    modified,
    device: noDevice,
    xattrs: new Map(),
  };
}

function unfit(path: Uint8Array, why: string): AppError {
  return new AppError({
    code: 'ENGINE_LAYER_INVALID',
    message: `this file system can't become a layer: ${shownPath(path)} ${why}`,
  });
}
