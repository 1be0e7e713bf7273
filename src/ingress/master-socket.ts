import { connect } from 'node:net';
import { AppError } from '../base/app-error.ts';

const silenceMsMax = 5_000;

/** `@1 COMMAND` is for the current worker. Errors: INGRESS_PROXY_FAILED. */
export async function ask(path: string, line: string): Promise<string> {
  const socket = connect(path).setEncoding('utf8').end(`${line}\n`);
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
