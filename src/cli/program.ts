import { Command } from 'commander';
import { AppError, isAppError } from '../base/app-error.ts';
import type { CliContext } from './context.ts';
import { type Definition, parse, type Parsed } from './define-command.ts';
import { withSubcommands } from './define-group.ts';
import { commands } from './top-commands.ts';
import { declareRefused } from './refuse-flags.ts';
import { notYet, unknownCommand } from './unknown-command.ts';
import { fullHelpPage, helpPage } from './help-page.ts';
import { refuseOnWindows } from '../os/desktop/windows.ts';
import { isForAnyManager, reachOf } from './application/reach.ts';

/** `flotilla` itself: Docker's options before the command, and the command. */
export const program: Definition = {
  run,
  describe: (context) => withSubcommands(declared(), { commands, notYet }, context),
};

/** The variable that means the same as an option. */
const variables = { config: 'DOCKER_CONFIG', context: 'DOCKER_CONTEXT', host: 'DOCKER_HOST' };

/** These work on the files of this machine, whichever context is chosen. */
const localCommands: readonly string[] = ['doctor', 'rootless', 'store'];

/** The commands that are refused on Windows, because they need the file modes or programs of Linux or macOS. */
const unixCommands: readonly string[] = [...localCommands, 'build', 'deploy', 'setup'];

const withoutTls = 'other machines are reached over SSH: use -H ssh://USER@HOST';
const refused = {
  tls: withoutTls,
  'tlscacert <file>': withoutTls,
  'tlscert <file>': withoutTls,
  'tlskey <file>': withoutTls,
  tlsverify: withoutTls,
};

function declared(): Command {
  return declareRefused(new Command('flotilla'), refused)
    .usage('COMMAND [OPTIONS]')
    .description('A container engine and orchestrator for Compose applications.')
    .option('--config <dir>', "Directory of Docker's config.json, like DOCKER_CONFIG")
    .option('-c, --context <name>', 'The context to use, like DOCKER_CONTEXT')
    .option('-D, --debug', 'Has no effect: the command has no log of its own')
    .option('-H, --host <address>', 'The machine to use, as ssh://USER@HOST, like DOCKER_HOST')
    .option('-l, --log-level <level>', 'Has no effect: the command has no log of its own')
    .option('-v, --version', 'Print the version')
    .configureHelp({ formatHelp: helpPage })
    .showSuggestionAfterError(false)
    .passThroughOptions()
    .allowExcessArguments();
}

async function run(args: readonly string[], context: CliContext): Promise<void> {
  const root = declared();
  // Scripts search Docker's help for its commands.
  if (context.isCalledDocker === true)
    root.configureHelp({ formatHelp: () => fullHelpPage(root, commands) });
  if (args[0] === '__complete')
    return (await import('./completion/complete.ts')).complete(
      args.slice(1),
      { root, commands, applyOptions },
      context,
    );
  const { args: words, options } = parseRoot(root, args, context);
  if (options['version'] === true)
    return context.out.write(`${(await import('./as-docker.ts')).versionLine(context)}\n`);
  applyOptions(options);
  context.commandNames = Object.keys(commands);
  context.typed ??= Object.fromEntries(Object.entries(options).filter(([key]) => key in variables));
  const [name, ...rest] = words;
  context.words = rest;
  if (name === 'help' && ['--all', '-a'].includes(rest.join(' ')))
    return context.out.write(fullHelpPage(root, commands));
  if (name === 'help') return run([...rest, '--help'], context);
  if (name === undefined) return context.out.write(root.helpInformation());
  const command = Object.hasOwn(commands, name) ? commands[name] : undefined;
  if (command === undefined)
    throw unknownCommand('flotilla', name, { known: Object.keys(commands), refused: notYet, rest });
  if (localCommands.includes(name))
    (await import('./remote/stay-local.ts')).stayLocal([name, ...rest], context);
  context.commandName = name === 'container' ? rest[0] : name;
  if (!rest.includes('--help')) {
    if (unixCommands.includes(name)) refuseOnWindows(`\`flotilla ${name}\``);
    if (reachOf(name, rest[0]) === 'link' && context.isCalledDocker !== true)
      (await import('./application/server.ts')).followLink(context);
  }
  if (context.isCalledDocker !== true && (isForAnyManager(name) || name === 'node'))
    context.managers = { mayFallBack: isForAnyManager(name) };
  try {
    await (await command.load()).run(rest, context);
  } catch (error) {
    throw isAppError(error)
      ? await (await import('./name-hint.ts')).withNameHint(error, context, rest)
      : error;
  } finally {
    await context.managers?.learned;
  }
}

function applyOptions(options: Parsed['options']): void {
  // NOTE: `context.env` is the same object.
  if (typeof options['context'] === 'string') delete process.env['DOCKER_HOST'];
  if (typeof options['host'] === 'string') delete process.env['DOCKER_CONTEXT'];
  for (const [key, variable] of Object.entries(variables))
    if (typeof options[key] === 'string') process.env[variable] = options[key];
}

function parseRoot(root: Command, args: readonly string[], context: CliContext): Parsed {
  try {
    return parse(root, args, context);
  } catch (error) {
    if (!isAppError(error, 'CLI_USAGE')) throw error;
    const message = error.message.endsWith('argument missing')
      ? `option '${args.at(-1)}' needs a value`
      : error.message;
    throw new AppError({ ...error.toJSON(), message, hint: 'flotilla help' });
  }
}
