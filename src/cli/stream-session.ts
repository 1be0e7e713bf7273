import type { Duplex } from 'node:stream';
import { AppError } from '../base/app-error.ts';
import { errorFromEnvelope } from '../base/error-envelope.ts';
import { limits } from '../base/limits.ts';
import { pipeChunks } from '../os/backpressure.ts';
import { rawTerminal } from '../os/raw-terminal.ts';
import type { SwitchedConnection } from '../wire/http-client.ts';
import { decodeWindow, encodeFrame, frameReader, frameTypes } from '../wire/frames.ts';
import { type CliContext, ExitWith } from './context.ts';
import type { DetachKeys } from './detach-keys.ts';

export type StreamSession = {
  readonly context: CliContext;
  readonly connection: SwitchedConnection;
  readonly isTty: boolean;
  /** Sends the caller's input. */
  readonly isInteractive: boolean;
  /** Prints only these streams; absent: both. */
  readonly outputs?: ReadonlySet<'stdout' | 'stderr'>;
  /** For a container that keeps running after detaching, at a terminal. */
  readonly detachKeys?: DetachKeys;
  /** Gets the typed keys. In a raw terminal, Ctrl-C arrives as a key, and not as a signal. */
  readonly onKeys?: (keys: Uint8Array) => void;
  /** Detaching waits for the container's start, because leaving before the start cancels a run. */
  readonly started?: Promise<void>;
  /** Messages before the output. */
  readonly onEvent?: (event: unknown) => void;
};

/**
 * Connects the caller's terminal or pipes to a program in a container. Returns its exit code, or 0 after
 * detaching.
 */
export async function runStreams(session: StreamSession): Promise<ExitWith> {
  const { context, connection, outputs } = session;
  const { socket, head } = connection;
  const isRaw = session.isTty && context.stdin.isTTY === true;
  const detached = Promise.withResolvers<ExitWith>();
  const input = connectInput(session, isRaw, () =>
    detached.resolve(Promise.resolve(session.started).then(() => new ExitWith(0))),
  );
  try {
    const ended = new Promise<ExitWith>((resolve, reject) => {
      let drained: Promise<void> | void;
      const read = frameReader(({ type, payload }) => {
        if (type === frameTypes.stdout) {
          if (outputs?.has('stdout') !== false) drained = context.out.write(payload) ?? drained;
        } else if (type === frameTypes.stderr) {
          if (outputs?.has('stderr') !== false) drained = context.err.write(payload) ?? drained;
        } else if (type === frameTypes.window) input.taken(decodeWindow(payload));
        else if (type === frameTypes.event) session.onEvent?.(jsonOf(payload));
        else if (type === frameTypes.exit) endOf(jsonOf(payload), { resolve, reject });
      });
      read(head);
      pipeChunks(socket, (chunk) => {
        drained = undefined;
        if (!read(chunk)) socket.destroy();
        return drained ?? undefined;
      });
      socket.on('error', reject);
      socket.on('close', () => reject(lost()));
      socket.resume();
    });
    const end = await Promise.race([ended, detached.promise]);
    ended.catch(() => undefined);
    socket.end();
    return end;
  } finally {
    input.release();
  }
}

function jsonOf(payload: Uint8Array): unknown {
  return JSON.parse(Buffer.from(payload).toString('utf8'));
}

function endOf(
  end: unknown,
  { resolve, reject }: Pick<PromiseWithResolvers<ExitWith>, 'resolve' | 'reject'>,
): void {
  if (typeof end === 'object' && end !== null && 'exitCode' in end && typeof end.exitCode === 'number')
    resolve(new ExitWith(end.exitCode, 'error' in end ? errorFromEnvelope(end) : undefined));
  else reject(errorFromEnvelope(end));
}

function lost(): AppError {
  return new AppError({
    code: 'WIRE_LOST',
    message: 'the connection to the daemon was lost before the command exited',
  });
}

type Input = { readonly taken: (bytes: number) => void; readonly release: () => void };

/** Sends the input, and pauses while the command has not read enough of it. */
function connectInput(session: StreamSession, isRaw: boolean, detach: () => void): Input {
  const { context, isInteractive, detachKeys } = session;
  const { socket } = session.connection;
  const stopResizing = isRaw ? followSize(context, socket) : () => undefined;
  if (!isInteractive) return { taken: () => undefined, release: stopResizing };
  const { stdin } = context;
  const restore = isRaw ? rawTerminal(0) : () => undefined;
  let unreadBytes = 0;
  const onData = (chunk: Buffer): void => {
    if (isRaw) session.onKeys?.(chunk);
    const passed = isRaw && detachKeys !== undefined ? detachKeys.pass(chunk) : chunk;
    if (passed === null) return detach();
    if (passed.length === 0) return;
    socket.write(encodeFrame(frameTypes.stdin, passed));
    unreadBytes += passed.length;
    if (unreadBytes >= limits.inputWindowBytes) stdin.pause();
  };
  const onEnd = (): void => void socket.write(encodeFrame(frameTypes.endInput, new Uint8Array(0)));
  stdin.on('data', onData);
  stdin.on('end', onEnd);
  return {
    taken: (bytes) => {
      unreadBytes -= bytes;
      if (unreadBytes < limits.inputWindowBytes) stdin.resume();
    },
    release: () => {
      stdin.off('data', onData);
      stdin.off('end', onEnd);
      stopResizing();
      restore();
      stdin.pause();
      stdin.unref?.();
    },
  };
}

/** Keeps the size of the command's terminal equal to that of the user's. */
function followSize(context: CliContext, socket: Duplex): () => void {
  const resize = (): void => {
    const size = JSON.stringify({ columns: context.out.columns(), rows: context.out.rows() });
    socket.write(encodeFrame(frameTypes.resize, Buffer.from(size)));
  };
  resize();
  process.on('SIGWINCH', resize);
  return () => process.off('SIGWINCH', resize);
}
