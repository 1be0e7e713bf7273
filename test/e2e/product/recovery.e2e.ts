import { execFileSync, spawn } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { s3Command, s3Login, s3Port } from '../../lab/s3-server.ts';
import { needDebian } from '../programs.ts';
import { buildSqlite, needImages } from './database-images.ts';
import { databases, recipeOf, rehearsalLine } from './recipes.ts';
import { eventually, makeWorld, type World } from './world.ts';

// The manual's recipes are saved on one machine, and restored on an empty one. The tests build on each other.
// `make lab-recovery` adds MariaDB and SQLite, an S3 server, and the rehearsals.
const isLab = process.env['RECOVERY'] === 'all';
const names = isLab ? Object.keys(databases) : ['shop'];
const timeoutMs = 900_000;
const patiently = { timeout: 180_000, interval: 1_000 };
vi.setConfig({ testTimeout: timeoutMs, hookTimeout: timeoutMs });
let first: World, second: World;

async function ok(world: World, line: string, ...more: string[]): Promise<string> {
  const words = Array.from(line.matchAll(/'([^']*)'|\S+/g), ([word, quoted]) => quoted ?? word);
  const { stdout, stderr } = await world.ok([...words, ...more], { timeoutMs });
  return stdout + stderr;
}
const sh = (world: World, name: string, script: string) => ok(world, `exec ${name}-db-1 sh -ec`, script);
const up = (name: string, file: string) =>
  first.ok(['compose', '-p', name, 'up', '--wait'], {
    cwd: first.project({ 'compose.yaml': file }),
    timeoutMs,
  });
const schedule = (name: string, flags: string) =>
  ok(first, `backup schedule ${name} --cron '0 0 29 2 *' --init --reset all ${flags}`);

/** The server ends with this file, like all its processes. */
async function startS3(dir: string): Promise<string> {
  const [program, ...args] = await s3Command(dir, '127.0.0.1');
  spawn(program, args, { cwd: dir, stdio: 'ignore' }).unref();
  const url = `http://127.0.0.1:${s3Port}/backups`;
  await eventually(() => fetch(url).catch(() => null), Boolean, patiently.timeout);
  return `s3:${url}`;
}

beforeAll(async () => {
  await needDebian('restic=restic', 'rsync=rsync');
  [first, second] = [await makeWorld(), await makeWorld()];
  const dir = join(first.dir, 'storage');
  const env = {
    RESTIC_REPOSITORY: isLab ? await startS3(dir) : dir,
    RESTIC_PASSWORD: 'correct-horse',
    ...s3Login,
  };
  for (const world of [first, second])
    for (const [name, value] of Object.entries(env)) world.setEnv(name, value);
});
afterAll(async () => {
  for (const world of [second, first]) {
    for (const name of [...names, 'tiny', 'copy'])
      await world.run(['compose', '-p', name, 'down', '-t', '0']);
    await world.close();
  }
});

test('recipes: the databases are saved', async () => {
  if (isLab) await Promise.all([needImages('mariadb'), buildSqlite(first)]);
  for (const name of names) {
    await up(name, recipeOf(databases[name].title));
    await sh(first, name, databases[name].fill);
    await schedule(name, `--application ${name} --skip-read-back`);
    await ok(first, `backup run ${name}`);
  }
  await ok(first, 'store backup');
});

test('recipes: two commands bring them back on an empty machine', async () => {
  await second.killDaemon();
  await ok(second, 'store recover --rejoin');
  // Both machines share a kernel, so they can't use the same subnets at once.
  for (const name of names) await ok(first, `compose -p ${name} down`);
  await ok(second, 'store restore');
  await ok(second, 'backup recover --yes');
  for (const name of names) expect(await sh(second, name, databases[name].read)).toBe('42\n');
  expect(await ok(second, 'backup ls')).not.toContain('paused');
  const putBack = /volume put-back [\w.-]+/.exec(await ok(second, 'compose -p shop down -v'))[0];
  await ok(second, 'volume prune --all --force');
  expect(await ok(second, 'volume ls')).not.toContain('shop_db-data');
  await ok(second, putBack);
  expect(
    await ok(second, 'run --rm --network none -v shop_db-data:/d busybox cat /d/PG_VERSION'),
  ).toContain('15');
  for (const name of names.slice(1)) await ok(second, `compose -p ${name} down`);
});

if (isLab) {
  test("recipes: the manual's rehearsal passes, and finds the dump of a wrong database", async () => {
    await up('shop', recipeOf('PostgreSQL'));
    await ok(first, rehearsalLine);
    expect(await ok(first, 'backup run proof')).toContain('was rehearsed');
    await up(
      'shop',
      recipeOf('PostgreSQL').replace(
        /x-backup: .*/,
        'x-backup: {dump: pg_dump -U postgres, load: psql -U postgres}',
      ),
    );
    await expect(ok(first, 'backup run proof')).rejects.toThrow(
      /rehearsal has failed.*"orders" does not exist/,
    );
    expect(await ok(first, 'compose -p shop backup')).toContain('the dump has only');
    await expect.poll(() => ok(first, 'volume ls'), patiently).not.toContain('rehearsal');
  });

  const tiny = (image: string) => `services:
  db: {image: "${image}", command: httpd -f -h /d, stop_grace_period: 0s, container_name: tiny-db-1, ports: ["17070:80"], volumes: [data:/d, /anonymous]}
volumes: {data: {}}`;

  test('faults: a rehearsal finds a damaged block, and so does reading back', async () => {
    const dir = join(first.dir, 'damaged');
    await up('tiny', tiny('busybox'));
    await sh(first, 'tiny', 'head -c 3000000 /dev/urandom >/d/invoice; echo intact >/d/note');
    await schedule('tiny', `--application tiny -r ${dir} --rehearse --skip-read-back`);
    await ok(first, 'backup run tiny');
    execFileSync(
      'sh',
      ['-c', 'dd if=/dev/zero of=$(ls -S data/*/* | head -1) bs=4k seek=9 count=1 conv=notrunc'],
      { cwd: dir },
    );
    await expect(ok(first, 'backup run tiny')).rejects.toThrow('rehearsal has failed');
    await schedule('tiny', `--application tiny -r ${dir}`);
    await expect(ok(first, 'backup run tiny')).rejects.toThrow('the repository is damaged');
    const [hint] = /restic restore .* --target/.exec(
      await ok(first, `volume restore -r ${dir} tiny_data`).catch(String),
    );
    const script = `RESTIC_PASSWORD=correct-horse ${hint} out --no-cache -r ${dir} >&2; cat out/_data/note`;
    expect(execFileSync('sh', ['-c', script], { cwd: first.dir, encoding: 'utf8' })).toBe('intact\n');
    await schedule('tiny', `--application tiny -r ${dir}-new`);
    await ok(first, 'backup run tiny');
    await expect.poll(() => ok(first, 'status tiny'), patiently).toContain('No problems');
  });

  test.for(['', '--isolated'])(
    'faults: a copy %s finds its own containers, and not the ports of the original',
    async (flag) => {
      await ok(first, `compose -p copy restore --from tiny ${flag} --repo=`);
      const gateway = (await sh(first, 'tiny', "ip route | awk '/default/ {print $3}'")).trim();
      const get = (name: string, host: string) =>
        sh(first, name, `timeout 10 wget -qO /dev/null ${host}/invoice`);
      await get('tiny', `${gateway}:17070`);
      await get('copy', 'tiny-db-1');
      await expect(get('copy', `${gateway}:17070`)).rejects.toThrow();
      await ok(first, 'compose -p copy run --rm db test -s /d/invoice');
      await up('copy', tiny('busybox').replace(/container_name.*\], vol/, 'vol'));
      await get('copy', 'db');
      await expect(get('copy', `${gateway}:17070`)).rejects.toThrow();
      expect((await sh(first, 'copy', 'ip route')).includes('default')).toBe(flag === '');
      await ok(first, 'compose -p copy down -v');
    },
  );

  test('faults: one command undoes a restore', async () => {
    await sh(first, 'tiny', 'touch /d/later /anonymous/later');
    const kept = (await ok(first, 'compose -p tiny restore --repo=')).match(/(?<=put-back )[\w.-]+/g);
    await ok(first, 'volume put-back', ...kept);
    await sh(first, 'tiny', 'ls /d/later /anonymous/later');
  });

  test('faults: `down -v` is undone, also for an anonymous volume', async () => {
    // The command also names the volume that the restore has replaced.
    const kept = (await ok(first, 'compose -p tiny down -v')).match(
      /(?<=put-back )\w+\.removed-[\w-]+/g,
    );
    await first.ok(['compose', '-p', 'tiny', 'create'], {
      cwd: first.project({ 'compose.yaml': tiny('busybox') }),
    });
    await ok(first, 'volume put-back', ...kept);
    await up('tiny', tiny('busybox'));
    await sh(first, 'tiny', 'ls /d/later /anonymous/later');
  });

  test('faults: a rehearsal finds a missing image, and the data is restored without it', async () => {
    const [dir, image] = [join(first.dir, 'registry'), '127.0.0.1:5999/web:1'];
    writeFileSync(
      `${dir}.yml`,
      `{version: 0.1, storage: {filesystem: {rootdirectory: ${dir}}}, http: {addr: "127.0.0.1:5999"}}`,
    );
    spawn('docker-registry', ['serve', `${dir}.yml`], { stdio: 'ignore' }).unref();
    await expect.poll(async () => (await fetch('http://127.0.0.1:5999/v2/')).ok, patiently).toBe(true);
    await ok(first, `build -t ${image}`, first.project({ Dockerfile: 'FROM busybox\nLABEL a=b' }));
    for (const verb of ['push', 'rmi']) await ok(first, `${verb} ${image}`);
    await up('tiny', tiny(image));
    await sh(first, 'tiny', 'echo 42 >/d/f');
    rmSync(dir, { recursive: true });
    const [, whole] = /as snapshot (\w+)/.exec(
      await ok(first, 'compose -p tiny backup --init --all-images'),
    );
    await schedule('tiny', '--application tiny --rehearse --skip-read-back');
    await expect(ok(first, 'backup run tiny')).rejects.toThrow('no longer has the image');
    await ok(first, 'compose -p tiny down -v --rmi all');
    await expect(ok(first, 'compose -p tiny restore')).rejects.toThrow('--data-only');
    await first.ok(['compose', '-p', 'tiny', 'create'], {
      cwd: first.project({ 'compose.yaml': tiny('busybox') }),
    });
    await ok(first, 'compose -p tiny restore --data-only');
    expect(await sh(first, 'tiny', 'cat /d/f')).toBe('42\n');
    await ok(first, `compose -p tiny restore --snapshot ${whole}`);
    expect(await ok(first, 'inspect -f {{.Config.Labels.a}} tiny-db-1')).toBe('b\n');
  });
}
