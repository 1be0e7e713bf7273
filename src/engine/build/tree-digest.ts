import { matchBelow, mayHaveExceptionBelow } from '../../base/ignore.ts';
import type { IgnoreRules, ParentMatch } from '../../base/ignore.ts';
import { PieceHash } from '../image/piece-hash.ts';
import { fromLatin1, joined } from './tree.ts';
import type { Tree, TreeNode } from './tree.ts';

/** The selected part of a source: `include` null is everything. Patterns are relative to the source. */
export type Selection = { readonly include: IgnoreRules | null; readonly exclude: IgnoreRules | null };

/**
 * A digest of the files that copying the source would create: names, modes, owners, attributes and contents,
 * but not times. Errors: ENGINE_BUILD_FILES if the source does not exist.
 */
export function digestOf(tree: Tree, source: TreeNode, selection: Selection): string {
  const hash = new PieceHash();
  addNode(tree, source, '', hash);
  if (source.kind === 'dir')
    addBelow(
      { tree, hash, selection },
      { dir: source.path, below: '' },
      { include: null, exclude: null },
    );
  return hash.hex();
}

type Walk = { readonly tree: Tree; readonly hash: PieceHash; readonly selection: Selection };
export type Matches = { readonly include: ParentMatch | null; readonly exclude: ParentMatch | null };

/** `addAbove`: adds the directories above that are not selected themselves, but created for what is in them. */
function addBelow(
  walk: Walk,
  { dir, below }: { readonly dir: string; readonly below: string },
  above: Matches,
  addAbove: () => void = () => undefined,
): void {
  const { tree, hash, selection } = walk;
  for (const name of tree.names(dir)) {
    const path = joined(below, name);
    const { isTaken, matches, isFinal } = takes(selection, fromLatin1(path), above);
    const node = isTaken || !isFinal ? tree.node(joined(dir, name)) : null;
    if (node === null) continue;
    let isAdded = false;
    const add = (): void => {
      if (isAdded) return;
      isAdded = true;
      addAbove();
      addNode(tree, node, path, hash);
    };
    if (isTaken) add();
    if (node.kind === 'dir') addBelow(walk, { dir: node.path, below: path }, matches, add);
  }
}

/** Whether a path below the source is selected; `isFinal`: nothing below it is. */
export function takes(
  { include, exclude }: Selection,
  path: string,
  above: Matches,
): { readonly isTaken: boolean; readonly matches: Matches; readonly isFinal: boolean } {
  const wanted = include === null ? null : matchBelow(include, path, above.include);
  const unwanted = exclude === null ? null : matchBelow(exclude, path, above.exclude);
  const isOut = unwanted?.isIgnored === true;
  const isTaken = !isOut && (wanted === null || wanted.isIgnored);
  return {
    isTaken,
    matches: { include: wanted?.match ?? null, exclude: unwanted?.match ?? null },
    isFinal: isOut && exclude !== null ? !mayHaveExceptionBelow(exclude, path) : include === null,
  };
}

function addNode(tree: Tree, node: TreeNode, path: string, hash: PieceHash): void {
  const { kind, mode, uid, gid, device } = node;
  const sizeBytes = tree.hasStampsAsContent === true ? 0 : node.sizeBytes;
  const target = kind === 'symlink' ? tree.linkTarget(node.path) : '';
  const found = tree.xattrs(node.path);
  const xattrs =
    found.size === 0
      ? []
      : [...found]
          .sort(([a], [b]) => (a < b ? -1 : 1))
          .map(([name, value]) => [name, Buffer.from(value).toString('base64')]);
  hash.text(
    `${JSON.stringify([path, kind, mode, uid, gid, sizeBytes, device.major, device.minor, target, xattrs])}\n`,
  );
  if (kind === 'file') for (const piece of tree.content(node.path)) hash.bytes(piece);
}
