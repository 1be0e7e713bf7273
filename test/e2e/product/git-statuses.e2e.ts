import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { type Gitea, startGitea } from '../gitea.ts';
import { hasMicromamba, needDebian, noMicromamba } from '../programs.ts';
import { useWorld } from './use-world.ts';
import { eventually, type World } from './world.ts';

// Staging follows the branch of a real Gitea, and production its tags. The tests build on each other.
let world: World;
useWorld((made) => (world = made), 180_000);
let gitea: Gitea;
let shop: Awaited<ReturnType<Gitea['repository']>>;

const run = (line: string) => world.run(line.split(' '));
const ok = async (line: string) => (await world.ok(line.split(' '))).stdout;
const versionOf = async (project: string) =>
  (await run(`compose -p ${project} exec -T web cat /version`)).stdout;
const untilVersion = (project: string, version: string) =>
  eventually(
    () => versionOf(project),
    (text) => text === version,
    120_000,
  );
const untilStatus = async (commit: string, context: string, state: string) => {
  const newest = async () => (await shop.statuses(commit)).find((one) => one.context === context);
  return eventually(newest, (one) => one?.status === state, 120_000);
};

function tokenFile(token: string): string {
  writeFileSync(join(world.dir, 'token'), token);
  return join(world.dir, 'token');
}

beforeAll(async () => {
  if (!hasMicromamba) return;
  await needDebian('git=git', 'ssh=openssh-client');
  gitea = await startGitea();
  shop = await gitea.repository('shop');
}, 600_000);
beforeEach(({ skip }) => skip(!hasMicromamba, noMicromamba));
afterAll(async () => {
  for (const name of ['staging', 'shop']) await run(`git rm ${name}`);
  for (const name of ['staging_git-preview-cart', 'staging', 'shop'])
    await run(`compose -p ${name} down -v -t 0`);
  await gitea?.close();
}, 120_000);

test('commits get the status of their runs, also in a preview', async () => {
  const first = await shop.push({
    Dockerfile: 'FROM busybox\nCOPY version /\n',
    version: 'one',
    'compose.yaml': "services: {web: {build: ., command: [sleep, '600'], stop_signal: KILL}}",
  });
  const url = `${gitea.url}/team/shop.git`;
  await ok(`git add staging ${url} --poll 1s --token-file ${tokenFile(gitea.token)} --previews cart`);
  const deployed = await untilStatus(first, 'flotilla/staging', 'success');
  expect(deployed.description).toBe('Run 1 has deployed this commit: flotilla git logs staging 1');
  expect((await shop.statuses(first)).map((one) => one.status)).toEqual(['success', 'pending']);
  await untilStatus(
    await shop.push({ Dockerfile: 'FROM busybox\nRUN false\n' }),
    'flotilla/staging',
    'failure',
  );
  const second = await shop.push({ Dockerfile: 'FROM busybox\nCOPY version /\n', version: 'two' });
  await shop.pushRef('HEAD:refs/heads/cart');
  await untilStatus(second, 'flotilla/staging/preview', 'success');
  await ok('git update staging --no-previews');
}, 400_000);

test('a token that is refused fails no run, and the status follows with the right one', async () => {
  await ok(`git update staging --status-token-file ${tokenFile('wrong')}`);
  const commit = await shop.push({ version: 'three' });
  await untilVersion('staging', 'three');
  const warning = await eventually(async () => (await run('git ls')).stderr, Boolean, 60_000);
  expect(warning).toMatch(/staging: commits get no status: the token may not set statuses .*401/);
  await ok(`git update staging --status-token-file ${tokenFile(gitea.token)}`);
  await untilStatus(commit, 'flotilla/staging', 'success');
  expect((await run('git ls')).stderr).toBe('');
  expect((await run('git update staging --status-url http://127.0.0.1:1/a/b')).stderr).toContain(
    'needs its token',
  );
}, 400_000);

test('production gets each release, by a webhook, and no other push', async () => {
  const added = await ok(
    `git add shop ${gitea.url}/team/shop.git --tags v* --poll 0 --webhook --token-file ${tokenFile(gitea.token)}`,
  );
  const [, hook, secret] = /URL: +(\S+)\n.*secret: (\S+)/.exec(added);
  await shop.addWebhook(hook.replace(/\/\/[^/]+:/, '//127.0.0.1:'), secret);
  expect((await run('git logs --follow shop')).stdout).toContain('no release with a tag like v*');
  const release = async (tag: string, version: string, ...flags: string[]) => {
    const commit = await shop.push({ version });
    await shop.git('tag', ...flags, tag);
    await shop.pushRef(tag);
    return commit;
  };
  await untilStatus(await release('v1.9.0', 'nine'), 'flotilla/shop', 'success');
  await untilStatus(await release('v1.10.0', 'ten', '-m', 'Ten'), 'flotilla/shop', 'success');
  await release('v2.0.0-rc1', 'candidate');
  await release('v1.9.1', 'old fix');
  await untilVersion('staging', 'old fix');
  await eventually(
    () => ok('git runs shop --format {{.State}}'),
    (text) => text === 'unchanged\ndeployed\ndeployed\nfailed\n',
    60_000,
  );
  expect(await versionOf('shop')).toBe('ten');
  await release('vue3-migration', 'stray');
  const synced = await run('git sync shop');
  expect(synced.stdout + synced.stderr).toMatch(/Passed over.*: v2.0.0-rc1, vue3-migration/);
  expect(await versionOf('shop')).toBe('ten');
  await expect.poll(() => ok('git ls')).toMatch(/tags v\*.* v1.10.0 +\w{12} +(?:deployed|unchanged)$/m);
  await ok('git update shop --branch main');
  await untilVersion('shop', 'stray');
  await ok('git update shop --tags v* --poll 1s --no-webhook');
  await untilVersion('shop', 'ten');
  await release('v2.0.0', 'final', '-m', 'Two');
  await untilVersion('shop', 'final');
}, 600_000);
