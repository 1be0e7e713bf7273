import { Duplex, PassThrough } from 'node:stream';
import { type Child, startChild } from '../spawn.ts';
import { refuseOnWindows } from '../desktop/windows.ts';

export type SshTarget = {
  readonly user: string | null;
  readonly host: string;
  readonly port: number | null;
  /** How long the server may take to accept the connection. */
  readonly connectMs?: number | undefined;
  /** Further arguments of ssh. They win over ours, and over ~/.ssh/config. */
  readonly options?: readonly string[];
};

export type SshStream = {
  /** The standard input and output of the command. */
  readonly stream: Duplex;
  /** When ssh has exited: its exit code, and the end of what it and the command have complained of. */
  readonly ended: Promise<{ readonly code: number; readonly said: string }>;
};

type Environment = Readonly<Record<string, string | undefined>>;

/** Like scp, we turn off what ~/.ssh/config may have for a login to a shell. */
const fixedOptions = [
  '-oServerAliveInterval=15',
  '-oClearAllForwardings=yes',
  '-oRemoteCommand=none',
  '-oPermitLocalCommand=no',
];
export const saidCharsMax = 2000;

/** The arguments of ssh that come before the host. */
export function sshArguments({ user, port, connectMs = 30_000, options = [] }: SshTarget): string[] {
  return [
    ...options,
    ...fixedOptions,
    `-oConnectTimeout=${Math.ceil(connectMs / 1000)}`,
    ...(user === null ? [] : ['-l', user]),
    ...(port === null ? [] : ['-p', String(port)]),
  ];
}

/**
 * Starts the user's `ssh`, which asks for passwords on the terminal. A command that reads its input ends with this
 * process.
 */
export function startSsh(
  target: SshTarget,
  command: readonly string[],
  environment: Environment,
): Child {
  refuseOnWindows('a connection over ssh');
  const words = ['-T', ...sshArguments(target), '--', target.host, ...command];
  // NOTE: Ctrl-C reaches the whole process group, and a command still needs the daemon after it.
  const argv = ['/bin/sh', '-c', 'trap "" INT QUIT; exec ssh "$@"', 'sh', ...words];
  const defined = Object.entries(environment).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, value] as const],
  );
  // An option may name a file by a relative path.
  return startChild(argv, {
    stdio: ['pipe', 'pipe', 'pipe'],
    environment: Object.fromEntries(defined),
    cwd: '.',
  });
}

/** Runs a command on another machine. */
export function runOverSsh(target: SshTarget, command: string, environment: Environment): SshStream {
  const child = startSsh(target, [command], environment);
  let said = '';
  child.stderr?.on(
    'data',
    (chunk: Buffer) => (said = `${said}${chunk.toString()}`.slice(-saidCharsMax)),
  );
  // NOTE: the stream closes, but never emits `end`. At `end`, Node.js shuts down the socket of an HTTP/2 session that
  // may still write, and then fails with ERR_INTERNAL_ASSERTION.
  const output = child.stdout?.pipe(new PassThrough(), { end: false });
  // @ts-expect-error Node.js also takes a pair of its own streams, which its types lack.
  const stream = Duplex.from({ readable: output, writable: child.stdin });
  child.stdout?.on('close', () => stream.destroy());
  stream.on('close', () => child.stdout?.destroy());
  const ended = child.ended.then(({ code }) => {
    stream.destroy();
    return { code, said: said.trim() };
  });
  return { stream, ended };
}
