import { expect, test } from 'vitest';
import { matchesName } from '../../../src/model/git-names.ts';
import { chooseTag } from '../../../src/model/git-tags.ts';
import { fc } from '../../property.ts';
import { followedTagOfRun, followTags } from '../../../src/actions/git/followed-tag.ts';

const newestTag = (pattern, tags) => chooseTag(pattern, tags).newest;

test.for([
  ['v*', 'v1.9.0 v1.10.0 v1.2.0', 'v1.10.0'],
  ['v*', 'v1.9.0 v2.0.0-rc1 v2.0b1 v2.0.0.dev1 v2.0.0-1 other3', 'v1.9.0'],
  ['v*', 'v1.0.0 v1.1.0+build.5', 'v1.1.0+build.5'],
  ['v*', 'v1.2.0 vue3-migration vendor-update-2027 very-old v3-migration', 'v1.2.0'],
  ['v*', 'v8 v8-rc1 v7.1', 'v8'],
  ['v*', 'v7 v8-rc1 vue9', 'v7'],
  ['v[0-9]*', 'v1.2.0 vue3 v2.0.0-rc1', 'v1.2.0'],
  ['*', 'v0.9.0 1.0.0 zebra backup-2027-01-01', '1.0.0'],
  ['*', 'build-9 build-10', 'build-10'],
  ['*/v*', 'shop/v1.9.0 shop/v1.10.0', 'shop/v1.10.0'],
  ['app2-v*', 'app2-v1.9 app2-v1.10 app2-v2.0-rc1', 'app2-v1.10'],
  ['v*-rc*', 'v2.0.0-rc2 v2.0.0-rc10 v3.0.0', 'v2.0.0-rc10'],
  ['v2.0.0-*', 'v2.0.0-beta v2.0.0-rc1', 'v2.0.0-rc1'],
  ['*-v*', 'shop-v2.0.0 shop-v2.0.0-rc1', 'shop-v2.0.0'],
  ['release-*', 'release-2026-01-31 release-2026-02-01', 'release-2026-02-01'],
  ['release-*', 'release-2026-01-31-hotfix release-2026-01-31', 'release-2026-01-31-hotfix'],
  ['release-*', 'release-2026.12.01 release-2026.12.01-2 release-2026.11.30-10', 'release-2026.12.01-2'],
  ['release-2026-*', 'release-2026-9-30 release-2026-10-01', 'release-2026-10-01'],
  ['deploy-*', 'deploy-20260131-9f3c2a1 deploy-20260201-0a1b2c3', 'deploy-20260201-0a1b2c3'],
  ['deploy-*', 'deploy-20260131T0900Z deploy-20260131T1200Z', 'deploy-20260131T1200Z'],
  ['build-*', 'build-99-ffe01 build-100-a12bc', 'build-100-a12bc'],
  ['build*', 'build123 build124-hotfix builder', 'build124-hotfix'],
  ['v*', 'v1.2.0 v2.0_backup v2.0/test', 'v1.2.0'],
  ['v*', 'v8 v9-migration v9-dev', 'v8'],
  ['v*', 'v123-abc1234 v122', 'v123-abc1234'],
  ['v*', 'v1.2.3_final v1.2.4_final', 'v1.2.4_final'],
  ['*', 'v1.2.0 2026-12-01-before-migration 1234', 'v1.2.0'],
  ['release-*', 'release-20261201.1 release-20261202-3fa9c1b', 'release-20261202-3fa9c1b'],
  ['build-*', 'build-123.1 build-124-2', 'build-124-2'],
  ['build-*', 'build-123-dev build-124-dev', 'build-124-dev'],
  ['build-*', 'build-123 build-124-next-js', 'build-124-next-js'],
  ['v1.*', 'v1.4 v2.0', 'v1.4'],
  ['v*', 'v2026.10.99 v2026.10.100', 'v2026.10.100'],
  ['stable', 'stable v1', 'stable'],
  ['prod-*', 'prod-a prod-b', 'prod-b'],
  ['v*', 'v1.0.0-rc1', undefined],
])('%s among %s is %s', ([pattern, tags, expected]) => {
  expect(newestTag(pattern, tags.split(' '))).toBe(expected);
  expect(newestTag(pattern, tags.split(' ').reverse())).toBe(expected);
});

test('the tags that a user may wait for are named', () => {
  const tags = 'v1.0.0 v1.0.0-rc1 v1.1.0 v1.1.0-hotfix1 v2.0.0-rc1 vue3-migration other'.split(' ');
  expect(chooseTag('v*', tags)).toEqual({
    newest: 'v1.1.0',
    passedOver: ['v2.0.0-rc1', 'v1.1.0-hotfix1', 'vue3-migration'],
  });
});

test('the highest version wins, in any order, and beside any words', async () => {
  const version = fc.tuple(fc.nat(12), fc.nat(12), fc.nat(120));
  const stray = fc.stringMatching(/^v[a-uw-z][a-z\d.-]{0,12}$/);
  await fc.assert(
    fc.property(fc.array(version, { minLength: 1 }), fc.array(stray), (versions, strays) => {
      const [highest] = versions.toSorted((a, b) => b[0] - a[0] || b[1] - a[1] || b[2] - a[2]);
      const tags = versions.flatMap((one) => [`v${one.join('.')}`, `v${one.join('.')}1-rc1`]);
      expect(newestTag('v*', [...tags, ...strays])).toBe(`v${highest.join('.')}`);
    }),
  );
});

test('a pattern matches like its regular expression', async () => {
  const parts = { '*': '.*', a: 'a', 1: '1', '/': '/', '[0-9]': '\\d', '[!a]': '[^a]' };
  const pattern = fc.array(fc.constantFrom(...Object.keys(parts)), { maxLength: 5 });
  await fc.assert(
    fc.property(pattern, fc.stringMatching(/^[a12/]{0,5}$/), (given, name) => {
      const expression = new RegExp(`^${given.map((one) => parts[one]).join('')}$`);
      expect(matchesName([given.join('')], name)).toBe(expression.test(name));
    }),
    { numRuns: 2000 },
  );
});

test.for([
  ['v7 v8-fix', 'v8-fix'],
  ['v7 v8-fix v7.1', 'v8-fix'],
  ['v7 v8-fix vue3', 'v8-fix'],
  ['v7 v8-fix v8-fix2', 'v8-fix2'],
  ['v7 v8-fix v9 v10', 'v10'],
  ['v7 v8-fix v9.0.0-rc1', 'v8-fix'],
  ['v7', 'v7'],
])('if 0.5.0 has deployed v8-fix, the tags %s give %s', ([tags, expected]) => {
  const commits = new Map(Object.entries({ v7: 'a', 'v8-fix': 'b' }));
  const first = followTags(followedTagOfRun('v*', commits, { commit: 'b', tag: 'v8-fix' }), [
    ...commits.keys(),
  ]);
  expect(followTags(first, tags.split(' ')).tag).toBe(expected);
  expect(followTags(first, [...commits.keys()], 'v7').tag).toBe('v7');
});

test('a chosen tag that still exists only yields to one that is new', async () => {
  const tags = fc.uniqueArray(fc.stringMatching(/^v(ue)?[1-3](\.[01]){0,2}(-fix|-rc1|b)?$/), {
    minLength: 1,
  });
  await fc.assert(
    fc.property(tags, tags, (before, more) => {
      const stored = { ...followTags({ pattern: 'v*', seen: '' }, before), tag: before[0] };
      const pushed = more.filter((one) => !before.includes(one));
      expect([before[0], ...pushed]).toContain(followTags(stored, [...before, ...pushed]).tag);
    }),
  );
});

test('a release that the chosen tag holds back is remembered until it is deployed', () => {
  const [before, after] = [
    ['v1.0.0', 'v3-try'],
    ['v1.0.0', 'v3-try', 'v1.1.0'],
  ];
  const first = followTags(
    { ...followTags({ pattern: 'v*', seen: '' }, before), tag: 'v3-try' },
    before,
  );
  const second = followTags(followTags(first, after), after);
  expect(
    [first, second, followTags(second, after, 'v1.1.0')].map((one) => [one.tag, one.heldBack]),
  ).toEqual([
    ['v3-try', undefined],
    ['v3-try', 'v1.1.0'],
    ['v1.1.0', undefined],
  ]);
});
