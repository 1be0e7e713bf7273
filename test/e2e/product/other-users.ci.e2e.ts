import { spawnSync } from 'node:child_process';
import { chmodSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { useWorld } from './use-world.ts';
import type { World } from './world.ts';

// Users of the machine who are not root.
let world: World;
useWorld((made) => void (world = made));

/** What such a user sees. */
function asNobody(shell: string): string {
  const argv = ['--reuid=65534', '--regid=65534', '--clear-groups', 'sh', '-c', `cd /; ${shell}`];
  const { stdout, stderr } = spawnSync('setpriv', argv, { encoding: 'utf8' });
  return stdout + stderr;
}

test("other users can't run a setuid program that is in a container", async () => {
  const command = 'cp /bin/busybox /busybox && chmod 4755 /busybox && sleep 600';
  const cwd = world.project({
    'compose.yaml': `services: {app: {image: busybox, command: [sh, -c, "${command}"]}}`,
  });
  await world.ok(['compose', 'up', '-d'], { cwd });
  const root = join(world.dir, 'root');
  const program = (): string => {
    const mounts = readFileSync('/proc/mounts', 'utf8').split('\n');
    const path = mounts.find((one) => one.startsWith(`overlay ${root}`))?.split(' ')[1];
    return `${path ?? expect.unreachable('the container has no file system')}/busybox`;
  };
  // As on a machine where the data directory is a disk of its own.
  for (const dir of [world.dir, root]) chmodSync(dir, 0o755);
  expect(asNobody(`ls ${program()}`)).toContain('Permission denied');
  // Earlier versions created it like this.
  chmodSync(join(root, 'engine'), 0o711);
  expect(asNobody(`ls ${program()}`)).not.toContain('Permission denied');
  await world.killDaemon();
  await world.ok(['compose', 'ps'], { cwd });
  expect(asNobody(`ls ${program()}`)).toContain('Permission denied');
  await world.ok(['compose', 'down', '-t', '0'], { cwd });
});
