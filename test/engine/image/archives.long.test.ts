import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { emptySettings } from '../../../src/dockerfile/draft.ts';
import type { Images } from '../../../src/engine/image/open-images.ts';
import type { LoadedImage } from '../../../src/model/image-facts.ts';
import { addImage, sha256, startFakeRegistry } from '../../fakes/registry.ts';
import type { FakeRegistry } from '../../fakes/registry.ts';
import { makeTar } from './tar-maker.ts';
import type { MadeEntry } from './tar-maker.ts';
import { openTestImages } from './image-store.ts';
import { skipUnless } from '../../capabilities.ts';

let dir = '';
let registry: FakeRegistry;
let images: Images;
beforeEach(async () => {
  dir = mkdtempSync(join(tmpdir(), 'flotilla-archives-'));
  registry = await startFakeRegistry();
  images = await open('images');
});
afterEach(async () => {
  await images.close();
  await registry.close();
  rmSync(dir, { recursive: true, force: true });
});

const open = (name: string): Promise<Images> =>
  openTestImages(join(dir, name), {
    registries: { mirrors: { 'docker.io': [registry.url] }, insecure: [] },
  });
const never = new AbortController().signal;

async function saved(references: readonly string[], from: Images = images): Promise<Buffer> {
  const parts: Uint8Array[] = [];
  for await (const part of from.save(references, never)) parts.push(part);
  return Buffer.concat(parts);
}

/** In chunks that don't match the structure of the archive. */
async function* pieces(bytes: Buffer): AsyncGenerator<Uint8Array, void, undefined> {
  for (let at = 0; at < bytes.length; at += 7001) yield bytes.subarray(at, at + 7001);
}

async function loaded(
  archive: Buffer,
  into: Images = images,
  as: string | null = null,
): Promise<readonly LoadedImage[]> {
  const all: LoadedImage[] = [];
  for await (const one of into.load(pieces(archive), { as, signal: never })) all.push(one);
  return all;
}

const codeOf = async (work: Promise<unknown>): Promise<unknown> => {
  try {
    await work;
    return 'no error';
  } catch (error) {
    return error instanceof Error && 'code' in error ? error.code : error;
  }
};

const tar = (name: string): Buffer =>
  makeTar([
    { name: 'dir/', type: '5' },
    { name: `dir/${name}`, content: `content of ${name}` },
  ]);
const document = (layers: readonly Buffer[], more: object = {}): Buffer =>
  Buffer.from(
    JSON.stringify({
      os: 'linux',
      architecture: 'amd64',
      created: '2024-01-01T00:00:00Z',
      config: { Cmd: ['sh'] },
      rootfs: { type: 'layers', diff_ids: layers.map(sha256) },
      ...more,
    }),
  );

/** As `docker save` wrote it for ten years, with a link for a repeated layer. */
function oldArchive(layers: readonly Buffer[], names: readonly string[]): Buffer {
  const config = document(layers);
  const id = sha256(config).slice(7);
  return makeTar([
    ...layers.flatMap((layer, index): MadeEntry[] => [
      { name: `l${index}/`, type: '5' },
      { name: `l${index}/layer.tar`, content: layer },
    ]),
    { name: 'again/layer.tar', type: '2', link: '../l0/layer.tar' },
    { name: `${id}.json`, content: config },
    {
      name: 'manifest.json',
      content: JSON.stringify([
        {
          Config: `${id}.json`,
          RepoTags: names,
          Layers: layers.map((_, index) => (index === 0 ? 'again/layer.tar' : `l${index}/layer.tar`)),
        },
      ]),
    },
  ]);
}

describe('save and load', () => {
  test('transfer an image to another node with its names and all digests', async () => {
    const made = addImage(registry, 'library/app', '1', [tar('a'), tar('b')]);
    await images.pull({ reference: 'app:1' });
    await images.tag('app:1', 'app:2');
    await images.tag('app:1', 'other:1');
    const archive = await saved(['app']);
    const other = await open('other');
    try {
      expect(await loaded(archive, other)).toEqual([{ id: made.id, names: ['app:1', 'app:2'] }]);
      expect((await other.get('app:2'))?.sizeBytes).toBe(24);
      // It pushes the registry's original bytes.
      await other.tag('app:1', `${registry.host}/again`);
      expect((await other.push({ reference: `${registry.host}/again` })).digest).toBe(
        made.manifestDigest,
      );
      expect((await saved(['app'], other)).equals(archive)).toBe(true);
    } finally {
      await other.close();
    }
  });

  test("by ID don't include names", async () => {
    const made = addImage(registry, 'library/app', '1', [tar('a')]);
    await images.pull({ reference: 'app:1' });
    const archive = await saved([made.id.slice(7, 19)]);
    await images.remove('app:1', { force: false });
    expect(await loaded(gzipSync(archive))).toEqual([{ id: made.id, names: [] }]);
    expect((await images.get(made.id))?.tags).toEqual([]);
    expect(await codeOf(saved(['app:1']))).toBe('ENGINE_IMAGE_MISSING');
  });

  test('can get other names than in the archive, so that it replaces no image', async () => {
    const made = addImage(registry, 'library/app', '1', [tar('a')]);
    await images.pull({ reference: 'app:1' });
    const [one] = await loaded(oldArchive([tar('b')], ['app:1']), images, 'cache:x');
    expect(one?.names).toEqual(['cache:x-0']);
    expect((await images.get('app:1'))?.id).toBe(made.id);
    expect((await images.get('cache:x-0'))?.id).toBe(one?.id);
  });

  test('an archive of an old Docker version stores its layers only once, and can be saved again', async () => {
    const layers = [tar('x'), tar('y')];
    const [one] = await loaded(oldArchive(layers, ['old:1']));
    expect(one?.names).toEqual(['old:1']);
    expect(readdirSync(join(dir, 'images', 'blobs')).length).toBe(1);
    expect(images.layersOf(one?.id ?? '').map((files) => readdirSync(join(files, 'dir')))).toEqual([
      ['x'],
      ['y'],
    ]);
    const other = await open('other');
    try {
      expect(await loaded(await saved(['old:1']), other)).toEqual([one]);
    } finally {
      await other.close();
    }
  });

  test('an archive with replaced entries is reproduced byte for byte', async () => {
    const twice = makeTar([
      { name: 'f', content: 'first' },
      { name: 'f', content: 'second' },
    ]);
    await loaded(oldArchive([twice], ['twice:1']));
    expect(readdirSync(join(dir, 'images', 'blobs')).sort()).toEqual(
      [sha256(document([twice])).slice(7), sha256(twice).slice(7)].sort(),
    );
    const sent = await images
      .tag('twice:1', `${registry.host}/twice`)
      .then(() => images.push({ reference: `${registry.host}/twice` }));
    expect(sent.digest).toMatch(/^sha256:/);
  });

  test(
    'skopeo reads what is saved, and its archives are loaded',
    skipUnless(existsSync('/usr/bin/skopeo'), 'skopeo is not installed'),
    async () => {
      const made = addImage(registry, 'library/app', '1', [tar('a'), tar('b')]);
      await images.pull({ reference: 'app:1' });
      writeFileSync(join(dir, 'app.tar'), await saved(['app:1']));
      const skopeo = (...args: readonly string[]): string =>
        execFileSync('skopeo', ['--insecure-policy', ...args], { cwd: dir }).toString();
      const inspected: { readonly rootfs: { readonly diff_ids: readonly string[] } } = JSON.parse(
        skopeo('inspect', '--config', '--raw', 'docker-archive:app.tar'),
      );
      expect(inspected.rootfs.diff_ids).toEqual([tar('a'), tar('b')].map(sha256));
      mkdirSync(join(dir, 'layout'));
      execFileSync('tar', ['-xf', join(dir, 'app.tar'), '-C', join(dir, 'layout')]);
      expect(sha256(Buffer.from(skopeo('inspect', '--raw', 'oci:layout')))).toBe(made.manifestDigest);
      skopeo('copy', '-q', 'docker-archive:app.tar', 'oci-archive:theirs.tar:theirs:3');
      skopeo('copy', '-q', 'docker-archive:app.tar', 'docker-archive:docker.tar:theirs:4');
      expect((await loaded(readFileSync(join(dir, 'theirs.tar')))).map((one) => one.names)).toEqual([
        ['theirs:3'],
      ]);
      expect((await loaded(readFileSync(join(dir, 'docker.tar')))).map((one) => one.names)).toEqual([
        ['theirs:4'],
      ]);
    },
  );
});

describe('a damaged or malicious archive', () => {
  const manifest = (value: unknown): MadeEntry => ({
    name: 'manifest.json',
    content: JSON.stringify(value),
  });
  const config = document([]);
  const cases: readonly (readonly [string, Buffer, string])[] = [
    ['is no tar', Buffer.from('hello'.repeat(500)), 'ENGINE_ARCHIVE_INVALID'],
    ['is empty', Buffer.alloc(0), 'ENGINE_ARCHIVE_INVALID'],
    ['is cut', oldArchive([tar('a')], ['a:1']).subarray(0, 2000), 'ENGINE_ARCHIVE_INVALID'],
    ['is a file system', tar('a'), 'ENGINE_ARCHIVE_INVALID'],
    ['is compressed by xz', Buffer.from('fd377a585a000000', 'hex'), 'ENGINE_ARCHIVE_INVALID'],
    [
      'is truncated gzip',
      gzipSync(oldArchive([tar('a')], ['a:1'])).subarray(0, 300),
      'ENGINE_ARCHIVE_INVALID',
    ],
    [
      'refers to a missing layer',
      makeTar([
        { name: 'c.json', content: document([tar('a')]) },
        manifest([{ Config: 'c.json', RepoTags: [], Layers: ['gone'] }]),
      ]),
      'ENGINE_ARCHIVE_INVALID',
    ],
    [
      'names a configuration outside',
      makeTar([manifest([{ Config: '/etc/passwd', RepoTags: [], Layers: [] }])]),
      'ENGINE_ARCHIVE_INVALID',
    ],
    ['climbs out', makeTar([{ name: '../../evil', content: 'x' }]), 'ENGINE_ARCHIVE_INVALID'],
    [
      'has links in a cycle',
      makeTar([
        { name: 'a', type: '2', link: 'b' },
        { name: 'b', type: '2', link: 'a' },
        manifest([{ Config: 'a', RepoTags: [], Layers: [] }]),
      ]),
      'ENGINE_ARCHIVE_INVALID',
    ],
    [
      'has an invalid name',
      makeTar([
        { name: 'c.json', content: config },
        manifest([{ Config: 'c.json', RepoTags: ['../x'], Layers: [] }]),
      ]),
      'ENGINE_ARCHIVE_INVALID',
    ],
    [
      'has a layer that does not match its configuration',
      makeTar([
        { name: 'c.json', content: document([tar('a')]) },
        { name: 'l', content: tar('b') },
        manifest([{ Config: 'c.json', RepoTags: [], Layers: ['l'] }]),
      ]),
      'ENGINE_DIGEST_MISMATCH',
    ],
    [
      'has a layer with a path outside of it',
      oldArchive([makeTar([{ name: '../evil', content: 'x' }])], ['evil:1']),
      'ENGINE_LAYER_INVALID',
    ],
  ];
  test.for(cases)('%s: it is rejected, and leaves nothing behind', async ([, archive, code]) => {
    expect(await codeOf(loaded(archive))).toBe(code);
    const left = (name: string): number => readdirSync(join(dir, 'images', name)).length;
    expect([left('ingest'), left('staging'), left('layers'), (await images.list()).length]).toEqual([
      0, 0, 0, 0,
    ]);
  });
});

describe('import', () => {
  test('creates an image from a file system', async () => {
    const options = {
      references: ['own:1'],
      platform: null,
      comment: 'from a test',
      settings: { ...emptySettings, cmd: ['run'] },
      signal: never,
    };
    const image = await images.import(pieces(tar('a')), options);
    expect(image).toMatchObject({ tags: ['own:1'], sizeBytes: 12, config: { cmd: ['run'] } });
    expect(await images.history('own:1')).toMatchObject([{ comment: 'from a test', sizeBytes: 12 }]);
    const packed = await images.import(pieces(gzipSync(tar('a'))), { ...options, references: [] });
    expect(images.layersOf(packed.id)).toEqual(images.layersOf(image.id));
    expect(
      await codeOf(images.import(pieces(Buffer.from('not a tar archive'.repeat(100))), options)),
    ).toBe('ENGINE_LAYER_INVALID');
  });
});

test('pruning removes untagged images, or all unused ones, and reports the released space', async () => {
  await loaded(oldArchive([tar('a')], ['a:1']));
  await loaded(oldArchive([tar('b')], []));
  const filters = { areAll: false, untilMs: null, labels: [], withoutLabels: [] };
  expect(await images.usage()).toMatchObject({ totalCount: 2, activeCount: 0 });
  expect((await images.prune(filters, new Set())).deleted.length).toBe(1);
  expect(
    (await images.prune({ ...filters, areAll: true, labels: ['none'] }, new Set())).deleted,
  ).toEqual([]);
  expect(await images.prune({ ...filters, areAll: true }, new Set())).toMatchObject({
    untagged: ['a:1'],
    reclaimedBytes: expect.any(Number),
  });
  expect(await images.usage()).toEqual({
    totalCount: 0,
    activeCount: 0,
    sizeBytes: 0,
    reclaimableBytes: 0,
    items: [],
  });
});
