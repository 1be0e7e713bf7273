import {
  type ClientHttp2Stream,
  connect,
  constants,
  type Http2Session,
  type Http2Stream,
  type IncomingHttpHeaders,
  performServerHandshake,
  type ServerHttp2Stream,
} from 'node:http2';
import { unescape } from 'node:querystring';
import { type Duplex, PassThrough, type Readable } from 'node:stream';
import { type Method, type RpcStatus, rpcStatus } from './method.ts';
import type { Codec, Given } from './protobuf.ts';
import { writeChunk } from '../os/backpressure.ts';

// gRPC on a connection that exists. Source: gRPC over HTTP/2: each message follows a flag for compression (1 byte) and
// its length (4 bytes); the status is in the trailers.

export const rpcCodes = {
  canceled: 1,
  unknown: 2,
  invalid: 3,
  notFound: 5,
  tooLarge: 8,
  unimplemented: 12,
} as const;

/** A call that has ended with another status than OK. */
export class RpcError extends Error {
  readonly status: RpcStatus;

  constructor(code: number, message: string, details: RpcStatus['details'] = []) {
    super(message);
    this.status = { code, message, details };
  }
}

export type Call = { readonly headers: IncomingHttpHeaders; readonly signal: AbortSignal };

export type Handler = {
  readonly path: string;
  readonly run: (stream: Http2Stream, call: Call) => AsyncIterable<Uint8Array>;
};

/** For a method with one request, and one response or several. */
export function handler<In, Out>(
  { path, request, response }: Method<In, Out>,
  run: (request: In, call: Call) => Promise<Given<Out>> | AsyncIterable<Given<Out>>,
): Handler {
  return {
    path,
    run: async function* (stream, call) {
      const result = run(await single(messagesOf(stream, request)), call);
      if (result instanceof Promise) yield framed(response.encode(await result));
      else for await (const one of result) yield framed(response.encode(one));
    },
  };
}

/** For a method with a stream in both directions. */
export function streamHandler<In, Out>(
  { path, request, response }: Method<In, Out>,
  run: (requests: AsyncIterable<In>, call: Call) => AsyncIterable<Given<Out>>,
): Handler {
  return {
    path,
    run: async function* (stream, call) {
      for await (const one of run(messagesOf(stream, request), call)) yield framed(response.encode(one));
    },
  };
}

/** As in BuildKit. */
const messageBytesMax = 16 * 1024 * 1024;
const prefixBytes = 5;
const windowBytes = 4 * 1024 * 1024;
/** Clients reject larger headers. */
const messageCharsMax = 4000;

/** Serves calls until the connection ends. `explain` converts all errors of handlers. */
export function serveGrpc(
  socket: Duplex,
  handlers: readonly Handler[],
  explain: (error: unknown) => RpcError,
): Promise<void> {
  const session = performServerHandshake(socket, {
    settings: { maxConcurrentStreams: 1000 },
    maxSendHeaderBlockLength: messageBytesMax,
  });
  session.on('stream', (stream, headers) => {
    const found = handlers.find((one) => one.path === headers[':path']);
    void answer(stream, { headers, found, explain });
  });
  return ended(session, socket);
}

type Answering = {
  readonly headers: IncomingHttpHeaders;
  readonly found: Handler | undefined;
  readonly explain: (error: unknown) => RpcError;
};

async function answer(stream: ServerHttp2Stream, { headers, found, explain }: Answering): Promise<void> {
  const closed = new AbortController();
  stream.on('close', () => closed.abort()).on('error', () => closed.abort());
  let trailers: Record<string, string> = { 'grpc-status': '0' };
  stream.once('wantTrailers', () => stream.destroyed || stream.sendTrailers(trailers));
  try {
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
    if (found === undefined)
      throw new RpcError(rpcCodes.unimplemented, `${headers[':path']} is not supported`);
    for await (const frame of found.run(stream, { headers, signal: closed.signal }))
      await writeChunk(stream, frame);
  } catch (error) {
    if (stream.destroyed || closed.signal.aborted) return;
    const { status } = explain(error);
    const message = status.message.slice(0, messageCharsMax).toWellFormed();
    trailers = {
      'grpc-status': String(status.code),
      'grpc-message': encodeURIComponent(message),
      'grpc-status-details-bin': Buffer.from(rpcStatus.encode({ ...status, message })).toString(
        'base64',
      ),
    };
  }
  stream.resume().end();
}

/** A call in progress. Leaving `responses` early cancels it. Errors: RpcError. */
export type OpenCall<In, Out> = {
  readonly send: (request: Given<In>) => Promise<void> | undefined;
  readonly end: () => void;
  readonly responses: AsyncGenerator<Out, void, undefined>;
};

/** A name may be repeated. */
export type Metadata = readonly (readonly [string, string])[];

export type GrpcClient = {
  readonly open: <In, Out>(
    method: Method<In, Out>,
    metadata: Metadata,
    signal: AbortSignal,
  ) => OpenCall<In, Out>;
  readonly call: <In, Out>(
    method: Method<In, Out>,
    request: Given<In>,
    signal: AbortSignal,
  ) => Promise<Out>;
  readonly closed: Promise<void>;
};

/** `origin` is what proxies see as the scheme and the host. */
export function connectGrpc(socket: Duplex, origin: string = 'http://localhost'): GrpcClient {
  const session = connect(origin, {
    createConnection: () => socket,
    settings: { initialWindowSize: windowBytes, enablePush: false },
    maxSendHeaderBlockLength: messageBytesMax,
    maxSessionMemory: 64,
  });
  session.once('connect', () => session.destroyed || session.setLocalWindowSize(4 * windowBytes));
  const open: GrpcClient['open'] = ({ path, request, response }, metadata, signal) => {
    if (session.destroyed || session.closed)
      throw new RpcError(rpcCodes.canceled, 'the client has disconnected');
    const fixed = [
      ':method',
      'POST',
      ':path',
      path,
      'content-type',
      'application/grpc',
      'te',
      'trailers',
    ];
    // NOTE: as a list, because the values of a repeated name would otherwise be joined.
    const stream = session.request([...fixed, ...metadata.flat()], { signal });
    return {
      send: (value) => writeChunk(stream, framed(request.encode(value))),
      end: () => void stream.end(),
      responses: responsesOf(stream, response),
    };
  };
  return {
    open,
    call: async (method, request, signal) => {
      const call = open(method, [], signal);
      await call.send(request);
      call.end();
      return await single(call.responses);
    },
    closed: ended(session, socket),
  };
}

function responsesOf<T>(stream: ClientHttp2Stream, codec: Codec<T>): AsyncGenerator<T, void, undefined> {
  let last: IncomingHttpHeaders = {};
  const keep = (headers: IncomingHttpHeaders): void => void (last = headers);
  // NOTE: read directly, the stream fails if the other side ends the call first. The status tells what happened.
  const body: PassThrough = stream.once('close', () => body.end()).pipe(new PassThrough());
  stream
    .on('response', keep)
    .on('trailers', keep)
    .on('error', () => undefined);
  return (async function* () {
    try {
      yield* messagesOf(body, codec);
    } finally {
      stream.close(constants.NGHTTP2_CANCEL);
      stream.destroy();
    }
    const code = Number(last['grpc-status'] ?? rpcCodes.canceled);
    const text = String(last['grpc-message'] ?? 'the client has disconnected');
    if (code !== 0) throw new RpcError(code, unescape(text));
  })();
}

function ended(session: Http2Session, socket: Duplex): Promise<void> {
  // NOTE: the connections of an HTTP server stay half open.
  socket.once('end', () => session.destroy());
  return new Promise((resolve) => {
    // An error closes the session, and with it all calls.
    session.on('error', () => undefined).once('close', resolve);
  });
}

function framed(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(prefixBytes);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

async function* messagesOf<T>(stream: Readable, codec: Codec<T>): AsyncGenerator<T, void, undefined> {
  let parts: Buffer[] = [];
  let [sizeBytes, wantedBytes] = [0, prefixBytes];
  for await (const chunk of stream.iterator({ destroyOnReturn: false })) {
    parts.push(chunk);
    sizeBytes += chunk.length;
    if (sizeBytes < wantedBytes) continue;
    let rest = Buffer.concat(parts);
    for (;;) {
      wantedBytes = prefixBytes + (rest.length < prefixBytes ? 0 : rest.readUInt32BE(1));
      if (wantedBytes > messageBytesMax)
        throw new RpcError(rpcCodes.tooLarge, `a message has more than ${messageBytesMax} bytes`);
      if (rest.length < wantedBytes) break;
      if (rest[0] !== 0)
        throw new RpcError(rpcCodes.unimplemented, 'compressed messages are not supported');
      yield decoded(codec, rest.subarray(prefixBytes, wantedBytes));
      rest = rest.subarray(wantedBytes);
    }
    [parts, sizeBytes] = [[rest], rest.length];
  }
}

function decoded<T>(codec: Codec<T>, bytes: Uint8Array): T {
  try {
    return codec.decode(bytes);
  } catch (error) {
    throw new RpcError(rpcCodes.invalid, `a message is malformed: ${String(error)}`);
  }
}

/** Errors: RpcError, also if there is not exactly one message. */
export async function single<T>(messages: AsyncIterable<T>): Promise<T> {
  const all: T[] = [];
  for await (const one of messages) if (all.push(one) > 1) break;
  const [first] = all;
  if (first === undefined || all.length > 1)
    throw new RpcError(rpcCodes.invalid, 'expected exactly one message');
  return first;
}
