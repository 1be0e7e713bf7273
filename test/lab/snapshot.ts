import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Machine } from './machine.ts';

/** Copies the data directory of a running machine, as a provider's snapshot of its disk does. Out: the copy's path. */
export function takeSnapshot(machine: Machine, name: string): string {
  const copy = join(machine.dir, `snapshot-${name}`);
  // A bind mount has none of the mounts of containers, which are not on the disk.
  const view = `${copy}-source`;
  const copying = `mount --bind ${machine.dir}/root ${view} && cp -a ${view} ${copy}`;
  machine.signalDaemon('SIGSTOP');
  try {
    // The files of running containers may vanish meanwhile.
    machine.shell(`rm -rf ${copy}; mkdir -p ${view}; unshare -m sh -c '${copying}' || test -d ${copy}`);
  } finally {
    machine.signalDaemon('SIGCONT');
  }
  return copy;
}

/** Replaces the data directory of a machine that is off. null leaves it empty, as a new installation does. */
export function restoreSnapshot({ dir }: Machine, snapshot: string | null): void {
  const steps = [
    ...(existsSync(join(dir, 'disk')) ? ['mount -o loop disk root'] : []),
    'find root -mindepth 1 -delete',
    ...(snapshot === null ? [] : [`cp -a ${snapshot}/. root`]),
  ];
  execFileSync('unshare', ['-m', 'sh', '-c', steps.join(' && ')], { cwd: dir });
}
