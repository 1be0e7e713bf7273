import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type GitServer, startGitServer } from '../git-server.ts';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// An application keeps its compose files when its code begins to arrive in another way.
let world: World, server: GitServer;
useWorld((made) => void (world = made), 180_000);

beforeAll(async () => {
  await needDebian('git=git', 'restic=restic');
  world.setEnv('RESTIC_REPOSITORY', join(world.dir, 'restic'));
  world.setEnv('RESTIC_PASSWORD', 'correct-horse');
  server = await startGitServer(join(world.dir, 'git'));
}, 120_000);
afterAll(async () => {
  server?.close();
  for (const app of ['shop', 'blog', 'part', 'site', 'office', 'front'])
    await world.run(`app rm --force -p ${app}`.split(' '));
}, 90_000);

/** Runs a command in a directory of a repository, and returns its output. */
async function type(dir: string, line: string, code = 0): Promise<string> {
  const ran = await world.run(line.split(' '), { cwd: join(world.dir, 'git', dir) });
  expect(ran.code, ran.stdout + ran.stderr).toBe(code);
  return ran.stdout + ran.stderr;
}
const idle = (WHO: string) => ({
  image: 'busybox',
  command: 'sleep 1d',
  stop_signal: 'KILL',
  environment: { WHO },
});
const fileOf = (services: object) => JSON.stringify({ services });
const who = async (app: string) =>
  /WHO=(.*)/.exec(await type('.', `compose -p ${app} exec -T web env`))[1];

test('after `git rm` or a restore, `deploy` and `git add` keep the files, without the test', async () => {
  const { url, push } = await server.repository('shop');
  await push({
    'compose.yaml': fileOf({ web: idle('laptop'), test: { image: 'busybox', command: 'true' } }),
    'live.yaml': fileOf({ web: idle('live') }),
  });
  await type('shop', `git add shop ${url} --poll 0 -f compose.yaml -f live.yaml --test test`);
  await type('shop', 'git logs --follow shop');
  await type('.', 'compose -p shop backup --init');
  for (const lines of [['git rm shop'], ['app rm --force -p shop', 'backup restore -p shop']]) {
    for (const line of lines) await type('.', line);
    await type('shop', 'deploy -p shop');
    expect(await who('shop')).toBe('live');
    expect(await type('.', 'ps -a')).not.toContain('shop-test');
  }
  const again = [`git add shop ${url} --poll 0`, 'git logs --follow shop'];
  for (const line of ['app rm --force -p shop', 'backup restore -p shop', ...again])
    await type('shop', line);
  expect(await who('shop')).toBe('live');
  // After `git rm`, the flags of `git add` say all.
  await push({ 'live.yaml': fileOf({ web: idle('next') }) });
  for (const line of ['git sync shop', 'git rm shop', ...again]) await type('shop', line);
  expect(await who('shop')).toBe('laptop');
}, 240_000);

test('a restored application keeps its files with the same --dir, and asks for a file when one is gone', async () => {
  const { push } = await server.repository('blog');
  await push({
    'app/compose.yaml': fileOf({ web: idle('laptop') }),
    'app/live.yaml': fileOf({ web: idle('live') }),
  });
  await type('blog', 'deploy -p blog --dir app -f app/live.yaml');
  await type('.', 'compose -p blog backup --init');
  const deployRestored = async (code = 0) => {
    for (const line of ['app rm --force -p blog', 'backup restore -p blog']) await type('.', line);
    return type('blog', 'deploy -p blog --dir app', code);
  };
  await deployRestored();
  expect(await who('blog')).toBe('live');
  rmSync(join(world.dir, 'git/blog/app/live.yaml'));
  const refusal = await deployRestored(1);
  expect(refusal).toContain('are not used, because the upload has no app/live.yaml');
  expect(await who('blog')).toBe('live');
  await type('blog', /name the one to deploy: flotilla (.*)/.exec(refusal)[1]);
  expect(await who('blog')).toBe('laptop');
}, 240_000);

test("a push does not replace the application of a subdirectory with the repository's top", async () => {
  const { url, push } = await server.repository('mono');
  await push({
    'compose.yaml': fileOf({ web: idle('top') }),
    'part/compose.yaml': fileOf({ web: idle('part') }),
  });
  await type('mono/part', 'deploy -p part');
  await type('mono/part', `git add part ${url} --poll 0`);
  const [hint] = /git update [^;]*/.exec(await type('.', 'git logs --follow part', 1));
  for (const line of [hint, 'git sync part']) await type('.', line);
  expect(await who('part')).toBe('part');
});

test('a push takes the file of the subdirectory that was deployed, and `deploy` still works there', async () => {
  const { url, push } = await server.repository('apps');
  await push({
    'apps/office/compose.dev.yaml': fileOf({ web: idle('laptop') }),
    'apps/office/compose.yaml': fileOf({ web: idle('office') }),
  });
  for (const line of [
    'deploy -p office',
    `git add office ${url} --poll 0`,
    'git logs --follow office',
    'deploy',
  ])
    await type('apps/apps/office', line);
  expect(await who('office')).toBe('office');
});

test("a generated application only changes to a subdirectory's compose file that builds it", async () => {
  const { push } = await server.repository('site');
  const Dockerfile = 'FROM busybox\nENV WHO=site\nSTOPSIGNAL KILL\nCMD ["sleep", "1d"]';
  await push({ Dockerfile });
  await type('site', 'deploy -p site');
  for (const [build, expected] of [
    ['.', 'site'],
    ['..', 'file'],
  ]) {
    await push({
      'ops/Dockerfile': Dockerfile,
      'ops/compose.yaml': fileOf({ web: { build, environment: { WHO: 'file' } } }),
    });
    await type('site', 'deploy -p site');
    expect(await who('site')).toBe(expected);
  }
  await push({ 'other.env': 'COMPOSE_PROJECT_NAME=staging' });
  expect(await type('site', 'deploy --env-file other.env')).toContain("file's values in site");
});

test('`deploy` warns of paths above a subdirectory, and of the top that replaces it', async () => {
  const { push } = await server.repository('above');
  await push({
    'compose.yaml': fileOf({ web: idle('top') }),
    'shared.env': 'SHARED=yes',
    'data/.gitkeep': '',
    'front/compose.yaml': fileOf({
      web: {
        ...idle('front'),
        volumes: ['../data:/data'],
        env_file: ['../shared.env', '../own.env'].map((path) => ({ path, required: false })),
      },
    }),
  });
  writeFileSync(join(world.dir, 'git/above/own.env'), '');
  const first = await type('above/front', 'deploy -p front --grant');
  expect(first).toContain('the files in ../shared.env;');
  expect(await type('above', /from now on: flotilla (.*)/.exec(first)[1])).not.toContain(
    'was deployed from',
  );
  expect((await world.ok(['exec', 'front-web-1', 'sh', '-c', 'echo $SHARED'])).stdout).toBe('yes\n');
  await type('above/front', 'deploy --file=');
  expect(await type('above', 'deploy -p front')).toContain('front was deployed from front/');
  expect(await type('above', 'deploy')).not.toContain('was deployed from');
}, 240_000);
