import { describe, expect, test } from 'vitest';
import { filesKeyOf } from '../../../src/engine/build/chain.ts';
import { changedMode } from '../../../src/engine/build/mode-change.ts';
import type { FileProcess } from '../../../src/engine/build/file-process.ts';
import { runContainer } from '../../../src/engine/build/run-container.ts';
import { createSpareProcess } from '../../../src/engine/build/spare-process.ts';
import { latin1Path } from '../../../src/engine/image/layer-path.ts';
import { matchSources, realPathIn, type Tree, type TreeNode } from '../../../src/engine/build/tree.ts';

// Small parts of builds, without containers. For complete builds, see test/e2e/product/build.e2e.ts.

describe('--chmod', () => {
  // Expected modes: GNU chmod.
  test.for([
    ['640', 'file', 0o755, 0o640],
    ['u=rwX,go-w', 'file', 0o666, 0o644],
    ['u=rwX,go=rX', 'dir', 0o700, 0o755],
    ['+x', 'file', 0o644, 0o755],
    ['go=u', 'file', 0o640, 0o666],
  ] as const)('%s on a %s of %o', ([change, kind, before, after]) => {
    expect(changedMode(change, { kind, mode: before })).toBe(after);
  });
});

describe('paths in a tree', () => {
  const tree = treeOf({ a: 'dir', 'a/f': 'file', 'a/g.md': 'file', up: '../../../a', abs: '/a/f' });

  test("links can't lead out of it", () => {
    expect(realPathIn(tree, 'up/f', true)).toBe('a/f');
    expect(realPathIn(tree, '../../abs', true)).toBe('a/f');
    expect(realPathIn(tree, 'abs', false)).toBe('abs');
  });

  test('a pattern returns sorted names, and does not match slashes', () => {
    expect(matchSources(tree, 'a/*')).toEqual(['a/f', 'a/g.md']);
    expect(matchSources(tree, '*.md')).toEqual([]);
  });
});

test.for<readonly [string, string]>([
  ['a/b', 'a/b'],
  ['./a//b/../..c/./', 'a/..c'],
  ['/', ''],
  ['...', '...'],
])('the archive path %s is %s in the tree', ([path, expected]) => {
  expect(latin1Path(Buffer.from(path))).toBe(expected);
});

test('an archive path that leads out of the tree is rejected', () => {
  expect(() => latin1Path(Buffer.from('a/../..'))).toThrow('points outside');
  expect(() => latin1Path(Buffer.from('a\0b'))).toThrow('NUL');
});

test('a repeated step has other files, although its key is the same', () => {
  const layer = (id: string) => ({ id, diffId: null, sizeBytes: 0, createdMs: 0 });
  const chain = (id: string) => ({ key: 'same', below: [], steps: [layer(id), null] });
  expect(filesKeyOf(chain('one'))).not.toBe(filesKeyOf(chain('two')));
  expect(filesKeyOf(chain('one'))).toBe(filesKeyOf(chain('one')));
});

test('a process prepared for a build is used once, and closed if no build takes it', () => {
  const closed: string[] = [];
  const killed = new Set<string>();
  const timers = new Set<() => void>();
  let count = 0;
  const start = (): FileProcess => {
    const name = `process ${(count += 1)}`;
    return {
      ask: () => Promise.reject(new Error(name)),
      isRunning: () => !killed.has(name),
      close: () => void closed.push(name),
    };
  };
  const after = (_: number, fn: () => void): (() => void) => {
    timers.add(fn);
    return () => void timers.delete(fn);
  };
  const clock = { nowMs: () => 0, monotonicMs: () => 0, sleep: () => Promise.resolve(), after };
  const spare = createSpareProcess({ clock, start });
  spare.prepare('/context');
  spare.prepare('/context');
  spare.take().close();
  spare.take().close();
  expect(closed).toEqual(['process 1', 'process 2']);
  spare.prepare('/context');
  for (const timer of timers) timer();
  expect(closed).toEqual(['process 1', 'process 2', 'process 3']);
  expect(timers.size).toBe(0);
  // After a build, one is started for the next.
  spare.expect();
  expect(count).toBe(3);
  for (const timer of [...timers]) timer();
  expect(count).toBe(4);
  spare.take().close();
  expect([closed.at(-1), timers.size]).toEqual(['process 4', 0]);
  // The machine may have run out of memory meanwhile.
  spare.prepare('/context');
  killed.add('process 5');
  spare.take().close();
  expect(closed.at(-1)).toBe('process 6');
});

test('a RUN that is cancelled while its container is created does not start', async () => {
  const stop = new AbortController();
  const containers = {
    create: async () => stop.abort(new Error('cancelled')),
    start: async () => Promise.reject(new Error('started')),
  };
  const options = { containers } as unknown as Parameters<typeof runContainer>[0];
  const call = { id: 'a', spec: {}, signal: stop.signal } as unknown as Parameters<
    typeof runContainer
  >[1];
  await expect(runContainer(options, call)).rejects.toThrow('cancelled');
});

/** By path: a kind, or where a link points. */
function treeOf(entries: Readonly<Record<string, string>>): Tree {
  const node = (path: string): TreeNode | null => {
    const entry = path === '' ? 'dir' : entries[path];
    if (entry === undefined) return null;
    const kind = entry === 'dir' || entry === 'file' ? entry : 'symlink';
    const time = { seconds: 0, nanoseconds: 0 };
    return {
      ...{ kind, path, mode: 0o755, uid: 0, gid: 0, sizeBytes: 0, modified: time },
      device: { major: 0, minor: 0 },
      linkKey: null,
    };
  };
  return {
    node,
    names: (dir) =>
      Object.keys(entries)
        .filter((path) => path.slice(0, Math.max(0, path.lastIndexOf('/'))) === dir)
        .map((path) => path.slice(path.lastIndexOf('/') + 1))
        .toSorted(),
    linkTarget: (path) => entries[path] ?? '',
    xattrs: () => new Map(),
    content: () => [],
    keepsContent: false,
    close: () => undefined,
  };
}
