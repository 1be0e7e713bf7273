import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import { setTimeout } from 'node:timers/promises';
import { AppError } from '../base/app-error.ts';
import { limits } from '../base/limits.ts';
import { createJsonCounter, type JsonCounts, jsonExcess } from '../base/json-limits.ts';

const largeBytes = 256 * 1024;

/** Returns the refusal of a body of which so much has arrived; null while it fits. */
export type BodyLimit = (arrived: JsonCounts & { readonly sizeBytes: number }) => AppError | null;

/**
 * Parses the whole body of a request as JSON; undefined if it is empty. It counts the values while they arrive.
 * Errors: WIRE_BODY_TOO_LARGE, WIRE_BAD_JSON.
 */
export function readJsonBody(body: AsyncIterable<Uint8Array>, lowerLimit?: BodyLimit): Promise<unknown> {
  return readTrustedJson(withinLimits(body, lowerLimit));
}

async function* withinLimits(
  chunks: AsyncIterable<Uint8Array>,
  lowerLimit?: BodyLimit,
): AsyncGenerator<Uint8Array, void, undefined> {
  const count = createJsonCounter();
  let sizeBytes = 0;
  let refusal: AppError | null = null;
  for await (const chunk of chunks) {
    sizeBytes += chunk.length;
    if (sizeBytes > limits.requestBytesMax) throw refusal ?? tooLarge(limits.requestBytesMax);
    // NOTE: the rest is read, so that a client that is still sending gets the error.
    if (refusal !== null) continue;
    const counts = count(chunk);
    refusal = lowerLimit?.({ ...counts, sizeBytes }) ?? refusalOf(counts);
    if (refusal === null) yield chunk;
  }
  if (refusal !== null) throw refusal;
}

function refusalOf(counts: JsonCounts): AppError | null {
  const excess = jsonExcess(counts);
  if (excess === null) return null;
  return new AppError({
    code: 'WIRE_BODY_TOO_LARGE',
    message: `the request ${excess}`,
    hint: 'split the application, or send less at a time',
  });
}

/** Like `readJsonBody`, with any number of values: for the response of another node. */
export async function readTrustedJson(body: AsyncIterable<Uint8Array>): Promise<unknown> {
  const content = await readText(body);
  if (content.length === 0) return undefined;
  let value: unknown;
  try {
    value = JSON.parse(content);
  } catch (cause) {
    throw new AppError({
      code: 'WIRE_BAD_JSON',
      message: 'the request is not JSON',
      fact: { kind: 'bad-json' },
      cause,
    });
  }
  // Checking a large message takes as long again, so timers get a turn in between.
  if (content.length > largeBytes) await setTimeout(1);
  return value;
}

/** Decodes a whole body. The bytes of a large one are freed at once, so they don't add to the memory for parsing. */
async function readText(body: AsyncIterable<Uint8Array>): Promise<string> {
  const chunks: Uint8Array[] = [];
  let large: ArrayBuffer | undefined;
  let sizeBytes = 0;
  try {
    for await (const chunk of atMost(body, limits.requestBytesMax)) {
      chunks.push(chunk);
      sizeBytes += chunk.length;
      if (sizeBytes <= largeBytes) continue;
      large ??= new ArrayBuffer(0, { maxByteLength: limits.requestBytesMax });
      for (const one of chunks.splice(0)) append(large, one);
    }
    return (large === undefined ? Buffer.concat(chunks) : Buffer.from(large)).toString('utf8');
  } finally {
    large?.resize(0);
  }
}

function append(target: ArrayBuffer, chunk: Uint8Array): void {
  const end = target.byteLength;
  target.resize(end + chunk.length);
  new Uint8Array(target).set(chunk, end);
}

async function readWhole(body: AsyncIterable<Uint8Array>, bytesMax: number): Promise<Buffer> {
  const chunks: Uint8Array[] = [];
  for await (const chunk of atMost(body, bytesMax)) chunks.push(chunk);
  return Buffer.concat(chunks);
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

/**
 * Reads the body of an upgrade request. The socket is paused afterwards.
 * Errors: WIRE_BODY_TOO_LARGE, WIRE_LOST.
 */
export async function readBeforeSwitch(
  request: IncomingMessage,
  socket: Duplex,
  bytesMax: number,
): Promise<Uint8Array> {
  if (Number(request.headers['content-length'] ?? 0) > bytesMax) throw tooLarge(bytesMax);
  socket.pause();
  const reading = readWhole(request.iterator({ destroyOnReturn: false }), bytesMax);
  return await new Promise<Uint8Array>((resolve, reject) => {
    const lost = (): void => reject(disconnected());
    socket.once('close', lost);
    void reading.then(resolve, reject).finally(() => socket.off('close', lost));
  });
}

function disconnected(): AppError {
  return new AppError({
    code: 'WIRE_LOST',
    message: 'the client disconnected before its request was complete',
  });
}

function tooLarge(bytesMax: number): AppError {
  return new AppError({
    code: 'WIRE_BODY_TOO_LARGE',
    message: `the request is larger than ${bytesMax} bytes`,
  });
}
