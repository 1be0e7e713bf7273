import { ping } from '../../../api/ping.ts';
import { absolutePath } from '../../../base/absolute-path.ts';
import { programVersion } from '../../../base/version.ts';
import { type Package, readPackage } from '../../../os/programs/packaging.ts';
import { stopSharing } from '../../../os/programs/ssh-login.ts';
import type { SshTarget } from '../../../os/programs/ssh-stream.ts';
import { linkServer } from '../../application/application.ts';
import { findLink } from '../../application/links.ts';
import { text } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import { defineCommand, type Definition, type Parsed } from '../../define-command.ts';
import { sshTargetOf } from '../../remote/address.ts';
import { findContext, storedContexts } from '../../remote/contexts.ts';
import { checkNewName, storeContext } from './context.ts';
import { installFailure, installOn, openServer, packageFor, refuseDowngrade } from './server-login.ts';

export const setupCommand: Definition = defineCommand('setup', run, (command) =>
  command
    .description(
      'Install Flotilla on a server over ssh, check it, create its context, and link this checkout to it.\n' +
        'It can be repeated: a server that has Flotilla keeps it, unless you give --upgrade or --package',
    )
    .argument('<[user@]host[:port]>', 'The user is root, or may use sudo')
    .option('--name <name>', 'The name of the context (default: the host)')
    .option('--upgrade', "Replace the server's Flotilla with a copy of this installation")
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
  const isUpgrade = options['upgrade'] === true;
  const version = await install(target, { chosen, isUpgrade }, context);
  if (findContext(env, name) === null)
    await storeContext(env, { name, host: address, description: '', meta: {} });
  Object.assign(env, {
    DOCKER_CONTEXT: name,
    DOCKER_HOST: '',
    FLOTILLA_SOCKET: '',
    FLOTILLA_ACCESS_TOKEN: '',
  });
  await (await context.daemon()).call(ping, {});
  await context.out.write(`${target.host} runs Flotilla ${version}, and has the context ${name}.\n`);
  if (version !== programVersion)
    await err.write(
      `warning: this command has version ${programVersion}; to install that there, add --upgrade\n`,
    );
  if (!isUpgrade) await link(context, name);
}

/** Installs Flotilla or completes its installation, in one login. Returns the server's version. */
async function install(
  target: SshTarget,
  { chosen, isUpgrade }: { readonly chosen: Package | null; readonly isUpgrade: boolean },
  { env, err }: CliContext,
): Promise<string> {
  await using server = await openServer(target, env);
  if (isUpgrade && chosen === null) refuseDowngrade(target.host, server.version);
  const { path, version } =
    chosen === null && !isUpgrade && server.version !== undefined
      ? { path: '--keep', version: server.version }
      : packageFor(server, chosen);
  const purpose = { NODE_SETUP: 'yes', NODE_VERSION: chosen?.version };
  if (!(await installOn(server.target, { payload: path, purpose }, env)))
    throw installFailure(`${target.host} is not ready`, 'fix the error above, and run this again');
  if (!server.isRoot && (await stopSharing(target, env)))
    await err.write(`ssh logs in again, because its shared connection may lack the group flotilla.\n`);
  return version;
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
    throw installFailure(
      `context "${name}" exists already, for ${present.host}`,
      'choose another name with --name',
    );
  return name;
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
