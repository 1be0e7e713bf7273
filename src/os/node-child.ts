import { fork } from 'node:child_process';
import process from 'node:process';
import { isRecord, type JsonRecord, numberIn } from '../base/record.ts';
import { Replies } from '../base/replies.ts';
import { type WorkerName, workerUrl } from './worker-files.ts';
import { nameProcess } from './process-name.ts';

/**
 * A child process that runs one of our modules and communicates in JSON. It exits when this process does, for
 * any reason.
 */
export type NodeChild = {
  readonly send: (message: object) => void;
  readonly onMessage: (listener: (message: unknown) => void) => void;
  /** Called once, when it has exited or could not be started. */
  readonly onEnd: (listener: (why: string) => void) => void;
  readonly kill: () => void;
  readonly pause: () => void;
  readonly resume: () => void;
  /** Whether it keeps this process alive. */
  readonly hold: (isHeld: boolean) => void;
};

/** What `onEnd` reports for a child that has exceeded `heapBytesMax`. */
export const outOfHeap = 'out of memory';

type WorkerOptions = {
  readonly heapBytesMax?: number;
  readonly canCollectGarbage?: boolean;
};

/** Its stderr goes to ours; it does not inherit our environment and descriptors. */
export function startWorker(
  name: WorkerName,
  { heapBytesMax, canCollectGarbage = false }: WorkerOptions = {},
): NodeChild {
  const isLimited = heapBytesMax !== undefined;
  const child = fork(workerUrl(name), [], {
    execPath: process.execPath,
    execArgv: [
      ...(isLimited ? [`--max-old-space-size=${Math.floor(heapBytesMax / 2 ** 20)}`] : []),
      ...(canCollectGarbage ? ['--expose-gc'] : []),
    ],
    env: {},
    cwd: '/',
    stdio: ['ignore', 'ignore', isLimited ? 'pipe' : 'inherit', 'ipc'],
    serialization: 'json',
  });
  let ended: string | null = null;
  const listeners: ((why: string) => void)[] = [];
  const end = (why: string): void => {
    if (ended !== null) return;
    ended = why;
    for (const listener of listeners) listener(why);
  };
  child.on('error', (error) => end(error.message));
  // Node.js aborts when its heap is full, and only says why on stderr.
  let isOutOfHeap = false;
  child.stderr?.on('data', (chunk: Buffer) => {
    isOutOfHeap ||= chunk.includes('out of memory');
    process.stderr.write(chunk);
  });
  child.on('exit', (code, signal) => {
    if (signal === 'SIGABRT' && isLimited)
      child.on('close', () => end(isOutOfHeap ? outOfHeap : signal));
    else end(signal ?? `exit code ${code}`);
  });
  return {
    // NOTE: a message to a child that has just exited is lost; `onEnd` reports the exit.
    send: (message) => void child.send(message, () => undefined),
    onMessage: (listener) => {
      child.removeAllListeners('message');
      child.on('message', listener);
    },
    onEnd: (listener) => {
      if (ended === null) listeners.push(listener);
      else listener(ended);
    },
    kill: () => void child.kill('SIGKILL'),
    pause: () => void child.kill('SIGSTOP'),
    resume: () => void child.kill('SIGCONT'),
    hold: (isHeld) => {
      if (isHeld) {
        child.ref();
        child.channel?.ref();
      } else {
        child.unref();
        child.channel?.unref();
      }
    },
  };
}

/**
 * Returns a function that sends a request with an `id`, and resolves with the reply that has the same `id`. Once the
 * child has ended, requests fail with the error that `died` returns.
 */
export function requestsTo(
  child: NodeChild,
  died: (why: string) => Error,
): (request: object) => Promise<JsonRecord> {
  const replies = new Replies<PromiseWithResolvers<JsonRecord>>();
  let ended: string | null = null;
  child.onMessage((reply) => {
    if (isRecord(reply)) replies.take(numberIn(reply, 'id'))?.resolve(reply);
  });
  child.onEnd((why) => {
    ended = why;
    for (const one of replies.takeAll()) one.reject(died(why));
  });
  return async (request) => {
    if (ended !== null) throw died(ended);
    const reply = Promise.withResolvers<JsonRecord>();
    child.send({ ...request, id: replies.expect(reply) });
    return await reply.promise;
  };
}

/** The child's side: receives messages from the parent, and exits with it. */
export function serveParent(
  name: WorkerName,
  listener: (message: unknown) => void,
): (message: object) => void {
  nameProcess(`flotilla-${name}`);
  process.on('message', listener);
  process.on('disconnect', () => process.exit(0));
  // NOTE: a message to a parent that has just exited is lost, and 'disconnect' follows.
  return (message) => void process.send?.(message, undefined, {}, () => undefined);
}
