import { execFileSync } from 'node:child_process';
import { rmSync, statfsSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// The disk has 400 MiB. It is low below 60 MiB, and its reserve is 20 MiB.
let world: World;
let root: string;
useWorld((made) => void (world = made));

beforeAll(async () => {
  root = join(world.dir, 'root');
  await world.ok(['ps']);
  await world.killDaemon();
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=400m,nr_inodes=20000,mode=700', 'tmpfs', root]);
});
afterAll(async () => {
  await world.killDaemon();
  execFileSync('umount', ['-l', root]);
});

const mebibyte = 1024 ** 2;
const freeMebibytes = (): number => (statfsSync(root).bavail * statfsSync(root).bsize) / mebibyte;
/** At about the speed of a cheap disk. */
const write = (mebibytes: number): string =>
  `for i in $(seq ${mebibytes / 2}); do dd if=/dev/zero bs=2M count=1 2>/dev/null >>/big || exit 9; usleep 5000; done`;

function build(version: string, command: string) {
  const Dockerfile = `FROM busybox AS tools\nRUN ${command}; echo ${version} >/version
FROM busybox\nCOPY --from=tools /version /\n`;
  return world.run(['build', '-t', 'app', '.'], { cwd: world.project({ Dockerfile }) });
}

test('the cache gives way before and during builds, the oldest first', async () => {
  for (const version of '1234') {
    expect(await build(version, write(110))).toMatchObject({ code: 0 });
    expect(freeMebibytes()).toBeGreaterThanOrEqual(60);
  }
  expect((await build('4', write(110))).stderr).toContain('CACHED');
}, 120_000);

test('the layers of a removed image give way during a build', async () => {
  const cwd = world.project({ Dockerfile: `FROM busybox\nRUN ${write(200)}\n` });
  await world.ok(['build', '-t', 'large', '.'], { cwd });
  await world.ok(['rmi', 'large']);
  expect(await build('6', write(250))).toMatchObject({ code: 0 });
}, 120_000);

test.for([
  ['space', write(500), /Dockerfile:2[^]*ENGINE_DISK_FULL: .*stopped, to leave the last 20.97MB/],
  ['inodes', 'seq 30000 | xargs -n 100 touch', /to leave the last 1000 inodes/],
] as const)(
  'a step is stopped before it takes the last %s',
  { timeout: 120_000 },
  async ([, command, error]) => {
    expect(await build('7', command)).toMatchObject({ code: 1, stderr: expect.stringMatching(error) });
    expect(freeMebibytes()).toBeGreaterThan(300);
  },
);

test('a context is stopped too, and a small build works on a nearly full disk', async () => {
  const cwd = world.project({ Dockerfile: 'FROM busybox\nCOPY big /\n', big: '' });
  truncateSync(join(cwd, 'big'), 30 * mebibyte);
  writeFileSync(join(root, 'database'), Buffer.alloc(Math.floor(freeMebibytes() - 15) * mebibyte));
  expect((await world.run(['build', '.'], { cwd })).stderr).toContain('the build was stopped');
  expect(await build('8', 'true')).toMatchObject({ code: 0 });
  rmSync(join(root, 'database'));
}, 60_000);

test('the alarm names the cache while a build holds it', async () => {
  const Dockerfile = `FROM busybox\nRUN ${write(2 * Math.floor((freeMebibytes() - 30) / 2))}\nRUN sleep 600\n`;
  const building = world.start(['build', '.'], { cwd: world.project({ Dockerfile }) });
  await expect
    .poll(async () => (await world.run(['status'])).stdout.replaceAll(/\s+/g, ' '), {
      timeout: 60_000,
      interval: 1_000,
    })
    .toMatch(/the build cache has 3[\d.]+MB: .*flotilla builder prune -af/);
  building.kill('SIGINT');
  await expect.poll(freeMebibytes, { timeout: 30_000 }).toBeGreaterThan(300);
}, 120_000);
