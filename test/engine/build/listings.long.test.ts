import {
  linkSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { compileIgnore, type IgnoreRules } from '../../../src/base/ignore.ts';
import { FolderContexts } from '../../../src/deploy/build/send-context.ts';
import { answerJob } from '../../../src/engine/build/file-work.ts';
import { SourceTrees } from '../../../src/engine/build/source-trees.ts';
import { packFolder, type PackOptions } from '../../../src/os/pack-folder.ts';
import { stampOf } from '../../../src/os/file-stamp.ts';
import { fc } from '../../property.ts';

let dir = '';
beforeEach(() => (dir = mkdtempSync(join(tmpdir(), 'flotilla-listing-'))));
afterEach(() => {
  vi.restoreAllMocks();
  rmSync(dir, { recursive: true });
});

const settleFiles = () => vi.spyOn(Date, 'now').mockReturnValue(performance.timeOrigin + 3_600_000);

async function open(tree: string, context: string, options: PackOptions) {
  const path = join(dir, tree);
  writeFileSync(path, Buffer.concat([...packFolder(context, options)]));
  await answerJob({ kind: 'close', tree });
  await answerJob({ kind: 'open', tree, from: 'archive', path });
}

function digest(kind: 'digest' | 'stamps', tree: string, { path = '/', parents = false } = {}) {
  const items = [{ kind: 'tree', tree, path, unpack: false } as const];
  return answerJob({ kind, items, parents, exclude: [] }).then((one) => one.digest, String);
}

const pathOf = (...names: string[]) =>
  fc.array(fc.constantFrom(...names), { minLength: 1, maxLength: 3 }).map((parts) => parts.join('/'));
const entry = fc.record({
  path: pathOf('a', 'b', 'ä'),
  kind: fc.constantFrom('file', 'file', 'empty', 'dir', 'symlink', 'hardlink'),
  target: pathOf('a', 'b', 'ä', '..'),
});

function make(context: string, entries: readonly { path: string; kind: string; target: string }[]) {
  let lastFile = '';
  for (const { path, kind, target } of entries)
    try {
      const at = join(context, path);
      // No entry is written through a link.
      if (entries.some((one) => one.kind === 'symlink' && path.startsWith(`${one.path}/`))) continue;
      mkdirSync(kind === 'dir' ? at : dirname(at), { recursive: true });
      if (kind === 'symlink') symlinkSync(target, at);
      if (kind === 'hardlink') linkSync(lastFile, at);
      if (kind !== 'file' && kind !== 'empty') continue;
      writeFileSync(at, kind === 'file' ? path : '', { flag: 'wx' });
      lastFile = at;
    } catch {
      // Another entry is in its way.
    }
}

/** The daemon's side of a build whose client has the directory `context`. */
async function daemonFor(context: string, ignore: IgnoreRules | null) {
  const archives = [];
  const wanted = new PassThrough({ objectMode: true });
  let arrival = Promise.withResolvers();
  const client = {
    call: async (_, { body }) => {
      const place = { from: 'archive', path: join(dir, `sent-${archives.length}`) };
      writeFileSync(place.path, Buffer.concat(await Array.fromAsync(body)));
      archives.push(place);
      arrival.resolve(place);
      return { id: 'id' };
    },
    events: () => wanted,
  };
  const folders = new FolderContexts({ client }, { isCheck: false, smallBytesMax: 0 });
  const answering = Array.fromAsync(
    folders.build({ contexts: { '': await folders.send('', context, ignore) } }),
  );
  const request = {
    listed: new Set(['']),
    contexts: new Map([['', 'id']]),
    onFilesWanted: (files) => wanted.write({ kind: 'files-wanted', ...files }),
  };
  const contexts = {
    files: () => archives[0],
    filesOfListing: () => (arrival = Promise.withResolvers()).promise,
  };
  const close = async () => {
    wanted.end();
    await answering;
    await answerJob({ kind: 'close', tree: 'context ' });
  };
  return { trees: new SourceTrees({ request, contexts, files: { ask: answerJob } }, {}), close };
}

const history = fc.record({
  entries: fc.array(entry, { minLength: 4, maxLength: 12 }),
  ignored: fc.constantFrom([], [], ['a/b'], ['*', '!a/a', '!b'], ['**/ä', '!ä/*/a']),
  reads: fc.array(
    fc.record({
      path: pathOf('a', 'b', 'ä', '*', '[ab]', '..'),
      parents: fc.constantFrom(false, false, true),
    }),
    { minLength: 4, maxLength: 6 },
  ),
});

test('the files that a build asks for give what the whole context gives, and have the stamps of its listing', async () => {
  settleFiles();
  const property = fc.property(history, async ({ entries, ignored, reads }) => {
    const context = mkdtempSync(join(dir, 'context-'));
    const ignore = compileIgnore(ignored).value;
    make(context, entries);
    await open('whole', context, { ignore, stamps: 'files' });
    for (const one of reads) {
      const { trees, close } = await daemonFor(context, ignore);
      const read = { ...one, from: { kind: 'context', name: '' } };
      await trees.completeListings([read]);
      expect(await digest('stamps', 'context ', one)).toBe(await digest('stamps', 'whole', one));
      await trees.fetchFiles([read]);
      expect(await digest('stamps', 'context ', one)).toBe(await digest('stamps', 'whole', one));
      expect(await digest('digest', 'context ', one)).toBe(await digest('digest', 'whole', one));
      await close();
    }
  });
  await fc.assert(property, { numRuns: Number(process.env['RUNS'] ?? 80) });
}, 120_000);

test('a file that no step reads is not asked for', async () => {
  const context = join(dir, 'context');
  make(
    context,
    ['src/main', 'assets/large'].map((path) => ({ path, kind: 'file', target: '' })),
  );
  await open('listing', context, { stamps: 'listing' });
  const { paths } = await answerJob({
    kind: 'paths',
    tree: 'listing',
    reads: [{ path: 'src', parents: false }],
  });
  const sent = Buffer.concat([...packFolder(context, { stamps: 'files', paths })]);
  expect([sent.includes('src/main'), sent.includes('assets')]).toEqual([true, false]);
});

test('a change that keeps the size and the time of a file gives it another stamp', async () => {
  settleFiles();
  const context = join(dir, 'context');
  mkdirSync(context);
  const stampsWith = async (content: string) => {
    writeFileSync(join(context, 'file'), content);
    utimesSync(join(context, 'file'), 100, 100);
    await open('listing', context, { stamps: 'listing' });
    return digest('stamps', 'listing');
  };
  const first = await stampsWith('one');
  await expect.poll(() => stampsWith('two')).not.toBe(first);
});

test.for<[string, bigint, number, boolean]>([
  ['long ago', 1_800_000_000_000_000_001n, 1_800_000_000_200, true],
  ['within a tick', 1_800_000_000_000_000_001n, 1_800_000_000_020, false],
  ['within a tick of two seconds', 1_800_000_000_000_000_000n, 1_800_000_001_900, false],
  ['in the future', 1_800_000_009_000_000_001n, 1_800_000_000_000, false],
  ['at a made-up time', 1_000_000_000n, 1_800_000_000_000, false],
])('whether a file has a stamp if it has changed %s', ([, timeNs, nowMs, hasStamp]) => {
  expect(stampOf({ ino: 1n, size: 1n, ctimeNs: timeNs, mtimeNs: timeNs }, nowMs) !== '').toBe(hasStamp);
});

test('a listing with a fresh file has no digest of stamps', async () => {
  vi.spyOn(Date, 'now').mockReturnValue(Date.now());
  const context = join(dir, 'context');
  make(context, [{ path: 'fresh', kind: 'file', target: '' }]);
  await open('listing', context, { stamps: 'listing' });
  expect(await digest('stamps', 'listing')).toBe('');
});
