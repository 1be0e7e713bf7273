import { expect, test } from 'vitest';
import { randomBelow } from '../../src/base/random.ts';
import { roomForUnknown } from '../../src/model/data/unknown-files.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

const sized = (megabytes: number[]) =>
  megabytes.map((one) => ({ name: `${one}`, sizeBytes: one * 1e6 }));
const sum = (all) => all.reduce((total, one) => total + one.sizeBytes, 0);

test.for([
  ['all stays if there is room', [40], [41, 42], 40, [], []],
  ['the oldest copies go first', [40], [21, 22, 23], 10, [], [21, 22]],
  ['the largest file goes if nothing else helps, and the copies stay', [2, 380], [41], 100, [380], []],
  ['a tiny file is kept on a low disk, and removes nothing', [0.1], [41], -50, [], []],
  ['a low disk that the copies have filled gets its room back', [10], [41, 42, 43], -50, [], [41, 42]],
] as const)('%s', ([, files, copies, room, dropped, removed]) => {
  expect(
    roomForUnknown({ files: sized([...files]), copies: sized([...copies]), roomBytes: room * 1e6 }),
  ).toEqual({
    dropped: sized([...dropped]),
    removed: sized([...removed]),
  });
});

test('a copy leaves no disk low, and nothing goes without need', () => {
  const random = seededRandom(1);
  const some = () =>
    sized(Array.from({ length: randomBelow(random, 6) }, () => random.float() ** 4 * 100));
  for (let round = 0; round < 2_000; round += 1) {
    const given = { files: some(), copies: some(), roomBytes: (randomBelow(random, 200) - 50) * 1e6 };
    const { dropped, removed } = roomForUnknown(given);
    const keptBytes = sum(given.files) - sum(dropped);
    const leftBytes = given.roomBytes + sum(removed) - keptBytes;
    expect(leftBytes > -1 || keptBytes <= 1e6).toBe(true);
    expect(removed).toEqual(given.copies.slice(0, removed.length));
    expect(leftBytes).toBeLessThan(removed.at(-1)?.sizeBytes ?? Infinity);
    expect(keptBytes + (dropped.at(-1)?.sizeBytes ?? Infinity)).toBeGreaterThan(
      given.roomBytes + sum(given.copies),
    );
  }
});
