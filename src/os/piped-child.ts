import { closeSync, openSync } from 'node:fs';
import { Socket } from 'node:net';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { checked, libcFunction } from './libc.ts';
import { pipesOf } from './process-tree.ts';
import { type Child, startChild } from './spawn.ts';

const closeOnExec = 0o2000000;
/** The most that a pipe holds, with Linux's default for `fs.pipe-max-size`. */
const pipeBytesMax = 1024 * 1024;

/**
 * Starts a child process with real pipes. NOTE: Node's own are sockets, and opening `/dev/stdout` or
 * `/dev/stderr` fails on a socket (ENXIO).
 * `ended` resolves once the output is read. `graceMs` limits the wait for other processes that still hold the pipes.
 */
export function startPipedChild(
  argv: readonly string[],
  { hasInput, graceMs }: { readonly hasInput: boolean; readonly graceMs?: number | undefined },
): Child & { readonly pipes: readonly string[] } {
  const input = hasInput ? openPipe() : null;
  const [out, err] = [openPipe(), openPipe()];
  const child = startChild(argv, { stdio: [input?.readFd ?? 'ignore', out.writeFd, err.writeFd] });
  for (const fd of [input?.readFd, out.writeFd, err.writeFd]) if (fd !== undefined) closeSync(fd);
  const stdin =
    input === null ? null : new Socket({ fd: input.writeFd, readable: false, writable: true });
  const stdout = new Socket({ fd: out.readFd, readable: true, writable: false });
  const stderr = new Socket({ fd: err.readFd, readable: true, writable: false });
  const areRead = Promise.all([stdout, stderr].map(closed));
  const ended = child.ended
    // An input that is complete is passed on whole, because the child's children may still read it.
    .finally(() => (stdin?.writableEnded === true ? undefined : stdin?.destroy()))
    .then(async (end) => {
      await (graceMs === undefined ? areRead : readOrIdle([stdout, stderr], areRead, graceMs));
      return end;
    });
  // NOTE: the caller may wait for the end later, or never.
  ended.catch(() => undefined);
  return {
    ...child,
    stdin,
    stdout,
    stderr,
    ended,
    pipes: pipesOf(process.pid, [out.readFd, err.readFd]),
  };
}

/** Starts a child process that reads one file, and writes its messages to another. It needs nothing of this process. */
export function startChildOnFiles(
  argv: readonly string[],
  files: { readonly input: string; readonly errors: string },
): Child {
  const opened: number[] = [];
  try {
    opened.push(openSync(files.input, 'r'));
    opened.push(openSync(files.errors, 'a'));
    return startChild(argv, {
      stdio: [opened[0] ?? 'ignore', 'ignore', opened[1] ?? 'ignore'],
      detached: true,
    });
  } finally {
    for (const fd of opened) closeSync(fd);
  }
}

/**
 * Waits until the streams have ended, or have gone for `ms` without a pause. So a slow reader loses no output of the
 * child. A pause only counts while some of that can be left, because other processes may write for ever.
 */
async function readOrIdle(
  streams: readonly Socket[],
  areRead: Promise<unknown>,
  ms: number,
): Promise<void> {
  const read = new AbortController();
  void areRead.then(() => read.abort());
  const ends = new Map(streams.map((one) => [one, one.bytesRead + pipeBytesMax]));
  const isBehind = (one: Socket): boolean => one.bytesRead - one.readableLength < (ends.get(one) ?? 0);
  let wasPaused: boolean;
  for (const stream of streams) stream.on('pause', () => (wasPaused ||= isBehind(stream)));
  do {
    wasPaused = streams.some((one) => one.isPaused() && isBehind(one));
    await setTimeout(ms, undefined, { signal: read.signal }).catch(() => undefined);
    // After a stall, timers run before the pipes are looked at.
    await setImmediate();
  } while (wasPaused && !read.signal.aborted);
}

function closed(stream: Socket): Promise<void> {
  return new Promise((resolve) => {
    stream.on('error', () => undefined);
    stream.once('close', () => resolve());
  });
}

let pipe2: ReturnType<typeof libcFunction> | undefined;

function openPipe(): { readonly readFd: number; readonly writeFd: number } {
  pipe2 ??= libcFunction('int pipe2(uint8_t *fds, int flags)');
  const fds = Buffer.alloc(8);
  checked('pipe2', pipe2(fds, closeOnExec));
  return { readFd: fds.readInt32LE(0), writeFd: fds.readInt32LE(4) };
}
