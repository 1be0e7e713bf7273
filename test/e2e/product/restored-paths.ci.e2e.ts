import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { startGitServer } from '../git-server.ts';
import { needDebian } from '../programs.ts';
import { makeWorld, type World } from './world.ts';

// The second test builds on the first. This file has its own mounts.
vi.setConfig({ testTimeout: 240_000, hookTimeout: 240_000 });
let first: World, second: World, disk: string, site: string, edge: string;

const service = (volumes: string): string =>
  `services: {web: {image: busybox, command: sleep 1d, stop_signal: KILL, network_mode: none, volumes: [${volumes}]}}`;
const words = (line: string): string[] =>
  Array.from(line.matchAll(/'([^']*)'|\S+/g), ([word, quoted]) => quoted ?? word);
async function ok(world: World, line: string, cwd?: string): Promise<string> {
  const { stdout, stderr } = await world.ok(words(line), { cwd, timeoutMs: 120_000 });
  return stdout + stderr;
}
function mountDisk(path: string): void {
  mkdirSync(path, { recursive: true });
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=20g', 'disk', path]);
}

beforeAll(async () => {
  await needDebian('git=git', 'restic=restic', 'rsync=rsync');
  [first, second] = [await makeWorld(), await makeWorld()];
  for (const world of [first, second]) {
    world.setEnv('RESTIC_REPOSITORY', join(first.dir, 'repository'));
    world.setEnv('RESTIC_PASSWORD', 'correct-horse');
  }
  disk = join(first.dir, 'disk');
  mountDisk(disk);
  mountDisk(join(disk, 'inner/deep'));
});
afterAll(async () => {
  for (const world of [second, first]) await world.close().catch(() => undefined);
});

test('a disk of its own is restored with the disk inside it, and its other users restart', async () => {
  site = first.project({
    'compose.yaml': service(`"${disk}:/d", "./conf:/conf:ro", "./public:/www:ro", "./up:/up"`),
    'conf/app.ini': 'v1',
    'public/large': 'x'.repeat(1_500_000),
  });
  await ok(first, 'compose -p site up -d', site);
  await ok(
    first,
    'compose -p thumbs up -d',
    first.project({ 'compose.yaml': service(`"${site}/up:/up", "${disk}/inner:/i:ro"`) }),
  );
  const write = (text: string) =>
    ok(first, `exec site-web-1 sh -c 'for f in /d/a /d/inner/deep/b /up/c; do echo ${text} >$f; done'`);
  const read = () => ok(first, 'exec site-web-1 cat /d/a /d/inner/deep/b /up/c');
  await write('saved');
  writeFileSync(join(site, 'conf/app.ini'), 'v2');
  await ok(
    first,
    "backup schedule n --cron '0 0 29 2 *' --application site --init --skip-read-back --check 'web: test -s /www/large'",
  );
  expect(await ok(first, 'backup run n')).toContain('was rehearsed');
  await write('later');

  expect(await ok(first, 'compose -p site restore --dry-run')).toMatch(
    /thumbs-web-1.*also mounts path \S+\/up/,
  );
  await ok(first, 'compose -p site restore');
  expect(await read()).toBe('saved\n'.repeat(3));
  await expect
    .poll(() => ok(first, 'exec thumbs-web-1 cat /up/c /i/deep/b').catch(String), { timeout: 30_000 })
    .toBe('saved\nsaved\n');
  expect(statSync(join(disk, 'inner/deep')).dev).not.toBe(statSync(disk).dev);

  const kept = async () => (await ok(first, 'volume ls --kept -q')).trim().split('\n').filter(Boolean);
  expect(await kept()).toHaveLength(2);
  await ok(first, `volume put-back ${(await kept()).join(' ')}`);
  await expect.poll(() => read().catch(String), { timeout: 30_000 }).toBe('later\n'.repeat(3));
  await ok(first, `volume rm ${(await kept()).join(' ')}`);
  expect(await kept()).toEqual([]);
  expect(readdirSync(disk).sort()).toEqual(['a', 'inner']);
  expect(readdirSync(site).sort()).toEqual(['compose.yaml', 'conf', 'public', 'up']);
  await ok(first, 'compose -p thumbs down');
});

test('a recovery brings back what services only read, and nothing starts empty', async () => {
  const certs = first.project({ key: 'secret' });
  edge = first.project({ 'compose.yaml': service('"./conf.d:/c:ro"'), 'conf.d/site.conf': 'proxy' });
  await ok(first, 'compose -p edge up -d', edge);
  await ok(
    first,
    'compose -p tls up -d',
    first.project({ 'compose.yaml': service(`"${certs}:/c:ro"`) }),
  );
  await ok(first, 'store backup');
  for (const name of ['site', 'edge', 'tls']) await ok(first, `compose -p ${name} down`);
  execFileSync('umount', ['--recursive', '--lazy', disk]);
  mountDisk(disk);
  for (const dir of [site, edge, certs]) rmSync(dir, { recursive: true });

  await second.killDaemon();
  await ok(second, 'store recover --rejoin');
  await ok(second, 'store restore');
  expect(await ok(second, 'backup recover --yes')).toContain(`no backup has ${certs}`);
  expect(
    await ok(second, "exec site-web-1 sh -c 'cat /d/inner/deep/b /conf/*; wc -c </www/large'"),
  ).toBe('saved\nv21500000\n');
  expect(await ok(second, 'exec edge-web-1 cat /c/site.conf')).toBe('proxy');
  expect((await second.run(['status'])).stdout).toContain(`waits for its files in ${certs}`);
  expect(existsSync(certs)).toBe(false);
  expect(readFileSync(join(edge, 'compose.yaml'), 'utf8')).toContain('conf.d');
  await ok(second, 'compose -p site up -d', site);
  expect(await ok(second, 'exec site-web-1 cat /up/c')).toBe('saved\n');
  for (const name of ['site', 'edge', 'tls']) await ok(second, `compose -p ${name} down`);
});

test('a pushed application is restored on another machine without a permit for its own directory', async () => {
  const server = await startGitServer(join(first.dir, 'git'));
  onTestFinished(() => server.close());
  const repository = await server.repository('pushed');
  await repository.push({
    'compose.yaml': service('"./data:/data", "./conf:/conf:ro"'),
    'conf/a': 'read',
  });
  await ok(first, `git add pushed ${repository.url} --poll 0`);
  await ok(first, 'git logs -f pushed');
  await ok(first, "exec pushed-web-1 sh -c 'echo row >/data/row'");
  await ok(first, 'compose -p pushed backup --init');
  await ok(second, 'compose -p pushed restore');
  expect(await ok(second, 'exec pushed-web-1 cat /data/row /conf/a')).toBe('row\nread');
  await ok(first, 'git rm pushed');
  for (const world of [first, second]) await ok(world, 'compose -p pushed down');
});
