import { AppError } from '../../base/app-error.ts';
import { compilePattern } from '../../base/ignore.ts';
import type { NodeFacts } from '../../os/tree-facts.ts';

/**
 * An entry of a file tree. Names and paths are bytes as latin1 strings, because they have no defined
 * encoding.
 */
export type TreeNode = NodeFacts & {
  /** The path in the tree, without slashes at either end; '' is the root. */
  readonly path: string;
  /** A directory that an archive only mentions in the paths of other entries. */
  readonly isImplied?: boolean;
};

/**
 * A file tree that nobody changes while it is read: the archive of a context, or the files of a stage or an
 * image.
 */
export type Tree = {
  /**
   * The entry itself, even if it is a link; null if it does not exist. Only the last part of the path may be
   * a link.
   */
  readonly node: (path: string) => TreeNode | null;
  /** Sorted by their bytes. */
  readonly names: (dir: string) => readonly string[];
  readonly linkTarget: (path: string) => string;
  readonly xattrs: (path: string) => ReadonlyMap<string, Uint8Array>;
  /** The content in chunks; each is valid until the next one. */
  readonly content: (path: string) => Iterable<Uint8Array>;
  /** Whether the content can be read until the tree is closed, without opening files. */
  readonly keepsContent: boolean;
  /** Then sizes don't count in a digest: a stamp includes the size, and a listing has none. */
  readonly hasStampsAsContent?: boolean;
  readonly close: () => void;
};

const linksMax = 255;

/** A tree that lacks some of its files. */
export function without(tree: Tree, paths: readonly string[]): Tree {
  if (paths.length === 0) return tree;
  const hidden = new Set(paths.map(toLatin1));
  return {
    ...tree,
    node: (path) => (hidden.has(path) ? null : tree.node(path)),
    names: (dir) => tree.names(dir).filter((name) => !hidden.has(joined(dir, name))),
  };
}

export function toLatin1(text: string): string {
  return Buffer.from(text, 'utf8').toString('latin1');
}

export function fromLatin1(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString('utf8');
}

export function joined(dir: string, name: string): string {
  return dir === '' ? name : `${dir}/${name}`;
}

export function lastName(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1);
}

/**
 * Resolves the links in a path within the tree, including the last part if `followsLast`. `..` stops at the
 * root, so nothing leads out. Missing parts are appended as written.
 */
export function realPathIn(
  tree: Pick<Tree, 'node' | 'linkTarget'>,
  path: string,
  followsLast: boolean,
): string {
  let links = 0;
  let at = '';
  const left = path.split('/').reverse();
  while (left.length > 0) {
    const name = left.pop() ?? '';
    if (name === '' || name === '.') continue;
    if (name === '..') {
      at = folderOf(at);
      continue;
    }
    const isLast = left.every((one) => one === '' || one === '.');
    const isLink = (!isLast || followsLast) && tree.node(joined(at, name))?.kind === 'symlink';
    if (!isLink) {
      at = joined(at, name);
      continue;
    }
    links += 1;
    if (links > linksMax)
      throw new AppError({
        code: 'ENGINE_BUILD_FILES',
        message: `too many links on the way to /${fromLatin1(path)}`,
      });
    const target = tree.linkTarget(joined(at, name));
    if (target.startsWith('/')) at = '';
    left.push(...target.split('/').reverse());
  }
  return at;
}

export function resolveIn(tree: Tree, path: string, followsLast: boolean): TreeNode | null {
  return tree.node(realPathIn(tree, path, followsLast));
}

export function folderOf(path: string): string {
  return path.includes('/') ? path.slice(0, path.lastIndexOf('/')) : '';
}

/**
 * The paths that match a source with wildcards, sorted; without wildcards, the source itself, even if it does
 * not exist. `*` does not match slashes.
 */
export function matchSources(tree: Tree, source: string): readonly string[] {
  const parts = source.split('/').filter((part) => part !== '' && part !== '.');
  const first = parts.findIndex(hasWildcard);
  if (first < 0) return [parts.join('/')];
  const base = resolveIn(tree, parts.slice(0, first).join('/'), true);
  if (base === null)
    throw new AppError({
      code: 'ENGINE_BUILD_FILES',
      message: `"/${fromLatin1(parts.slice(0, first).join('/'))}": not found`,
    });
  const tests = parts
    .slice(first)
    .map((part) => compilePattern(fromLatin1(part).replace(/\*{2,}/g, '*')));
  const found: string[] = [];
  const walk = (dir: string, depth: number): void => {
    const test = tests[depth];
    if (test === undefined || test === null) return;
    for (const name of tree.names(dir)) {
      if (!test(fromLatin1(name))) continue;
      const path = joined(dir, name);
      if (depth === tests.length - 1) found.push(path);
      else if (tree.node(path)?.kind === 'dir') walk(path, depth + 1);
    }
  };
  if (base.kind === 'dir') walk(base.path, 0);
  return found;
}

function hasWildcard(part: string): boolean {
  return /(^|[^\\])(\\\\)*[*?[]/.test(part);
}
