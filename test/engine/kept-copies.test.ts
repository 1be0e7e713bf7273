import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { KeptCopies } from '../../src/engine/volume/kept-copies.ts';
import { ManualClock } from '../fakes/manual-clock.ts';

let dir = '';
let freeBytes = 0;
let clock: ManualClock;
let copies: KeptCopies;
const left = () => readdirSync(join(dir, 'copies')).sort();

beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'flotilla-kept-'));
  mkdirSync(join(dir, 'volume'));
  freeBytes = 1_000;
  clock = new ManualClock();
  // The level `low` is at 150.
  copies = new KeptCopies(clock, async () => ({ sizeBytes: 1_000, freeBytes }));
});
afterEach(() => rmSync(dir, { recursive: true }));

async function keep(name: string, usedBytes: number) {
  mkdirSync(join(dir, 'copies', name), { recursive: true });
  await copies.keep(join(dir, 'copies', name), {
    usedBytes,
    hasOriginal: () => existsSync(join(dir, 'volume')),
  });
}

test('the oldest copy gives way long before the disk is low, without anybody asking', async () => {
  await keep('old', 100);
  await keep('recent', 100);
  expect([left(), await copies.bytesOnDiskOf(dir)]).toEqual([['old', 'recent'], 200]);
  freeBytes = 549;
  await clock.advance(5_000);
  await expect.poll(left).toEqual(['recent']);
});

test('a copy that the disk cannot spare is not kept, even one of reflinks', async () => {
  freeBytes = 349;
  await keep('large', 100);
  freeBytes = 149;
  await keep('reflinks', 0);
  expect(left()).toEqual([]);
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
