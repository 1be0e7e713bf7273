import type { Tree } from './tree.ts';

/** A listed context as a digest of stamps reads it. A file has its stamp where a link has its target. */
export function withStampsAsContent(tree: Tree, onUnstamped: () => void): Tree {
  return {
    ...tree,
    hasStampsAsContent: true,
    content: (path) => {
      const stamp = tree.linkTarget(path);
      if (stamp === '') onUnstamped();
      return [Buffer.from(`${stamp}\n`, 'latin1')];
    },
  };
}

/** Adds the entries that are looked up to `paths`. A directory gets a slash at its end. */
export function watchingWays(tree: Tree, paths: Set<string>): Tree {
  return {
    ...tree,
    node: (path) => {
      const node = tree.node(path);
      if (node !== null) paths.add(node.kind === 'dir' ? `${path}/` : path);
      return node;
    },
  };
}
