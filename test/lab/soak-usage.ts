import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../e2e/product/world.ts';
import type { Machine } from './machine.ts';

/** What a node uses, by names that include their unit. */
export type Usage = Readonly<Record<string, number>>;

// Loaded into the daemon. It is JavaScript, because Node's support for TypeScript would add to the heap.
const probe = `
if (process.argv[1]?.endsWith('/daemon.js') && require('node:worker_threads').isMainThread)
  process.on('SIGWINCH', () => {
    gc();
    const file = process.env.HOME + '/heap';
    require('node:fs').writeFileSync(file + '.new', JSON.stringify(process.memoryUsage()));
    require('node:fs').renameSync(file + '.new', file);
  });
`;

/** Starts the machine's daemon such that `usageOf` can ask for its heap. */
export async function startProbed(machine: Machine): Promise<void> {
  const file = join(machine.dir, 'probe.cjs');
  writeFileSync(file, probe);
  await machine.ok(['info'], { env: { NODE_OPTIONS: `--expose-gc --require=${file}` } });
}

export function daemonPidOn(machine: Machine): string {
  return machine.shell(`cat ${machine.dir}/run/daemon.pid`).trim();
}

/** The heap is measured after a full collection. */
export async function usageOf(machine: Machine): Promise<Usage> {
  const file = join(machine.dir, 'heap');
  rmSync(file, { force: true });
  machine.signalDaemon('SIGWINCH');
  await eventually(
    () => existsSync(file),
    (isThere) => isThere,
  );
  const { heapUsed, external, rss } = JSON.parse(readFileSync(file, 'utf8'));
  const lines = (command: string): number => Number(machine.shell(`${command} | wc -l`));
  // Files may vanish meanwhile, which is an error for du.
  const diskMb = (words: string): number =>
    Number(machine.shell(`du -skxc ${words} 2>/dev/null | tail -1 | cut -f1`)) / 1024;
  const root = `${machine.dir}/root`;
  // Containers move between the nodes. Each has two processes and two mounts.
  const ofContainers = 2 * lines('pgrep -x conmon');
  return {
    'heap, MB': (heapUsed + external) / 2 ** 20,
    'resident, MB': rss / 2 ** 20,
    descriptors: lines(`ls /proc/${daemonPidOn(machine)}/fd`),
    'other processes': lines('ps -e') - ofContainers,
    'other mounts': lines('cat /proc/self/mounts') - ofContainers,
    'lines of nftables': lines('nft list ruleset'),
    'store, MB': diskMb(`${root}/store ${root}/cluster/store`),
    'other files, MB': diskMb(`--exclude=store --exclude='daemon.log*' ${root} ${machine.dir}/run`),
    'daemon.log, MB': diskMb(`${root}/daemon.log*`),
  };
}
