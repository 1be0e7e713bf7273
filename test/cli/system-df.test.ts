import { expect, test } from 'vitest';
import { systemDfCommand } from '../../src/cli/commands/system-df.ts';
import { answered } from './answered.ts';

const none = { totalCount: 0, activeCount: 0, sizeBytes: 0, reclaimableBytes: 0 };
const some = { totalCount: 2, activeCount: 0, sizeBytes: 4e9, reclaimableBytes: 1e9 };

function printed(cachedCopies: object | undefined, args: readonly string[]) {
  const empty = { ...none, items: [] };
  const usage = { images: empty, containers: empty, volumes: empty, buildCache: empty, cachedCopies };
  return answered(systemDfCommand, (path: string) => (path.includes('disk-usage') ? usage : []), args);
}

test('the tables end with the cached copies', async () => {
  expect(await printed(some, [])).toMatch(/\nCached Copies +2 +0 +4GB +1GB \(25%\)\n$/);
  expect(await printed(some, ['-v'])).toMatch(/\n\nCached copies usage: 4GB\n$/);
});

test.for<[string, object, string[]]>([
  ['without cached copies', none, []],
  ['without cached copies, in detail', none, ['-v']],
  ['as JSON', some, ['--format', 'json']],
  ['with a template', some, ['--format', '{{.Size}}']],
  ['as JSON, in detail', some, ['-v', '--format', 'json']],
])('the output %s is the same as for a daemon that reports none', async ([, cachedCopies, args]) => {
  expect(await printed(cachedCopies, args)).toBe(await printed(undefined, args));
});
