import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { env } from 'node:process';
import { describe, expect, test } from 'vitest';
import { fc } from '../../property.ts';
import { useLayerDir } from './layer-dir.ts';
import type { MadeEntry } from './tar-maker.ts';
import { canMount } from '../../capabilities.ts';

let layer = '';
const { outside, unpack } = useLayerDir((made) => void (layer = made));

/** Classes I1, I2, I3 and I5 of the security requirements. `kept`: contained instead of rejected. */
describe('a malicious layer changes nothing outside', () => {
  const up = '../../../outside';
  const cases: readonly (readonly [string, readonly MadeEntry[], 'refused' | 'kept'])[] = [
    ['a name that climbs', [{ name: `${up}/canary`, content: 'evil' }], 'refused'],
    [
      'a name with `..` after a directory',
      [{ name: `a/b/../../${up}/canary`, content: 'evil' }],
      'refused',
    ],
    ['an absolute name', [{ name: '/outside/canary', content: 'evil' }], 'kept'],
    ['a name of dots and slashes', [{ name: './/.///x', content: 'y' }], 'kept'],
    [
      'a symlink up, then a file through it',
      [
        { name: 'l', type: '2', link: up },
        { name: 'l/canary', content: 'evil' },
      ],
      'refused',
    ],
    [
      'an absolute symlink, then a file through it',
      [
        { name: 'l', type: '2', link: '/' },
        { name: 'l/evil', content: 'evil' },
      ],
      'kept',
    ],
    [
      'a chain of symlinks',
      [
        { name: 'a', type: '2', link: 'b' },
        { name: 'b', type: '2', link: up },
        { name: 'a/canary', content: 'evil' },
      ],
      'refused',
    ],
    [
      'a loop of symlinks',
      [
        { name: 'a', type: '2', link: 'b' },
        { name: 'b', type: '2', link: 'a' },
        { name: 'a/x', content: '' },
      ],
      'refused',
    ],
    [
      'a file over a symlink replaces it',
      [
        { name: 'l', type: '2', link: `${up}/canary` },
        { name: 'l', content: 'evil' },
      ],
      'kept',
    ],
    [
      'a directory over a symlink replaces it',
      [
        { name: 'l', type: '2', link: up },
        { name: 'l/', type: '5', mode: 0o777 },
        { name: 'l/canary', content: 'x' },
      ],
      'kept',
    ],
    [
      'a directory entry through a symlink',
      [
        { name: 'l', type: '2', link: up },
        { name: 'l/new/', type: '5' },
      ],
      'refused',
    ],
    ['a hard link out with `..`', [{ name: 'h', type: '1', link: `${up}/canary` }], 'refused'],
    [
      'a hard link out by an absolute name',
      [{ name: 'h', type: '1', link: '/outside/canary' }],
      'refused',
    ],
    [
      'a hard link through a symlink',
      [
        { name: 'l', type: '2', link: up },
        { name: 'h', type: '1', link: 'l/canary' },
      ],
      'refused',
    ],
    [
      'two symlinks and a hard link',
      [
        { name: 'a', type: '2', link: '.' },
        { name: 'b', type: '2', link: `a/${up}` },
        { name: 'h', type: '1', link: 'b/canary' },
        { name: 'h', content: 'evil' },
      ],
      'refused',
    ],
    [
      'a hard link to a symlink, then written',
      [
        { name: 'l', type: '2', link: `${up}/canary` },
        { name: 'h', type: '1', link: 'l' },
        { name: 'h', content: 'evil' },
      ],
      'kept',
    ],
    [
      'a hard link to itself',
      [
        { name: 'h', content: '' },
        { name: 'h', type: '1', link: './h' },
      ],
      'refused',
    ],
    [
      'a hard link to a directory',
      [
        { name: 'd/', type: '5' },
        { name: 'h', type: '1', link: 'd' },
      ],
      'refused',
    ],
    ['a hard link to the root', [{ name: 'h', type: '1', link: '/' }], 'refused'],
    [
      'a whiteout through a symlink',
      [{ name: 'l', type: '2', link: up }, { name: 'l/.wh.canary' }],
      'refused',
    ],
    ['a whiteout of the directory above', [{ name: 'd/.wh...' }], 'refused'],
    ['a whiteout without a name', [{ name: 'd/.wh.' }], 'refused'],
    [
      'an opaque mark through a symlink',
      [{ name: 'l', type: '2', link: up }, { name: 'l/.wh..wh..opq' }],
      'refused',
    ],
    ['a symlink in place of the root', [{ name: './', type: '2', link: up }], 'refused'],
    ['a file in place of the root', [{ name: '/', content: 'x' }], 'refused'],
    [
      'a parent that is a file',
      [
        { name: 'f', content: '' },
        { name: 'f/x', content: '' },
      ],
      'refused',
    ],
    [
      'a parent that is a device',
      [
        { name: 'f', type: '6' },
        { name: 'f/x', content: '' },
      ],
      'refused',
    ],
    [
      'a dangling symlink as parent',
      [
        { name: 'l', type: '2', link: 'nowhere' },
        { name: 'l/x', content: '' },
      ],
      'refused',
    ],
    [
      'a symlink to the process file system',
      [
        { name: 'l', type: '2', link: '/proc/self/root/etc' },
        { name: 'l/evil', content: '' },
      ],
      'refused',
    ],
    ['a part of 256 bytes', [{ name: 'x', pax: { path: 'n'.repeat(256) }, content: '' }], 'refused'],
    ['a part of 255 bytes', [{ name: 'x', pax: { path: 'n'.repeat(255) }, content: '' }], 'kept'],
    ['a name of 4096 bytes', [{ name: 'x', pax: { path: 'd/'.repeat(2048) }, content: '' }], 'refused'],
    [
      'a name 1500 deep',
      [{ name: 'x', pax: { path: `${'d/'.repeat(1500)}f` }, content: 'deep' }],
      'kept',
    ],
    ['an empty name', [{ name: '', content: 'x' }], 'refused'],
    ['an empty symlink', [{ name: 'l', type: '2', link: '' }], 'refused'],
    [
      'a deep tree replaced by a file',
      [
        { name: 'x', pax: { path: `${'d/'.repeat(1500)}f` }, content: 'deep' },
        { name: 'd', content: 'flat' },
      ],
      'kept',
    ],
    [
      'a mode set through a symlink',
      [
        { name: 'l', type: '2', link: `${up}/canary`, mode: 0o777 },
        { name: 'l', type: '1', link: 'l', mode: 0o777 },
      ],
      'refused',
    ],
  ];
  test.for(cases)('%s', ([, entries, outcome]) => {
    const before = outside();
    expect(unpack(entries)).toBe(outcome === 'kept' ? null : 'ENGINE_LAYER_INVALID');
    expect(outside()).toEqual(before);
  });

  test('random archives never do, and only fail with a defined error', async () => {
    const part = fc.constantFrom(
      'a',
      'b',
      'c',
      '..',
      '.',
      '',
      '.wh.a',
      '.wh..wh..opq',
      'outside',
      'canary',
    );
    const path = fc.array(part, { minLength: 1, maxLength: 6 }).map((parts) => parts.join('/'));
    const link = fc.oneof(
      path,
      path.map((text) => `/${text}`),
      fc.constant('../../../outside'),
      fc.constant('../../../outside/canary'),
      fc.constant('/proc/self/cwd'),
    );
    const kinds = fc.constantFrom('0', '1', '2', '5', '6', '2', '1');
    const entry: fc.Arbitrary<MadeEntry> = fc.record({
      name: path,
      type: kinds,
      link,
      mode: fc.constantFrom(0o777, canMount ? 0o000 : 0o700, 0o4777),
      content: fc.constantFrom('', 'evil'),
    });
    const before = outside();
    let round = 0;
    await fc.assert(
      fc.property(fc.array(entry, { minLength: 1, maxLength: 12 }), (entries) => {
        const into = join(layer, `round-${(round += 1)}`);
        mkdirSync(into);
        const code = unpack(
          entries.map((one) => (one.type === '0' ? one : { ...one, content: '' })),
          into,
        );
        expect([null, 'ENGINE_LAYER_INVALID', 'ENGINE_UNPACK_FAILED']).toContain(code);
        rmSync(into, { recursive: true, force: true });
        expect(outside()).toEqual(before);
      }),
      { numRuns: Number(env['HOSTILE_RUNS'] ?? 300) },
    );
  });
});
