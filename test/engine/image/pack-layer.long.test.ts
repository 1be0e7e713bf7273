import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  existsSync,
  chmodSync,
  closeSync,
  linkSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  openSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { LayerWriter } from '../../../src/engine/image/layer-writer.ts';
import { packLayer } from '../../../src/engine/image/pack-layer.ts';
import { TarReader } from '../../../src/engine/image/tar-reader.ts';
import type { TarEntry } from '../../../src/engine/image/tar-reader.ts';
import { readSkeleton } from '../../../src/engine/image/tar-skeleton.ts';
import { setXattrAt } from '../../../src/os/fd-ops.ts';
import { fc } from '../../property.ts';
import { canMount, needsMounts, needsOwners } from '../../capabilities.ts';

let dir = '';
let upper = '';
let count = 0;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'flotilla-pack-'));
  upper = join(dir, 'upper');
  mkdirSync(upper);
  chmodSync(upper, 0o755);
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const write = (name: string, content: string, seconds: number = 1000): void => {
  writeFileSync(join(upper, name), content);
  utimesSync(join(upper, name), seconds, seconds);
};
function setXattr(name: string, attribute: string, value: string | Buffer): void {
  const fd = openSync(upper, 'r');
  setXattrAt(fd, Buffer.from(name), Buffer.from(attribute), Buffer.from(value));
  closeSync(fd);
}

/** Packs the directory, and recreates the archive from the skeleton. */
function pack(
  from: string = upper,
  modifiedMaxSeconds: number | null = null,
): { readonly diffId: string; readonly tar: Buffer } {
  count += 1;
  const skeletonPath = join(dir, `skeleton-${count}`);
  const { diffId } = packLayer({ dir: from, skeletonPath, modifiedMaxSeconds });
  const tar = Buffer.concat(Array.from(readSkeleton(skeletonPath, from), (piece) => Buffer.from(piece)));
  return { diffId, tar };
}

const digestOf = (bytes: Buffer): string => `sha256:${createHash('sha256').update(bytes).digest('hex')}`;
const entriesOf = (tar: Buffer): TarEntry[] => {
  const entries: TarEntry[] = [];
  const reader = new TarReader({
    entry: (entry) => void entries.push(entry),
    data: () => undefined,
    entryEnd: () => undefined,
  });
  reader.push(tar);
  reader.end();
  return entries;
};
const shown = (tar: Buffer): string[] =>
  entriesOf(tar).map(({ kind, path, linkTarget }) => {
    const link = linkTarget.length > 0 ? ` -> ${Buffer.from(linkTarget).toString()}` : '';
    return `${kind} ${Buffer.from(path).toString()}${link}`;
  });

function unpack(tar: Buffer): string {
  count += 1;
  const target = join(dir, `unpacked-${count}`);
  mkdirSync(target);
  chmodSync(target, 0o755);
  const writer = new LayerWriter(target, { isRoot: canMount });
  try {
    const reader = new TarReader({
      entry: (entry) => writer.entry(entry),
      data: (chunk) => writer.data(chunk),
      entryEnd: () => writer.entryEnd(),
    });
    reader.push(tar);
    reader.end();
    writer.finish();
  } finally {
    writer.close();
  }
  return target;
}

const codeOf = (work: () => unknown): string => {
  try {
    work();
    return 'no error';
  } catch (error) {
    return error instanceof Error && 'code' in error ? String(error.code) : String(error);
  }
};

describe('a directory is packed as a layer', needsOwners, () => {
  test('in a fixed order, and the archive can be recreated byte for byte', () => {
    mkdirSync(join(upper, 'b'));
    write('b/two', 'x'.repeat(1500));
    linkSync(join(upper, 'b', 'two'), join(upper, 'b', 'one'));
    write('a', 'first');
    symlinkSync('b/two', join(upper, 'link'));
    write('b.txt', '');
    const { diffId, tar } = pack();
    expect(shown(tar)).toEqual([
      'file a',
      'dir b/',
      'file b/one',
      'hardlink b/two -> b/one',
      'file b.txt',
      'symlink link -> b/two',
    ]);
    expect(digestOf(tar)).toBe(diffId);
    expect(tar.length % 512).toBe(0);
  });

  test('that GNU tar reads like we do', () => {
    const long = 'd'.repeat(120);
    mkdirSync(join(upper, long));
    write(`${long}/ümlaut`, 'content');
    write('plain', 'p');
    writeFileSync(join(dir, 'layer.tar'), pack().tar);
    const listed = execFileSync('tar', ['--quoting-style=literal', '-tf', join(dir, 'layer.tar')], {
      env: { ...process.env, LC_ALL: 'C' },
    }).toString();
    expect(listed.trim().split('\n')).toEqual([`${long}/`, `${long}/ümlaut`, 'plain']);
  });

  test('that has the same digest after it was unpacked elsewhere', () => {
    mkdirSync(join(upper, 'deep', 'er'), { recursive: true });
    write('deep/er/tool', 'tool');
    chmodSync(join(upper, 'deep', 'er', 'tool'), 0o4711);
    write('x'.repeat(200), 'long name');
    setXattr('deep/er/tool', 'user.note', 'kept\0binary');
    const { diffId, tar } = pack();
    expect(pack(unpack(tar)).diffId).toBe(diffId);
  });

  test('with times limited to the given one, also on disk', () => {
    write('new', 'n', 5000);
    write('old', 'o', 100);
    utimesSync(upper, 9000, 9000);
    const { tar } = pack(upper, 3000);
    expect(entriesOf(tar).map((one) => one.modified.seconds)).toEqual([3000, 100]);
    expect([lstatSync(join(upper, 'new')).mtimeMs, lstatSync(join(upper, 'old')).mtimeMs]).toEqual([
      3_000_000, 100_000,
    ]);
  });

  test('with any file contents and names', async () => {
    const name = fc
      .string({ unit: 'binary', minLength: 1, maxLength: 60 })
      .filter(
        (one) =>
          !/[/\0]/.test(one) &&
          !one.startsWith('.wh.') &&
          one !== '.' &&
          one !== '..' &&
          Buffer.byteLength(one) < 250,
      );
    await fc.assert(
      fc.property(fc.dictionary(name, fc.uint8Array({ maxLength: 2000 }), { maxKeys: 6 }), (files) => {
        rmSync(upper, { recursive: true, force: true });
        mkdirSync(upper);
        chmodSync(upper, 0o755);
        for (const [file, content] of Object.entries(files)) writeFileSync(join(upper, file), content);
        const { diffId, tar } = pack();
        expect(digestOf(tar)).toBe(diffId);
        const again = unpack(tar);
        for (const [file, content] of Object.entries(files))
          expect(readFileSync(join(again, file))).toEqual(Buffer.from(content));
        expect(pack(again).diffId).toBe(diffId);
      }),
      { numRuns: 60 },
    );
  });

  test('without files whose names mark deletions in a layer; they are also removed from the disk', () => {
    write('.wh.gone', '');
    write('kept', '');
    expect(shown(pack().tar)).toEqual(['file kept']);
    expect(existsSync(join(upper, '.wh.gone'))).toBe(false);
  });

  test('again after an attempt that was killed', () => {
    write('f', 'content');
    const skeletonPath = join(dir, 'partial');
    writeFileSync(skeletonPath, 'a partial skeleton that is longer than the complete one'.repeat(9));
    packLayer({ dir: upper, skeletonPath, modifiedMaxSeconds: null });
    const tar = Array.from(readSkeleton(skeletonPath, upper), (piece) => Buffer.from(piece));
    expect(shown(Buffer.concat(tar))).toEqual(['file f']);
  });

  test('and a file that changes or disappears afterwards is detected', () => {
    write('f', 'before');
    const skeletonPath = join(dir, 'kept');
    const { diffId } = packLayer({ dir: upper, skeletonPath, modifiedMaxSeconds: null });
    const read = (): Buffer =>
      Buffer.concat(Array.from(readSkeleton(skeletonPath, upper), (piece) => Buffer.from(piece)));
    writeFileSync(join(upper, 'f'), 'differs');
    expect(digestOf(read())).not.toBe(diffId);
    writeFileSync(join(upper, 'f'), 'short');
    expect(codeOf(read)).toBe('ENGINE_LAYER_DAMAGED');
    rmSync(join(upper, 'f'));
    expect(codeOf(read)).toBe('ENGINE_LAYER_DAMAGED');
    writeFileSync(skeletonPath, 'something else');
    expect(codeOf(read)).toBe('ENGINE_LAYER_DAMAGED');
  });
});

describe('changes written by overlayfs become a layer', needsMounts, () => {
  test('deletions become whiteouts, and a replaced directory is opaque', () => {
    execFileSync('mknod', [join(upper, 'gone'), 'c', '0', '0']);
    mkdirSync(join(upper, 'fresh'));
    write('fresh/file', 'f');
    setXattr('fresh', 'trusted.overlay.opaque', 'y');
    setXattr('fresh', 'trusted.overlay.origin', 'whatever');
    const { diffId, tar } = pack();
    expect(shown(tar)).toEqual([
      'dir fresh/',
      'file fresh/.wh..wh..opq',
      'file fresh/file',
      'file .wh.gone',
    ]);
    expect(entriesOf(tar)[0]?.xattrs.size).toBe(0);
    expect(pack(unpack(tar)).diffId).toBe(diffId);
  });

  test('owners, devices and capabilities are kept; the root is included if it is not the default', () => {
    write('ping', 'p');
    execFileSync('chown', ['3000000:7', join(upper, 'ping')]);
    execFileSync('mknod', [join(upper, 'null'), 'c', '1', '3']);
    setXattr(
      'ping',
      'security.capability',
      Buffer.from('0100000200200000000000000000000000000000', 'hex'),
    );
    chmodSync(upper, 0o700);
    const { diffId, tar } = pack();
    const [root, device, file] = entriesOf(tar);
    expect([
      Buffer.from(root?.path ?? []).toString(),
      root?.mode,
      device?.device,
      file?.uid,
      file?.gid,
      file?.xattrs.get('security.capability')?.length,
    ]).toEqual(['./', 0o700, { major: 1, minor: 3 }, 3_000_000, 7, 20]);
    expect(pack(unpack(tar)).diffId).toBe(diffId);
  });

  test('a partial file that refers to a lower layer is rejected', () => {
    write('half', '');
    setXattr('half', 'trusted.overlay.metacopy', '');
    expect(codeOf(() => pack())).toBe('ENGINE_LAYER_INVALID');
  });
});
