import { Duplex, PassThrough } from 'node:stream';
import { startChild } from '../spawn.ts';
import { refuseOnWindows } from '../desktop/windows.ts';

export type SshTarget = {
  readonly user: string | null;
  readonly host: string;
  readonly port: number | null;
  /** How long the server may take to accept the connection. */
  readonly connectMs?: number | undefined;
};

export type SshStream = {
  /** The standard input and output of the command. */
  readonly stream: Duplex;
  /** When ssh has exited: its exit code, and the end of what it and the command have complained of. */
  readonly ended: Promise<{ readonly code: number; readonly said: string }>;
};

const options = ['-T', '-oServerAliveInterval=15', '-oClearAllForwardings=yes'];
const saidCharsMax = 2000;

/**
 * Runs a command on another machine with the user's `ssh`, which asks for passwords on the terminal. It ends with this
 * process, because its input does.
 */
export function runOverSsh(
  { user, host, port, connectMs = 30_000 }: SshTarget,
  command: string,
  environment: Readonly<Record<string, string | undefined>>,
): SshStream {
  refuseOnWindows('a connection over ssh');
  const words = [
    ...options,
    `-oConnectTimeout=${Math.ceil(connectMs / 1000)}`,
    ...(user === null ? [] : ['-l', user]),
    ...(port === null ? [] : ['-p', String(port)]),
  ];
  // NOTE: Ctrl-C reaches the whole process group, and a command still needs the daemon after it.
  const argv = ['/bin/sh', '-c', 'trap "" INT QUIT; exec ssh "$@"', 'sh', ...words, '--', host, command];
  const defined = Object.entries(environment).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, value] as const],
  );
  const child = startChild(argv, {
    stdio: ['pipe', 'pipe', 'pipe'],
    environment: Object.fromEntries(defined),
  });
  let said = '';
  child.stderr?.on(
    'data',
    (chunk: Buffer) => (said = `${said}${chunk.toString()}`.slice(-saidCharsMax)),
  );
  // NOTE: the stream closes, but never emits `end`. At `end`, Node.js shuts down the socket of an HTTP/2 session that
  // may still write, and then fails with ERR_INTERNAL_ASSERTION.
  const output = child.stdout?.pipe(new PassThrough(), { end: false });
  const stream = Duplex.from({ readable: output, writable: child.stdin });
  child.stdout?.on('close', () => stream.destroy());
  stream.on('close', () => child.stdout?.destroy());
  const ended = child.ended.then(({ code }) => {
    stream.destroy();
    return { code, said: said.trim() };
  });
  return { stream, ended };
}
