import { readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { constants } from 'node:os';
import type { Clock } from '../base/clock.ts';
import { waitAtMost } from '../base/wait-until.ts';
import { forceExit, longerPauseMs } from './isolation/force-exit.ts';
import { type ProcessId, type ProcessStat, readStat, signalProcess } from './process-handle.ts';

/** The processes of a command in a container. */
export type Tree = {
  /** The first process. */
  readonly pid: number;
  /** Once the first process has ended, its ID may be given to an unrelated one. */
  readonly hasFirstEnded: boolean;
  /** The pipes for the command's output, as `pipesOf` names them. */
  readonly pipes: readonly string[];
  /** The container's PID 1, and all its processes. */
  readonly initPid: number;
  readonly candidates: () => readonly number[];
};

type Member = ProcessId & ProcessStat;

export const killedExitCode = 137;
/** PostgreSQL takes any higher code of a child, and any signal, for a crash. */
const childExitCode = 1;
const searchMs = 200;

/**
 * Ends all processes of a command. Each collects its children before it exits, so none passes to the container's PID 1.
 * Out: false if a process had to be killed instead.
 */
export async function endTree(clock: Clock, tree: Tree): Promise<boolean> {
  const findMembers = memberFinder(tree);
  const exits = new Map<number, Promise<boolean>>();
  for (let pauseMs = searchMs; ; pauseMs = longerPauseMs(pauseMs)) {
    const members = await stopAll(clock, findMembers);
    if (members.length === 0) return (await Promise.all(exits.values())).every(Boolean);
    // NOTE: children first, because the kernel continues stopped processes whose parent is killed.
    for (const one of members.toReversed().filter(({ pid }) => !exits.has(pid)))
      exits.set(one.pid, forceExit(clock, one, one.pid === tree.pid ? killedExitCode : childExitCode));
    // A process that was in the middle of a fork has one more child, which the next round finds.
    await Promise.all([
      waitAtMost(clock, pauseMs, Promise.all(exits.values())),
      clock.sleep(pauseMs / 10),
    ]);
  }
}

/** No process may take the end of another for the end of its input, or go on to its next step. */
async function stopAll(clock: Clock, findMembers: () => Member[]): Promise<Member[]> {
  const signalled = new Set<number>();
  for (let pauseMs = 1; ; pauseMs = longerPauseMs(pauseMs)) {
    const members = findMembers();
    const running = members.filter(({ pid, state }) => !signalled.has(pid) || 'RS'.includes(state));
    if (running.length === 0) return members;
    for (const one of running) {
      signalProcess(one, constants.signals.SIGSTOP);
      signalled.add(one.pid);
    }
    await clock.sleep(pauseMs);
  }
}

/**
 * Out: finds the command's processes, oldest first. One whose parent has ended is recognized by its output, or by its
 * session: the runtime starts a new one for each command.
 */
function memberFinder({ pid: first, hasFirstEnded, pipes, initPid, candidates }: Tree): () => Member[] {
  let known = new Set(hasFirstEnded ? [] : [first]);
  const initSession = readStat(initPid)?.session;
  // Under a runtime that starts no session, all commands would share that of the daemon.
  const ownSession = readStat(process.pid)?.session;
  const isMember = ({ pid, parent, session }: Member): boolean =>
    [pid, parent, session].some((id) => id !== ownSession && known.has(id));
  return () => {
    const all = candidates().flatMap((pid) => {
      const stat = readStat(pid);
      return stat === null || stat.state === 'Z' || stat.session === initSession
        ? []
        : [{ pid, ...stat }];
    });
    for (const { pid } of all)
      if (pipesOf(pid, [1, 2]).some((one) => pipes.includes(one))) known.add(pid);
    for (let count = 0; count < known.size;) {
      count = known.size;
      for (const one of all) if (isMember(one)) known.add(one.pid).add(one.session);
    }
    const members = all.filter(isMember);
    // The IDs of processes that have ended are given to others.
    known = new Set(members.flatMap(({ pid, session }) => [pid, session]));
    return members.sort((a, b) => a.startTicks - b.startTicks || a.pid - b.pid);
  };
}

/** The pipes among these descriptors of a process, or among all, with names like `pipe:[123]`. */
export function pipesOf(pid: number, fds?: readonly number[]): string[] {
  const dir = `/proc/${pid}/fd`;
  return (fds ?? unlessEnded(() => readdirSync(dir)) ?? [])
    .map((fd) => unlessEnded(() => readlinkSync(`${dir}/${fd}`)) ?? '')
    .filter((name) => name.startsWith('pipe:'));
}

/** How much a process has read and written, with files, pipes and sockets; null if that is unknown. */
export function transferredBytes(pid: number): number | null {
  const text = unlessEnded(() => readFileSync(`/proc/${pid}/io`, 'utf8')) ?? '';
  const found = /^rchar: (\d+)\nwchar: (\d+)/.exec(text);
  return found === null ? null : Number(found[1]) + Number(found[2]);
}

function unlessEnded<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}
