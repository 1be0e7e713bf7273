import { AppError } from '../base/app-error.ts';
import { type Fields, parseTolerant, type Shape } from '../base/shape.ts';
import { errorFromEnvelope, isErrorEnvelope } from '../base/error-envelope.ts';
import { parseWireJson, readJsonLines } from './json-lines.ts';
import {
  type Body,
  type Bytes,
  type Connection,
  type Events,
  type InputOf,
  type Message,
  type Operation,
  targetOf,
} from './operation.ts';

/**
 * Sends one request: wire/http-client.ts on a machine, `fetch` in a browser. `Socket` is the type of an
 * upgraded connection.
 * Errors: WIRE_NO_DAEMON if nothing was sent; WIRE_LOST if the response is incomplete.
 */
export type Transport<Socket> = (request: Request) => Promise<Response<Socket>>;

export type Request = {
  readonly method: string;
  /** Path and query. */
  readonly target: string;
  readonly body: {
    readonly mediaType: string;
    readonly content: Uint8Array | AsyncIterable<Uint8Array>;
  } | null;
  /** The protocol to upgrade the connection to. */
  readonly protocol: string | null;
  /** The response is a stream of bytes. */
  readonly isDownload?: boolean;
  readonly signal: AbortSignal | undefined;
};

/** Read the body to its end, or leave the loop early: both release the connection. */
export type Response<Socket> = {
  readonly status: number;
  readonly body: AsyncGenerator<Uint8Array, void, undefined>;
  /** The connection, if the status is 101. */
  readonly switched: () => Socket;
};

/**
 * Calls operations. Responses are validated, so they have the declared type. Errors: those of the
 * operation, WIRE_*.
 */
export type Client<Socket> = {
  /** The daemon's machine, if it is not that of the caller: paths mean something else there. */
  readonly remoteHost?: string;
  /** No daemon runs, and the first call would start one. */
  readonly isStopped?: boolean;
  readonly call: <P extends Fields, B extends Body, T>(
    operation: Operation<P, B, Message<T>>,
    input: InputOf<P, B>,
    signal?: AbortSignal,
  ) => Promise<T>;
  /** Yields each event; throws the error that the stream ends with. */
  readonly events: <P extends Fields, B extends Body, T>(
    operation: Operation<P, B, Events<T>>,
    input: InputOf<P, B>,
    signal?: AbortSignal,
  ) => AsyncGenerator<T, void, undefined>;
  readonly bytes: <P extends Fields, B extends Body>(
    operation: Operation<P, B, Bytes>,
    input: InputOf<P, B>,
    signal?: AbortSignal,
  ) => AsyncGenerator<Uint8Array, void, undefined>;
  readonly connect: <P extends Fields, B extends Body>(
    operation: Operation<P, B, Connection>,
    input: InputOf<P, B>,
    signal?: AbortSignal,
  ) => Promise<Socket>;
};

export function createClient<Socket>(transport: Transport<Socket>): Client<Socket> {
  const request = async (
    operation: Operation,
    input: object,
    signal: AbortSignal | undefined,
  ): Promise<Response<Socket>> => {
    const response = await transport(requestOf(operation, input, signal));
    if (response.status >= 400) throw errorFromEnvelope(await readMessage(response));
    return response;
  };
  return {
    call: async (operation, input, signal) =>
      parse(
        operation,
        operation.response.shape,
        await readMessage(await request(operation, input, signal)),
      ),
    events: async function* (operation, input, signal) {
      yield* readEvents(operation, await request(operation, input, signal));
    },
    bytes: async function* (operation, input, signal) {
      yield* (await request(operation, input, signal)).body;
    },
    connect: async (operation, input, signal) => {
      const response = await transport(requestOf(operation, input, signal));
      if (response.status !== 101) throw errorFromEnvelope(await readMessage(response));
      return response.switched();
    },
  };
}

export function requestOf(
  operation: Operation,
  input: object,
  signal: AbortSignal | undefined,
): Request {
  const fields: Readonly<Record<string, unknown>> = Object.fromEntries(Object.entries(input));
  const protocol = operation.response.kind === 'connection' ? operation.response.protocol : null;
  return {
    method: operation.method,
    target: targetOf(operation, fields),
    body: bodyOf(operation.body, fields['body']),
    protocol,
    ...(operation.response.kind === 'bytes' ? { isDownload: true } : {}),
    signal,
  };
}

function bodyOf(body: Body, content: unknown): Request['body'] {
  const encoder = new TextEncoder();
  switch (body.kind) {
    case 'nothing':
      return null;
    case 'message':
      return { mediaType: 'application/json', content: encoder.encode(JSON.stringify(content)) };
    case 'events':
      return { mediaType: 'application/x-ndjson', content: jsonLines(content, encoder) };
    case 'bytes':
      return { mediaType: body.mediaType, content: streamOf(content) };
  }
}

async function* jsonLines(
  values: unknown,
  encoder: InstanceType<typeof TextEncoder>,
): AsyncGenerator<Uint8Array, void, undefined> {
  for await (const value of streamOf(values)) yield encoder.encode(`${JSON.stringify(value)}\n`);
}

/** NOTE: InputOf requires a stream if the body is one. */
function streamOf<T>(content: unknown): AsyncIterable<T> {
  return content as AsyncIterable<T>;
}

/** Yields each event of a response; throws the error that it ends with. */
export async function* readEvents<T>(
  operation: Operation<Fields, Body, Events<T>>,
  { body }: Response<unknown>,
): AsyncGenerator<T, void, undefined> {
  for await (const value of readJsonLines(body)) {
    if (isErrorEnvelope(value)) throw errorFromEnvelope(value);
    yield parse(operation, operation.response.shape, value);
  }
}

async function readMessage({ body }: Response<unknown>): Promise<unknown> {
  const decoder = new TextDecoder();
  let text = '';
  for await (const chunk of body) text += decoder.decode(chunk, { stream: true });
  return parseWireJson(text);
}

function parse<T>({ method, path }: Operation, shape: Shape<T>, value: unknown): T {
  const parsed = parseTolerant(shape, value, 'response');
  if (parsed.kind === 'parsed') return parsed.value;
  const problems = parsed.problems.map((one) => `${one.path} ${one.message}`).join('; ');
  throw new AppError({
    code: 'WIRE_BAD_ANSWER',
    message: `the daemon's response to ${method} ${path} has an unexpected format: ${problems}`,
    hint:
      'the command and the daemon may have different versions: `flotilla version` shows both; ' +
      '`sudo systemctl restart flotilla` starts the installed one',
  });
}
