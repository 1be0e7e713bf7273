import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type GitServer, startGitServer } from '../git-server.ts';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// Repositories without a compose file at their top. `make lab-first-hour` has real projects.
let world: World, server: GitServer;
useWorld((made) => void (world = made), 180_000);

beforeAll(async () => {
  await needDebian('git=git');
  server = await startGitServer(join(world.dir, 'git'));
}, 120_000);
afterAll(async () => {
  server?.close();
  for (const name of ['lone', 'shop'])
    for (const line of [`git rm ${name}`, `compose -p ${name} down -v -t 0`])
      await world.run(line.split(' '));
}, 60_000);

async function ok(line: string): Promise<string> {
  const { stdout, stderr } = await world.ok(line.split(' '));
  return stdout + stderr;
}

async function add(name: string, files: Record<string, string>, flags = '') {
  const repository = await server.repository(name);
  await repository.push(files);
  await ok(`git add ${name} ${repository.url} --poll 0${flags}`);
  return { ...repository, log: await ok(`git logs --follow ${name}`) };
}

test('a lone Dockerfile is deployed as one service, and the log shows its compose file', async () => {
  const Dockerfile = 'FROM busybox\nEXPOSE 3000\nCMD ["httpd", "-f", "-p", "3000", "-h", "/etc"]\n';
  const { log } = await add('lone', { Dockerfile });
  expect(log).toContain('expose: ["3000"]');
  expect(log).not.toContain('warning');
  await ok('env set lone GREETING=hello');
  await ok('env apply lone');
  expect(await ok('compose -p lone exec -T web env')).toContain('GREETING=hello');
  expect(await ok('compose -p lone exec -T web wget -qO- web:3000/passwd')).toContain('root');
}, 120_000);

test('the compose file of a subdirectory is found, and the application and its test get passwords', async () => {
  const common =
    "image: busybox, environment: {PASSWORD: '${DB_PASSWORD:?}'}, x-generate: [DB_PASSWORD]";
  const compose = `services:
  db: {${common}, command: sleep 1d, stop_signal: KILL}
  test: {${common}, command: env}`;
  const { log, git } = await add('shop', { 'deploy/docker-compose.yml': compose }, ' --test test');
  expect(log).toContain('so deploy/docker-compose.yml is used');
  expect(log).toContain('test | PASSWORD=***');
  expect(log).not.toContain('warning');
  expect(await ok('compose -p shop exec -T db env')).toMatch(/^PASSWORD=\w{64}$/m);
  expect(await ok('env ls shop --for tests')).toContain('DB_PASSWORD');

  await git('mv', 'deploy/docker-compose.yml', 'index.html');
  await git('commit', '-qm', 'Lose the compose file');
  const { code, stdout } = await world.run(['git', 'sync', 'shop']);
  expect([code, stdout]).toEqual([
    1,
    expect.stringContaining('but shop runs from deploy/docker-compose.yml'),
  ]);
}, 120_000);
