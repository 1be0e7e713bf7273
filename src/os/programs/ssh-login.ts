import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { saidCharsMax, type SshTarget, startSsh } from './ssh-stream.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** A login that stays open. Disposing ends it. */
export type SshLogin = AsyncDisposable & {
  readonly kind: 'open';
  /** Further calls of ssh with this target share the login. */
  readonly target: SshTarget;
  /** What the question has printed. */
  readonly answer: string;
};

/** `said`: the end of all that ssh and the server have printed. `isLoggedIn`: the server ran something else. */
export type FailedLogin = {
  readonly kind: 'failed';
  readonly isLoggedIn: boolean;
  readonly said: string;
};

const answerLine = /^flotilla-answer: (.*)\n/m;
const sshFailureCode = 255;
const notFoundCode = 127;

/**
 * Logs in, and lets `sh` expand `question`, which must have no single quote. The login is our own, so it has the
 * user's present groups, and it ends with this process.
 */
export async function logIn(
  target: SshTarget,
  question: string,
  environment: Environment,
): Promise<SshLogin | FailedLogin> {
  // NOTE: the path of a socket has about 100 bytes at most, and a Mac's own temporary directory is long.
  const dir = mkdtempSync('/tmp/flotilla-ssh-');
  const sharing = (isMaster: boolean): SshTarget => ({
    ...target,
    options: [
      `-oControlMaster=${isMaster ? 'yes' : 'no'}`,
      `-oControlPath=${join(dir, 'socket')}`,
      '-oControlPersist=no',
      ...(target.options ?? []),
      // With QUIET, a failed login would have no reason.
      '-oLogLevel=INFO',
    ],
  });
  const command = `sh -c 'echo; echo "flotilla-answer: ${question}"; cat >/dev/null'`;
  const child = startSsh(sharing(true), [command], environment);
  const ended = child.ended.finally(() => rmSync(dir, { recursive: true, force: true }));
  let [printed, said] = ['', ''];
  const answered = Promise.withResolvers<string>();
  child.stderr?.on('data', (chunk: Buffer) => (said = (said + chunk.toString()).slice(-saidCharsMax)));
  child.stdout?.on('data', (chunk: Buffer) => {
    printed = (printed + chunk.toString()).slice(-saidCharsMax);
    const answer = answerLine.exec(printed)?.[1];
    if (answer !== undefined) answered.resolve(answer);
  });
  const result = await Promise.race([answered.promise, ended]);
  if (typeof result !== 'string')
    return {
      kind: 'failed',
      isLoggedIn: ![sshFailureCode, notFoundCode].includes(result.code),
      said: `${said.trim()}\n${printed.trim()}`.trim(),
    };
  return {
    kind: 'open',
    target: sharing(false),
    answer: result,
    [Symbol.asyncDispose]: async () => {
      child.kill('SIGTERM');
      await ended;
    },
  };
}

/**
 * Makes the next call of ssh log in again, if ~/.ssh/config has kept a connection for sharing. Its present sessions go
 * on. Returns whether there was one.
 */
export async function stopSharing(target: SshTarget, environment: Environment): Promise<boolean> {
  const options = ['-O', 'stop', ...(target.options ?? [])];
  return (await startSsh({ ...target, options }, [], environment).ended).code === 0;
}
