import { spawn } from 'node:child_process';
import type { ChildProcess } from 'node:child_process';
import type { Readable, Writable } from 'node:stream';

/**
 * How a child process ended: its exit code, or the signal that killed it. `code` is then 128 + the number of
 * the signal.
 */
export type ChildEnd = { readonly code: number; readonly signal: string | null };

export type RunResult = ChildEnd & {
  readonly stdout: string;
  readonly stderr: string;
  readonly isCut: boolean;
};

/** More output than this is dropped, and `isCut` is set, so that a child can't fill the memory. */
const outputBytesMax = 1024 * 1024;

/** The default environment of child processes. */
export const plainEnvironment: Readonly<Record<string, string>> = {
  PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
  LC_ALL: 'C',
};

type RunOptions = {
  readonly input?: Uint8Array | string;
  readonly inputFd?: number;
  readonly outputBytesMax?: number;
  readonly environment?: Readonly<Record<string, string>>;
  readonly cwd?: string;
  readonly signal?: AbortSignal;
};

/**
 * Runs a program to its end and returns its output. There is no shell, and the program only inherits standard
 * input, output and error. Its input is a descriptor (`inputFd`) or a string (`input`).
 * Errors: a system error with `code` (`ENOENT`) if it can't be started, or the signal's reason.
 */
export async function run(argv: readonly string[], options: RunOptions = {}): Promise<RunResult> {
  const child = startChild(argv, {
    ...options,
    stdio: [options.inputFd ?? (options.input === undefined ? 'ignore' : 'pipe'), 'pipe', 'pipe'],
  });
  const out = collect(child.stdout, options.outputBytesMax);
  const err = collect(child.stderr);
  // NOTE: it is no error if a child exits before it has read its input.
  child.stdin?.on('error', () => undefined);
  if (options.input !== undefined) child.stdin?.end(options.input);
  const end = await child.ended;
  return { ...end, stdout: out.text(), stderr: err.text(), isCut: out.isCut() || err.isCut() };
}

export type Child = {
  readonly pid: number;
  readonly stdin: Writable | null;
  readonly stdout: Readable | null;
  readonly stderr: Readable | null;
  readonly kill: (signal: string) => void;
  /** Resolves when it has exited and its output has been read; rejects if it could not be started. */
  readonly ended: Promise<ChildEnd>;
};

export type ChildStdio = 'ignore' | 'pipe' | number;

type ChildOptions = {
  readonly stdio: readonly ChildStdio[];
  readonly environment?: Readonly<Record<string, string>>;
  readonly cwd?: string;
  readonly signal?: AbortSignal;
  readonly detached?: boolean;
};

/** Starts a child process. Aborting the signal kills it. */
export function startChild(argv: readonly string[], options: ChildOptions): Child {
  const [file, ...args] = argv;
  if (file === undefined) throw new Error('nothing to run');
  const child = spawn(file, args, {
    stdio: [...options.stdio],
    env: { ...(options.environment ?? plainEnvironment) },
    cwd: options.cwd ?? '/',
    detached: options.detached ?? false,
    shell: false,
    windowsHide: true,
    ...(options.signal === undefined ? {} : { signal: options.signal, killSignal: 'SIGKILL' as const }),
  });
  const ended = endOf(child, options.signal);
  return {
    pid: child.pid ?? -1,
    stdin: child.stdin,
    stdout: child.stdout,
    stderr: child.stderr,
    kill: (signal) => {
      if (isSignal(signal)) child.kill(signal);
    },
    ended,
  };
}

/** Starts a program in a process group of its own. Aborting the signal kills the whole group. */
export function startGroup(
  argv: readonly string[],
  { stdio, signal }: { readonly stdio: readonly ChildStdio[]; readonly signal: AbortSignal | undefined },
): Child {
  const child = startChild(argv, { stdio, detached: true });
  const kill = (): void => killGroup(child.pid);
  signal?.addEventListener('abort', kill);
  if (signal?.aborted === true) kill();
  return { ...child, ended: child.ended.finally(() => signal?.removeEventListener('abort', kill)) };
}

function killGroup(pid: number): void {
  try {
    if (pid > 1) process.kill(-pid, 'SIGKILL');
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'ESRCH')) throw error;
  }
}

function endOf(child: ChildProcess, signal: AbortSignal | undefined): Promise<ChildEnd> {
  const ended = new Promise<ChildEnd>((resolve, reject) => {
    child.once('error', (error) => reject(signal?.aborted === true ? signal.reason : error));
    child.once('close', (code, by) =>
      resolve({ code: code ?? 128 + signalNumber(by ?? 'SIGKILL'), signal: by }),
    );
  });
  // NOTE: the caller may wait for the end later, or never.
  ended.catch(() => undefined);
  return ended;
}

function collect(
  stream: Readable | null,
  bytesMax: number = outputBytesMax,
): {
  readonly text: () => string;
  readonly isCut: () => boolean;
} {
  const chunks: Buffer[] = [];
  let size = 0;
  let isCut = false;
  stream?.on('data', (chunk: Buffer) => {
    if (size + chunk.length > bytesMax) isCut = true;
    else chunks.push(chunk);
    size += chunk.length;
  });
  stream?.on('error', () => undefined);
  return { text: () => Buffer.concat(chunks).toString('utf8'), isCut: () => isCut };
}

const signalNumbers: Readonly<Record<string, number>> = {
  HUP: 1,
  INT: 2,
  QUIT: 3,
  ILL: 4,
  TRAP: 5,
  ABRT: 6,
  BUS: 7,
  FPE: 8,
  KILL: 9,
  USR1: 10,
  SEGV: 11,
  USR2: 12,
  PIPE: 13,
  ALRM: 14,
  TERM: 15,
  STKFLT: 16,
  CHLD: 17,
  CONT: 18,
  STOP: 19,
  TSTP: 20,
  TTIN: 21,
  TTOU: 22,
  URG: 23,
  XCPU: 24,
  XFSZ: 25,
  VTALRM: 26,
  PROF: 27,
  WINCH: 28,
  IO: 29,
  PWR: 30,
  SYS: 31,
};

/** The number of `SIGTERM`, `TERM`, `15`, `RTMIN+3`; -1 if it is not a signal on Linux. */
export function signalNumber(name: string): number {
  const text = name.toUpperCase().replace(/^SIG/, '');
  if (/^\d{1,2}$/.test(text)) return Number(text) >= 1 && Number(text) <= 64 ? Number(text) : -1;
  const real = /^RT(MIN|MAX)(?:([+-])(\d{1,2}))?$/.exec(text);
  if (real !== null) {
    const number = (real[1] === 'MIN' ? 34 : 64) + (real[2] === '-' ? -1 : 1) * Number(real[3] ?? 0);
    return number >= 34 && number <= 64 ? number : -1;
  }
  return Object.hasOwn(signalNumbers, text) ? (signalNumbers[text] ?? -1) : -1;
}

function isSignal(name: string): name is NodeJS.Signals {
  return signalNumber(name) > 0;
}
