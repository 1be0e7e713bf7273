import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { eventually, makeWorld, type World } from './world.ts';

// An application with each kind of data, and an empty machine that only has its repository. The tests build on each other.
let first: World, second: World;
let dir: string, repository: string;
const timeout = 240_000;

const files = {
  'compose.yaml': `
name: shop
x-common: &common {command: sleep 1d, stop_grace_period: 0s, network_mode: none}
services:
  web:
    <<: *common
    build: .
    container_name: shop-front
    environment: {GREETING: "\${GREETING}"}
    secrets: [own, shared]
    volumes: ["data:/data", /anonymous, "./uploads:/uploads", "./site.conf:/site.conf:ro"]
  db:
    <<: *common
    image: busybox
    healthcheck: {test: "true", interval: 1h, start_period: 1h, start_interval: 0.1s}
    volumes: ["rows:/rows"]
volumes:
  data: {}
  rows:
    x-backup: {dump: cat /rows/f, load: "cat >/rows/f; while grep -q hang /rows/f; do sleep 1; done; ! grep bad /rows/f"}
secrets: {own: {file: own.txt}, shared: {external: true, name: shop_shared}}`,
  Dockerfile: 'FROM busybox\nCOPY built /built\n',
  built: 'built\n',
  'own.txt': 'own\n',
  'site.conf': 'site\n',
};
const places = '/data/f /anonymous/f /uploads/f';
const sh = async (world: World, service: string, command: string, project = 'shop'): Promise<string> =>
  (await world.ok(['compose', '-p', project, 'exec', '-T', service, 'sh', '-ec', command])).stdout;
const write = async (world: World, text: string, project = 'shop'): Promise<void> => {
  await sh(world, 'web', `echo ${text} | tee ${places}`, project);
  await sh(world, 'db', `echo ${text} >/rows/f`, project);
};
const read = async (world: World, project = 'shop'): Promise<string> =>
  (await sh(world, 'web', `cat ${places}`, project)) + (await sh(world, 'db', 'cat /rows/f', project));
const readOnceUp = (world: World): Promise<string> =>
  eventually(() => read(world).catch(() => ''), Boolean, 90_000);
const all = (text: string): string => `${text}\n`.repeat(4);
const deployWith = async (greeting: string): Promise<void> => {
  first.setEnv('GREETING', greeting);
  await first.ok(['compose', 'up', '-d'], { cwd: dir });
  first.setEnv('GREETING', undefined);
};
const greeting = (): Promise<string> => sh(first, 'web', 'echo $GREETING');
const shop = ['compose', '-p', 'shop'];
const backups = async (world: World) =>
  JSON.parse((await world.ok([...shop, 'backups', '--format', 'json'])).stdout);
const volumes = async (world: World): Promise<string> => (await world.ok(['volume', 'ls', '-q'])).stdout;

beforeAll(async () => {
  await needDebian('restic=restic', 'rsync=rsync');
  [first, second] = [await makeWorld(), await makeWorld()];
  repository = join(first.dir, 'repository');
  for (const world of [first, second]) {
    world.setEnv('RESTIC_REPOSITORY', repository);
    world.setEnv('RESTIC_PASSWORD', 'correct-horse');
  }
  dir = first.project(files);
  await first.ok(['secret', 'create', 'shop_shared', '-'], { input: 'shared\n' });
  await first.ok(['env', 'set', 'shop', 'GREETING=hello']);
  await first.ok(['compose', 'up', '-d', '--wait'], { cwd: dir });
}, timeout);
afterAll(async () => {
  for (const world of [first, second]) {
    for (const project of ['copy', 'shop']) await world.run(['compose', '-p', project, 'down', '-v']);
    await world.close();
  }
}, timeout);

test('a backup only pauses the containers, and is listed with its volumes', { timeout }, async () => {
  await write(first, 'one');
  await sh(first, 'web', 'touch /dev/shm/not-restarted');
  const { stderr } = await first.ok(['compose', 'backup', '--init'], { cwd: dir });
  expect(stderr).toMatch(/Paused[^]*Backed up/);
  await sh(first, 'web', 'ls /dev/shm/not-restarted');
  expect(await backups(first)).toMatchObject([{ revision: 1, sizeBytes: 21, isOwn: true }]);
  const { stdout } = await first.ok(['volume', 'ls', '--all-nodes']);
  expect(stdout.match(/ shop +\S+ +[\d.]+k?B +.* ago +-$/gm)).toHaveLength(3);
});

test('a copy under another name shares nothing with the original', { timeout }, async () => {
  await write(first, 'two');
  const { stderr } = await first.ok(['compose', '-p', 'copy', 'restore', '--from', 'shop']);
  expect(stderr).toContain('are left out: container_name');
  expect(await read(first, 'copy')).toBe(all('one'));
  await write(first, 'copy', 'copy');
  await first.ok(['compose', '-p', 'copy', 'down', '-v']);
  expect(await read(first)).toBe(all('two'));
  expect(await volumes(first)).not.toContain('copy');
});

test(
  'a new container whose only mount is an anonymous volume sees the restored files',
  { timeout },
  async () => {
    const service = '{image: busybox, command: sleep 1d, stop_grace_period: 0s, volumes: [/own]}';
    const cwd = first.project({ 'compose.yaml': `name: queue\nservices: {db: ${service}}` });
    first.setEnv('RESTIC_REPOSITORY', `${repository}-queue`);
    try {
      await first.ok(['compose', 'up', '-d'], { cwd });
      await sh(first, 'db', 'echo kept >/own/f', 'queue');
      await first.ok(['compose', 'backup', '--init'], { cwd });
      await first.ok(['compose', 'down', '-v'], { cwd });
      await first.ok(['compose', 'restore'], { cwd });
      expect(await sh(first, 'db', 'cat /own/f', 'queue')).toBe('kept\n');
    } finally {
      first.setEnv('RESTIC_REPOSITORY', repository);
      await first.ok(['compose', 'down', '-v'], { cwd });
    }
  },
);

test('a restore in place keeps the former data', { timeout }, async () => {
  await deployWith('newer');
  const { stderr } = await first.ok([...shop, 'restore']);
  expect(await greeting()).toBe('hello\n');
  expect(await read(first)).toBe(all('one'));
  expect(stderr.match(/change: .*\w/g)).toEqual(['change: environment.GREETING']);
  expect(stderr.match(/ Kept /g)).toHaveLength(4);
  expect(stderr).toMatch(/Restored[^]*shop-db-1 {2}Healthy/);
  const { stdout } = await first.ok(['volume', 'ls', '--all-nodes']);
  expect(stdout.match(/ ago \(restored from it\)/g)).toHaveLength(3);
  const kept = readdirSync(dir).find((one) => one.startsWith('uploads.replaced-')) ?? '';
  expect(readFileSync(join(dir, kept, 'f'), 'utf8')).toBe('two\n');
});

test('a restore that fails or loses power at its last step changes nothing', { timeout }, async () => {
  const before = await volumes(first);
  for (const text of ['bad', 'hang']) {
    await write(first, text);
    await first.ok([...shop, 'backup']);
    await write(first, 'three');
    await deployWith(`after-${text}`);
    if (text === 'bad')
      expect((await first.run([...shop, 'restore'])).stderr).toContain('has ended with 1');
    else {
      const loading = () =>
        eventually(
          () => sh(first, 'db', 'cat /rows/f').catch(() => ''),
          (now) => now === 'hang\n',
          90_000,
        );
      const cancelled = first.start([...shop, 'restore']);
      const [closed, printed] = [once(cancelled, 'close'), cancelled.stderr.toArray()];
      await loading();
      cancelled.kill('SIGINT');
      expect((await printed).join('')).toContain('cancelled: shop has its former revision and data');
      expect((await closed)[0]).toBe(130);
      expect(await readOnceUp(first)).toBe(all('three'));
      const ended = once(first.start([...shop, 'restore']), 'exit');
      await loading();
      expect((await first.run([...shop, 'start'])).stderr).toContain('shop is being restored');
      await first.reboot();
      await ended;
    }
    expect(await readOnceUp(first)).toBe(all('three'));
    expect(await greeting()).toBe(`after-${text}\n`);
    await expect.poll(() => volumes(first), { timeout: 60_000 }).toBe(before);
  }
  await deployWith('hello');
});

test('a schedule keeps its last backups, and a failed one does not count', { timeout }, async () => {
  await first.ok([
    'backup',
    'schedule',
    'nightly',
    '--cron',
    '0 0 29 2 *',
    '--keep',
    '1',
    '--application',
    'shop',
  ]);
  await first.ok(['backup', 'run', 'nightly']);
  await sh(first, 'db', 'rm /rows/f');
  expect(await first.run(['backup', 'run', 'nightly'])).toMatchObject({ code: 1 });
  expect(await backups(first)).toHaveLength(4);
  await write(first, 'fourth');
  await first.ok(['backup', 'run', 'nightly']);
  expect(await backups(first)).toHaveLength(4);
  // Each has its manifest, an image and five parts.
  expect(readdirSync(join(repository, 'snapshots'))).toHaveLength(4 * 7);
});

test('an empty machine gets the whole application from the repository', { timeout }, async () => {
  await first.ok(['store', 'backup']);
  await first.ok([...shop, 'down', '-v']);
  rmSync(dir, { recursive: true });
  expect((await second.run(['compose', '-p', 'shopp', 'restore'])).stderr).toContain(
    'has backups of shop;',
  );
  await second.ok([...shop, 'restore', '--load', 'shop_rows=tee /rows/f >/rows/other']);
  expect(await sh(second, 'db', 'cat /rows/other')).toBe('fourth\n');
  expect(await read(second)).toBe(all('fourth'));
  expect(
    await sh(
      second,
      'web',
      'echo $GREETING; cat /built /site.conf /run/secrets/own /run/secrets/shared',
    ),
  ).toBe('hello\nbuilt\nsite\nown\nshared\n');
  expect((await second.ok(['env', 'ls', 'shop'])).stdout).toContain('hello');
  // The revision is complete, so it can be deployed again without its files.
  await second.ok([...shop, 'up', '-d']);
  expect(await read(second)).toBe(all('fourth'));
  await second.ok([...shop, 'down', '-v']);
});

test('the store is restored from the same repository', { timeout }, async () => {
  await first.ok([
    'backup',
    'schedule',
    'state',
    '--cron',
    '0 0 29 2 *',
    '--keep',
    '1',
    '--store-snapshot',
  ]);
  for (const _ of [1, 2]) await first.ok(['backup', 'run', 'state']);
  const listed = execFileSync('restic', ['snapshots', '--no-cache', '--json', '--tag=store'], {
    env: first.env,
  });
  expect(JSON.parse(String(listed))).toHaveLength(2);
  await first.killDaemon();
  await first.ok(['store', 'recover', '--rejoin']);
  await first.ok(['store', 'restore']);
  expect(existsSync(join(first.dir, 'run/restored-store'))).toBe(false);
  expect((await first.ok(['backup', 'ls', '--format', '{{.Name}} {{.Source}} {{.Next}}'])).stdout).toBe(
    'nightly application shop paused\nstate store paused\n',
  );
});
