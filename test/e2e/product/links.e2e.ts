import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useWorld } from './use-world.ts';
import { home, type World } from './world.ts';

// The example with its own Dockerfiles, and the steps in its README. Its packages come from npm.
let world: World;
useWorld((made) => void (world = made));

test('the example is built, tested in its own image, changed and rebuilt', async () => {
  const cwd = join(world.dir, 'links');
  mkdirSync(cwd);
  cpSync(join(home, 'examples', 'links'), cwd, { recursive: true });
  const port = 20_000;
  const options = { cwd, env: { LINKS_PORT: String(port) }, timeoutMs: 240_000 };
  const page = async (path: string): Promise<string> =>
    await (await fetch(`http://127.0.0.1:${port}${path}`)).text();
  await world.ok(['compose', 'up', '-d', '--wait'], options);
  expect(await page('/')).toContain('<title>Short links</title>');
  expect(await page('/go/nowhere')).toBe('unknown link');
  expect(
    (await world.ok(['compose', 'run', '--rm', '-T', 'api', 'npm', 'test'], options)).stdout,
  ).toMatch(/pass 2\n/);
  const source = join(cwd, 'api', 'src', 'app.js');
  writeFileSync(source, readFileSync(source, 'utf8').replace('unknown link', 'no such link'));
  const again = await world.ok(['compose', 'up', '--build', '-d', '--wait'], options);
  expect(again.stdout).toMatch(/RUN --mount=type=cache,target=\/root\/\.npm npm ci.*\n#\d+ CACHED/);
  expect(await page('/go/nowhere')).toBe('no such link');
}, 300_000);
