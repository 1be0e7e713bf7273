import { AppError } from '../../../base/app-error.ts';
import { compareNumbered } from '../../../base/compare-text.ts';
import { programVersion } from '../../../base/version.ts';
import { ownCopy, type Package, runPackaging } from '../../../os/programs/packaging.ts';
import { type FailedLogin, logIn } from '../../../os/programs/ssh-login.ts';
import { sshArguments, type SshTarget } from '../../../os/programs/ssh-stream.ts';
import type { CliContext } from '../../context.ts';
import { plainLine } from '../../print/plain-text.ts';

type Env = CliContext['env'];

/** A machine that is to get Flotilla, and the login to it. Disposing ends that login. */
export type Server = AsyncDisposable & {
  readonly target: SshTarget;
  readonly architecture: string;
  readonly isRoot: boolean;
  /** The version of Flotilla that it has, if any. */
  readonly version: string | undefined;
};

/** What the installation is for: see packaging/on-node.sh. */
type Purpose = Partial<Record<(typeof purposeNames)[number], string | undefined>>;

const purposeNames = [
  'NODE_ID',
  'NODE_UNLOCK_KEY',
  'NODE_TOKEN',
  'NODE_MANAGER',
  'NODE_ADDRESS',
  'NODE_VERSION',
  'NODE_SETUP',
] as const;

const architectures: Readonly<Record<string, string>> = {
  'Linux x86_64': 'amd64',
  'Linux aarch64': 'arm64',
};

/** Logs in, and asks the machine what it is, before anything is sent to it. Errors: CLI_INSTALL. */
export async function openServer(target: SshTarget, env: Env): Promise<Server> {
  const login = await logIn(target, '$(uname -sm),$(id -u),$(flotilla --version 2>/dev/null)', env);
  if (login.kind === 'failed') throw loginFailure(target.host, login);
  const [system = '', uid, said = ''] = login.answer.split(',');
  const architecture = architectures[system];
  if (architecture === undefined) {
    await login[Symbol.asyncDispose]();
    throw installFailure(
      `${target.host} runs ${plainLine(system)}`,
      'take a server with Linux on amd64 or arm64',
    );
  }
  return { ...login, architecture, isRoot: uid === '0', version: / (\d[\w.-]*)/.exec(said)?.[1] };
}

function loginFailure(host: string, { isLoggedIn, said }: FailedLogin): AppError {
  const lines = said.split('\n').flatMap((line) => plainLine(line).trim() || []);
  const text = lines.slice(-4).join(' ');
  return isLoggedIn
    ? installFailure(
        `${host} accepts the login, but runs no command${text && `, and says: ${text}`}`,
        'log in with ssh to see what it needs, such as another user or a new password',
      )
    : installFailure(
        `ssh can't log in to ${host}: ${text}`,
        'check the address, and that your key is on the server; ~/.ssh/config applies',
      );
}

/** Returns the given package if it fits the server, or else a copy of this installation. Errors: CLI_INSTALL. */
export function packageFor({ target, architecture }: Server, given: Package | null): Package {
  if (given === null) return ownCopy(architecture);
  if (given.architecture === architecture) return given;
  throw installFailure(
    `${target.host} needs Flotilla for Linux on ${architecture}, and ${given.path} is for ${given.architecture}`,
    `name the package for ${architecture}, or leave out --package`,
  );
}

/** Refuses to install this version on a machine that has a newer one. Errors: CLI_INSTALL. */
export function refuseDowngrade(host: string, version: string | undefined): void {
  const [theirs = '', ours = ''] = [version ?? '', programVersion].map((one) => one.split('-')[0]);
  if (compareNumbered(theirs, ours) > 0)
    throw installFailure(
      `nothing was upgraded, because ${host} has version ${version}, and this installation has ${programVersion}`,
      'upgrade this installation first',
    );
}

/** Runs over-ssh.sh, whose header explains `payload`. A target without a host is this machine. */
export function installOn(
  target: SshTarget,
  { payload, purpose = {} }: { readonly payload: string; readonly purpose?: Purpose },
  env: Env,
): Promise<boolean> {
  return runPackaging(['over-ssh.sh', target.host, payload, ...sshArguments(target)], {
    ...env,
    ...Object.fromEntries(purposeNames.map((name) => [name, purpose[name]])),
  });
}

export function installFailure(message: string, hint: string): AppError {
  return new AppError({ code: 'CLI_INSTALL', message, hint });
}
