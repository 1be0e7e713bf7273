import { readFileSync } from 'node:fs';
import process from 'node:process';
import { assert } from '../base/assert.ts';
import { checked, errnoOf, libcFunction } from './libc.ts';

const sysPidfdOpen = 434;
const sysPidfdSendSignal = 424;
const sysPidfdGetfd = 438;
const esrch = 3;
const ebadf = 9;
let syscall4: ReturnType<typeof libcFunction> | undefined;
let closeCall: ReturnType<typeof libcFunction> | undefined;

/**
 * A process ID and the start time of the process (clock ticks since boot), which together are unique, because
 * process IDs are reused.
 */
export type ProcessId = { readonly pid: number; readonly startTicks: number };

/** null if the process does not exist or is a zombie. */
export function processId(pid: number): ProcessId | null {
  const facts = readStat(pid);
  return facts === null || facts.state === 'Z' || facts.state === 'X'
    ? null
    : { pid, startTicks: facts.startTicks };
}

export function ownProcessId(): ProcessId {
  const own = processId(process.pid);
  assert(own !== null, 'this process exists');
  return own;
}

export function isAlive(process: ProcessId): boolean {
  return processId(process.pid)?.startTicks === process.startTicks;
}

/**
 * Whether all its threads have ended, and so closed its descriptors. NOTE: after a SIGKILL, the main thread may
 * be a zombie while others still hold them.
 */
export function hasEnded(process: ProcessId): boolean {
  const facts = readStat(process.pid);
  return (
    facts === null ||
    facts.startTicks !== process.startTicks ||
    (['Z', 'X'].includes(facts.state) && facts.threads <= 1)
  );
}

/** Sends a signal to exactly this process; returns false if it no longer exists. */
export function signalProcess(process: ProcessId, signal: number): boolean {
  return (
    withProcess(process, (call, pidfd) => ({
      syscall: 'pidfd_send_signal',
      result: call(sysPidfdSendSignal, pidfd, signal, null, 0),
    })) !== null
  );
}

/**
 * Copies a descriptor of another process into this one: both then refer to the same file or socket. Returns null
 * if the process or the descriptor no longer exists.
 */
export function copyDescriptor(process: ProcessId, fd: number): number | null {
  return withProcess(process, (call, pidfd) => ({
    syscall: 'pidfd_getfd',
    result: call(sysPidfdGetfd, pidfd, fd, null, 0),
  }));
}

/** The result of a system call on a process; null if the process no longer exists. */
function withProcess(
  process: ProcessId,
  run: (
    call: ReturnType<typeof libcFunction>,
    pidfd: number,
  ) => { readonly syscall: string; readonly result: number },
): number | null {
  syscall4 ??= libcFunction('long syscall(long number, long a, long b, void *c, long d)');
  closeCall ??= libcFunction('int close(int fd)');
  const pidfd = syscall4(sysPidfdOpen, process.pid, 0, null, 0);
  if (errnoOf(pidfd) === esrch) return null;
  checked('pidfd_open', pidfd);
  try {
    // The pidfd refers to one process: if the start time still matches, the call can't reach another one.
    if (!isAlive(process)) return null;
    const { syscall, result } = run(syscall4, pidfd);
    return [esrch, ebadf].includes(errnoOf(result)) ? null : checked(syscall, result);
  } finally {
    closeCall(pidfd);
  }
}

export function commandLineOf(pid: number): string[] | null {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').split('\0').slice(0, -1);
  } catch {
    return null;
  }
}

export type ProcessStat = {
  readonly parent: number;
  readonly session: number;
  readonly state: string;
  readonly threads: number;
  readonly startTicks: number;
};

export function readStat(pid: number): ProcessStat | null {
  let text: string;
  try {
    text = readFileSync(`/proc/${pid}/stat`, 'utf8');
  } catch {
    return null;
  }
  // NOTE: the second field is the program's name in parentheses, which may contain anything, even parentheses
  // and spaces.
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return {
    state: fields[0] ?? 'X',
    parent: Number(fields[1]),
    session: Number(fields[3]),
    threads: Number(fields[17]),
    startTicks: Number(fields[19]),
  };
}
