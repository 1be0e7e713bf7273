import { lstatSync, readdirSync, readFileSync, readlinkSync, statSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { getXattr } from '../../../src/os/fd-ops.ts';
import { useLayerDir } from './layer-dir.ts';
import { canMount, needsMounts } from '../../capabilities.ts';

let layer = '';
const { unpack } = useLayerDir((made) => void (layer = made));

const tree = (at: string = layer, below: string = ''): string[] =>
  readdirSync(at, { withFileTypes: true })
    .flatMap((one) => [
      `${below}${one.name}`,
      ...(one.isDirectory() ? tree(join(at, one.name), `${below}${one.name}/`) : []),
    ])
    .sort();

describe('a valid layer', () => {
  test('keeps files, directories, links, modes and times', () => {
    expect(
      unpack([
        { name: './', type: '5', mode: 0o711 },
        { name: 'usr/', type: '5', mode: 0o755, mtime: 1000 },
        { name: 'usr/tool', content: 'x'.repeat(3000), mode: 0o4755, mtime: 2000 },
        { name: 'usr/same', type: '1', link: 'usr/tool' },
        { name: 'bin', type: '2', link: 'usr', mtime: 3000 },
        { name: 'bin/through', content: 'by the link' },
        { name: 'no/parents/here', content: '' },
        { name: 'pipe', type: '6', mode: 0o600 },
      ]),
    ).toBe(null);
    expect(tree()).toEqual([
      'bin',
      'no',
      'no/parents',
      'no/parents/here',
      'pipe',
      'usr',
      'usr/same',
      'usr/through',
      'usr/tool',
    ]);
    const tool = statSync(join(layer, 'usr', 'tool'));
    expect([
      tool.mode & 0o7777,
      tool.size,
      tool.mtimeMs,
      tool.nlink,
      statSync(join(layer, 'usr')).mtimeMs,
      statSync(layer).mode & 0o7777,
    ]).toEqual([0o4755, 3000, 2_000_000, 2, 1_000_000, 0o711]);
    expect([
      readlinkSync(join(layer, 'bin')),
      lstatSync(join(layer, 'bin')).mtimeMs,
      statSync(join(layer, 'no', 'parents')).mode & 0o7777,
    ]).toEqual(['usr', 3_000_000, 0o755]);
  });

  test('the last of several entries with the same name wins; a directory keeps its contents', () => {
    expect(
      unpack([
        { name: 'd/', type: '5', mode: 0o700 },
        { name: 'd/kept', content: 'k' },
        { name: 'd/', type: '5', mode: 0o755 },
        { name: 'f', content: 'old' },
        { name: 'f', content: 'new' },
        { name: 'swap', content: 'file' },
        { name: 'swap/', type: '5' },
        { name: 'swap/inside', content: '' },
        { name: 'gone/deep/file', content: '' },
        { name: 'gone', content: 'now a file' },
      ]),
    ).toBe(null);
    expect([
      tree(),
      readFileSync(join(layer, 'f'), 'utf8'),
      statSync(join(layer, 'd')).mode & 0o7777,
    ]).toEqual([['d', 'd/kept', 'f', 'gone', 'swap', 'swap/inside'], 'new', 0o755]);
  });

  test('a whiteout becomes a device 0/0, and an opaque directory an attribute', () => {
    expect(
      unpack([
        { name: 'etc/.wh.passwd' },
        { name: 'var/.wh..wh..opq' },
        { name: '.wh..wh.plnk/x', content: '' },
      ]),
    ).toBe(null);
    const node = lstatSync(join(layer, 'etc', 'passwd'));
    expect([node.isCharacterDevice(), node.rdev, tree()]).toEqual([
      true,
      0,
      ['etc', 'etc/passwd', 'var'],
    ]);
    expect(
      Buffer.from(
        getXattr(join(layer, 'var'), canMount ? 'trusted.overlay.opaque' : 'user.overlay.opaque') ?? [],
      ).toString(),
    ).toBe('y');
  });

  test('a whiteout only hides lower layers, not files of this one', () => {
    expect(
      unpack([
        { name: 'first/', type: '5' },
        { name: 'first/kept', content: '' },
        { name: '.wh.first' },
        { name: '.wh.second' },
        { name: 'second/', type: '5' },
        { name: 'second/new', content: '' },
        { name: 'file', content: 'kept' },
        { name: '.wh.file' },
      ]),
    ).toBe(null);
    const opaque = (name: string): string =>
      Buffer.from(
        getXattr(join(layer, name), canMount ? 'trusted.overlay.opaque' : 'user.overlay.opaque') ?? [],
      ).toString();
    expect([
      tree(),
      opaque('first'),
      opaque('second'),
      readFileSync(join(layer, 'file'), 'utf8'),
    ]).toEqual([['file', 'first', 'first/kept', 'second', 'second/new'], 'y', 'y', 'kept']);
  });

  test('user attributes are kept; those that control overlayfs or the host are dropped', () => {
    const y = 'y';
    expect(
      unpack([
        {
          name: 'f',
          content: '',
          pax: {
            'SCHILY.xattr.user.note': Uint8Array.from([0, 255]),
            'SCHILY.xattr.trusted.overlay.redirect': '/etc',
            'SCHILY.xattr.user.overlay.opaque': y,
            'SCHILY.xattr.security.selinux': y,
            'SCHILY.xattr.trusted.overlay.opaque': y,
          },
        },
      ]),
    ).toBe(null);
    expect(
      [
        'user.note',
        'trusted.overlay.redirect',
        'user.overlay.opaque',
        'security.selinux',
        'trusted.overlay.opaque',
      ].map((name) => getXattr(join(layer, 'f'), name)?.length ?? null),
    ).toEqual([2, null, null, null, null]);
  });

  test('attributes that are too large for the file system are reported as such, not as a full disk', () => {
    const pax = { 'SCHILY.xattr.user.note': 'x'.repeat(20_000) };
    // Among common file systems, only ext4 rejects them.
    const isExt4 = statfsSync(layer).type === 0xef53;
    expect(unpack([{ name: 'f', content: '', pax }])).toBe(isExt4 ? 'ENGINE_LAYER_LIMIT' : null);
  });

  test('owners, capabilities and devices are set', needsMounts, () => {
    const capability = Uint8Array.from([1, 0, 0, 2, 0, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
    expect(
      unpack([
        { name: 'shared/', type: '5', mode: 0o2775, uid: 5, gid: 6 },
        { name: 'shared/mine', content: 'x', uid: 0, gid: 0 },
        {
          name: 'ping',
          content: 'x',
          mode: 0o4755,
          uid: 7,
          gid: 8,
          pax: { 'SCHILY.xattr.security.capability': capability },
        },
        { name: 'link', type: '2', link: 'ping', uid: 9, gid: 10 },
        { name: 'null', type: '3', device: [1, 3], mode: 0o666 },
      ]),
    ).toBe(null);
    const owner = (name: string): readonly number[] => [
      lstatSync(join(layer, name)).uid,
      lstatSync(join(layer, name)).gid,
    ];
    expect([owner('shared'), owner('shared/mine'), owner('ping'), owner('link')]).toEqual([
      [5, 6],
      [0, 0],
      [7, 8],
      [9, 10],
    ]);
    expect([
      statSync(join(layer, 'ping')).mode & 0o7777,
      getXattr(join(layer, 'ping'), 'security.capability')?.length,
      lstatSync(join(layer, 'null')).rdev,
      lstatSync(join(layer, 'null')).mode & 0o7777,
    ]).toEqual([0o4755, 20, 0x103, 0o666]);
  });
});
