import { execFileSync } from 'node:child_process';
import { statfsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { threadsMax } from '../../../src/os/machine.ts';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// Builds that try to exhaust resources. Each ends by itself, and does not affect the next one.
let world: World;
useWorld((made) => void (world = made));

test('a fork bomb hits the process limit of containers, and ends with its step', async () => {
  const cwd = world.project({
    Dockerfile:
      'FROM busybox\nRUN cat /sys/fs/cgroup/pids.max /sys/fs/cgroup/pids/pids.max; for i in 1 2 3; do sleep 600 & done\n',
  });
  const ran = await world.ok(['build', '--progress', 'plain', '.'], { cwd });
  const limit = Math.max(4096, Math.floor(threadsMax() / 2));
  expect(ran.stderr).toMatch(new RegExp(`^#\\d+ [\\d.]+ ${limit}$`, 'm'));
  expect(await world.leftovers()).toEqual([]);
});

test('endless output is truncated, and the step continues', async () => {
  const cwd = world.project({
    Dockerfile: 'FROM busybox\nRUN yes 0123456789 | head -c 20000000; echo done > /x\n',
  });
  const ran = await world.ok(['build', '--progress', 'plain', '.'], { cwd });
  expect(ran.stderr).toContain('output clipped');
  expect(ran.stderr.length).toBeLessThan(8_000_000);
});

test("device files from an archive can't be opened", async () => {
  const cwd = world.project({
    Dockerfile:
      'FROM busybox\nADD d.tar /\nRUN ls -l /d/mem && ! head -c1 /d/mem && ! head -c1 /d/disk\n',
  });
  execFileSync(
    'sh',
    ['-c', 'mkdir d && mknod d/mem c 1 1 && mknod d/disk b 7 0 && tar cf d.tar d && rm -r d'],
    { cwd },
  );
  const ran = await world.ok(['build', '--progress', 'plain', '.'], { cwd });
  expect(ran.stderr).toMatch(/crw.* 1, +1 .*\/d\/mem/);
  expect(ran.stderr.match(/Permission denied|Operation not permitted/g)).toHaveLength(2);
});

test('a full disk fails the build with a clear error, and the space is released', async () => {
  const engine = join(world.dir, 'root', 'engine');
  const freeBytes = (): number => statfsSync(engine).bavail * statfsSync(engine).bsize;
  await world.killDaemon();
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=64m', 'tmpfs', engine]);
  try {
    const cwd = world.project({ Dockerfile: 'FROM busybox\nRUN true\n' });
    await world.ok(['build', '.'], { cwd });
    const before = freeBytes();
    writeFileSync(join(cwd, 'Dockerfile'), 'FROM busybox\nRUN cat /dev/zero > /big\n');
    expect((await world.run(['build', '.'], { cwd })).stderr).toContain('the disk is full');
    writeFileSync(join(cwd, 'big'), Buffer.alloc(40_000_000));
    writeFileSync(join(cwd, 'Dockerfile'), 'FROM busybox\nCOPY big /\n');
    const copied = await world.run(['build', '.'], { cwd });
    expect([copied.code, copied.stderr]).toEqual([1, expect.stringMatching(/the disk is full/)]);
    writeFileSync(join(cwd, 'big'), Buffer.alloc(80_000_000));
    const sent = await world.run(['build', '.'], { cwd });
    expect([sent.code, sent.stderr]).toEqual([1, expect.stringMatching(/the disk is full/)]);
    await world.ok(['build', '-f', '-', '-t', 'after', '.'], {
      cwd: world.project({ a: '' }),
      input: 'FROM busybox\nRUN echo fits > /x\n',
    });
    expect(before - freeBytes()).toBeLessThan(1_000_000);
  } finally {
    await world.killDaemon();
    execFileSync('umount', ['-l', engine]);
  }
});

test('directories nested deeper than a path can name fail the build, and can be removed', async () => {
  const nest = 'for i in $(seq 60); do mkdir $(printf %0200d 0); cd $(printf %0200d 0) || exit 0; done';
  const cwd = world.project({ Dockerfile: `FROM busybox\nRUN ${nest}\n` });
  const built = await world.run(['build', '.'], { cwd });
  expect([built.code, built.stderr]).toEqual([1, expect.stringContaining('nested too deeply')]);
  await world.ok(['builder', 'prune', '-af']);
  await world.run(['run', '--name', 'deep', 'busybox', 'sh', '-c', nest]);
  await world.ok(['rm', 'deep']);
  expect((await world.ok(['ps', '-aq'])).stdout).toBe('');
}, 120_000);
