import {
  chmodSync,
  chownSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import type { CopyPlace } from '../../../src/engine/build/file-job.ts';
import { answerJob } from '../../../src/engine/build/file-work.ts';
import { openSnapshots } from '../../../src/engine/snapshot/overlay.ts';
import { packFolder } from '../../../src/os/pack-folder.ts';
import { needsMounts } from '../../capabilities.ts';

// COPY writes to the directory of the new layer, without an overlay. The result has to be the same.

const old = 1_000_000_000;
const latest = 1_500_000_000;

let dir = '';
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'flotilla-new-layer-'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

/** Paths with their content; null is a directory, `-> path` a link. */
type Files = Readonly<Record<string, string | null>>;

function write(root: string, files: Files): void {
  mkdirSync(root, { recursive: true });
  for (const [name, content] of Object.entries(files)) {
    const path = join(root, name);
    mkdirSync(dirname(path), { recursive: true });
    if (content === null) mkdirSync(path, { recursive: true });
    else if (content.startsWith('-> ')) symlinkSync(content.slice(3), path);
    else writeFileSync(path, content);
  }
  for (const name of readdirSync(root, { recursive: true, encoding: 'utf8' }).toSorted().reverse())
    if (!(files[name] ?? '').startsWith('-> ')) utimesSync(join(root, name), old, old);
}

const below: Files = {
  'etc/passwd': 'app:x:7:8::/:/bin/sh\n',
  'app/lib/old': 'old',
  'app/lib/deep/er/file': 'deep',
  'app/same': 'below',
  'srv/empty': null,
  current: '-> app/lib',
  loop: '-> /loop',
  proc: null,
};
const context: Files = {
  'a/same': 'above',
  'a/lib/new': 'new',
  'a/lib/deep/er/other': 'x'.repeat(100_000),
  'a/none': null,
  'a/link': '-> ../outside',
  'b/lib': 'a file where the layer below has a directory',
  'c/same/in': 'a directory where the layer below has a file',
  'd/lib/deep/er/x': 'x',
  'e/up': 'a file where the layer below has a link',
  empty: null,
  file: '',
};

type Copy = {
  readonly from: readonly string[];
  readonly to: string;
  readonly owner?: string;
  readonly mode?: string;
  readonly exclude?: readonly string[];
};

/** The digest of the layer that a COPY makes, or its error. */
async function layerOf(
  { from, to, owner = '', mode, exclude = [] }: Copy,
  way: 'overlay' | 'direct',
): Promise<string> {
  const id = `${way}${Math.random()}`;
  const snapshots = await openSnapshots(join(dir, id), {
    add: () => undefined,
    flush: async () => undefined,
  });
  await snapshots.prepare(id, [join(dir, 'lower'), join(dir, 'upper')], { isForFiles: true });
  const isDirect = way === 'direct';
  const changes = isDirect ? 'none' : 'temporary';
  const { rootfs } = await snapshots.mount(id, { hasDevices: false, changes });
  const place: CopyPlace = {
    root: isDirect ? snapshots.upperDir(id) : rootfs,
    newLayer: isDirect ? { id, below: rootfs } : undefined,
    target: to,
    owner,
    mode: mode ?? null,
    isEmptyBase: false,
    modifiedSeconds: null,
  };
  const items = from.map((path) => ({ kind: 'tree', tree: 'context', path, unpack: false }) as const);
  const files = join(dir, `${id}.files`);
  try {
    await answerJob({ kind: 'copy', items, parents: false, exclude, ...place });
    snapshots.takeChanges(id, files);
    const { digest, entries, sizeBytes } = await answerJob({
      kind: 'pack',
      layer: id,
      dir: files,
      skeletonPath: join(dir, `${id}.skeleton`),
      modifiedMaxSeconds: latest,
    });
    return `${digest} ${entries} ${sizeBytes}`;
  } catch (error) {
    return String(error);
  } finally {
    await snapshots.remove(id);
  }
}

describe('a layer that is written without an overlay', needsMounts, () => {
  test.for<readonly [string, Copy, ...string[]]>([
    ['a new directory', { from: ['a'], to: '/new/deep' }],
    ['existing directories, of which some stay as they are', { from: ['a'], to: '/app' }],
    ['a part of a directory', { from: ['a'], to: '/app', exclude: ['**/new', 'same'] }],
    ['a directory that a link leads to', { from: ['a'], to: '/current/' }],
    ['several sources with the same names', { from: ['a', 'd', 'a'], to: '/app/' }],
    ['files', { from: ['file', 'a/same'], to: '/srv/' }],
    ['a file under another name', { from: ['a/same'], to: '/app/lib/deep/er/file' }],
    ['nothing', { from: ['empty'], to: '/srv/empty' }],
    ['an owner by name, and a mode', { from: ['a'], to: '/app', owner: 'app', mode: 'u=rwX,go=' }],
    ['a mode for new directories', { from: ['a/same'], to: '/x/y/', mode: '4711' }],
    ['a file that would replace a directory', { from: ['b'], to: '/app' }, 'cannot replace'],
    ['a directory that would replace a file', { from: ['c'], to: '/app' }, 'cannot copy to non-dir'],
    ['a directory below a file', { from: ['a'], to: '/app/same/x' }, 'not a directory'],
    ['a link that the first source replaces', { from: ['e', 'e'], to: '/up/self/' }, 'mkdir /up/self:'],
    ['links in a circle', { from: ['a'], to: '/loop' }, 'too many links'],
  ])('is the same for %s', async ([, copy, error]) => {
    write(join(dir, 'lower'), { ...below, 'app/lib/deep/gone': 'x' });
    write(join(dir, 'upper'), { 'app/lib/second': 'layer' });
    chmodSync(join(dir, 'lower', 'app', 'lib', 'deep'), 0o2750);
    chownSync(join(dir, 'lower', 'app', 'lib', 'deep'), 7, 8);
    // On the host, /proc/self is a link, too.
    symlinkSync('/proc', join(dir, 'lower', 'up'));
    symlinkSync('/', join(dir, 'lower', 'proc', 'self'));
    write(join(dir, 'context'), context);
    linkSync(join(dir, 'context', 'a', 'same'), join(dir, 'context', 'a', 'twin'));
    const archive = join(dir, 'archive');
    writeFileSync(archive, Buffer.concat([...packFolder(join(dir, 'context'), {})]));
    await answerJob({ kind: 'open', tree: 'context', from: 'archive', path: archive });
    try {
      const direct = await layerOf(copy, 'direct');
      expect(direct).toBe(await layerOf(copy, 'overlay'));
      expect(direct).toContain(error ?? 'sha256:');
    } finally {
      await answerJob({ kind: 'close', tree: 'context' });
    }
  });
});
