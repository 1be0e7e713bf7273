import type { Duplex } from 'node:stream';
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
    // A command on a terminal ends with its connection, as with ssh.
    const hasTerminal = request.tty === true && detach !== true;
    const session = await execNow(context, id, hasTerminal ? { ...request, signal } : request);
    return (socket: Duplex, head: Uint8Array) => {
      if (detach === true) return disconnect(session, socket);
      if (hasTerminal) return serveSession(session, socket, head, () => undefined);
      return serveOnPipes(session, socket, head);
    };
  },
);

/** If the client goes away, the command goes on. But one that has got only a part of its input must not commit that. */
function serveOnPipes(session: ExecSession, socket: Duplex, head: Uint8Array): Promise<void> {
  let isInputUnfinished = false;
  const watched: ExecSession = {
    ...session,
    write: (chunk) => {
      isInputUnfinished = true;
      return session.write(chunk);
    },
    endInput: () => {
      isInputUnfinished = false;
      session.endInput();
    },
  };
  return serveSession(watched, socket, head, () =>
    isInputUnfinished ? session.kill('SIGKILL') : session.endInput(),
  );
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
