import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { needDebian } from '../programs.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// A generated service writes files outside its volumes, on a disk of 200 MiB. That is low below 30 MiB.
let world: World, root: string, cwd: string;
useWorld((made) => void (world = made));

const mount = (size: string, dir: string) =>
  execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${size},mode=711`, 'tmpfs', dir]);
const freeMebibytes = () => (statfsSync(root).bavail * statfsSync(root).bsize) / 1024 ** 2;
const ok = async (line: string) => {
  const { stdout, stderr } = await world.ok(line.split(' '), { cwd, timeoutMs: 60_000 });
  return stdout + stderr;
};
const status = async () => (await world.run(['status', 'notes'])).stdout;
const inWeb = async (script: string) =>
  (await world.ok([...'compose -p notes exec -T web sh -c'.split(' '), script])).stdout.trim();
const write = (path: string, mebibytes: number) => inWeb(`head -c ${mebibytes}m /dev/zero >${path}`);
const kept = async () => (await ok('volume ls --kept -q')).match(/\S+/g) ?? [];
const filesOf = (volume: string) => ok(`run --rm -v ${volume}:/kept -w /kept busybox find . -type f`);
let version = 0;

async function deploy(flags = '') {
  writeFileSync(join(cwd, 'index.html'), `${(version += 1)}`);
  const output = await ok(`deploy -p notes${flags}`);
  expect(await inWeb('cat index.html')).toBe(`${version}`);
  return output;
}

beforeAll(async () => {
  root = join(world.dir, 'root');
  await world.ok(['ps']);
  await world.killDaemon();
  mount('200m', root);
  cwd = world.project({
    Dockerfile: `FROM busybox\nWORKDIR /app\nRUN mkdir uploads && touch uploads/logo.png\nCOPY index.html .
EXPOSE 80\nSTOPSIGNAL KILL\nHEALTHCHECK --interval=200ms CMD true\nCMD ["httpd", "-f"]`,
  });
  // With a volume, the old container stops before the new one starts.
  await deploy(' --volume /state');
}, 120_000);
afterAll(async () => {
  await world.run('compose -p notes down -v -t 0'.split(' '));
  await world.killDaemon();
  execFileSync('umount', ['-l', root]);
});

test('the oldest copies of unknown files give way to a new one', async () => {
  const outputs = [];
  for (let round = 0; round < 4; round += 1) {
    await write('model.onnx', 40);
    outputs.push(await deploy());
    expect(freeMebibytes()).toBeGreaterThan(30);
  }
  const names = outputs.map((one) => /Volume (\S+) +Kept/.exec(one)[1]);
  expect(outputs[3]).toMatch(new RegExp(`Volume ${names[1]} +Removed`));
  expect(new Set(await kept())).toEqual(new Set(names.slice(2)));
  expect(await filesOf(names[3])).toBe('./model.onnx\n');
}, 180_000);

test('`system df` calls no kept volume reclaimable', async () => {
  expect(await ok('system df')).toMatch(/Local Volumes +3 +1 +83\S+ +0B/);
  for (const name of await kept()) await ok(`volume rm ${name}`);
});

test('an unknown file that does not fit is dropped and named, and the small ones are kept', async () => {
  await write('debug.out', 120);
  await inWeb('echo a >rows.xyz');
  expect(await deploy()).toContain('so they are deleted: /app/debug.out.');
  const [name] = await kept();
  expect(await filesOf(name)).toBe('./rows.xyz\n');
  await ok(`volume rm ${name}`);
}, 60_000);

test('uploads are kept although they are larger than the free space', async () => {
  await write('uploads/film.mp4', 120);
  await inWeb('chown -R 7:8 uploads; chmod 750 uploads');
  expect(await deploy()).toContain('They are in a kept volume');
  expect(await status()).toContain('it runs without the files');
  const [name] = await kept();
  const facts = await ok(`run --rm -v ${name}:/k busybox stat -c %u:%g:%a:%s /k/film.mp4 /k/logo.png`);
  expect(facts).toBe('7:8:644:125829120\n7:8:644:0\n');
  expect(await ok(`run --rm -v ${name}:/k busybox stat -c %u:%a /k`)).toBe('7:750\n');
  await ok(`volume rm ${name}`);
}, 60_000);

test('the files of a version that never became ready expire, and raise no alarm', async () => {
  const Dockerfile = readFileSync(join(cwd, 'Dockerfile'), 'utf8');
  writeFileSync(join(cwd, 'Dockerfile'), `${Dockerfile}\nCMD echo rows >uploads/a.db; exit 1`);
  expect((await world.run('deploy -p notes'.split(' '), { cwd, timeoutMs: 60_000 })).code).toBe(1);
  writeFileSync(join(cwd, 'Dockerfile'), Dockerfile);
  await deploy();
  expect(await ok('volume kept')).toMatch(/uploads\.written.* in 6 days|uploads\.written.* in 7 days/);
  expect(await status()).not.toContain('it runs without the files');
  for (const name of await kept()) await ok(`volume rm ${name}`);
}, 120_000);

test('the container runs again if its new volume has no room', async () => {
  await write('uploads/film.mp4', 120);
  const { code, stderr } = await world.run('volume add /app/uploads -p notes'.split(' '));
  expect([code, stderr]).toEqual([1, expect.stringMatching(/too little free space|No space left/)]);
  await expect.poll(() => inWeb('stat -c %s uploads/film.mp4'), { timeout: 20_000 }).toBe('125829120');
  await inWeb('rm uploads/film.mp4');
}, 60_000);

test('the container runs again if the daemon dies while it is stopped for a copy', async () => {
  await inWeb('mkdir files; cd files; seq 20000 | xargs touch');
  const adding = world.start('volume add /app/files -p notes'.split(' '));
  await new Promise((resolve) =>
    adding.stderr.on('data', (chunk) => /Stopped/.test(chunk) && resolve(null)),
  );
  await world.killDaemon();
  adding.kill('SIGKILL');
  await expect.poll(() => inWeb('ls files | wc -l'), { timeout: 30_000, interval: 500 }).toBe('20000');
  await inWeb('rm -r files');
}, 90_000);

test('a restore ends before the load of a dump fills the disk', async () => {
  await needDebian('restic=restic');
  world.setEnv('RESTIC_REPOSITORY', join(world.dir, 'restic'));
  world.setEnv('RESTIC_PASSWORD', 'correct-horse');
  const load =
    'cat; while head -c 1m /dev/zero >>/db/index; do sleep 0.03; done; echo no room >&2; false';
  const healthcheck = { test: 'true', interval: '1s' };
  const db = {
    image: 'busybox',
    command: 'sleep 1d',
    stop_signal: 'KILL',
    healthcheck,
    volumes: ['db:/db'],
  };
  const volumes = { db: { 'x-backup': { dump: 'echo rows', load } } };
  const file = JSON.stringify({ name: 'big', services: { db }, volumes });
  await world.ok(['compose', 'up', '-d'], { cwd: world.project({ 'compose.yaml': file }) });
  await ok('backup create -p big --init');
  const before = freeMebibytes();
  const { stderr } = await world.run('backup restore -p copy --from big'.split(' '), {
    timeoutMs: 90_000,
  });
  expect(stderr).toContain('would leave too little free space');
  await expect.poll(freeMebibytes, { timeout: 20_000 }).toBeGreaterThan(before - 5);
  await ok('compose -p big down -v');
}, 180_000);

test('if the volumes are on another disk that is too small, `status` names the files', async () => {
  await ok('compose -p notes down -v -t 0');
  for (const name of await kept()) await ok(`volume rm ${name}`);
  await world.killDaemon();
  mkdirSync(join(root, 'engine/volumes'), { recursive: true });
  mount('20m', join(root, 'engine/volumes'));
  await deploy();
  await write('uploads/film.mp4', 30);
  expect(await deploy()).toContain('and no volume has them');
  await expect.poll(status, { timeout: 20_000 }).toContain('could not be saved in a volume');
  const [, dir] = /copy what you need from (\S+),/.exec(await status());
  expect(readFileSync(join(dir, 'app/uploads/film.mp4'))).toHaveLength(30 * 1024 ** 2);
  rmSync(dir, { recursive: true });
  await expect.poll(status, { timeout: 20_000 }).toContain('No problems');
}, 120_000);
