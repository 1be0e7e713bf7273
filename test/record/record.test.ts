import { expect, test } from 'vitest';
import { fc } from '../property.ts';
import { digestOf, formatPasses, parsePasses, withPass } from './record.ts';
import { chooseStalest, costOf, isStale } from './staleness.ts';
import { e2eFilesOfCi, isSlowUnit } from './suites.ts';

const pass = (height, seconds = 60, more = {}) => ({
  result: 'passed',
  commit: '4068f098',
  height,
  seconds,
  digest: '-',
  ...more,
});
const anyPasses = fc
  .array(
    fc.tuple(
      fc.constantFrom(
        'lab-a',
        'lab-b',
        'bench/c',
        'test/d.test.ts',
        'test/e2e/e.e2e.ts',
        'test/e2e/f.e2e.ts',
      ),
      fc.tuple(fc.nat(3000), fc.nat(900)).map(([height, seconds]) => pass(height, seconds)),
    ),
  )
  .map((entries) => new Map(entries));

test('the record reads back as it was written', () => {
  fc.assert(
    fc.property(anyPasses, (passes) => {
      expect(parsePasses(formatPasses(passes))).toEqual(passes);
    }),
  );
});

test('in the conflict of a merge, the newer pass counts', () => {
  const text =
    '<<<<<<< ours\nlab-a passed 4068f098 9 60 -\n=======\nlab-a passed 4068f098 7 1 -\n>>>>>>> theirs\n';
  expect(parsePasses(text)).toEqual(new Map([['lab-a', pass(9)]]));
});

test('a skipped run only replaces a pass that is stale', () => {
  const skipped = pass(9, 0, { result: 'skipped' });
  expect(withPass(new Map([['a', pass(1)]]), 'a', skipped).get('a')).toEqual(pass(1));
  const later = { ...skipped, height: 300 };
  expect(withPass(new Map([['a', pass(1)]]), 'a', later).get('a')).toEqual(later);
  expect(withPass(new Map(), 'a', skipped).get('a')).toEqual(skipped);
});

test('an entry is stale after 200 commits, and if it has never passed', () => {
  const passes = new Map([['lab-a', pass(1000)]]);
  expect([1200, 1201].map((height) => isStale('lab-a', passes, height))).toEqual([false, true]);
  expect(isStale('lab-b', passes, 1)).toBe(true);
});

test('the stalest entries that fit are chosen, and those of CI last', () => {
  const passes = new Map(
    Object.entries({
      'lab-fixed': pass(1),
      'lab-new': pass(9),
      'lab-old': pass(5),
      'lab-long': pass(2, 999),
    }),
  );
  const choose = (seconds) =>
    chooseStalest([...passes.keys(), 'lab-never'], passes, {
      seconds,
      isFixed: (name) => name === 'lab-fixed',
    });
  expect(choose(60)).toEqual(['lab-old']);
  expect(choose(780)).toEqual(['lab-never', 'lab-old', 'lab-new', 'lab-fixed']);
});

test('the chosen entries never need more than the given time', () => {
  fc.assert(
    fc.property(anyPasses, fc.nat(2000), (passes, seconds) => {
      const chosen = chooseStalest([...passes.keys()], passes, { seconds, isFixed: () => false });
      expect(chosen.reduce((sum, name) => sum + costOf(name, passes), 0)).toBeLessThanOrEqual(
        seconds + 1e-6,
      );
    }),
  );
});

test('CI adds a file to its fixed part until that file has passed as it is', () => {
  const file = 'test/e2e/product/ping.e2e.ts';
  const withDigest = (digest) => e2eFilesOfCi(new Map([[file, pass(1, 9, { digest })]]));
  expect(withDigest(digestOf(file))).not.toContain(file);
  expect(withDigest('00000000')).toContain(file);
  expect(e2eFilesOfCi(new Map())).toContain(file);
});

test('a slow unit test leaves `make test`, unless it checks the rules of the project', () => {
  const files = ['test/net/a.test.ts', 'test/tidy/a.test.ts'];
  const passes = new Map(files.map((file) => [file, pass(1, 30)]));
  expect([...files, 'test/net/new.test.ts'].filter((file) => isSlowUnit(file, passes))).toEqual([
    files[0],
  ]);
});
