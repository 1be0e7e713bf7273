import { createHash } from 'node:crypto';
import { AppError, isAppError } from '../../base/app-error.ts';
import { assert } from '../../base/assert.ts';
import { compileIgnore } from '../../base/ignore.ts';
import type { IgnoreRules } from '../../base/ignore.ts';
import { limits } from '../../base/limits.ts';
import { decodeSaved } from '../../base/saved-text.ts';
import { closeFd, startSync, syncFileSystem } from '../../os/fd-ops.ts';
import { fdFiles } from '../../os/fd-files.ts';
import { errorName } from '../../os/libc.ts';
import { treeFacts } from '../../os/tree-facts.ts';
import { packLayer } from '../image/pack-layer.ts';
import type { KnownFile } from '../image/pack-layer.ts';
import { explainFullDisk } from './full-disk.ts';
import { addArchive } from './add-archive.ts';
import { GrowingArchive, openArchiveTree } from './archive-tree.ts';
import { FileCopier } from './copy-files.ts';
import type { CopyOptions } from './tree-copier.ts';
import { openLiveTree } from './live-tree.ts';
import { openDiskTree } from './disk-tree.ts';
import type { CopyPlace, FileResult, FileItem, FileJob, Sources } from './file-job.ts';
import { watchingWays, withStampsAsContent } from './listing-tree.ts';
import { ownerOf } from './owner.ts';
import { lastName, matchSources, resolveIn, toLatin1, without } from './tree.ts';
import type { Tree, TreeNode } from './tree.ts';
import { digestOf } from './tree-digest.ts';
import type { Selection } from './tree-digest.ts';

const trees = new Map<string, Tree>();
/** By path; null if it can't be read yet, because it is compressed or invalid. */
const arriving = new Map<string, GrowingArchive | null>();
/** What the copies of this build have written, by the ID of the new layer. */
const written = new Map<string, Map<string, KnownFile>>();
/**
 * Layers are being written to disk since then. The descriptor was opened before, so that it reports all errors.
 */
let writing: { readonly fd: number; readonly done: Promise<unknown> } | null = null;
const nothing: FileResult = {
  digest: '',
  text: null,
  paths: [],
  hasChanged: true,
  isFolder: false,
  entries: 0,
  sizeBytes: 0,
};
const all: Selection = { include: null, exclude: null };

export async function answerJob(job: FileJob): Promise<FileResult> {
  switch (job.kind) {
    case 'arrive':
      readArrived(job.path);
      return nothing;
    case 'open':
      trees.set(
        job.tree,
        without(
          job.from === 'archive' ? openArchive(job.path) : openDiskTree(job.path),
          job.hidden ?? [],
        ),
      );
      return nothing;
    case 'close':
      trees.get(job.tree)?.close();
      trees.delete(job.tree);
      return nothing;
    case 'digest':
      return { ...nothing, digest: digestSources(job) };
    case 'stamps':
      return { ...nothing, digest: digestStamps(job) };
    case 'paths':
      return { ...nothing, paths: pathsRead(job) };
    case 'copy':
      await explained(async () => await copySources(job));
      return nothing;
    case 'folder':
      return { ...nothing, hasChanged: makeFolder(job) };
    case 'pack': {
      // Packing takes as long as writing the files to disk, so both happen at once.
      writing ??= { fd: fdFiles.openDir(job.dir), done: writeAside(job.dir) };
      const { diffId, entries, sizeBytes } = packLayer(job, written.get(job.layer));
      return { ...nothing, digest: diffId, entries, sizeBytes };
    }
    case 'sync': {
      await writing?.done;
      const fd = writing?.fd ?? fdFiles.openDir(job.path);
      writing = null;
      try {
        syncFileSystem(fd);
      } finally {
        closeFd(fd);
      }
      return nothing;
    }
    case 'measure':
      return { ...nothing, sizeBytes: bytesBelow(Buffer.from(job.path)) };
    case 'read':
      return { ...nothing, text: readText(job.tree, job.path) };
    case 'extract':
      return await explained(async () => extract(job));
  }
}

async function writeAside(path: string): Promise<void> {
  const fd = fdFiles.openDir(path);
  await startSync(fd);
  closeFd(fd);
}

function readArrived(path: string): void {
  if (arriving.get(path) === null) return;
  const archive = arriving.get(path) ?? new GrowingArchive(path);
  arriving.set(path, archive);
  try {
    archive.readOn();
  } catch {
    // Opening it will report the error, if there is one.
    archive.close();
    arriving.set(path, null);
  }
}

function openArchive(path: string): Tree {
  const archive = arriving.get(path) ?? null;
  arriving.delete(path);
  if (archive?.isAt(path) === true) return archive.finish();
  archive?.close();
  return openArchiveTree(path);
}

function treeOf(name: string): Tree {
  const tree = trees.get(name);
  assert(tree !== undefined, `the tree ${name} is not open`);
  return tree;
}

/** A source to copy: its location, its name in the target, and which part of it to copy. */
type Source = {
  readonly tree: Tree;
  readonly node: TreeNode;
  readonly name: string;
  readonly selection: Selection;
  readonly unpack: boolean;
};

function sourcesOf(
  { parents, exclude }: Omit<Sources, 'items'>,
  item: Extract<FileItem, { kind: 'tree' }>,
  tree: Tree = treeOf(item.tree),
): readonly Source[] {
  const excluded = exclude.length === 0 ? null : rules(exclude);
  const path = toLatin1(item.path);
  if (parents) return [withParents(tree, item.path, excluded)];
  return matchSources(tree, path).map((match) => {
    const node = resolveIn(tree, match, true);
    if (node === null) throw missing(item.path);
    return {
      tree,
      node,
      name: lastName(match),
      selection: { include: null, exclude: excluded },
      unpack: item.unpack && node.kind === 'file',
    };
  });
}

/** `--parents`: includes the parent directories of a source, from the root or from the position of `/./`. */
function withParents(tree: Tree, path: string, exclude: IgnoreRules | null): Source {
  const pivot = path.indexOf('/./');
  const above = pivot < 0 ? '' : path.slice(0, pivot);
  const pattern = (pivot < 0 ? path : path.slice(pivot + 3)).replace(/^\/+/, '');
  const node = resolveIn(tree, toLatin1(above), true);
  const isPlain = !/[*?[]/.test(path);
  if (node === null || (isPlain && resolveIn(tree, toLatin1(`${above}/${pattern}`), false) === null))
    throw missing(path);
  return {
    tree,
    node,
    name: '',
    selection: { include: pattern === '' || pattern === '.' ? null : rules([pattern]), exclude },
    unpack: false,
  };
}

function rules(patterns: readonly string[]): IgnoreRules {
  const found = compileIgnore(patterns);
  if (!found.ok) throw new AppError({ code: 'ENGINE_BUILD_FILES', message: found.message });
  return found.value;
}

function digestSources(job: Sources, viewOf: (tree: Tree) => Tree = (tree) => tree): string {
  const hash = createHash('sha256');
  for (const item of job.items) {
    if (item.kind === 'text') hash.update(JSON.stringify([item.name, item.text]));
    else if (item.kind === 'file')
      hash.update(
        JSON.stringify([item.name, item.unpack, digestOf(openDiskTree(item.path), fileNode(item), all)]),
      );
    else
      for (const { tree, node, name, selection, unpack } of sourcesOf(job, item))
        hash.update(JSON.stringify([name, unpack, digestOf(viewOf(tree), node, selection)]));
    hash.update('\n');
  }
  return hash.digest('hex');
}

function digestStamps(job: Sources): string {
  let areAllStamped = true;
  const digest = digestSources(job, (tree) => withStampsAsContent(tree, () => (areAllStamped = false)));
  return areAllStamped ? digest : '';
}

function pathsRead({ tree, reads }: Extract<FileJob, { kind: 'paths' }>): string[] {
  const paths = new Set<string>();
  const watched = watchingWays(treeOf(tree), paths);
  for (const { path, parents } of reads)
    try {
      const item = { kind: 'tree', tree, path, unpack: false } as const;
      for (const { node } of sourcesOf({ parents, exclude: [] }, item, watched)) paths.add(node.path);
    } catch (error) {
      // The step fails in the same way, and reports that with its position.
      if (!isAppError(error)) throw error;
    }
  return [...paths];
}

/** NOTE: the path of a disk tree may be a file: then the tree only has one node. */
function fileNode(item: Extract<FileItem, { kind: 'file' }>): TreeNode {
  const node = openDiskTree(item.path).node('');
  assert(node !== null, `${item.path} was fetched`);
  return {
    ...node,
    mode: 0o600,
    uid: 0,
    gid: 0,
    modified: { seconds: item.modifiedSeconds, nanoseconds: 0 },
  };
}

async function copySources(job: Sources & CopyPlace): Promise<void> {
  const copier = new FileCopier(job.root, copierOptions(job));
  try {
    const users = openDiskTree(job.newLayer?.below ?? job.root);
    const owner = job.owner === '' ? null : ownerOf(job.owner, users, job.isEmptyBase);
    const modified =
      job.modifiedSeconds === null ? null : { seconds: job.modifiedSeconds, nanoseconds: 0 };
    const options: CopyOptions = { owner, mode: job.mode, modified, selection: all };
    const target = toLatin1(job.target);
    for (const item of job.items) {
      if (item.kind === 'text') copyText(copier, item, target, options);
      else if (item.kind === 'file')
        await copyOne(
          copier,
          {
            tree: openDiskTree(item.path),
            node: fileNode(item),
            name: toLatin1(item.name),
            selection: all,
            unpack: item.unpack,
          },
          target,
          options,
        );
      else
        for (const source of sourcesOf(job, item))
          await copyOne(copier, source, target, { ...options, selection: source.selection });
    }
  } finally {
    copier.close();
  }
}

function copierOptions({
  root,
  isLive,
  newLayer,
}: CopyPlace): ConstructorParameters<typeof FileCopier>[1] {
  if (isLive === true) return { tree: openLiveTree(root), isLive };
  if (newLayer === undefined) return {};
  const files = new Map<string, KnownFile>();
  written.set(newLayer.id, files);
  return { below: openDiskTree(newLayer.below), written: files };
}

async function copyOne(
  copier: FileCopier,
  source: Source,
  target: string,
  options: CopyOptions,
): Promise<void> {
  const { tree, node, name, unpack } = source;
  const begin = (): { readonly path: string; readonly fd: number } => {
    const fd = copier.makeDirs(copier.realPath(target), { ...options, mode: null });
    return { path: `/proc/self/fd/${fd}`, fd };
  };
  if (unpack && (await addArchive(tree.content(node.path), begin, options))) return;
  copier.copy(tree, node, name, target, options);
}

function copyText(
  copier: FileCopier,
  item: Extract<FileItem, { kind: 'text' }>,
  target: string,
  options: CopyOptions,
): void {
  const bytes = Buffer.from(item.text);
  const node: TreeNode = {
    kind: 'file',
    path: '',
    mode: 0o644,
    uid: 0,
    gid: 0,
    sizeBytes: bytes.length,
    modified: { seconds: Math.floor(Date.now() / 1000), nanoseconds: 0 },
    device: { major: 0, minor: 0 },
    linkKey: null,
  };
  const tree: Tree = {
    node: () => node,
    names: () => [],
    linkTarget: () => '',
    xattrs: () => new Map(),
    content: () => [bytes],
    keepsContent: true,
    close: () => undefined,
  };
  copier.copy(tree, node, toLatin1(item.name), target, options);
}

/** WORKDIR: creates missing directories for the current user. Returns whether there were any. */
function makeFolder(job: Extract<FileJob, { kind: 'folder' }>): boolean {
  const tree = openDiskTree(job.root);
  const copier = new FileCopier(job.root);
  try {
    const path = copier.realPath(toLatin1(job.path));
    if (tree.node(path)?.kind === 'dir') return false;
    const owner = job.owner === '' ? null : ownerOf(job.owner, tree, job.isEmptyBase);
    closeFd(
      copier.makeDirs(path, {
        owner,
        mode: null,
        modified: job.modifiedSeconds === null ? null : { seconds: job.modifiedSeconds, nanoseconds: 0 },
      }),
    );
    return true;
  } finally {
    copier.close();
  }
}

function extract({ tree: name, path, target }: Extract<FileJob, { kind: 'extract' }>): FileResult {
  const tree = treeOf(name);
  const node = resolveIn(tree, toLatin1(path), true);
  if (node === null) throw missing(path);
  const copier = new FileCopier(target);
  try {
    copier.copy(tree, node, 'file', node.kind === 'dir' ? '/' : '/file', {
      owner: null,
      mode: null,
      modified: null,
      selection: all,
    });
  } finally {
    copier.close();
  }
  return { ...nothing, isFolder: node.kind === 'dir' };
}

/** null if the file does not exist. */
function readText(name: string, path: string): string | null {
  const tree = treeOf(name);
  const node = resolveIn(tree, toLatin1(path), true);
  if (node === null || node.kind !== 'file') return null;
  if (node.sizeBytes > limits.dockerfileCharsMax)
    throw new AppError({
      code: 'ENGINE_BUILD_LIMIT',
      message: `${path} has more than ${limits.dockerfileCharsMax} bytes`,
    });
  return decodeSaved(Buffer.concat(Array.from(tree.content(node.path), (piece) => Buffer.from(piece))));
}

function missing(path: string): AppError {
  return new AppError({
    code: 'ENGINE_BUILD_FILES',
    message: `"${path.startsWith('/') ? path : `/${path}`}": not found`,
    hint: 'it may be excluded by .dockerignore, or be outside the build context',
  });
}

async function explained<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (errorName(error) === 'EROFS')
      throw new AppError({
        code: 'ENGINE_BUILD_FILES',
        message: 'the target is in a read-only file system',
        cause: error,
      });
    throw explainFullDisk(error);
  }
}

const slash = Buffer.from('/');

/** NOTE: files that disappear in the meantime, for example in a cache that is in use, are ignored. */
function bytesBelow(path: Buffer): number {
  try {
    const facts = treeFacts.facts(path);
    if (facts.kind !== 'dir') return facts.sizeBytes;
    let sum = 0;
    for (const name of treeFacts.names(path)) sum += bytesBelow(Buffer.concat([path, slash, name]));
    return sum;
  } catch (error) {
    // What is nested too deeply for a path isn't counted.
    if (['ENOENT', 'ENOTDIR', 'ENAMETOOLONG'].includes(errorName(error) ?? '')) return 0;
    throw error;
  }
}
