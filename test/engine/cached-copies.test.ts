import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { CachedCopies } from '../../src/engine/volume/cached-copies.ts';
import { ManualClock } from '../fakes/manual-clock.ts';

let dir = '';
let freeBytes = 0;
let clock: ManualClock;
let copies: CachedCopies;
const isElsewhere = (path: string) => path.endsWith('elsewhere');
const left = () => readdirSync(join(dir, 'copies')).sort();

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'flotilla-kept-'));
  mkdirSync(join(dir, 'volume'));
  freeBytes = 1_000;
  clock = new ManualClock();
  // The level `low` is at 150.
  copies = new CachedCopies(clock, {
    diskSpace: async (path) => {
      statSync(path);
      return { sizeBytes: 1_000, freeBytes: isElsewhere(path) ? 1_000 : freeBytes };
    },
    deviceOf: async (path) => Number(isElsewhere(path)),
  });
});
afterEach(() => rmSync(dir, { recursive: true }));

async function keep(
  name: string,
  usedBytes: number,
  hasOriginal = async () => existsSync(join(dir, 'volume')),
) {
  mkdirSync(join(dir, 'copies', name), { recursive: true });
  await copies.keep(join(dir, 'copies', name), {
    usedBytes,
    freedBytes: name === 'reflinked' ? 0 : usedBytes,
    hasOriginal,
  });
  await copies.giveWay();
}

test('the oldest copy gives way long before the disk is low, without anybody asking', async () => {
  await keep('old', 100);
  await keep('recent', 100);
  expect([left(), await copies.bytesOnDiskOf(dir)]).toEqual([['old', 'recent'], 200]);
  freeBytes = 549;
  await clock.advance(5_000);
  await expect.poll(left).toEqual(['recent']);
});

test('a copy that the disk cannot spare is not kept, however small it is', async () => {
  freeBytes = 349;
  await keep('large', 100);
  freeBytes = 149;
  await keep('empty', 0);
  expect(left()).toEqual([]);
});

test('a copy that is too large even alone takes no other copy with it', async () => {
  await keep('old', 10);
  await keep('small', 1);
  await keep('huge', 500);
  expect(left()).toEqual(['old', 'small']);
  await keep('large', 300);
  freeBytes = 600;
  await copies.giveWay();
  expect(left()).toEqual(['old', 'small']);
});

test('a copy that a backup is using stays, whatever the disk lacks', async () => {
  await keep('used', 100);
  await copies.reclaim(join(dir, 'copies', 'used'));
  freeBytes = 0;
  await copies.giveWay();
  expect([left(), await copies.bytesOnDiskOf(dir)]).toEqual([['used'], 0]);
});

test.for<[string, () => void, number]>([
  ['its volume', () => rmSync(join(dir, 'volume'), { recursive: true }), 5_000],
  ['eight days without a backup', () => undefined, 8 * 24 * 3_600_000 + 1],
])('a copy does not outlive %s', async ([, act, ms]) => {
  await keep('one', 1);
  act();
  await clock.advance(ms);
  await expect.poll(left).toEqual([]);
});

test('a reflinked copy counts toward the limit, but promises no free space', async () => {
  await keep('reflinked', 200);
  await keep('plain', 100);
  expect(await copies.bytesOnDiskOf(dir)).toBe(100);
  expect(copies.usage()).toEqual({
    totalCount: 2,
    activeCount: 0,
    sizeBytes: 300,
    reclaimableBytes: 0,
  });
  freeBytes = 700;
  await copies.giveWay();
  expect(left()).toEqual(['plain']);
});

test('each disk is judged by itself', async () => {
  await keep('elsewhere', 300);
  await keep('here', 100);
  expect(await copies.bytesOnDiskOf(dir)).toBe(100);
  freeBytes = 0;
  await copies.giveWay();
  expect(left()).toEqual(['elsewhere']);
});

test('a copy that the start of the daemon has removed no longer counts', async () => {
  await keep('one', 100);
  rmSync(join(dir, 'copies'), { recursive: true });
  await copies.giveWay();
  expect(await copies.bytesOnDiskOf(dir)).toBe(0);
});

test('an original that fails or hangs is asked once, and copies still give way', async () => {
  let questions = 0;
  await keep('failing', 1, () => Promise.reject(new Error('ESTALE')));
  await keep('hanging', 100, () => new Promise(() => (questions += 1)));
  const leftAfterLook = async () => {
    await clock.advance(5_000);
    return left();
  };
  await expect.poll(leftAfterLook).toEqual(['hanging']);
  freeBytes = 0;
  await expect.poll(leftAfterLook).toEqual([]);
  expect(questions).toBe(1);
});

test('keeping and reclaiming a copy do not wait until others have given way', async () => {
  const stuck = new CachedCopies(clock, {
    diskSpace: () => new Promise(() => undefined),
    deviceOf: async () => 0,
  });
  await stuck.keep(dir, { usedBytes: 1, freedBytes: 1, hasOriginal: () => true });
  expect(await stuck.bytesOnDiskOf(dir)).toBe(1);
  await stuck.reclaim(dir);
  expect(await stuck.bytesOnDiskOf(dir)).toBe(0);
});

test('the copy of a standby is listed, and only gives way to the applications', async () => {
  const busy = join(dir, 'copies', 'busy');
  mkdirSync(busy, { recursive: true });
  await copies.keep(busy, { usedBytes: 400, freedBytes: 0, isBusy: true, hasOriginal: () => true });
  await keep('small', 100);
  expect([left(), copies.usage().sizeBytes]).toEqual([['busy', 'small'], 500]);
  freeBytes = 50;
  await copies.giveWay();
  expect(left()).toEqual(['busy']);
  freeBytes = 49;
  await clock.advance(5_000);
  await expect.poll(left).toEqual([]);
});

test('a copy that is being sent gives way afterwards, also after a failure, and is not sent again', async () => {
  const busy = join(dir, 'copies', 'busy');
  mkdirSync(busy, { recursive: true });
  await copies.keep(busy, { usedBytes: 400, freedBytes: 0, isBusy: true, hasOriginal: () => true });
  const sending = copies.whileUsed(busy, async () => {
    freeBytes = 0;
    await copies.giveWay();
    throw new Error(`sent ${left().join()}`);
  });
  await expect(sending).rejects.toThrow('sent busy');
  await expect.poll(left).toEqual([]);
  expect(await copies.whileUsed(busy, async () => expect.unreachable())).toBe(false);
});
