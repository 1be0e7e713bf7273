import { type Duplex, duplexPair, Readable } from 'node:stream';
import { execInContainer } from '../api/containers.ts';
import type { Operation } from '../api/operation.ts';
import { downProject, projectLogs, restartProject, startProject, stopProject } from '../api/projects.ts';
import { storeStatus } from '../api/store.ts';
import { limits } from '../base/limits.ts';
import { isRecord, type JsonRecord, parseJson } from '../base/record.ts';
import { decodeWindow, frameReader, frameTypes } from '../wire/frames.ts';
import type { Route } from '../wire/http-server.ts';

type Handle = Route['handle'];
type Adapter = (handle: Handle) => Handle;

/** Translates the requests of the first release (2aa70211), so that no declaration or action has to know them. */
export function withFirstRelease(routes: readonly Route[]): readonly Route[] {
  return routes.flatMap((route) => {
    const is = ({ method, path }: Operation): boolean => route.method === method && route.path === path;
    if (is(storeStatus)) return [route, { ...route, path: route.path.replace('/status', '') }];
    const adapt = adapters.find(([operation]) => is(operation))?.[1];
    return adapt === undefined ? route : { ...route, handle: adapt(route.handle) };
  });
}

const adapters: readonly (readonly [Operation, Adapter])[] = [
  // Its command sends the keys of all three operations to each, and its daemon ignored the others.
  [stopProject, without(['noDeps', 'wait', 'timeoutMs'])],
  [startProject, without(['noDeps', 'graceMs'])],
  [restartProject, without(['wait', 'timeoutMs'])],
  [downProject, without(['disabledServices'], withDisabledAsKnown)],
  [execInContainer, withOptionsInQuery],
  [projectLogs, withNoticesAsLines],
];

/**
 * The largest body that is adapted. The first release sends smaller ones, and no body of this size can exceed a limit
 * on JSON values.
 */
const adaptedBytesMax = limits.clusterRequestValuesMax;

/** Removes keys from the body. A large body, and one without any of them, is passed on byte for byte. */
function without(keys: readonly string[], prepare = (body: JsonRecord): JsonRecord => body): Adapter {
  const adapt = (content: Buffer): Buffer => {
    const body = parseJson(content.toString());
    if (!isRecord(body) || !keys.some((key) => key in body)) return content;
    const kept = Object.entries(prepare(body)).filter(([key]) => !keys.includes(key));
    return Buffer.from(JSON.stringify(Object.fromEntries(kept)));
  };
  return (handle) => (request) => handle({ ...request, body: adaptedIfSmall(request.body, adapt) });
}

async function* adaptedIfSmall(
  chunks: AsyncIterable<Uint8Array>,
  adapt: (content: Buffer) => Buffer,
): AsyncGenerator<Uint8Array, void, undefined> {
  const held: Uint8Array[] = [];
  let sizeBytes = 0;
  for await (const chunk of chunks) {
    held.push(chunk);
    sizeBytes += chunk.length;
    if (sizeBytes > adaptedBytesMax) yield* held.splice(0);
  }
  if (held.length > 0) yield adapt(Buffer.concat(held));
}

const chunksOf = (text: string): AsyncIterable<Uint8Array> => Readable.from([Buffer.from(text)]);

/** Its `knownServices` lacks the services of inactive profiles, which would make them orphans. */
function withDisabledAsKnown(body: JsonRecord): JsonRecord {
  const known = body['knownServices'];
  return Array.isArray(known)
    ? { ...body, knownServices: known.concat(body['disabledServices'] ?? []) }
    : body;
}

function withOptionsInQuery(handle: Handle): Handle {
  return async (request) => {
    const options = request.query.get('options');
    if (options === null) return handle(request);
    const query = new URLSearchParams(request.query);
    query.delete('options');
    const reply = await handle({ ...request, query, body: chunksOf(options) });
    if (reply.kind !== 'connection') return reply;
    return {
      ...reply,
      serve: (socket, head) => reply.serve(withinWindow(socket, head), new Uint8Array(0)),
    };
  };
}

/** Its command ignores window frames, and would be disconnected: stops reading before the window is full. */
function withinWindow(socket: Duplex, head: Uint8Array): Duplex {
  const [inner, outer] = duplexPair();
  let unreadBytes = 0;
  const count = (bytes: number): void => {
    unreadBytes += bytes;
    if (unreadBytes < limits.inputWindowBytes / 2) socket.resume();
    else socket.pause();
  };
  const readInput = frameReader(({ type, payload }) =>
    count(type === frameTypes.stdin ? payload.length : 0),
  );
  const readOutput = frameReader(({ type, payload }) =>
    count(type === frameTypes.window ? -decodeWindow(payload) : 0),
  );
  const forward = (chunk: Uint8Array): void => {
    if (readInput(chunk)) outer.write(chunk);
    else socket.destroy();
  };
  outer.on('data', readOutput).pipe(socket);
  inner.on('close', () => inner.writableEnded || socket.destroy());
  socket
    .on('data', forward)
    .on('end', () => outer.end())
    .on('close', () => inner.destroy())
    .resume();
  forward(head);
  return inner;
}

/** While attached, its command prints every unknown event as a line. Later commands send `attach=true`. */
function withNoticesAsLines(handle: Handle): Handle {
  return async (request) => {
    const reply = await handle(request);
    if (reply.kind !== 'lines' || request.query.get('attach') !== '1') return reply;
    const values = async function* (): AsyncGenerator<unknown, void, undefined> {
      for await (const event of reply.values)
        yield isRecord(event) && (event['kind'] === 'recreated' || event['kind'] === 'unreachable')
          ? { container: event['node'], time: '', text: event['kind'], ...event }
          : event;
    };
    return { ...reply, values: values() };
  };
}
