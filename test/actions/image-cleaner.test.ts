import { expect, test } from 'vitest';
import { ImageCleaner } from '../../src/actions/images/image-cleaner.ts';
import { unneededImages } from '../../src/cluster/decide/unneeded-images.ts';
import { putRecord } from '../../src/cluster/state/records.ts';
import { restoreRecords } from '../../src/model/backups/records.ts';
import type { Log } from '../../src/base/log.ts';
import type { ImageInfo } from '../../src/model/container.ts';
import { deployment, service, World } from '../cluster/world.ts';

const digest = `sha256:${'a'.repeat(64)}`;
const pulled = (id: string, createdMs: number) => ({
  id,
  createdMs,
  tags: [`${id}:1`],
  repoDigests: [`${id}@${digest}`],
});

/** A disk of 1,000 bytes, with images of 10 bytes. */
function nodeWith(list: Partial<ImageInfo>[], freeBytes: number, isSingle = false) {
  const images = list.map(
    (one) => ({ tags: [], repoDigests: [], createdMs: 0, sizeBytes: 10, ...one }) as ImageInfo,
  );
  const node = {
    nowMs: 0,
    used: new Set<string>(),
    needed: new Set<string>(),
    questions: 0,
    hasLeader: true,
    removed: [] as string[],
  };
  const cleaner = new ImageCleaner({
    images: {
      list: () => Promise.resolve(images.filter((one) => !node.removed.includes(one.id))),
      remove: (id) => Promise.resolve({ untagged: [], deleted: [String(node.removed.push(id))] }),
    },
    usedImages: () => node.used,
    diskSpace: () =>
      Promise.resolve({ sizeBytes: 1000, freeBytes: freeBytes + 10 * node.removed.length }),
    findUnneeded: (asked) => {
      node.questions += 1;
      const ids = asked.map((one) => one.id).filter((id) => !node.needed.has(id));
      return node.hasLeader ? Promise.resolve(ids) : Promise.reject(new Error('no leader'));
    },
    isWorker: false,
    isSingle,
    clock: { monotonicMs: () => node.nowMs, after: () => () => undefined },
    log: { info: () => undefined } as unknown as Log,
  });
  const lookAt = async (seconds: number): Promise<string[]> => {
    node.nowMs = seconds * 1000;
    await cleaner.look();
    return node.removed;
  };
  return { node, lookAt };
}

test('with enough space, only copies without a name are removed', async () => {
  const { lookAt } = nodeWith(
    [
      pulled('old', 1),
      { id: 'dangling' },
      { id: 'named', isCopy: true, tags: ['app:1'] },
      { id: 'left', isCopy: true },
    ],
    200,
  );
  await lookAt(0);
  expect(await lookAt(1000)).toEqual(['left']);
});

test('on a full disk, the oldest images go after their grace, until there is space', async () => {
  const { lookAt } = nodeWith([pulled('new', 3), pulled('older', 2), pulled('oldest', 1)], 135);
  expect(await lookAt(0)).toEqual([]);
  expect(await lookAt(119)).toEqual([]);
  expect(await lookAt(120)).toEqual(['oldest', 'older']);
});

test('a single machine with a full disk only loses images without a name', async () => {
  const { lookAt } = nodeWith([pulled('named', 1), { id: 'dangling' }], 0, true);
  expect(await lookAt(0)).toEqual([]);
  expect(await lookAt(120)).toEqual(['dangling']);
});

test('an image that has been used needs no grace', async () => {
  const { node, lookAt } = nodeWith([pulled('app', 1)], 0);
  node.used.add('app');
  expect(await lookAt(0)).toEqual([]);
  node.used.clear();
  expect(await lookAt(5)).toEqual(['app']);
});

test('images stay that a revision needs or that may exist only here, and the leader is not asked all the time', async () => {
  const renamed = { ...pulled('renamed', 1), tags: ['renamed:1', 'mine:1'] };
  const { node, lookAt } = nodeWith(
    [pulled('needed', 1), { id: 'built', tags: ['built:1'] }, renamed],
    0,
  );
  node.needed.add('needed');
  for (const seconds of [0, 200, 205, 210]) expect(await lookAt(seconds)).toEqual([]);
  expect(node.questions).toBe(1);
  node.needed.clear();
  expect(await lookAt(500)).toEqual(['needed']);
});

test('nothing is removed without the leader', async () => {
  const { node, lookAt } = nodeWith([{ id: 'left', isCopy: true }], 0);
  node.hasLeader = false;
  await expect(lookAt(0)).rejects.toThrow('no leader');
  expect(node.removed).toEqual([]);
});

test('the leader knows images by their names in all revisions', () => {
  const one = new World();
  for (const image of ['docker.io/library/nginx', `registry.example/app:2@${digest}`]) {
    one.up(deployment({ web: service({ image }) }));
    one.settle();
  }
  const names = ['nginx:latest', 'nginx:1', `registry.example/app@${digest}`, 'registry.example/app:3'];
  expect(
    unneededImages(
      one.view,
      names.map((name) => ({ id: `of ${name}`, names: [name] })),
    ),
  ).toEqual(['of nginx:1', 'of registry.example/app:3']);
});

test('an image that a restore has loaded is needed before its service exists', () => {
  const one = new World();
  const record = {
    suffix: 's',
    phase: 'fetching',
    staged: [],
    created: [],
    formerRevisionId: null,
    former: {},
  };
  one.decide(() => [putRecord(restoreRecords, 'shop', { ...record, imageIds: ['loaded'] })]);
  const images = ['loaded', 'other'].map((id) => ({ id, names: [] }));
  expect(unneededImages(one.view, images)).toEqual(['other']);
});
