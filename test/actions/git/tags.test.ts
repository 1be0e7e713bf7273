import { expect, test } from 'vitest';
import { newestTag } from '../../../src/model/git-names.ts';
import { fc } from '../../property.ts';

test.for([
  ['v*', 'v1.9.0 v1.10.0 v1.2.0', 'v1.10.0'],
  ['v*', 'v1.9.0 v2.0.0-rc1 v2.0b1 v2.0.0.dev1 other3', 'v1.9.0'],
  ['v*', 'v1.0.0 v1.1.0+build.5', 'v1.1.0+build.5'],
  ['v*-rc*', 'v2.0.0-rc2 v2.0.0-rc10 v3.0.0', 'v2.0.0-rc10'],
  ['v2.0.0-*', 'v2.0.0-beta v2.0.0-rc1', 'v2.0.0-rc1'],
  ['release-*', 'release-2026-01-31 release-2026-02-01', 'release-2026-02-01'],
  ['v1.*', 'v1.4 v2.0', 'v1.4'],
  ['stable', 'stable v1', 'stable'],
  ['v*', 'v1.0.0-rc1', undefined],
])('%s among %s is %s', ([pattern, tags, expected]) => {
  expect(newestTag(pattern, tags.split(' '))).toBe(expected);
});

test('the highest version wins, in any order', () => {
  const version = fc.tuple(fc.nat(12), fc.nat(12), fc.nat(120));
  fc.assert(
    fc.property(fc.array(version, { minLength: 1 }), (versions) => {
      const [highest] = versions.toSorted((a, b) => b[0] - a[0] || b[1] - a[1] || b[2] - a[2]);
      const tags = versions.flatMap((one) => [`v${one.join('.')}`, `v${one.join('.')}1-rc1`]);
      expect(newestTag('v*', tags)).toBe(`v${highest.join('.')}`);
    }),
  );
});
