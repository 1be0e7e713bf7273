import { AppError } from '../base/app-error.ts';
import { errorFromEnvelope } from '../base/error-envelope.ts';
import { limits } from '../base/limits.ts';
import type { Connection } from './local-socket.ts';

/**
 * Reads the response of an HTTP/1.1 server. It only supports what our server sends: a length, or chunks.
 * Node's HTTP client supports everything, but takes 8 ms to load.
 */
export type ParsedResponse = {
  readonly status: number;
  /** For the user, although the call succeeded. */
  readonly warning: string | null;
  /**
   * The body as it arrives. Errors: `lost()` if the connection ends before the body does; the error for which
   * the daemon ended it.
   */
  readonly body: () => AsyncGenerator<Buffer, void, undefined>;
  /** What followed the headers, for an upgraded connection. Nothing may be read from the socket before. */
  readonly takeRest: () => Buffer;
};

/** Its value is percent-encoded. */
export const warningHeader = 'flotilla-warning';
/** In a request, it asks for heartbeats (call-beats.ts); in a response, it promises them. */
export const beatsHeader = 'flotilla-beats';
const headBytesMax = 64 * 1024;
const headEnd = Buffer.from('\r\n\r\n');
const lineEnd = Buffer.from('\r\n');

/** Reads the status and the headers. Errors: `lost()`, WIRE_BAD_RESPONSE. */
export async function readResponse(socket: Connection, lost: () => Error): Promise<ParsedResponse> {
  const input = new Input(socket, lost);
  await input.skipBeats();
  const head = await input.until(headEnd, headBytesMax);
  const [first = '', ...lines] = head.toString('latin1').split('\r\n');
  const status = Number(/^HTTP\/1\.[01] (\d{3})(?: |$)/.exec(first)?.[1] ?? Number.NaN);
  if (Number.isNaN(status)) throw malformed(first.slice(0, 80));
  const headers = new Map(
    lines.map((line) => {
      const cut = line.indexOf(':');
      return [line.slice(0, cut).toLowerCase(), line.slice(cut + 1).trim()] as const;
    }),
  );
  const warning = headers.get(warningHeader);
  return {
    status,
    warning: warning === undefined ? null : decodeURIComponent(warning),
    body: () => bodyOf(input, headers),
    takeRest: () => input.takeRest(),
  };
}

async function* bodyOf(
  input: Input,
  headers: ReadonlyMap<string, string>,
): AsyncGenerator<Buffer, void, undefined> {
  if (headers.get('transfer-encoding') === 'chunked') {
    for (;;) {
      const text = (await input.until(lineEnd, headBytesMax)).toString('latin1');
      // A heartbeat.
      if (text === '') continue;
      const cutBy = /;error="([^"]*)"$/.exec(text)?.[1];
      if (cutBy !== undefined) throw errorFromEnvelope(JSON.parse(decodeURIComponent(cutBy)));
      const size = Number.parseInt(text, 16);
      if (!/^[0-9a-f]+/i.test(text) || size > limits.requestBytesMax)
        throw malformed(`a chunk of ${text.slice(0, 40)}`);
      if (size === 0) return;
      yield* input.portions(size);
      await input.exactly(lineEnd.length);
    }
  }
  yield* input.portions(Number(headers.get('content-length') ?? 0));
}

function malformed(what: string): AppError {
  return new AppError({
    code: 'WIRE_BAD_JSON',
    message: `the daemon's response is not valid HTTP: ${what}`,
  });
}

/** The bytes of a socket, in the portions that a parser needs. */
class Input {
  readonly #socket: Connection;
  readonly #lost: () => Error;
  #waiting: Buffer = Buffer.alloc(0);
  #isEnded = false;
  #error: Error | null = null;
  #wake: () => void = () => undefined;
  readonly #onData = (chunk: Buffer): void => {
    this.#waiting = this.#waiting.length === 0 ? chunk : Buffer.concat([this.#waiting, chunk]);
    // Backpressure for a slow reader.
    if (this.#waiting.length > pausedFromBytes) this.#socket.pause();
    this.#wake();
  };
  readonly #onEnd = (): void => {
    this.#isEnded = true;
    this.#wake();
  };
  readonly #onError = (error: Error): void => {
    this.#error = error;
    this.#wake();
  };

  constructor(socket: Connection, lost: () => Error) {
    this.#socket = socket;
    this.#lost = lost;
    socket.on('data', this.#onData);
    socket.on('end', this.#onEnd);
    socket.on('close', this.#onEnd);
    socket.on('error', this.#onError);
  }

  async until(mark: Buffer, sizeMax: number): Promise<Buffer> {
    for (let from = 0; ;) {
      const at = this.#waiting.indexOf(mark, from);
      if (at >= 0) {
        const found = this.#take(at);
        this.#take(mark.length);
        return found;
      }
      from = Math.max(0, this.#waiting.length - mark.length + 1);
      if (this.#waiting.length > sizeMax) throw malformed(`more than ${sizeMax} bytes without an end`);
      await this.#more();
    }
  }

  async skipBeats(): Promise<void> {
    for (;;) {
      while (this.#waiting.length < lineEnd.length) await this.#more();
      if (!this.#waiting.subarray(0, lineEnd.length).equals(lineEnd)) return;
      this.#take(lineEnd.length);
    }
  }

  async exactly(size: number): Promise<Buffer> {
    while (this.#waiting.length < size) await this.#more();
    return this.#take(size);
  }

  /** As they arrive: collecting a long chunk first would take quadratic time. */
  async *portions(size: number): AsyncGenerator<Buffer, void, undefined> {
    for (let left = size; left > 0;) {
      if (this.#waiting.length === 0) await this.#more();
      const portion = this.#take(Math.min(left, this.#waiting.length));
      left -= portion.length;
      yield portion;
    }
  }

  takeRest(): Buffer {
    this.#socket.off('data', this.#onData);
    this.#socket.off('end', this.#onEnd);
    this.#socket.off('close', this.#onEnd);
    this.#socket.off('error', this.#onError);
    this.#socket.pause();
    return this.#take(this.#waiting.length);
  }

  #take(size: number): Buffer {
    const taken = this.#waiting.subarray(0, size);
    this.#waiting = this.#waiting.subarray(size);
    return taken;
  }

  async #more(): Promise<void> {
    if (this.#error !== null) throw this.#error;
    if (this.#isEnded) throw this.#lost();
    const before = this.#waiting.length;
    const came = new Promise<void>((resolve) => {
      this.#wake = resolve;
    });
    this.#socket.resume();
    await came;
    if (this.#error !== null) throw this.#error;
    if (this.#waiting.length === before && this.#isEnded) throw this.#lost();
  }
}

const pausedFromBytes = 256 * 1024;
