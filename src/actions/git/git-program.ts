import { AppError } from '../../base/app-error.ts';
import { gitSettings } from '../../engine/build/fetch-git.ts';
import { takeLogin } from '../../engine/build/git-login.ts';
import { run, type RunResult } from '../../os/spawn.ts';
import type { GitSettings } from '../../api/git.ts';
import { wrongInput } from '../../base/error-fact.ts';

export type GitAccess = {
  readonly settings: Pick<GitSettings, 'url' | 'token' | 'username'>;
  /** Has the files `key` and `known_hosts`. */
  readonly keyDir: string;
  readonly environment: Readonly<Record<string, string>>;
  readonly signal: AbortSignal;
};

const ssh =
  'ssh -F none -o BatchMode=yes -o IdentitiesOnly=yes -o IdentityAgent=none -o LogLevel=ERROR ' +
  '-o ConnectTimeout=30 -o StrictHostKeyChecking=accept-new ' +
  '-i "$KEYS/key" -o "UserKnownHostsFile=$KEYS/known_hosts"';

/** Runs the system's git. It only sends the token to the server of the repository. Errors: DAEMON_GIT_FAILED. */
export async function runGit(
  { settings, keyDir, environment, signal }: GitAccess,
  words: readonly string[],
): Promise<RunResult> {
  const { url = '', token = '', username = '' } = settings;
  const credentials = `${encodeURIComponent(username || 'git')}:${encodeURIComponent(token)}@`;
  const login = takeLogin(token === '' ? url : url.replace('://', () => `://${credentials}`));
  const own = ['-c', 'transfer.fsckObjects=true', '-c', 'gc.auto=0'];
  // The process that reads the files is not root.
  const shell = ['sh', '-c', 'umask 022; exec git "$@"', 'git'];
  const done = await run([...shell, ...gitSettings, ...login.settings, ...own, ...words], {
    signal,
    environment: { ...environment, ...login.environment, GIT_SSH_COMMAND: ssh, KEYS: keyDir },
  });
  if (done.code === 127) throw gitFailed('git is not installed on this manager', 'apt-get install git');
  return done;
}

const temporaryErrors = [
  /(?:returned error:|HTTP) (?:408|429|5\d\d)|Server error|Could not resolve|no such host/,
  /connection (?:refused|reset|closed)|Failed to connect|Couldn't connect|unable to connect/i,
  /timed out|timeout|Network is unreachable|No route to host|kex_exchange_identification/,
  /early EOF|unexpected disconnect|Empty reply|Recv failure|Send failure|transfer closed|non-properly terminated/,
];
const refusedAccess =
  /Authentication failed|could not read Username|Permission denied|returned error: 40[13]/;

/** A failed download. `subject`: the URL, or the submodule. */
export class FetchError extends AppError {
  readonly isDenied: boolean;
  /** The URL of the repository, or the description of a submodule. */
  readonly subject: string;

  constructor(subject: string, stderr: string) {
    const said = stderr.replaceAll('\r', '').trim().slice(0, 1000);
    const isDenied = refusedAccess.test(said);
    super({
      code: 'DAEMON_GIT_FAILED',
      message: `${subject} can't be fetched: ${said}`,
      fact: isDenied ? wrongInput('--token-file') : undefined,
      hint: isDenied
        ? 'a private repository needs --token-file, or an ssh URL and its deploy key'
        : undefined,
      isTemporary: !isDenied && temporaryErrors.some((one) => one.test(said)),
    });
    this.isDenied = isDenied;
    this.subject = subject;
  }
}

export function gitFailed(message: string, hint?: string): AppError {
  return new AppError({ code: 'DAEMON_GIT_FAILED', message, hint });
}
