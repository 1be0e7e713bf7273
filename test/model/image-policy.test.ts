import { expect, test } from 'vitest';
import {
  canonicalRepository,
  type ImagePolicy,
  matchesRepository,
  parsePattern,
  policyFor,
  withExceptions,
} from '../../src/model/supply-chain/image-policy.ts';
import { failing, type Finding } from '../../src/model/supply-chain/vulnerability.ts';
import { fc } from '../property.ts';

function matches(given: string, image: string): boolean {
  const pattern = parsePattern(given);
  if (!pattern.ok) throw new Error(pattern.message);
  return matchesRepository(pattern.value, canonicalRepository(image) ?? '');
}

test.for([
  ['*', 'nginx', true],
  ['nginx', 'docker.io/library/nginx:1', true],
  ['nginx', 'index.docker.io/nginx', true],
  ['nginx', 'registry-1.docker.io/library/nginx', true],
  ['nginx', 'nginx-extras', false],
  ['docker.io/*', 'acme/app', true],
  ['docker.io/library/*', 'acme/app', false],
  ['library/*', 'nginx', true],
  ['acme/*', 'docker.io/acme/app', true],
  ['acme/*', 'acme-two/app', false],
  ['acme/*', 'ghcr.io/acme/app', false],
  ['ghcr.io/acme/*', 'GHCR.IO:443/acme/team/app:1', true],
  ['ghcr.io/acme/app-*', `ghcr.io/acme/app-web@sha256:${'a'.repeat(64)}`, true],
  ['ghcr.io/*', 'ghcr.io.evil.test/app', false],
  ['localhost:5000/*', 'localhost:05000/app', true],
  ['localhost:5000/*', 'localhost:5001/app', false],
] as const)('the pattern %s matches %s: %s', ([pattern, image, isMatch]) => {
  expect(matches(pattern, image)).toBe(isMatch);
});

test.for([
  ['ghcr.io', 'write ghcr.io/*'],
  ['ghcr.io*', 'write ghcr.io/*'],
  ['localhost:5000', 'write localhost:5000/*'],
  ['ghcr.io/*/app', 'only stand at the end'],
  ['ghcr.io/acme/**', 'only stand at the end'],
  ['ghcr.io/acme/app:1', 'all tags'],
  ['ghcr.io/acme/app:*', 'all tags'],
  ['ghcr.io/acme/', 'expected a repository'],
  ['https://ghcr.io/*', 'expected a repository'],
  ['', 'expected a repository'],
])(
  'the pattern "%s", which would not match what it seems to, is refused',
  ([pattern = '', why = '']) => {
    expect(parsePattern(pattern)).toEqual({ ok: false, message: expect.stringContaining(why) });
  },
);

test('a stored pattern can be given again, and matches the names that start as it does', async () => {
  const name = fc.stringMatching(/^(docker\.io\/|r\.test:5000\/)?([a-z]{1,3}\/){0,2}[a-z]{1,3}$/);
  await fc.assert(
    fc.property(name, fc.boolean(), (start, isWide) => {
      const pattern = parsePattern(isWide ? `${start}*` : start);
      expect(pattern.ok && parsePattern(pattern.value)).toEqual(pattern);
      expect(matches(isWide ? `${start}*` : start, `${start}x:1`)).toBe(isWide);
    }),
  );
});

test('the narrowest pattern decides each part of the policy', () => {
  const policies: ImagePolicy[] = [
    { pattern: '*', signers: [], scan: { failOn: 'high' } },
    { pattern: 'r.test/app*', signers: [] },
    { pattern: 'r.test/app', signers: [] },
    { pattern: 'r.test/*', scan: { failOn: 'none' } },
  ];
  const patterns = (repository: string) =>
    (['signers', 'scan'] as const).map((part) => policyFor(policies, repository, part)?.pattern);
  expect(['r.test/app', 'r.test/apps', 'r.test/db', 's.test/app', ''].map(patterns)).toEqual([
    ['r.test/app', 'r.test/*'],
    ['r.test/app*', 'r.test/*'],
    ['*', 'r.test/*'],
    ['*', '*'],
    ['*', '*'],
  ]);
});

const finding: Finding = {
  id: 'GHSA-35jh-r3h4-6jhm',
  aliases: ['CVE-2021-23337'],
  severity: 'high',
  package: 'lodash',
  version: '4.17.20',
  type: 'npm',
  fixedIn: [],
  path: '',
  url: '',
};

test('a finding fails from its own severity down, unless only fixed ones count', () => {
  expect(failing([finding], { failOn: 'critical' })).toEqual([]);
  expect(failing([finding], { failOn: 'high' })).toEqual([finding]);
  expect(failing([finding], { failOn: 'low', isOnlyFixed: true })).toEqual([]);
  expect(failing([{ ...finding, severity: 'unknown' }], { failOn: 'negligible' })).toEqual([]);
});

test.for([
  ['cve-2021-23337', 'r.test/app', 999, 0],
  ['GHSA-35jh-r3h4-6jhm', 'r.test/app', 999, 0],
  ['CVE-2021-23337', 'r.test/app', 1000, 1],
  ['CVE-2021-23337', 's.test/app', 999, 1],
  ['CVE-2021-2333', 'r.test/app', 999, 1],
] as const)(
  'with an exception for %s, %s at the time %d has %d failures',
  ([id, repository, nowMs, count]) => {
    const exceptions = [{ id, pattern: 'r.test/*', untilMs: 1000, reason: '' }];
    const findings = withExceptions([finding], exceptions, { repository, nowMs });
    expect(failing(findings, { failOn: 'high' })).toHaveLength(count);
  },
);
