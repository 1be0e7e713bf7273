import { expect, test } from 'vitest';
import { compileIgnore, isIgnored, mayHaveExceptionBelow } from '../../src/base/ignore.ts';
import { randomBelow } from '../../src/base/random.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

test.for([
  ['!README.md', false],
  ['!*.md', false],
  ['!docs/**/*.md', false],
  ['!node_modules', false],
  ['!node_modules/own', true],
  ['!*/own', true],
  ['!**/*.md', true],
])('whether %s may include something in node_modules: %s', ([exception, isPossible]) => {
  const ignore = compileIgnore(['node_modules', exception]).value;
  expect(mayHaveExceptionBelow(ignore, 'node_modules')).toBe(isPossible);
});

test('no included file is in an ignored directory that can be skipped', () => {
  const random = seededRandom(1);
  const pick = (items) => items[randomBelow(random, items.length)];
  const pathOf = (parts) => Array.from({ length: pick([1, 2, 3]) }, () => pick(parts)).join('/');
  const names = ['a', 'b', 'ab'];
  const parts = [...names, '*', '**', 'a*', 'a**', '**b', '?', 'a[^x]b', '\\a', 'a\\/b'];
  let skipped = 0;
  for (let round = 0; round < 10_000; round += 1) {
    const patterns = Array.from({ length: 3 }, () => pick(['', '!']) + pathOf(parts));
    const [ignore, dir] = [compileIgnore(patterns).value, pathOf(names)];
    if (!isIgnored(ignore, dir) || mayHaveExceptionBelow(ignore, dir)) continue;
    skipped += 1;
    const path = `${dir}/${pathOf(names)}`;
    expect(isIgnored(ignore, path), `${path} with ${patterns.join(' ')}`).toBe(true);
  }
  expect(skipped).toBeGreaterThan(500);
});
