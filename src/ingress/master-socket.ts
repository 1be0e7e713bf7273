import { connect, type Socket } from 'node:net';
import { AppError } from '../base/app-error.ts';

const silenceMsMax = 5_000;

/** Sends a line. HAProxy closes the connection when it reloads, and after its answer if ours `isEnded`. */
export function send(path: string, line: string, { isEnded }: { readonly isEnded: boolean }): Socket {
  const socket = connect(path).setEncoding('utf8');
  // NOTE: the reader gets the error.
  socket.on('error', () => undefined).write(`${line}\n`);
  if (isEnded) socket.end();
  return socket;
}

/** `@1 COMMAND` is for the current worker. Errors: INGRESS_PROXY_FAILED. */
export async function ask(path: string, line: string): Promise<string> {
  const socket = send(path, line, { isEnded: true });
  socket.setTimeout(silenceMsMax, () => socket.destroy(new Error('timeout')));
  try {
    return (await socket.toArray()).join('');
  } catch (cause) {
    throw new AppError({
      code: 'INGRESS_PROXY_FAILED',
      message: `HAProxy does not answer: ${cause instanceof Error ? cause.message : ''}`,
      cause,
    });
  }
}
