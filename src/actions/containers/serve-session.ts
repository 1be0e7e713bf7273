import type { Duplex } from 'node:stream';
import { AppError, isAppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import { object, parseStrict, integerFrom } from '../../base/shape.ts';
import type { ExecSession } from '../../engine/engine.ts';
import { writeChunk } from '../../os/backpressure.ts';
import { encodeJson, encodeWindow, frameReader, frameTypes, writeFrame } from '../../wire/frames.ts';
import { limitedJson } from '../../base/json-limits.ts';

/**
 * Connects a client with a command in a container until the command exits. The last frame has its exit code,
 * or the error.
 */
export async function serveSession(
  session: ExecSession,
  socket: Duplex,
  head: Uint8Array,
): Promise<void> {
  const decoder = new TextDecoder();
  session.onOutput((stream, chunk) => writeFrame(socket, frameTypes[stream], chunk));
  const takeInput = inputReceiver(session, socket);
  const read = frameReader(({ type, payload }) => {
    if (type === frameTypes.stdin) takeInput(payload);
    else if (type === frameTypes.endInput) session.endInput();
    else if (type === frameTypes.signal) session.kill(decoder.decode(payload));
    else if (type === frameTypes.resize) resize(session, decoder.decode(payload));
  });
  read(head);
  socket.on('data', (chunk: Uint8Array) => void (read(chunk) || socket.destroy()));
  socket.resume();
  try {
    const exitCode = await session.exitCode;
    const failure = session.failure();
    endSession(socket, failure === null ? { exitCode } : { exitCode, error: failure });
  } catch (error) {
    endSession(socket, {
      error: error instanceof AppError ? error : { code: 'BASE_INTERNAL', message: String(error) },
    });
  }
}

/**
 * Tells the client how much input the command has accepted. A client that sends more than allowed is
 * disconnected.
 */
function inputReceiver(session: ExecSession, socket: Duplex): (payload: Uint8Array) => void {
  let waitingBytes = 0;
  let unreportedBytes = 0;
  const taken = (bytes: number): void => {
    waitingBytes -= bytes;
    unreportedBytes += bytes;
    if (unreportedBytes < limits.inputWindowBytes / 4) return;
    void writeChunk(socket, encodeWindow(unreportedBytes));
    unreportedBytes = 0;
  };
  return (payload) => {
    if (waitingBytes + unreportedBytes >= limits.inputWindowBytes) {
      socket.destroy();
      return;
    }
    waitingBytes += payload.length;
    const drained = session.write(payload);
    if (drained === undefined) taken(payload.length);
    else void drained.then(() => taken(payload.length));
  };
}
const terminalSize = object({ columns: integerFrom(0, 65_535), rows: integerFrom(0, 65_535) });

function resize(session: ExecSession, text: string): void {
  try {
    const size = parseStrict(terminalSize, JSON.parse(limitedJson(text, 'the size')), 'size');
    if (size.kind === 'parsed') session.resize(size.value.columns, size.value.rows);
  } catch (error) {
    // Ignore a window size that can't be parsed.
    if (!(error instanceof SyntaxError || isAppError(error, 'BASE_LIMIT'))) throw error;
  }
}

export function endSession(socket: Duplex, end: unknown): void {
  if (!socket.writableEnded) socket.end(encodeJson(frameTypes.exit, end));
}
