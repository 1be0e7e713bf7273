import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createClient } from '../../../src/api/client.ts';
import { deploySource, readSource } from '../../../src/api/sources.ts';
import { httpTransport } from '../../../src/wire/http-client.ts';
import { type GitServer, startGitServer } from '../git-server.ts';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// Writable paths of a project, from a push, from the editor and from a deployer. None of them has a permit.
let world: World;
let server: GitServer;
useWorld((made) => (world = made), 180_000);

beforeAll(async () => {
  await needDebian('git=git', 'restic=restic', 'rsync=rsync');
  server = await startGitServer(join(world.dir, 'git'));
}, 120_000);
afterAll(async () => {
  server?.close();
  for (const name of ['site', 'jobs', 'needy']) await world.run(['git', 'rm', name]);
  for (const name of ['site', 'jobs', 'needy', 'typed', 'shop'])
    await world.run(['compose', '-p', name, 'down', '-v', '-t', '0']);
}, 60_000);

const ok = async (line: string) => (await world.ok(line.split(' '))).stdout;
const inside = async (name: string, script: string) =>
  (await world.ok(['exec', `${name}-app-1`, 'sh', '-c', script])).stdout;
const fileOf = (volumes: readonly string[], more = {}) =>
  JSON.stringify({
    services: { app: { image: 'busybox', command: 'sleep 1d', stop_signal: 'KILL', volumes, ...more } },
  });

test('a push fills, updates and rolls back the files of its writable paths, and keeps what containers write', async () => {
  const site = await server.repository('site');
  const volumes = [
    './app.conf:/app.conf',
    './dags:/dags',
    './data:/data',
    '../config/a.conf:/a.conf:ro',
    '/etc/localtime:/tz:ro',
  ];
  const command = 'sh -c "! grep broken /app.conf && exec sleep 1d"';
  await site.push({
    'deploy/compose.yaml': fileOf(volumes, {
      command,
      healthcheck: { test: '! grep broken /app.conf', interval: '200ms' },
    }),
    'deploy/app.conf': 'one ',
    'deploy/dags/plain': 'one ',
    'deploy/dags/edited': 'one ',
    'deploy/data/.gitkeep': '',
    'config/a.conf': 'above',
  });
  await ok(`git add site ${site.url} --poll 0`);
  expect(await ok('git logs -f site')).toContain('Files: deploy/compose.yaml');
  expect(await ok('git sync site')).not.toContain('warning');
  const seen = 'cat /app.conf /dags/plain /dags/edited /a.conf; ls -A /data';
  expect(await inside('site', seen)).toBe('one one one above');

  await inside('site', 'echo -n "mine " >/dags/edited; touch /data/row');
  await site.push({
    'deploy/app.conf': 'two ',
    'deploy/dags/plain': 'two ',
    'deploy/dags/edited': 'two ',
  });
  const [, hint = ''] =
    /edited is not sent[^]*?: flotilla (compose -p site send \S+)/.exec(await ok('git sync site')) ?? [];
  expect(await inside('site', seen)).toBe('two two mine aboverow\n');
  await world.ok(hint.split(' '), { cwd: world.project({ 'dags/edited': 'two ' }) });

  await site.push({ 'deploy/app.conf': 'broken' });
  expect((await world.run(['git', 'sync', 'site'])).code).toBe(1);
  expect(await inside('site', seen)).toBe('two two two aboverow\n');
}, 180_000);

test('a worker that a pushed script makes crash returns to the former script', async () => {
  const jobs = await server.repository('jobs');
  const more = { command: 'sh /work.sh', restart: 'always' };
  await jobs.push({
    'compose.yaml': fileOf(['./work.sh:/work.sh', '/empty'], more),
    'work.sh': 'sleep 1d',
  });
  await ok(`git add jobs ${jobs.url} --poll 0`);
  await ok('git logs -f jobs');
  await jobs.push({ 'work.sh': 'exit 3' });
  const { code, stdout } = await world.run(['git', 'sync', 'jobs']);
  expect([code, stdout.includes('stays on the new version')], stdout).toEqual([1, false]);
  expect(await inside('jobs', 'cat /work.sh')).toBe('sleep 1d');
}, 180_000);

test('one command gives all the permits that a push needs', async () => {
  const site = await server.repository('needy');
  await site.push({
    'compose.yaml': fileOf([`${world.project({})}:/host`], { cap_add: ['NET_ADMIN'] }),
  });
  await ok(`git add needy ${site.url} --poll 0`);
  const { stdout } = await world.run(['git', 'logs', '-f', 'needy']);
  const [, grant = stdout, again = ''] = /flotilla (permit add .*) && flotilla (.*)/.exec(stdout) ?? [];
  await ok(grant);
  expect(await ok(again)).toContain('Commit');
}, 120_000);

test('the editor fills a file without `:ro`, also one that is added later, and a directory', async () => {
  const client = createClient(
    httpTransport({ socketPath: join(world.env['FLOTILLA_RUN'] ?? '', 'flotilla.sock') }),
  );
  const { workingDir } = await client.call(readSource, { project: 'typed' });
  const deploy = async (others: Record<string, string>) => {
    const body = {
      mode: 'deploy',
      files: [
        {
          path: `${workingDir}/compose.yaml`,
          text: fileOf(['./site.conf:/site.conf', './html:/html:ro']),
        },
      ],
      otherFiles: Object.entries(others).map(([name, text]) => ({
        path: `${workingDir}/${name}`,
        text,
      })),
    } as const;
    return JSON.stringify(
      await Array.fromAsync(client.events(deploySource, { project: 'typed', body })),
    );
  };
  expect(await deploy({ 'html/a/index': 'page' })).toContain('the project has no file ./site.conf');
  for (const text of ['one ', 'two ']) {
    expect(await deploy({ 'site.conf': text, 'html/a/index': text })).not.toContain('warning');
    expect(await inside('typed', 'cat /site.conf /html/a/index')).toBe(text + text);
  }
  // The editor only sends what was edited.
  await deploy({ 'html/b': 'new' });
  await deploy({});
  expect(await inside('typed', 'cat /html/a/index /html/b')).toBe('two new');
}, 120_000);

test("a deployer's paths lie in the application's directory, and no link or `..` leads out of it", async () => {
  const host = world.project({ note: 'of the host' });
  const cwd = world.project({ 'data/seed': 'seed' });
  const token = (await ok('user create ci -q --role deployer --project shop')).trim();
  const run = (line: string, env = {}) =>
    world.run(line.split(' '), { cwd, env: { FLOTILLA_ACCESS_TOKEN: token, ...env } });
  const up = (...volumes: string[]) => {
    writeFileSync(join(cwd, 'compose.yaml'), fileOf(volumes));
    return run('compose -p shop up -d --wait');
  };
  expect(await up('./data:/data')).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('1 file to'),
  });
  expect(await inside('shop', 'cat /data/seed; touch /data/row')).toBe('seed');
  expect(readdirSync(join(cwd, 'data'))).toEqual(['seed']);

  const own = JSON.parse(await ok('inspect shop-app-1'))[0].Mounts[0].Source;
  expect(own).toMatch(/\/projects\/shop\/data$/);
  for (const path of [`${own}/../../site`, `${own}/{{.Service.Name}}`, `${own}/../../shop.guarded`])
    expect((await up(`${path}:/x`)).stderr, path).toContain('DAEMON_NOT_PERMITTED');

  await inside('shop', `ln -s ${host} /data/far; ln -s ../../site /data/near; mkdir /data/swapped`);
  for (const name of ['far', 'near', 'far/new']) {
    const { code, stderr } = await up('./data:/data', `./data/${name}:/x`);
    expect([code, stderr], name).toEqual([1, expect.stringContaining('leads through a link')]);
  }

  // The path is a directory when the deployment is checked, and a link when the container starts or is saved.
  const nested = { type: 'bind', source: './data/swapped', target: '/x' };
  writeFileSync(
    join(cwd, 'compose.yaml'),
    fileOf([{ type: 'bind', source: './data', target: '/data', 'x-backup': false }, nested]),
  );
  expect(await run('compose -p shop up -d --wait')).toMatchObject({ code: 0 });
  await inside('shop', `mv /data/swapped /data/former; ln -s ${host} /data/swapped`);
  const env = { RESTIC_REPOSITORY: join(world.dir, 'restic'), RESTIC_PASSWORD: 'horse' };
  const backup = await world.run('compose -p shop backup --init'.split(' '), { env });
  expect(backup.stderr).toContain('leads through a link');
  expect((await run('compose -p shop restart')).stderr).toContain('leads through a link');
  expect(readdirSync(host)).toEqual(['note']);
  rmSync(`${own}/swapped`);

  expect(await up('./data:/data')).toMatchObject({ code: 0 });
  await world.ok('compose -p shop backup --init'.split(' '), { env });
  await inside('shop', 'rm /data/row');
  await world.ok('compose -p shop restore'.split(' '), { env });
  expect(await inside('shop', 'ls /data/row')).toBe('/data/row\n');
}, 240_000);
