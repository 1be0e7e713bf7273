import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { type PackedFiles, packFiles, unpackedPath, unpackFiles } from '../../src/os/packed-files.ts';
import { createHash } from 'node:crypto';
import { gzipSync } from 'node:zlib';
import { makeTar } from '../engine/image/tar-maker.ts';

let dir = '';
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'packed-'));
  mkdirSync(join(dir, 'web/css'), { recursive: true });
  writeFileSync(join(dir, 'web/index.html'), 'hello');
  writeFileSync(join(dir, 'web/css/main.css'), 'body {}');
  symlinkSync('web', join(dir, 'link'));
});
afterEach(() => rmSync(dir, { recursive: true, force: true }));

const unpack = (
  name: string,
  packed: PackedFiles | null,
  { digest = packed?.digest ?? '', bytesMax = 1e6 }: { digest?: string; bytesMax?: number } = {},
): Promise<void> =>
  unpackFiles(join(dir, name), {
    digest,
    archive: () => packed?.archive ?? Buffer.alloc(0),
    bytesMax,
  });
const digestOf = (path: string): string | undefined => packFiles(join(dir, path), 1e6)?.digest;

test('a directory, a link to one and a file arrive as they were', async () => {
  for (const name of ['web', 'link']) {
    const packed = packFiles(join(dir, name), 1e6);
    await unpack(`to-${name}`, packed);
    expect(readFileSync(join(unpackedPath(join(dir, `to-${name}`)), 'css/main.css'), 'utf8')).toBe(
      'body {}',
    );
  }
  const packed = packFiles(join(dir, 'web/index.html'), 1e6);
  await unpack('file', packed);
  expect(readFileSync(unpackedPath(join(dir, 'file')), 'utf8')).toBe('hello');
});

test('the digest depends on contents, names and modes, but not on times', () => {
  const before = digestOf('web');
  utimesSync(join(dir, 'web/index.html'), 1, 1);
  expect(digestOf('web')).toBe(before);
  chmodSync(join(dir, 'web/index.html'), 0o600);
  const locked = digestOf('web');
  writeFileSync(join(dir, 'web/index.html'), 'HELLO');
  expect(new Set([before, locked, digestOf('web')]).size).toBe(3);
});

test('files that are too large are not packed', () => {
  writeFileSync(join(dir, 'web/large'), Buffer.alloc(1e6));
  expect(packFiles(join(dir, 'web'), 1e6)).toBe(null);
});

test('an archive with another digest, or that is too large, is not unpacked', async () => {
  const packed = packFiles(join(dir, 'web'), 1e6);
  await expect(unpack('to', packed, { digest: 'a'.repeat(64) })).rejects.toThrow('digest');
  await expect(unpack('to', packed, { bytesMax: 1000 })).rejects.toThrow('larger than 1000');
  expect(existsSync(join(dir, 'to'))).toBe(false);
});

test('an archive that is only a link is refused, because a mount would follow it', async () => {
  const tar = makeTar([
    { name: 'files', type: '2', link: dir, uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 },
  ]);
  const digest = createHash('sha256')
    .update(Buffer.from(tar).fill(0, 136, 156))
    .digest('hex');
  await expect(unpack('to', { archive: gzipSync(tar), digest })).rejects.toThrow(
    'neither a file nor a directory',
  );
  expect(existsSync(join(dir, 'to'))).toBe(false);
});

test('an archive with a negative size is refused', async () => {
  const tar = Buffer.alloc(1024);
  tar.write('-1000', 124);
  await expect(unpack('to', { archive: gzipSync(tar), digest: '' })).rejects.toThrow('digest');
});
