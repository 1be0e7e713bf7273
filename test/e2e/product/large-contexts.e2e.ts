import { randomBytes } from 'node:crypto';
import { mkdirSync, rmSync, statSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

let world: World;
useWorld((made) => (world = made));

const dockerfile = `FROM busybox AS tools
COPY current/ /tools/
FROM busybox
COPY vendor /app/vendor
COPY --from=tools /tools /app/tools
RUN --mount=source=settings,target=/settings cp /settings/name /app/name
COPY src/*.txt /app/src/
CMD ["sh", "-c", "cd /app; cat vendor/lib tools/tool name src/*"]
`;

test('a large context is built as it is after every kind of change', { timeout: 120_000 }, async () => {
  const dir = join(world.dir, 'large');
  const write = (path: string, content: string | Buffer) => {
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), content);
  };
  const files = {
    'vendor/lib': 'a',
    'v1/tool': 'b',
    'v2/tool': 'B',
    'settings/name': 'c',
    'src/1.txt': 'd',
  };
  for (const [path, text] of Object.entries({ ...files, Dockerfile: dockerfile })) write(path, text);
  write('video', randomBytes(9_000_000));
  symlinkSync('v1', join(dir, 'current'));
  const built = async () => {
    // Files have stamps from then on.
    await sleep(150);
    const { stderr } = await world.ok(['build', '--progress', 'plain', '-t', 'large', dir]);
    const { stdout } = await world.ok(['run', '--rm', 'large']);
    return `${stdout} ${stderr.match(/CACHED/g)?.length ?? 0}`;
  };
  expect([await built(), await built()]).toEqual(['abcd 0', 'abcd 5']);
  write('src/2.txt', 'e');
  expect(await built()).toBe('abcde 4');
  const { atime, mtime } = statSync(join(dir, 'settings/name'));
  write('settings/name', 'C');
  utimesSync(join(dir, 'settings/name'), atime, mtime);
  expect(await built()).toBe('abCde 3');
  rmSync(join(dir, 'current'));
  symlinkSync('v2', join(dir, 'current'));
  expect(await built()).toBe('aBCde 1');
  await world.ok(['builder', 'prune', '--all', '--force']);
  expect(await built()).toBe('aBCde 0');
  rmSync(join(dir, 'vendor'), { recursive: true });
  const { code, stderr } = await world.run(['build', dir]);
  expect([code, stderr]).toEqual([1, expect.stringMatching(/Dockerfile:4[^]*"\/vendor": not found/)]);
  await world.ok(['image', 'rm', 'large']);
});
