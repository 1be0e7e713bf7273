import type { IncomingMessage } from 'node:http';
import type { Caller, Peer } from '../actions/caller.ts';
import type { GivenInput } from '../actions/check-input.ts';
import type { Dispatch } from '../actions/dispatch.ts';
import type { Serve } from '../actions/node.ts';
import { readJsonLines } from '../api/json-lines.ts';
import {
  asUserParameter,
  type Body,
  onNodeParameter,
  type Operation,
  type ResponseBody,
} from '../api/operation.ts';
import { allOperations } from '../api/operations.ts';
import { AppError } from '../base/app-error.ts';
import { parseJson } from '../base/record.ts';
import { type Fields, parseTolerant, type Shape } from '../base/shape.ts';
import { type User, userShape } from '../model/access/user.ts';
import { identityOf } from '../trust/certificate.ts';
import type { ApiReply } from '../wire/http-reply.ts';
import type { ApiRequest, RemoteEnd, Route } from '../wire/http-server.ts';
import { readJsonBody, type BodyLimit } from '../wire/request-body.ts';
import { clusterLimit } from './limit-requests.ts';
import { limitedJson } from '../base/json-limits.ts';

export type VisitorOf = (request: IncomingMessage) => Pick<Caller, 'user' | 'address'>;

type Listener = {
  readonly via: Caller['via'];
  /** This node. */
  readonly nodeId: string;
  /** Whether the limits of a cluster with several managers apply to a message. */
  readonly isLimited?: () => boolean;
  /** What the listener knows about the sender of a request. */
  readonly visitorOf?: VisitorOf;
};

/** Flotilla's own API: a route for each operation, which turns its requests into calls of the dispatcher. */
export function nativeRoutes(
  dispatch: Dispatch,
  listener: Listener,
  operations: readonly Operation[] = allOperations,
): readonly Route[] {
  return operations.map((operation) => {
    const { method, path, response } = operation;
    const handle = async (request: ApiRequest): Promise<ApiReply> => {
      const warned: { warning?: string } = {};
      const caller = callerOf(request, listener, (text) => void (warned.warning = text));
      const result = await dispatch(operation, () => readInput(operation, request, listener), caller);
      return { ...replyOf(response, result), ...warned };
    };
    return {
      method,
      path,
      handle,
      ...(response.kind === 'connection' ? { protocol: response.protocol } : {}),
    };
  });
}

function callerOf(
  { remote, authorization: token = null, query, signal, message }: ApiRequest,
  { via, nodeId, visitorOf }: Listener,
  warn: Caller['warn'],
): Caller {
  const peer = remote === null ? null : peerOf(remote);
  const onNode = query.get(onNodeParameter);
  const user = via === 'socket' ? undefined : userIn(query.get(asUserParameter));
  const visitor = message && visitorOf?.(message);
  return {
    via,
    nodeId: peer?.identity?.nodeId ?? nodeId,
    peer,
    token,
    user,
    onNode,
    signal,
    warn,
    ...visitor,
  };
}

function userIn(json: string | null): User | undefined {
  if (json === null) return undefined;
  const parsed = parseTolerant(userShape, parseJson(json), asUserParameter);
  if (parsed.kind === 'parsed') return parsed.value;
  throw new AppError({ code: 'DAEMON_BAD_REQUEST', message: `${asUserParameter} is not a user` });
}

function peerOf({ address, certificate }: RemoteEnd): Peer {
  const { problem = null, untilMs = 0 } = certificate ?? {};
  return { address, identity: certificate && identityOf(certificate.subject), problem, untilMs };
}

async function readInput(
  { parameters, body }: Operation,
  request: ApiRequest,
  { isLimited, via }: Listener,
): Promise<GivenInput> {
  const lowerLimit = body.kind === 'message' && isLimited?.() === true ? clusterLimit : undefined;
  return {
    parameters: parameterValues(parameters, request, via),
    body: await readBody(body, request.body, lowerLimit),
  };
}

async function readBody(
  { kind }: Body,
  chunks: AsyncIterable<Uint8Array>,
  lowerLimit?: BodyLimit,
): Promise<unknown> {
  if (kind === 'message') return readJsonBody(chunks, lowerLimit);
  return kind === 'events'
    ? readJsonLines(chunks, (line) => limitedJson(line, 'a line of the request'))
    : chunks;
}

/** NOTE: the result of an action has the kind of its response. */
function replyOf(response: ResponseBody, result: unknown): ApiReply {
  switch (response.kind) {
    case 'message':
      return { kind: 'json', value: result };
    case 'events':
      return { kind: 'lines', values: result as AsyncIterable<unknown> };
    case 'bytes':
      return {
        kind: 'bytes',
        mediaType: response.mediaType,
        chunks: result as AsyncIterable<Uint8Array>,
      };
    case 'connection':
      return { kind: 'connection', serve: result as Serve };
  }
}

/**
 * Parameters in a URL are strings. Converts them to numbers, booleans and lists, as their shapes
 * require, if possible.
 */
function parameterValues(
  parameters: Fields,
  { params, query }: ApiRequest,
  via: Caller['via'],
): Readonly<Record<string, unknown>> {
  const names = new Set([...Object.keys(params), ...query.keys()]);
  names.delete(onNodeParameter);
  if (via !== 'socket') names.delete(asUserParameter);
  return Object.fromEntries(
    Array.from(names, (name) => {
      const texts = params[name] === undefined ? query.getAll(name) : [params[name]];
      const shape = Object.hasOwn(parameters, name) ? parameters[name] : undefined;
      if (shape?.form.kind === 'list') return [name, texts.map((one) => valueOf(one, typeOf(shape)))];
      return [name, valueOf(texts.length > 1 ? texts.join(',') : (texts[0] ?? ''), typeOf(shape))];
    }),
  );
}

function typeOf(shape: Shape<unknown> | undefined): unknown {
  if (shape?.form.kind === 'list') return typeOf(shape.form.items);
  return shape?.form.kind === 'leaf' ? shape.form.schema['type'] : undefined;
}

function valueOf(text: string, type: unknown): unknown {
  if (type === 'boolean')
    return text === '1' || text === 'true' ? true : text === '0' || text === 'false' ? false : text;
  if (type === 'number' || type === 'integer')
    return /^-?\d+(?:\.\d+)?$/.test(text) ? Number(text) : text;
  return text;
}
