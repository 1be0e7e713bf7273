import { mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { FileCopier } from '../../../src/engine/build/copy-files.ts';
import type { Tree, TreeNode } from '../../../src/engine/build/tree.ts';
import { needsOwners } from '../../capabilities.ts';

// The store of a package manager has a hundred thousand files with several names.
test('copying files with several names needs no descriptor for each', needsOwners, () => {
  const root = mkdtempSync(join(tmpdir(), 'flotilla-links-'));
  const openFiles = (): number => readdirSync('/proc/self/fd').length;
  let most = 0;
  const node = (path: string): TreeNode => ({
    kind: path === '' ? 'dir' : 'file',
    path,
    mode: 0o755,
    uid: process.getuid?.() ?? 0,
    gid: process.getgid?.() ?? 0,
    sizeBytes: path === '' ? 0 : 1,
    modified: { seconds: 0, nanoseconds: 0 },
    device: { major: 0, minor: 0 },
    linkKey: path === '' ? null : path.slice(1),
  });
  const numbers = Array.from({ length: 100 }, (_, index) => index);
  const tree: Tree = {
    node,
    names: () => ['a', 'b'].flatMap((first) => numbers.map((number) => `${first}${number}`)),
    linkTarget: () => '',
    xattrs: () => new Map(),
    content: () => {
      most = Math.max(most, openFiles());
      return [Buffer.from('x')];
    },
    keepsContent: false,
    close: () => undefined,
  };
  const copier = new FileCopier(root);
  const before = openFiles();
  try {
    const selection = { include: null, exclude: null };
    copier.copy(tree, node(''), '', '/in/', { owner: null, mode: null, modified: null, selection });
    expect(most - before).toBeLessThan(10);
    expect(statSync(join(root, 'in', 'a7')).ino).toBe(statSync(join(root, 'in', 'b7')).ino);
  } finally {
    copier.close();
    rmSync(root, { recursive: true });
  }
});
