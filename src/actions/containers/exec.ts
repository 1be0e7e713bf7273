import { type Duplex, finished } from 'node:stream';
import { execInContainer } from '../../api/containers.ts';
import { AppError } from '../../base/app-error.ts';
import type { ExecSession } from '../../engine/engine.ts';
import { type Action, action } from '../action.ts';
import { execNow } from './prepared-execs.ts';
import { endSession, serveSession } from './serve-session.ts';
import { findContainer } from './summaries.ts';

/** Runs a command in a container over a connection with frames. */
export const execAction: Action = action(
  execInContainer,
  async (context, { name, body }, { signal }) => {
    if (body.argv.length === 0)
      throw new AppError({
        code: 'DAEMON_BAD_REQUEST',
        message: 'argv is empty',
        hint: 'specify a command',
      });
    const { detach, user, workingDir, ...rest } = body;
    const request = { ...rest, user: user ?? undefined, workingDir: workingDir ?? undefined };
    const { id } = findContainer(context.engine, name);
    if (detach === true) {
      const session = await execNow(context, id, request);
      return (socket: Duplex) => disconnect(session, socket);
    }
    const cutOff = request.stdin === true && request.tty !== true ? new AbortController() : undefined;
    const session = await execNow(context, id, request, { killFirst: signal, endAll: cutOff?.signal });
    return (socket: Duplex, head: Uint8Array) =>
      serveSession(
        cutOff === undefined ? session : withGuardedInput(session, socket, cutOff),
        socket,
        head,
      );
  },
);

/**
 * Keeps a command from waiting for the input of a client that has died. If only a part of the input has arrived, all
 * processes of the command are ended, so that none commits that part. Otherwise, the command's input is closed.
 */
function withGuardedInput(session: ExecSession, socket: Duplex, cutOff: AbortController): ExecSession {
  let isUnfinished = false;
  finished(socket, { writable: false }, () => (isUnfinished ? cutOff.abort() : session.endInput()));
  return {
    ...session,
    write: (chunk) => {
      isUnfinished = true;
      return session.write(chunk);
    },
    endInput: () => {
      isUnfinished = false;
      session.endInput();
    },
  };
}

/**
 * A command that could not be started has ended by now, and the error has been sent; a running one continues.
 */
async function disconnect(session: ExecSession, socket: Duplex): Promise<void> {
  socket.resume();
  await session.started();
  const failure = session.failure();
  endSession(
    socket,
    failure === null ? { exitCode: 0 } : { exitCode: await session.exitCode, error: failure },
  );
  session.exitCode.catch(() => undefined);
}
