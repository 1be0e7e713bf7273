import type { Duplex } from 'node:stream';
import type { Caller } from '../../actions/caller.ts';
import type { Dispatch } from '../../actions/dispatch.ts';
import type { Serve } from '../../actions/node.ts';
import { execInContainer } from '../../api/containers.ts';
import { parseWireJson } from '../../api/json-lines.ts';
import { signIn } from '../../api/web.ts';
import { AppError } from '../../base/app-error.ts';
import type { Log } from '../../base/log.ts';
import { acceptBrowserSocket } from '../../wire/browser-socket.ts';
import { encodeJson, frameTypes } from '../../wire/frames.ts';
import { failureOf } from '../../wire/http-reply.ts';
import { pathMatcher } from '../../wire/path-pattern.ts';
import { limitedJson } from '../../base/json-limits.ts';

type Options = Pick<Caller, 'nodeId' | 'token'> & { readonly dispatch: Dispatch; readonly log: Log };

/**
 * `exec` for browsers, which can only upgrade to a WebSocket: it carries the same frames, and the body of the request
 * is the parameter `body`. A page can't read why a handshake has failed, so errors of the call are sent as a frame.
 */
export function serveTerminal(
  upgrade: Parameters<typeof acceptBrowserSocket>[0],
  url: URL,
  { dispatch, nodeId, token, log }: Options,
): void {
  const parameters = pathMatcher(execInContainer.path)(url.pathname);
  if (parameters === null)
    throw new AppError({ code: 'WIRE_NO_ROUTE', message: `there is no WebSocket at ${url.pathname}` });
  const run = async (stream: Duplex): Promise<void> => {
    const closed = new AbortController();
    stream.on('close', () => closed.abort());
    const caller = {
      nodeId,
      token,
      peer: null,
      onNode: null,
      signal: closed.signal,
      warn: () => undefined,
    };
    const read = async () => ({
      parameters,
      body: parseWireJson(limitedJson(url.searchParams.get('body') ?? '', 'the body')),
    });
    try {
      // NOTE: the result has the kind that the operation declares.
      const serve = (await dispatch(execInContainer, read, { ...caller, via: 'socket' })) as Serve;
      await serve(stream, new Uint8Array(0));
    } catch (error) {
      if (stream.writable) stream.end(encodeJson(frameTypes.exit, { error: failureOf(error, log) }));
    }
  };
  acceptBrowserSocket(upgrade, signIn.socketProtocol, (stream) => void run(stream));
}
