import type { Duplex } from 'node:stream';
import { readEvents, requestOf } from '../api/client.ts';
import { asUserParameter, onNodeParameter, type Operation } from '../api/operation.ts';
import { AppError, isAppError } from '../base/app-error.ts';
import { errorFromEnvelope } from '../base/error-envelope.ts';
import { limits } from '../base/limits.ts';
import type { Secret } from '../base/secret.ts';
import { parseTolerant, problemsText } from '../base/shape.ts';
import { isLimited, type Principal } from '../model/access/user.ts';
import { type Backpressure, pipeChunks, writeChunk } from '../os/backpressure.ts';
import { encodeJson, frameReader, frameTypes, writeFrame } from '../wire/frames.ts';
import type { HttpTransport, SwitchedConnection } from '../wire/http-client.ts';
import { atMost, readTrustedJson } from '../wire/request-body.ts';
import { outdated } from './peer-version.ts';

/** Has a node run a call. Resolves when it has accepted it, with a result like that of an action. */
export type Send = (
  operation: Operation,
  input: object,
  call: {
    readonly signal: AbortSignal;
    readonly token: Secret | null;
    readonly user?: Principal | undefined;
    readonly warn: (warning: string) => void;
  },
) => Promise<unknown>;

type Receiver = {
  /** For users. */
  readonly name: string;
  /** The user's token is sent along, because this node's certificate does not permit the call. */
  readonly hasToken?: boolean;
  /** The receiver is the leader, and passes the call on to this node. */
  readonly onNode?: string;
};

/** Errors of a call: those of the operation and the transport; DAEMON_NODE_OUTDATED if the node is too old for it. */
export function sendOver(transport: HttpTransport, { name, hasToken = false, onNode }: Receiver): Send {
  return async (operation, input, { signal, token, user, warn }) => {
    const request = requestOf(operation, input, signal);
    const routed = targetVia(operation, request.target, onNode);
    // NOTE: an older node rejects the parameter, so it never runs such a call without its limits.
    const target =
      isLimited(user) && !hasToken
        ? withParameter(routed, asUserParameter, JSON.stringify(user))
        : routed;
    const response = await transport({ ...request, target, authorization: hasToken ? token : null });
    const body = operation.isBrief
      ? atMost(response.body, limits.untrustedRequestBytesMax)
      : response.body;
    if (response.status >= 400) throw errorFromEnvelope(await readTrustedJson(body));
    if (response.warning !== null) warn(response.warning);
    const declared = operation.response;
    switch (declared.kind) {
      case 'message': {
        const parsed = parseTolerant(declared.shape, await readTrustedJson(body), 'response');
        if (parsed.kind === 'refused') throw outdated(name, problemsText(parsed.problems));
        return parsed.value;
      }
      case 'events':
        return readEvents({ ...operation, response: declared }, { ...response, body });
      case 'bytes':
        return body;
      case 'connection':
        return async (socket: Duplex, head: Uint8Array) =>
          splice(socket, head, {
            ...response.switched(),
            name: onNode === undefined ? name : `${name}, or to the leader in between,`,
          });
    }
  };
}

/** NOTE: the leader finds the node of a container or an image in the input, and an older one rejects the parameter. */
function targetVia({ runsOn }: Operation, target: string, nodeId: string | undefined): string {
  if (nodeId === undefined || ['containerNode', 'namedNode', 'manager'].includes(runsOn)) return target;
  return withParameter(target, onNodeParameter, nodeId);
}

function withParameter(target: string, name: string, value: string): string {
  return `${target}${target.includes('?') ? '&' : '?'}${name}=${encodeURIComponent(value)}`;
}

/**
 * Copies frames in both directions until either end closes. If the other node is lost before the command has exited,
 * the client gets an error. In: `name`, that node, for users.
 */
function splice(
  near: Duplex,
  head: Uint8Array,
  { socket: far, head: farHead, name }: SwitchedConnection & { readonly name: string },
): void {
  let hasExited = false;
  let drained: Backpressure;
  // NOTE: whole frames, so that heartbeats and an error fit between them.
  const read = frameReader(({ type, payload }) => {
    hasExited ||= type === frameTypes.exit;
    if (type !== frameTypes.beat) drained = writeFrame(near, type, payload) ?? drained;
  });
  const pass = (chunk: Uint8Array): Backpressure => {
    drained = undefined;
    if (!read(chunk)) far.destroy();
    return drained;
  };
  const end = (cause?: unknown): void => {
    if (!near.writable) return;
    if (hasExited) near.end();
    else near.end(encodeJson(frameTypes.exit, { error: isAppError(cause) ? cause : lostSession(name) }));
  };
  far.on('error', end);
  far.on('end', () => end());
  far.on('close', () => end());
  const flush = (): void => {
    while (far.writableCorked > 0) far.uncork();
  };
  const abandon = (): void => {
    flush();
    far.destroy();
  };
  near.on('error', abandon);
  near.on('close', abandon);
  near.on('end', () => far.end());
  if (far.destroyed) end();
  void writeChunk(far, head);
  void pass(farHead);
  pipeChunks(near, (chunk) => {
    // The head of a frame may arrive by itself, and should not get a packet of its own.
    far.cork();
    setImmediate(flush);
    return writeChunk(far, chunk);
  });
  pipeChunks(far, pass);
  near.resume();
  far.resume();
}

function lostSession(name: string): AppError {
  return new AppError({
    code: 'WIRE_LOST',
    message: `the connection to ${name} was lost before the command exited`,
    hint: 'flotilla node ls',
  });
}
