import { Command, CommanderError } from 'commander';
import { AppError } from '../base/app-error.ts';
import type { ErrorFact } from '../base/error-fact.ts';
import { type CliContext, ExitWith } from './context.ts';
import { refuseFlags } from './refuse-flags.ts';
import { acceptValues } from './switches.ts';

/** A command, or a group of them. */
export type Definition = {
  /** Parses the arguments after its name, and runs it. */
  readonly run: (args: readonly string[], context: CliContext) => Promise<void>;
  /** Returns its declaration, with all subcommands. Nothing runs. */
  readonly describe: (context: CliContext) => Promise<Command>;
};

export type Parsed = {
  readonly args: readonly string[];
  readonly options: Readonly<Record<string, unknown>>;
};

/** `name` has the words after `flotilla`; `declare` adds the description, the arguments and the options. */
export function defineCommand(
  name: string,
  action: (parsed: Parsed, context: CliContext) => Promise<void>,
  declare: (command: Command) => Command,
): Definition {
  const declared = (): Command => declare(new Command(`flotilla ${name}`));
  return {
    run: async (args, context) => action(parse(declared(), args, context), context),
    describe: async () => declared(),
  };
}

/** Errors: CLI_USAGE, CLI_NOT_YET; ExitWith after the help was printed. */
export function parse(
  command: Command,
  args: readonly string[],
  { out }: Pick<CliContext, 'out'>,
): Parsed {
  acceptValues(command, args);
  const configure = (one: Command): void => {
    one
      .exitOverride()
      .configureOutput({ writeOut: (text) => void out.write(text), writeErr: () => undefined });
    one.commands.forEach(configure);
  };
  configure(command);
  try {
    command.parse(args, { from: 'user' });
  } catch (error) {
    if (!(error instanceof CommanderError)) throw error;
    if (error.code === 'commander.helpDisplayed') throw new ExitWith(0);
    const fact = unknownFlagIn(error);
    const isGlobal = fact !== undefined && ['--context', '--host'].includes(fact.flag);
    throw new AppError({
      code: 'CLI_USAGE',
      message:
        error.code === 'commander.help'
          ? 'the command is missing'
          : error.message.replace(/^error: /, ''),
      hint: isGlobal
        ? `put ${fact.flag} and its value first, before the command's name`
        : `${command.name()} --help`,
      fact,
    });
  }
  refuseFlags(command);
  return { args: command.args, options: command.opts() };
}

/** Commander only names the flag in its message. */
export function unknownFlagIn({
  message,
}: CommanderError): (ErrorFact & { kind: 'unknown-flag' }) | undefined {
  const flag = /unknown option '([^'=]*)/.exec(message)?.[1];
  return flag === undefined ? undefined : { kind: 'unknown-flag', flag };
}
