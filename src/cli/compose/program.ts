import { Command, CommanderError, Option } from 'commander';
import { AppError } from '../../base/app-error.ts';
import { type CliContext, ExitWith } from '../context.ts';
import { addConfigCommand } from '../compose-config-flags.ts';
import { unknownFlagIn } from '../define-command.ts';
import type { Definition } from '../define-command.ts';
import { collectText as collect } from '../filters.ts';
import { acceptValues } from '../switches.ts';
import { unknownCommand } from '../unknown-command.ts';
import { addBackupCommands } from './backup-commands.ts';
import { addBridge } from './bridge-commands.ts';
import type { ComposeFlags, Settings } from './flags.ts';
import { addLifecycle, addReading, addUp } from './project-commands.ts';
import {
  declareIgnored,
  declareRefusedCommand,
  declareUnlisted,
  notSupported,
  refuseFlags,
} from '../refuse-flags.ts';
import { notYetCommands, refuseGlobalFlags } from './not-yet.ts';

/**
 * Declares the options of every `flotilla compose` command. The commands themselves are in files of their
 * own.
 */
export const composeCommand: Definition = {
  run: runCompose,
  describe: async (context) => composeProgram(context),
};

export async function runCompose(
  args: readonly string[],
  context: CliContext,
  stack?: ComposeFlags['stack'],
): Promise<void> {
  const program = composeProgram(context, args);
  program.setOptionValue('stack', stack);
  for (const command of [program, ...program.commands.flatMap((one) => [one, ...one.commands])])
    acceptValues(command, args);
  try {
    await program.parseAsync(args, { from: 'user' });
  } catch (error) {
    // The settings were not read yet if the command line is invalid.
    const { progress } = program.opts<ComposeFlags>();
    if (progress !== undefined) context.messages.isJson = progress === 'json';
    if (!(error instanceof CommanderError)) throw error;
    if (program.opts()['version'] === true) return (await import('./version.ts')).version(context, {});
    // Scripts call it without a command to see whether it exists.
    if (error.code === 'commander.help') return context.out.write(program.helpInformation());
    if (error.code === 'commander.helpDisplayed') throw new ExitWith(error.exitCode);
    if (error.code === 'commander.unknownCommand')
      throw unknownIn(program, /'(.*?)'/.exec(error.message)?.[1] ?? '');
    throw new AppError({
      code: 'CLI_USAGE',
      message: error.message.replace(/^error: /, ''),
      hint: usageHint(program, args, error),
      fact: unknownFlagIn(error),
    });
  }
}

/** Says where an option of `compose` itself belongs if it was given after the subcommand. */
function usageHint(program: Command, args: readonly string[], error: CommanderError): string {
  const command = commandOf(program, args);
  const flag = unknownFlagIn(error)?.flag;
  const option = program.options.find(
    (one) => flag !== undefined && [one.short, one.long].includes(flag),
  );
  if (option === undefined || command === '') return `flotilla compose ${command}--help`;
  const value = /<(.*)>/.exec(option.flags)?.[1]?.toUpperCase();
  const words = [flag, value, command.trim()].filter((one) => one !== undefined);
  return `${flag} goes before the command: flotilla compose ${words.join(' ')}`;
}

/** Returns the name of the subcommand, followed by a space. */
function commandOf(program: Command, args: readonly string[]): string {
  const found = args.find((word) => program.commands.some((one) => one.name() === word));
  return found === undefined ? '' : `${found} `;
}

const dryRun = ['--dry-run', 'Execute command in dry run mode'] as const;

/** The first word that is neither an option of `program` nor its value. */
function wordAfterOptions(program: Command, args: readonly string[]): string | undefined {
  const [word] = args;
  const option = program.options.find((one) => one.short === word || one.long === word);
  if (word === undefined || option === undefined) return word;
  return wordAfterOptions(program, args.slice(option.required ? 2 : 1));
}

function composeProgram(context: CliContext, args: readonly string[] = []): Command {
  const program = new Command('flotilla compose')
    .description('Define and run multi-container applications')
    .enablePositionalOptions()
    .exitOverride()
    .configureOutput({ writeOut: (text) => context.out.write(text), writeErr: () => undefined })
    .option('--all-resources', 'Include the resources that no service uses')
    .addOption(
      new Option('--ansi <when>', 'Control when to print ANSI control characters').choices([
        'never',
        'always',
        'auto',
      ]),
    )
    .option(...dryRun)
    .option('--env-file <file>', 'Specify an alternate environment file', collect)
    .option('-f, --file <file>', 'Compose configuration files', collect)
    .option('--parallel <n>', 'How many images to build at a time, -1 for all')
    .option('--profile <name>', 'Specify a profile to enable', collect)
    .addOption(
      new Option('--progress <type>', 'Set type of progress output').choices([
        'auto',
        'tty',
        'plain',
        'json',
        'quiet',
      ]),
    )
    .option('--project-directory <dir>', 'Specify an alternate working directory')
    .option('-p, --project-name <name>', 'Project name');
  declareUnlisted(program, { '-v, --version': 'The same as the command `version`' });
  program.addOption(new Option('--no-ansi', 'The same as --ansi never').hideHelp());
  declareIgnored(program, {
    compatibility:
      '`deploy` always applies, and container names keep their hyphens; `up` warns about that',
    verbose: 'the command has no log of its own',
  });
  let settings: Partial<Settings> & Pick<ComposeFlags, 'defaultName'> = {};
  const flags = (): ComposeFlags => ({ ...program.opts<ComposeFlags>(), ...settings });
  program.hook('preAction', async (_, command) => {
    if (command.opts()['dryRun'] === true) program.setOptionValue('dryRun', true);
    if (command.opts()['TTY'] === false) command.setOptionValue('tty', false);
    if (program.opts()['ansi'] === false) program.setOptionValue('ansi', 'never');
    if (command.name() === 'help' || Object.hasOwn(notYetCommands, command.name())) return;
    const name = command.parent?.name() === 'bridge' ? 'bridge' : command.name();
    refuseGlobalFlags(flags(), name);
    refuseFlags(command);
    settings = await resolveSettings(context, flags(), name);
    if (
      (context.env['DOCKER_CONTEXT'] || context.env['DOCKER_HOST']) &&
      !['ls', 'version'].includes(name)
    )
      (await import('../application/compose-beside-link.ts')).warnOfOtherName(context, flags());
    if ((context.env['PWD'] ?? context.cwd) === context.cwd) return;
    const { linkedName } = await import('./linked-name.ts');
    settings = { ...settings, ...(await linkedName(context, flags(), name)) };
  });
  addUp(program, flags, context);
  // Declaring the other forty commands takes milliseconds.
  if (wordAfterOptions(program, args) !== 'up') {
    addLifecycle(program, flags, context);
    addReading(program, flags, context);
    addConfigCommand(program, flags, context);
    addBackupCommands(program, context, flags);
    addBridge(program, flags, context);
  }
  // Docker Compose accepts it in both places.
  for (const command of program.commands) command.option(...dryRun);
  for (const [name, reason] of Object.entries(notYetCommands))
    declareRefusedCommand(program, name, reason);
  addHelp(program);
  return program;
}

/**
 * Replaces commander's help command, which prints an empty page for unsupported commands and fails without an
 * argument.
 */
function addHelp(program: Command): void {
  program
    .helpCommand(false)
    .command('help [command]')
    .description('Display help for a command')
    .action((name: string | undefined) => {
      if (name === undefined) program.outputHelp();
      else if (Object.hasOwn(notYetCommands, name))
        throw notSupported(`compose ${name}`, notYetCommands[name] ?? '');
      else {
        const command = program.commands.find(
          (one) => one.name() === name || one.aliases().includes(name),
        );
        if (command === undefined) throw unknownIn(program, name);
        command.outputHelp();
      }
    });
}

function unknownIn(program: Command, name: string): AppError {
  return unknownCommand(program.name(), name, { known: program.commands.map((one) => one.name()) });
}

/** Applies the COMPOSE_… variables, and warns about those that have no effect. */
async function resolveSettings(
  context: CliContext,
  flags: ComposeFlags,
  command: string,
): Promise<Settings> {
  const { readSettings, printFindings } = await import('./settings.ts');
  const { settings, findings } = readSettings(context, flags, command);
  context.messages.isJson = settings.progress === 'json';
  if (settings.ansi === 'never' || settings.ansi === 'always')
    context.messages.isColoured = settings.ansi === 'always' && (context.env['NO_COLOR'] ?? '') === '';
  if (findings.length > 0) await printFindings(context, findings);
  return settings;
}
