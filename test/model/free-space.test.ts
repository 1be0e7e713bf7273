import { expect, test } from 'vitest';
import { isBelow, lackOf, spaceLeftByBuild } from '../../src/model/free-space.ts';
import { fc } from '../property.ts';

const disks = fc
  .record({ size: fc.integer({ min: 1, max: 1e7 }), free: fc.nat(100), freeInodes: fc.nat(100) })
  .map(({ size, free, freeInodes }) => ({
    sizeBytes: size * 1e6,
    freeBytes: size * free * 1e4,
    inodes: size * 100,
    freeInodes: size * freeInodes,
  }));

test('the cache gives way before any alarm, and the alarm is critical before a build stops', async () => {
  await fc.assert(
    fc.property(disks, (disk) => {
      const reached = ['low', 'warning', 'critical', 'reserve'].map((level) => isBelow(level, disk));
      expect(reached).toEqual(reached.toSorted((a, b) => Number(b) - Number(a)));
    }),
  );
});

test('a build can always begin, and never takes all that is free', async () => {
  await fc.assert(
    fc.property(disks, (disk) => {
      const left = spaceLeftByBuild(disk);
      expect(lackOf(disk, left)).toBeNull();
      expect(left.bytes > 0).toBe(disk.freeBytes > 0);
    }),
  );
});
