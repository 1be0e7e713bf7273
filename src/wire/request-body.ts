import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { setTimeout } from 'node:timers/promises';
import { AppError } from '../base/app-error.ts';
import { limits } from '../base/limits.ts';

const largeBytes = 256 * 1024;

/** Parses the whole body as JSON; undefined if it is empty. Errors: WIRE_BODY_TOO_LARGE, WIRE_BAD_JSON. */
export async function readJsonBody(body: AsyncIterable<Uint8Array>): Promise<unknown> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of atMost(body, limits.requestBytesMax)) chunks.push(chunk);
  const content = Buffer.concat(chunks);
  if (content.length === 0) return undefined;
  let value: unknown;
  try {
    value = JSON.parse(content.toString('utf8'));
  } catch (cause) {
    throw new AppError({ code: 'WIRE_BAD_JSON', message: 'the request is not JSON', cause });
  }
  // Checking a large message takes as long again, so timers get a turn in between.
  if (content.length > largeBytes) await setTimeout(1);
  return value;
}

/** Errors: WIRE_BODY_TOO_LARGE. */
export async function* atMost(
  chunks: AsyncIterable<Uint8Array>,
  bytesMax: number,
): AsyncGenerator<Uint8Array, void, undefined> {
  let sizeBytes = 0;
  for await (const chunk of chunks) {
    sizeBytes += chunk.length;
    if (sizeBytes > bytesMax) throw tooLarge(bytesMax);
    yield chunk;
  }
}

type BeforeSwitch = { readonly body: Uint8Array; readonly rest: Uint8Array };

/**
 * Reads the body of an upgrade request, which Node leaves to us. `rest`: what followed it. The socket is
 * paused afterwards.
 */
export async function readBeforeSwitch(
  request: IncomingMessage,
  socket: Duplex,
  { head, bytesMax }: { readonly head: Uint8Array; readonly bytesMax: number },
): Promise<BeforeSwitch> {
  const size = Number(request.headers['content-length'] ?? 0);
  if (request.headers['transfer-encoding'] !== undefined || !Number.isSafeInteger(size)) {
    throw new AppError({
      code: 'WIRE_BAD_JSON',
      message: 'the body of a request that upgrades the connection needs a content-length',
    });
  }
  if (size > bytesMax) throw tooLarge(bytesMax);
  const chunks = [head];
  let missing = size - head.length;
  await new Promise<void>((resolve, reject) => {
    const take = (chunk: Uint8Array): void => {
      chunks.push(chunk);
      missing -= chunk.length;
      if (missing <= 0) resolve();
    };
    if (missing <= 0) return resolve();
    socket.on('data', take);
    socket.once('close', () =>
      reject(
        new AppError({
          code: 'WIRE_LOST',
          message: 'the client disconnected before its request was complete',
        }),
      ),
    );
  }).finally(() => {
    socket.pause();
    socket.removeAllListeners('data');
  });
  const all = Buffer.concat(chunks);
  return { body: all.subarray(0, size), rest: all.subarray(size) };
}

function tooLarge(bytesMax: number): AppError {
  return new AppError({
    code: 'WIRE_BODY_TOO_LARGE',
    message: `the request is larger than ${bytesMax} bytes`,
  });
}
