import type { Command } from 'commander';
import { usage } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import type { Subcommands } from '../define-group.ts';
import { applicationOf, withApplication } from './application.ts';

type Action = (parsed: Parsed, context: CliContext) => Promise<void>;

type Declaration = {
  /** Declares `[app]` among the arguments. */
  readonly declare: (command: Command) => Command;
  /** Whether the arguments include the application. By default, they do if there are more than the required ones. */
  readonly isNamed?: (parsed: Parsed, context: CliContext) => boolean | Promise<boolean>;
};

/**
 * Defines a command that takes its application from `-p`, from its argument `[app]`, or else from the directory. The
 * action always finds the name in the place of that argument.
 */
export function defineAppCommand(
  words: string,
  action: Action,
  { declare, isNamed }: Declaration,
): Definition {
  let slots: readonly {
    readonly name: string;
    readonly isRequired: boolean;
    readonly isList: boolean;
  }[] = [];
  let help = '';
  const run: Action = async (parsed, context) => {
    const { args, options } = parsed;
    const place = slots.findIndex((one) => one.name === 'app');
    const hasName =
      options['projectName'] === undefined &&
      args.length > place &&
      ((await isNamed?.(parsed, context)) ?? args.length > slots.filter((one) => one.isRequired).length);
    const count = args.length + (hasName ? 0 : 1);
    const missing = slots.filter((one) => one.isRequired)[count - 1];
    if (missing !== undefined) throw usage(`missing required argument '${missing.name}'`, help);
    if (count > slots.length && slots.at(-1)?.isList !== true)
      throw usage('too many arguments: name the application only once', help);
    const all = hasName ? args : args.toSpliced(place, 0, await applicationOf(context, options));
    if (hasName) context.application = { name: args[place] ?? '', isGiven: true };
    await action({ args: all, options }, context);
  };
  return defineCommand(words, run, (empty) => {
    const command = withApplication(declare(empty));
    help = `${command.name()} --help`;
    slots = command.registeredArguments.map((one) => ({
      name: one.name(),
      isRequired: one.required,
      isList: one.variadic,
    }));
    // Commander would count `[app]` as given, so `run` checks the others. The help still shows them as required.
    command.usage(command.usage());
    for (const one of command.registeredArguments) one.argOptional();
    return command;
  });
}

/** Like `verb`, for such a command. `[app]` is its first argument. */
export function appVerb(
  words: string,
  summary: string,
  action: Action,
  { declare = (command) => command, ...rest }: Partial<Declaration> = {},
): Subcommands {
  const load = async (): Promise<Definition> =>
    defineAppCommand(words, action, {
      ...rest,
      declare: (command) => declare(command.description(summary).argument('[app]')),
    });
  return { [words.split(' ').at(-1) ?? '']: { summary, load } };
}

/** Whether a word can be the name of an application. */
export function isAppName(word: string = ''): boolean {
  return /^[a-z0-9][a-z0-9_-]*$/.test(word);
}
