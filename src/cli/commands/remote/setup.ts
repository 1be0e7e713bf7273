import { ping } from '../../../api/ping.ts';
import { absolutePath } from '../../../base/absolute-path.ts';
import { AppError } from '../../../base/app-error.ts';
import { programVersion } from '../../../base/version.ts';
import {
  copyArchitecture,
  type Package,
  packageHint,
  readPackage,
  runPackaging,
} from '../../../os/programs/packaging.ts';
import { runOverSsh, type SshTarget } from '../../../os/programs/ssh-stream.ts';
import { linkServer } from '../../application/application.ts';
import { findLink } from '../../application/links.ts';
import { text } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import { defineCommand, type Definition, type Parsed } from '../../define-command.ts';
import { plainLine } from '../../print/plain-text.ts';
import { sshTargetOf } from '../../remote/address.ts';
import { findContext, storedContexts } from '../../remote/contexts.ts';
import { checkNewName, storeContext } from './context.ts';

/** `version`: that of its Flotilla, if it has one. */
type Server = {
  readonly host: string;
  readonly architecture: string;
  readonly version: string | undefined;
};

export const setupCommand: Definition = defineCommand('setup', run, (command) =>
  command
    .description(
      'Install Flotilla on a server over ssh, check it, create its context, and link this checkout to it.\n' +
        'It can be repeated: a server that has Flotilla keeps it, unless you give --package',
    )
    .argument('<[user@]host[:port]>', 'The user is root, or may use sudo')
    .option('--name <name>', 'The name of the context (default: the host)')
    .option(
      '--package <file>',
      'The .deb or .tar.gz to install, instead of a copy of this installation',
    ),
);

async function run({ args: [given = ''], options }: Parsed, context: CliContext): Promise<void> {
  const { env, err } = context;
  const address = `ssh://${given.replace(/^ssh:\/\//, '')}`;
  const target = sshTargetOf(address, 'the server');
  const name = contextNameOf(env, { address, host: target.host, given: text(options['name']) });
  const file = text(options['package']);
  const chosen = file === null ? null : await readPackage(absolutePath(file, context.cwd));
  await err.write(`Setting up ${target.host}\n`);
  const server = await examine(target, env);
  const ssh = [
    ...(target.user === null ? [] : ['-l', target.user]),
    ...(target.port === null ? [] : ['-p', String(target.port)]),
  ];
  const purpose = {
    NODE_SETUP: 'yes',
    NODE_VERSION: chosen?.version,
    NODE_ID: undefined,
    NODE_TOKEN: undefined,
  };
  if (
    !(await runPackaging(['over-ssh.sh', target.host, payloadFor(server, chosen), ...ssh], {
      ...env,
      ...purpose,
    }))
  )
    throw failure(`${target.host} is not ready`, 'fix the error above, and run this again');
  if (findContext(env, name) === null)
    await storeContext(env, { name, host: address, description: '', meta: {} });
  Object.assign(env, {
    DOCKER_CONTEXT: name,
    DOCKER_HOST: '',
    FLOTILLA_SOCKET: '',
    FLOTILLA_ACCESS_TOKEN: '',
  });
  await (await context.daemon()).call(ping, {});
  const version = chosen?.version ?? server.version ?? programVersion;
  if (version !== programVersion)
    await err.write(
      `warning: this command has version ${programVersion}; --package gives the server another version\n`,
    );
  await context.out.write(`${target.host} runs Flotilla ${version}, and has the context ${name}.\n`);
  await link(context, name);
}

function contextNameOf(
  env: CliContext['env'],
  {
    address,
    host,
    given,
  }: { readonly address: string; readonly host: string; readonly given: string | null },
): string {
  const name =
    given ??
    storedContexts(env).find((one) => one.host === address)?.name ??
    host
      .replace(/^[:_]+/, 'host-')
      .replaceAll(':', '-')
      .padEnd(2, '1');
  const present = findContext(env, name);
  if (present === null) checkNewName(env, name);
  else if (present.host !== address)
    throw failure(
      `context "${name}" exists already, for ${present.host}`,
      'choose another name with --name',
    );
  return name;
}

const architectures: Readonly<Record<string, string>> = {
  'Linux x86_64': 'amd64',
  'Linux aarch64': 'arm64',
};

/** Asks the server what it is, before anything is sent to it. */
async function examine(target: SshTarget, env: CliContext['env']): Promise<Server> {
  const { host } = target;
  const script = 'echo "server: $(uname -sm), $(flotilla --version 2>/dev/null)" >&2';
  const { stream, ended } = runOverSsh(target, `sh -c '${script}'`, env);
  // The exit of ssh destroys the stream, and `said` has the reason.
  stream.on('error', () => undefined).resume();
  const { said } = await ended;
  const [, system, version] = /^server: ([^,]*),(?:.* (\d[\w.-]*))?/m.exec(said) ?? [];
  if (system === undefined)
    throw failure(
      `ssh can't log in to ${host}: ${plainLine(said.split('\n').at(-1) ?? '')}`,
      'check the address, and that your key is on the server; ~/.ssh/config applies',
    );
  const architecture = architectures[system];
  if (architecture !== undefined) return { host, architecture, version };
  throw failure(`${host} runs ${plainLine(system)}`, 'take a server with Linux on amd64 or arm64');
}

/** The argument PACKAGE of over-ssh.sh. Errors: CLI_INSTALL if there is nothing that fits the server. */
function payloadFor({ host, architecture, version }: Server, chosen: Package | null): string {
  if (chosen === null && version !== undefined) return '--keep';
  const offered = chosen?.architecture ?? copyArchitecture();
  if (offered === architecture) return chosen?.path ?? '';
  const lack =
    offered === null
      ? 'this installation only has the command'
      : `${chosen?.path ?? 'this installation'} is for ${offered}`;
  throw failure(
    `${host} needs Flotilla for Linux on ${architecture}, and ${lack}`,
    packageHint(architecture),
  );
}

/** Links the current directory to the server, unless it is deployed elsewhere, or is `/` or the home directory. */
async function link(context: CliContext, name: string): Promise<void> {
  const { server = null, application = null } = findLink(context) ?? {};
  if (application !== null && server !== null && server !== name)
    return context.err.write(
      `This checkout stays linked to ${server}. To change that: flotilla context link ${name}\n`,
    );
  if (['/', context.env['HOME']].includes(context.cwd))
    return context.err.write(
      `Next, in the directory of your project: flotilla --context ${name} deploy\n`,
    );
  await linkServer(context, name, null);
  await context.err.write('Next: flotilla deploy\n');
}

function failure(message: string, hint: string): AppError {
  return new AppError({ code: 'CLI_INSTALL', message, hint });
}
