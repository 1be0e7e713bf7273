import { execFileSync, spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  renameSync,
  rmdirSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { instanceOf } from '../../src/membership/identity.ts';
import { cgroupLayout, listCgroups, setFrozen } from '../../src/os/cgroup.ts';
import { daemonLogs } from '../daemon-logs.ts';
import { allPids } from '../processes.ts';
import { type Ran, runProcess, type RunOptions } from '../run-process.ts';
import { type Space, startSpace } from './space.ts';

const home = join(import.meta.dirname, '..', '..');
/** The command, on every machine. */
export const flotilla = join(home, 'bin', 'flotilla');

/**
 * A simulated machine with its own network, mounts, processes and hostname, and the real daemon. Its files
 * are below `dir`. The rest of the file system, the kernel and its control groups are shared with this host.
 */
export class Machine {
  readonly name: string;
  readonly address: string;
  readonly dir: string;
  #plug: (pid: number) => void;
  readonly #env: Readonly<Record<string, string>>;
  readonly #diskMb: number | null;
  readonly #program: string;
  #space: Space | null = null;
  #boots = 0;

  constructor(options: {
    readonly name: string;
    readonly address: string;
    readonly dir: string;
    readonly config: unknown;
    readonly hosts: string;
    readonly plug: (pid: number) => void;
    /** The size of its own disk for the daemon's data; null: it uses this host's. */
    readonly diskMb: number | null;
    readonly fileSystem: 'ext4' | 'xfs';
    /** The library that `setClock` needs; null: the machine has this host's time. */
    readonly clockLibrary: string | null;
    /** The path of its command `flotilla`. */
    readonly program: string;
  }) {
    const { name, address, dir } = options;
    this.name = name;
    this.address = address;
    this.dir = dir;
    this.#plug = options.plug;
    this.#diskMb = options.diskMb;
    this.#program = options.program;
    this.#env = {
      PATH: `${dirname(options.program)}:${process.env['PATH'] ?? '/usr/sbin:/usr/bin:/sbin:/bin'}`,
      FLOTILLA_ROOT: join(dir, 'root'),
      FLOTILLA_RUN: join(dir, 'run'),
      FLOTILLA_CONFIG: join(dir, 'config.json'),
      HOME: dir,
      TERM: process.env['TERM'] ?? 'dumb',
      PS1: `${name}# `,
      ...(options.clockLibrary === null ? {} : clockVariables(options.clockLibrary, this.#clockFile)),
    };
    for (const part of ['run', 'root']) mkdirSync(join(dir, part), { recursive: true });
    const log = join(dir, 'root', 'daemon.log');
    daemonLogs.set(`${basename(dirname(dir))}-${name}`, () =>
      this.#space === null ? log : this.pathOnHost(log),
    );
    this.setClock(0);
    if (this.#diskMb !== null) {
      execFileSync('truncate', ['-s', `${this.#diskMb}M`, join(dir, 'disk')]);
      execFileSync(`mkfs.${options.fileSystem}`, [
        '-q',
        options.fileSystem === 'xfs' ? '-f' : '-F',
        join(dir, 'disk'),
      ]);
    }
    writeFileSync(join(dir, 'config.json'), JSON.stringify(options.config));
    writeFileSync(join(dir, 'hosts'), options.hosts);
    writeFileSync(join(dir, 'resolv.conf'), 'nameserver 127.0.0.1\n');
  }

  /** Boots the machine. Nothing runs until a command starts the daemon. */
  async powerOn(): Promise<void> {
    this.#boots += 1;
    const kinds = ['--net', '--uts', '--ipc', '--pid', '--mount', '--mount-proc'];
    const files = ['hosts', 'resolv.conf'].map(
      (name) => `mount --bind ${join(this.dir, name)} /etc/${name}`,
    );
    const mounts = [
      // The Docker of this host is not the machine's.
      'if [ -S /run/docker.sock ]; then mount --bind /dev/null /run/docker.sock; fi',
      `mount -t tmpfs run ${join(this.dir, 'run')}`,
      ...(this.#diskMb === null
        ? []
        : [`mount -o loop ${join(this.dir, 'disk')} ${join(this.dir, 'root')}`]),
    ];
    this.#space = await startSpace(kinds, [`hostname ${this.name}`, ...mounts, ...files].join('\n'));
    this.#plug(this.#space.pid);
    writeFileSync(join(this.dir, 'shell'), this.#shellScript(), { mode: 0o755 });
  }

  get isOn(): boolean {
    return this.#space !== null;
  }

  /** Adds settings, which apply from the next start of its daemon. */
  configure(settings: object): void {
    const file = join(this.dir, 'config.json');
    writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), ...settings }));
  }

  /** Connects it to another network: `plug` gets its first process, also after the next boots. */
  replug(plug: (pid: number) => void): void {
    this.#plug = plug;
    if (this.#space !== null) plug(this.#space.pid);
  }

  /** Kills all its processes at once. Its files are kept, except for those in memory. */
  async powerOff(): Promise<void> {
    const group = this.#group;
    // With cgroup v1, a frozen process only dies when it is thawed.
    const thawing = setInterval(() => thawGroups(group), 100);
    await Promise.resolve(this.#space?.end()).finally(() => clearInterval(thawing));
    this.#space = null;
    for (const name of [group, `${group}-other`]) removeCgroups(name);
  }

  /** Runs `flotilla …` on it. */
  run(args: readonly string[], options: RunOptions = {}): Promise<Ran> {
    return runProcess(() => this.start([this.#program, ...args], options), options);
  }

  /** Like `run`. Errors: if the exit code is not 0, with the output and the end of the daemon's log. */
  async ok(args: readonly string[], options: RunOptions = {}): Promise<string> {
    const ran = await this.run(args, options);
    if (ran.code === 0) return ran.stdout;
    throw new Error(
      `${this.name}: flotilla ${args.join(' ')} ended with ${ran.code} after ${Math.round(ran.wallMs)} ms\n` +
        `${ran.stdout}\n${ran.stderr}\n${this.log(15)}`,
    );
  }

  /** Runs any program on it. */
  start(command: readonly string[], options: RunOptions = {}): ChildProcess {
    return spawn('nsenter', [...this.#enter(), `--wd=${options.cwd ?? this.dir}`, ...command], {
      env: { ...this.#environment(), ...options.env },
      stdio: ['pipe', 'pipe', 'pipe'],
    });
  }

  /** Runs the daemon of another product, which must leave this host's control groups and kernel settings alone. */
  startConfined(command: readonly string[], options: RunOptions = {}): ChildProcess {
    return this.start(
      [join(import.meta.dirname, 'confine.sh'), `${this.#group}-other`, ...command],
      options,
    );
  }

  /** Runs a program with only its network. Signals reach the program, and the caller has to end it. */
  startInNetwork(command: readonly string[], options: SpawnOptions): ChildProcess {
    return spawn('nsenter', [...this.#enter().slice(0, 2), ...command], options);
  }

  /** The output of a shell command on it. Errors: if it fails. */
  shell(command: string): string {
    return execFileSync('nsenter', [...this.#enter(), 'sh', '-c', command], {
      encoding: 'utf8',
      env: this.#environment(),
      stdio: ['ignore', 'pipe', 'pipe'],
    });
  }

  /** Its processes, by their IDs on this host, without its init process and those in containers. */
  processes(): number[] {
    if (this.#space === null) return [];
    const { pid: init } = this.#space;
    const own = pidNamespaceOf(init);
    return allPids().filter((pid) => pid !== init && pidNamespaceOf(pid) === own);
  }

  /** The path under which this host sees one of its files, until it is switched off. */
  pathOnHost(path: string): string {
    return `/proc/${this.#space?.pid}/root${path}`;
  }

  /** Sends a signal to its daemon: SIGKILL, or SIGSTOP and SIGCONT to suspend it. */
  signalDaemon(signal: NodeJS.Signals): void {
    // Until its last thread has ended, a killed daemon accepts connections that it never answers.
    const wait =
      'for _ in $(seq 500); do ls /proc/$pid/task/*/fd/0 >/dev/null 2>&1 || break; sleep 0.01; done';
    const kill = `pid=$(cat ${join(this.dir, 'run', 'daemon.pid')}) && kill -${signal.slice(3)} "$pid"`;
    this.shell(signal === 'SIGKILL' ? `${kill} && ${wait}` : kill);
  }

  /** Sets its clock ahead of this host's, or back. Time intervals stay right, as on a real machine. */
  setClock(aheadSeconds: number): void {
    // Its programs read the file all the time, and must never find it empty.
    writeFileSync(`${this.#clockFile}.new`, `${aheadSeconds < 0 ? '' : '+'}${aheadSeconds}\n`);
    renameSync(`${this.#clockFile}.new`, this.#clockFile);
  }

  /** The control group of its containers. */
  get #group(): string {
    return `flotilla-${instanceOf(join(this.dir, 'root'))}`;
  }

  get #clockFile(): string {
    return join(this.dir, 'clock');
  }

  /** The last lines of its daemon's log. */
  log(lines: number): string {
    if (this.#space === null) return '';
    return this.shell(`tail -n ${lines} ${join(this.dir, 'root', 'daemon.log')} || true`).trimEnd();
  }

  #enter(): readonly string[] {
    if (this.#space === null) throw new Error(`${this.name} is off`);
    return [`--target=${this.#space.pid}`, '--net', '--uts', '--ipc', '--pid', '--mount'];
  }

  /** Each boot has a new ID, although the kernel is the same. */
  #environment(): Record<string, string> {
    return { ...this.#env, FLOTILLA_BOOT_ID: `${this.name}-boot-${this.#boots}` };
  }

  #shellScript(): string {
    const variables = Object.entries(this.#environment()).map(([name, value]) => `'${name}=${value}'`);
    const shell = `env -i ${variables.join(' ')} "\${@:-bash}"`;
    return `#!/bin/bash
# A shell on ${this.name}, or the command that is given.
[ $# -gt 0 ] || set -- bash --norc
exec nsenter ${this.#enter().join(' ')} --wd=${this.dir} ${shell}
`;
  }
}

/** null if the process has exited. */
function pidNamespaceOf(pid: number): string | null {
  try {
    return readlinkSync(`/proc/${pid}/ns/pid`);
  } catch {
    return null;
  }
}

/** For libfaketime: it reads the file for each question about the time. */
function clockVariables(library: string, file: string): Readonly<Record<string, string>> {
  return {
    LD_PRELOAD: library,
    FAKETIME_TIMESTAMP_FILE: file,
    FAKETIME_NO_CACHE: '1',
    FAKETIME_DONT_FAKE_MONOTONIC: '1',
  };
}

function thawGroups(name: string): void {
  const layout = cgroupLayout();
  for (const id of listCgroups(layout, `/${name}`)) setFrozen(layout, `/${name}/${id}`, false);
}

/** Control groups remain after their processes have ended. */
function removeCgroups(name: string): void {
  const root = '/sys/fs/cgroup';
  const trees = [root, ...readdirSync(root).map((hierarchy) => join(root, hierarchy))];
  for (const tree of trees) removeGroup(join(tree, name));
}

function removeGroup(dir: string): void {
  if (!existsSync(dir)) return;
  for (const entry of readdirSync(dir, { withFileTypes: true }))
    if (entry.isDirectory()) removeGroup(join(dir, entry.name));
  rmdirSync(dir);
}
