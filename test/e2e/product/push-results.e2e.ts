import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type GitServer, startGitServer } from '../git-server.ts';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// What a push says about empty mounts, and about services that are down. The tests build on each other.
let world: World, server: GitServer, repository: Awaited<ReturnType<GitServer['repository']>>;
useWorld((made) => void (world = made), 180_000);

beforeAll(async () => {
  await needDebian('git=git');
  server = await startGitServer(join(world.dir, 'git'));
  repository = await server.repository('shop');
}, 120_000);
afterAll(async () => {
  server?.close();
  for (const line of ['git rm shop', 'compose -p shop down -v -t 0']) await world.run(line.split(' '));
}, 60_000);

async function run(line: string) {
  const { code, stdout, stderr } = await world.run(line.split(' '));
  return { code, output: stdout + stderr };
}
const ending = (code: number, text: RegExp) => ({ code, output: expect.stringMatching(text) });
const idle = {
  image: 'busybox',
  command: 'sleep 1d',
  stop_signal: 'KILL',
  healthcheck: { test: 'test ! -e /sick', interval: '1s', retries: 1 },
};

test('a commit may empty a mount, unless it ignores its files', async () => {
  const services = { web: { ...idle, volumes: ['./www:/www:ro', './conf:/conf:ro'] }, worker: idle };
  await repository.push({
    'compose.yaml': JSON.stringify({ services }),
    '.gitignore': 'conf/*\n!conf/a',
    'www/a': '',
    'conf/a': '',
  });
  await run(`git add shop ${repository.url} --poll 0 --trial 0`);
  expect(await run('git logs --follow shop')).toEqual(ending(0, /deployed\n/));
  await repository.git('rm', '-q', 'conf/a');
  await repository.git('commit', '-qm', 'Remove the last file');
  expect(await run('git sync shop')).toEqual(ending(0, /no files in .\/conf/));
  await repository.git('rm', '-q', 'www/a');
  await repository.push({ '.gitignore': 'www/*\n!.gitkeep', 'www/.gitkeep': '' });
  expect(await run('git sync shop')).toEqual(ending(1, /www holds, so the mount would lose/));
}, 180_000);

test('a push names a service that it has not changed, and that is down', async () => {
  await run('exec shop-worker-1 touch /sick');
  await expect.poll(async () => (await run('ps')).output, { timeout: 60_000 }).toContain('unhealthy');
  await repository.push({ '.gitignore': '', 'www/a': 'new' });
  expect(await run('git sync shop')).toEqual(
    ending(0, /warning: worker is down[^]*deployed, but worker is down/),
  );
  expect((await run('git runs shop')).output).toContain('worker is down');
}, 180_000);
