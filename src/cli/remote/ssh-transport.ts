import type { Duplex } from 'node:stream';
import { AppError } from '../../base/app-error.ts';
import { runOverSsh, type SshTarget } from '../../os/programs/ssh-stream.ts';
import { type HttpTransport, transportOver, lostChangeHint } from '../../wire/http-client.ts';
import { shareStream } from '../../wire/shared-stream.ts';
import { plainText } from '../print/plain-text.ts';

type Env = Readonly<Record<string, string | undefined>>;

const serverCommand = 'flotilla system serve-stdio';

/**
 * Sends all requests of a command through one ssh connection. The first one opens it, and so does the first one after
 * it was lost or refused. Errors: CLI_REMOTE.
 */
export function sshTransport(target: SshTarget, env: Env): HttpTransport {
  let opened: Promise<HttpTransport> | undefined;
  return async (request) => (await (opened ??= open(target, env, () => (opened = undefined))))(request);
}

async function open(target: SshTarget, env: Env, onLost: () => void): Promise<HttpTransport> {
  const { stream, ended } = runOverSsh(target, serverCommand, env);
  const dial = await shareStream(stream);
  if (dial === null) {
    stream.destroy();
    onLost();
    throw notReached(target, await ended);
  }
  stream.once('close', onLost);
  const gone = (cause?: unknown): AppError =>
    new AppError({
      code: 'CLI_REMOTE',
      message: `the connection to ${target.host} was lost`,
      hint: lostChangeHint,
      cause,
    });
  const lost = (): AppError =>
    stream.destroyed || stream.readableEnded
      ? gone()
      : new AppError({
          code: 'WIRE_LOST',
          message: `the daemon on ${target.host} exited before its response was complete`,
          hint: lostChangeHint,
        });
  const dialOrFail = (): Duplex => {
    try {
      return dial();
    } catch (cause) {
      throw gone(cause);
    }
  };
  return transportOver({ dial: dialOrFail, openEvent: null, unreachable: lost, lost });
}

function notReached(
  { user, host, port }: SshTarget,
  { code, said }: { readonly code: number; readonly said: string },
): AppError {
  const ssh = `ssh ${port === null ? '' : `-p ${port} `}${user === null ? '' : `${user}@`}${host}`;
  const lines = said
    .split('\n')
    .slice(-3)
    .map((line) => plainText(line.trim()));
  const hints: Readonly<Record<number, string>> = {
    127: /\bssh\b.*not found/.test(said)
      ? 'install the OpenSSH client'
      : `install Flotilla on ${host} (docs/install.md)`,
    3: `upgrade Flotilla on ${host}`,
  };
  return new AppError({
    code: 'CLI_REMOTE',
    message: `can't reach the daemon on ${host}: ${lines.join('; ') || 'its shell has printed something else'}`,
    hint: hints[code] ?? `check that this prints the version, and nothing else: ${ssh} flotilla version`,
  });
}
