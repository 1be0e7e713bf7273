import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { instanceOf } from '../../../src/membership/identity.ts';
import { type KernelNames, kernelNames } from '../../../src/net/link-names.ts';
import { hasEnded, readStat } from '../../../src/os/process-handle.ts';
import { daemonLogs } from '../../daemon-logs.ts';
import { allPids, readOfProcess, signalIfThere } from '../../processes.ts';
import { type Ran, runProcess, type RunOptions } from '../../run-process.ts';
import { leaks, settled, takeTraces } from '../leak-check.ts';

export type { Ran } from '../../run-process.ts';

export const home: string = join(import.meta.dirname, '..', '..', '..');

/**
 * A separate Flotilla: its data, sockets, control groups and kernel names don't conflict with others on this
 * machine.
 */
export type World = {
  readonly dir: string;
  /** Runs `flotilla …` in a directory. `input` goes to its standard input. */
  readonly run: (args: readonly string[], options?: RunOptions) => Promise<Ran>;
  /** Like `run`, but fails the test with the output if the exit code is not 0. */
  readonly ok: (args: readonly string[], options?: RunOptions) => Promise<Ran>;
  readonly start: (args: readonly string[], options?: RunOptions) => ChildProcess;
  /** Writes a compose file and other files to a new directory, and returns it. */
  readonly project: (files: Readonly<Record<string, string>>) => string;
  readonly daemonPid: () => Promise<number>;
  /** Sends SIGKILL, and waits until the process has exited. */
  readonly killDaemon: () => Promise<void>;
  /** Simulates a power cut and a reboot: all processes of containers, mounts and namespaces are gone. */
  readonly reboot: () => Promise<void>;
  readonly setEnv: (name: string, value: string | undefined) => void;
  /** For programs that run `flotilla` themselves. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Leftovers of containers and networks since the beginning. */
  readonly leftovers: () => Promise<string[]>;
  /** The same without waiting, to compare two moments while applications are running. */
  readonly traces: () => string[];
  readonly close: () => Promise<string[]>;
};

/** Each world of a test file gets another pool of addresses. */
let worldsMade = 0;

/** `flotilla`: the command, which also starts the daemon. */
export async function makeWorld({
  logLevel = 'debug',
  flotilla = join(home, 'bin', 'flotilla'),
} = {}): Promise<World> {
  const dir = mkdtempSync(join(tmpdir(), 'flotilla-world-'));
  const rootDir = join(dir, 'root');
  daemonLogs.set(basename(dir), () => join(rootDir, 'daemon.log'));
  const mirror = process.env['FLOTILLA_TEST_MIRROR'];
  if (mirror === undefined)
    throw new Error('FLOTILLA_TEST_MIRROR is not set: run the tests by `make e2e`');
  mkdirSync(join(dir, 'projects'));
  writeFileSync(
    join(dir, 'config.json'),
    JSON.stringify({
      registries: { mirrors: { 'docker.io': [mirror] } },
      addressPools: [{ cidr: `10.${64 + (worldsMade++ % 128)}.0.0/16`, prefixLength: 24 }],
      logLevel,
    }),
  );
  const env: Record<string, string | undefined> = {
    ...process.env,
    FLOTILLA_ROOT: rootDir,
    FLOTILLA_RUN: join(dir, 'run'),
    FLOTILLA_SOCKET: undefined,
    // No test asks the Docker of this machine.
    DOCKER_HOST: 'unix:///nonexistent.sock',
    NODE_COMPILE_CACHE: undefined,
    FLOTILLA_CONFIG: join(dir, 'config.json'),
    HOME: dir,
    NO_COLOR: '1',
  };
  const instance = instanceOf(rootDir);
  const names = kernelNames(instance);
  const scope = [dir, instance, names.linkPrefix, names.table];
  let projects = 0;
  const start = (args: readonly string[], options: RunOptions = {}): ChildProcess =>
    spawn(flotilla, args, {
      cwd: options.cwd ?? dir,
      env: { ...env, ...options.env },
      stdio: ['pipe', 'pipe', 'pipe'],
    });
  const run = (args: readonly string[], options: RunOptions = {}): Promise<Ran> =>
    runProcess(() => start(args, options), options);
  const ok = async (args: readonly string[], options: RunOptions = {}): Promise<Ran> => {
    const ran = await run(args, options);
    if (ran.code !== 0)
      throw new Error(
        `flotilla ${args.join(' ')} ended with ${ran.code} after ${Math.round(ran.wallMs)} ms\n${ran.stdout}\n${ran.stderr}\n${daemonLog(rootDir)}`,
      );
    return ran;
  };
  const daemonPid = async (): Promise<number> =>
    Number(JSON.parse((await ok(['info', '--format', 'json'])).stdout).DaemonPid);
  const killDaemon = async (): Promise<void> => {
    const pid = pidOf(join(dir, 'run', 'daemon.pid'));
    if (pid !== null) await killAndWait(pid);
  };
  // What one application leaves for the next (the parent control group, the gateway link) is not a leak.
  mkdirSync(join(dir, 'warm'));
  writeFileSync(
    join(dir, 'warm', 'compose.yaml'),
    'services: {one: {image: busybox, command: [sleep, "60"]}}',
  );
  try {
    await ok(['compose', 'up', '-d'], { cwd: join(dir, 'warm') });
    await ok(['compose', 'down', '-t', '0'], { cwd: join(dir, 'warm') });
  } catch (error) {
    await killDaemon();
    await endOfBoot({ dir, instance, names });
    throw error;
  }
  const { descriptors: _ofTheTest, ...before } = takeTraces(scope);
  // NOTE: on a busy machine, a set may still have elements of that application, and be empty later.
  const tableBefore = nftTable(names.table).flatMap((line) => [
    line,
    line.replace(/, "elem": .*/, '}},'),
  ]);
  const traces = (): string[] => [
    ...leaks(before, takeTraces(scope)),
    ...nftTable(names.table)
      .filter((line) => !tableBefore.includes(line))
      .map((line) => `nft: ${line}`)
      .sort(),
  ];
  const leftovers = (): Promise<string[]> => settled(traces, join(dir, 'run', 'flotilla.sock'));
  const world: World = {
    dir,
    run,
    ok,
    start,
    daemonPid,
    killDaemon,
    traces,
    project: (files) => {
      projects += 1;
      const folder = join(dir, 'projects', `p${projects}`);
      for (const [name, text] of Object.entries(files)) {
        mkdirSync(join(folder, name, '..'), { recursive: true });
        writeFileSync(join(folder, name), text);
      }
      return folder;
    },
    reboot: async () => {
      await killDaemon();
      await endOfBoot({ dir, instance, names });
      env['FLOTILLA_BOOT_ID'] = `boot-${performance.now()}`;
    },
    setEnv: (name, value) => void (env[name] = value),
    env,
    leftovers,
    close: async () => {
      for (const project of JSON.parse(
        (await ok(['compose', 'ls', '--all', '--format', 'json'])).stdout,
      ))
        await run(['compose', '-p', project.Name, 'down', '-v', '-t', '0', '--remove-orphans'], {
          cwd: '/',
        });
      const left = await leftovers();
      await killWithHelpers(pidOf(join(dir, 'run', 'daemon.pid')));
      await endOfBoot({ dir, instance, names });
      rmSync(dir, { recursive: true, force: true });
      return [...left, ...stays(scope)];
    },
  };
  return world;
}

/**
 * For an additional daemon with `root` and `run` in this directory: stops it and removes everything that it
 * has left in the kernel. Returns what remains.
 */
export async function endDaemonIn(dir: string): Promise<string[]> {
  const instance = instanceOf(join(dir, 'root'));
  const names = kernelNames(instance);
  await endOfBoot({ dir, instance, names });
  return stays([dir, instance, names.linkPrefix, names.table]);
}

/**
 * Ends everything that a power cut would: containers, monitors, mounts, links, rules, control groups, and the
 * contents of the run directory.
 */
async function endOfBoot(of: {
  readonly dir: string;
  readonly instance: string;
  readonly names: KernelNames;
}): Promise<void> {
  const pids = allPids().filter((pid) => pid !== process.pid && belongs(pid, of));
  await Promise.all(pids.map(killAndWait));
  const mounts = readFileSync('/proc/self/mountinfo', 'utf8')
    .split('\n')
    .map((line) => line.split(' ')[4] ?? '')
    .filter((path) => path.startsWith(`${of.dir}/`));
  for (const path of mounts.reverse()) quietly('umount', ['-l', path]);
  quietly('nft', ['delete', 'table', 'inet', of.names.table]);
  for (const link of readdirSync('/sys/class/net').filter((name) =>
    name.startsWith(of.names.linkPrefix),
  ))
    quietly('ip', ['link', 'delete', link]);
  for (const cgroup of takeTraces([`/flotilla-${of.instance}`]).cgroups.toReversed())
    quietly('rmdir', [cgroup]);
  rmSync(join(of.dir, 'run'), { recursive: true, force: true });
}

/** Leftovers of a closed environment that could affect later ones. */
function stays(scope: readonly string[]): string[] {
  const { mounts, namespaces, links, cgroups, nft, processes } = takeTraces(scope);
  return Object.entries({ mounts, namespaces, links, cgroups, nft, processes }).flatMap(
    ([kind, names]) => names.map((name) => `after the end, ${kind}: ${name}`),
  );
}

/**
 * In one of our control groups, or with our directories in its command line: a monitor, a runtime or a
 * daemon.
 */
function belongs(pid: number, of: { readonly dir: string; readonly instance: string }): boolean {
  const read = (name: string): string => readOfProcess(pid, name);
  const command = read('cmdline');
  return (
    read('cgroup').includes(`/flotilla-${of.instance}`) ||
    (/conmon|crun|runc|daemon\.js|name-server\.js|haproxy/.test(command) &&
      (command.includes(of.dir) || read('environ').includes(`FLOTILLA_ROOT=${of.dir}/`)))
  );
}

function nftTable(table: string): string[] {
  try {
    return execFileSync('nft', ['-n', '-j', 'list', 'table', 'inet', table], {
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'ignore'],
    })
      .replaceAll(/, "handle": \d+/g, '')
      .replaceAll('}, {', '},\n{')
      .split('\n');
  } catch {
    return [];
  }
}

function quietly(file: string, args: readonly string[]): void {
  try {
    execFileSync(file, args, { stdio: 'ignore' });
  } catch {
    // It did not exist.
  }
}

/**
 * NOTE: an nft process that the daemon has just started can still create its table after everything else was
 * removed.
 */
async function killWithHelpers(daemonPid: number | null): Promise<void> {
  if (daemonPid === null) return;
  quietly('kill', ['-STOP', String(daemonPid)]);
  const helpers = allPids().filter((pid) => parentOf(pid) === daemonPid);
  for (const pid of [daemonPid, ...helpers]) await killAndWait(pid);
}

function parentOf(pid: number): number {
  return Number(/^\d+ \(.*\) \S (\d+) /s.exec(readOfProcess(pid, 'stat'))?.[1] ?? -1);
}

/** Until its last thread has ended, a killed daemon accepts connections that it never answers. */
async function killAndWait(pid: number): Promise<void> {
  const stat = readStat(pid);
  if (stat === null || !signalIfThere(pid, 'SIGKILL')) return;
  for (let tries = 0; tries < 500 && !hasEnded({ pid, ...stat }); tries += 1)
    await new Promise((resolve) => setTimeout(resolve, 10));
}

function pidOf(file: string): number | null {
  return existsSync(file) ? Number(readFileSync(file, 'utf8')) || null : null;
}

export function daemonLog(rootDir: string): string {
  const file = join(rootDir, 'daemon.log');
  return existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(-15).join('\n') : '';
}

/**
 * Repeats the query until the result is as desired, or fails with the last one at the deadline, which is long
 * enough for a busy machine.
 */
export async function eventually<T>(
  ask: () => Promise<T> | T,
  isWanted: (answer: T) => boolean,
  deadlineMs: number = 30_000,
): Promise<T> {
  const began = performance.now();
  for (;;) {
    const answer = await ask();
    if (isWanted(answer)) return answer;
    const waitedMs = performance.now() - began;
    if (waitedMs > deadlineMs)
      throw new Error(`not as wanted after ${deadlineMs} ms: ${JSON.stringify(answer)}`);
    // Most queries run the command, so a long wait would keep a processor busy if its pauses didn't grow.
    await new Promise((resolve) => setTimeout(resolve, Math.min(50 + waitedMs / 10, 400)));
  }
}
