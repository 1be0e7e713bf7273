import type { ChildProcess } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { instanceOf } from '../../src/membership/identity.ts';
import { runProcess, type RunOptions } from '../run-process.ts';
import { flotilla, type Machine } from './machine.ts';

/** A machine whose daemon, containers and commands share one limit for memory, without swap, and one CPU. */
export type SmallMachine = {
  /** Runs `flotilla …` within the limits. Errors: if it fails. */
  readonly ok: (args: readonly string[], options: RunOptions) => Promise<string>;
  /** The memory that the kernel can't take back by dropping cached files. */
  readonly usedBytes: () => number;
  /** Errors: if the daemon has exited. */
  readonly daemonLog: () => string;
};

const root = '/sys/fs/cgroup';
const isUnified = existsSync(`${root}/cgroup.controllers`);

/** Starts the daemon of a machine on which nothing runs yet. The limits end with its power. */
export async function startSmallMachine(machine: Machine, memoryBytes: number): Promise<SmallMachine> {
  // The engine creates the groups of containers below this one.
  const name = `flotilla-${instanceOf(join(machine.dir, 'root'))}`;
  const [memory, cpu] = [groupOf('memory', name), groupOf('cpu', name)];
  limit({ memory, cpu }, memoryBytes);
  const enter = `for group in ${memory} ${cpu}; do echo $$ >$group/system/cgroup.procs || exit; done; exec "$@"`;
  // Cached pages count for the group that has read them first, so the machine needs its own Node.js.
  const node = join(machine.dir, 'node');
  const start = (command: readonly string[], options: RunOptions = {}): ChildProcess =>
    machine.start(['sh', '-c', enter, 'sh', ...command], { ...options, env: { FLOTILLA_NODEJS: node } });
  const run = async (command: readonly string[], options: RunOptions = {}): Promise<string> => {
    const { code, stdout, stderr } = await runProcess(() => start(command, options), options);
    if (code !== 0)
      throw new Error(`${machine.name}: ${command.join(' ')} ended with ${code}\n${stderr}`);
    return stdout;
  };
  await run(['cp', '--reflink=never', process.execPath, node], { timeoutMs: 120_000 });
  // NOTE: a daemon that a command starts would leave the group of that command.
  const daemonLog = await whenReady(start([flotilla, 'daemon']));
  return {
    ok: (args, options) => run([flotilla, ...args], options),
    usedBytes: () => usedBytesOf(memory),
    daemonLog,
  };
}

function groupOf(controller: string, name: string): string {
  return isUnified ? join(root, name) : join(root, controller, name);
}

function limit({ memory, cpu }: { readonly memory: string; readonly cpu: string }, bytes: number): void {
  for (const dir of [memory, cpu]) mkdirSync(`${dir}/system`, { recursive: true });
  if (isUnified)
    for (const dir of [root, memory]) writeFileSync(`${dir}/cgroup.subtree_control`, '+memory +cpu');
  // Node.js sizes its heap by the limit of its own group, as it would by the memory of a real machine.
  for (const dir of [memory, `${memory}/system`])
    writeFileSync(`${dir}/${isUnified ? 'memory.max' : 'memory.limit_in_bytes'}`, String(bytes));
  const swap = `${memory}/${isUnified ? 'memory.swap.max' : 'memory.memsw.limit_in_bytes'}`;
  if (existsSync(swap)) writeFileSync(swap, String(isUnified ? 0 : bytes));
  // The period is 100 ms.
  writeFileSync(`${cpu}/${isUnified ? 'cpu.max' : 'cpu.cfs_quota_us'}`, '100000');
}

function usedBytesOf(dir: string): number {
  const text = readFileSync(`${dir}/memory.stat`, 'utf8');
  const field = (name: string): number => Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(text)?.[1]);
  return isUnified ? field('anon') + field('shmem') : field('total_rss') + field('total_shmem');
}

/** Returns a function that reads its log. */
async function whenReady(daemon: ChildProcess): Promise<() => string> {
  let log = '';
  const exited = (): Error => new Error(`the daemon has exited:\n${log.slice(-4000)}`);
  await new Promise<void>((resolve, reject) => {
    daemon.once('exit', () => reject(exited()));
    daemon.stderr?.on('data', (chunk: Buffer) => {
      log += chunk.toString();
      if (log.includes('"daemon.ready"')) resolve();
    });
  });
  return () => {
    if (daemon.exitCode !== null || daemon.signalCode !== null) throw exited();
    return log;
  };
}
