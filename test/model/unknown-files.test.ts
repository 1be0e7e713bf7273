import { expect, test } from 'vitest';
import { randomBelow } from '../../src/base/random.ts';
import { roomForUnknown } from '../../src/model/data/unknown-files.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

// The disk has 1,000 MB. It is low below 150 MB, and gets a warning below 100 MB.
const diskWith = (megabytes: number) => ({ sizeBytes: 1e9, freeBytes: megabytes * 1e6 });
const sized = (megabytes: readonly number[]) =>
  megabytes.map((one) => ({ name: `${one}`, sizeBytes: one * 1e6 }));
const sum = (all) => all.reduce((total, one) => total + one.sizeBytes, 0);

test.for([
  ['all stays if there is room', [40], [41, 42], 190, [], []],
  ['the oldest copies go first', [40], [21, 22, 23], 160, [], [21, 22]],
  ['a disk that the build cache keeps at the level low still takes a copy', [40], [], 150, [], []],
  ['the largest file goes if nothing else helps, and the copies stay', [2, 380], [41], 250, [380], []],
  ['a tiny file is kept on a full disk, and removes nothing', [0.1], [41], 10, [], []],
  ['a low disk only gets the room of the new copy', [10], [41, 42, 43], 110, [], [41]],
  ['a nearly full disk keeps files that take a tenth of the rest', [2, 3, 9], [], 60, [9], []],
  ['a tiny copy stays', [2], [0.1, 41], 140, [], [41]],
] as const)('%s', ([, files, copies, free, dropped, removed]) => {
  expect(roomForUnknown({ files: sized(files), copies: sized(copies), disk: diskWith(free) })).toEqual({
    dropped: sized(dropped),
    removed: sized(removed),
  });
});

test('a copy leaves room, and nothing goes without need', () => {
  const random = seededRandom(1);
  const some = () =>
    sized(Array.from({ length: randomBelow(random, 6) }, () => random.float() ** 4 * 100));
  for (let round = 0; round < 2_000; round += 1) {
    const [files, all, disk] = [some(), some(), diskWith(randomBelow(random, 300))];
    const { dropped, removed } = roomForUnknown({ files, copies: all, disk });
    const copies = all.filter((one) => one.sizeBytes > 1e6);
    const wantedBytes = Math.min(disk.freeBytes, 150e6);
    const keptBytes = sum(files) - sum(dropped);
    const leftBytes = disk.freeBytes + sum(removed) - keptBytes;
    const levelBytes =
      removed.length === copies.length ? Math.min(100e6, 0.9 * disk.freeBytes) : wantedBytes;
    expect(leftBytes > levelBytes - 1 || keptBytes <= 1e6).toBe(true);
    expect(removed).toEqual(copies.slice(0, removed.length));
    expect(leftBytes - (removed.at(-1)?.sizeBytes ?? Infinity)).toBeLessThan(wantedBytes);
    expect(
      disk.freeBytes + sum(copies) - keptBytes - (dropped.at(-1)?.sizeBytes ?? Infinity),
    ).toBeLessThan(100e6);
  }
});
