import { Command } from 'commander';
import { type CliContext, ExitWith } from './context.ts';
import { defineCommand, type Definition, parse, type Parsed } from './define-command.ts';
import { declareRefusedCommand } from './refuse-flags.ts';
import { unknownCommand } from './unknown-command.ts';

type Load = () => Promise<Definition>;

/** Commands by name, each with a summary that can be listed without loading it. */
export type Subcommands = Readonly<Record<string, { readonly summary: string; readonly load: Load }>>;

/** Commands that share a first word, such as `image` and `system`. */
export type Group = {
  readonly name: string;
  readonly about: string;
  /** Each is loaded when it is called. Its summary is usually the first sentence of its description. */
  readonly commands: Readonly<Record<string, Load | Subcommands[string]>>;
  /** Declares options before the command. */
  readonly declare?: (command: Command) => Command;
  readonly aliases?: Readonly<Record<string, string>>;
  /** Commands of Docker that are not supported yet, with alternatives. */
  readonly notYet?: Readonly<Record<string, string>>;
};

export function defineGroup(group: Group): Definition {
  const declared = (): Command =>
    (group.declare ?? ((command: Command) => command))(new Command(`flotilla ${group.name}`))
      .usage('COMMAND')
      .description(group.about)
      .helpOption(false)
      .passThroughOptions()
      .allowUnknownOption()
      .allowExcessArguments();
  const describe: Definition['describe'] = (context) => withSubcommands(declared(), group, context);
  return {
    run: async (args, context) => {
      const [given, ...rest] = parse(declared(), args, context).args;
      if (given === undefined || ['help', '--help', '-h'].includes(given)) {
        await context.out.write(helpOf(group, await describe(context)));
        throw new ExitWith(0);
      }
      const name = group.aliases?.[given] ?? given;
      const command = Object.hasOwn(group.commands, name) ? group.commands[name] : undefined;
      if (command === undefined)
        throw unknownCommand(`flotilla ${group.name}`, given, {
          known: Object.keys(group.commands),
          refused: group.notYet,
        });
      await (await (typeof command === 'function' ? command : command.load)()).run(rest, context);
    },
    describe,
  };
}

/** Loads every subcommand, and adds its declaration. */
export async function withSubcommands(
  parent: Command,
  { commands, aliases = {}, notYet = {} }: Pick<Group, 'commands' | 'aliases' | 'notYet'>,
  context: CliContext,
): Promise<Command> {
  parent.enablePositionalOptions().helpCommand(false);
  for (const [name, entry] of Object.entries(commands)) {
    const { summary, load } = typeof entry === 'function' ? { load: entry } : entry;
    const command = await (await load()).describe(context);
    const [sentence = ''] = command.description().split(/\.(?:\s|$)/);
    const others = Object.keys(aliases).filter((alias) => aliases[alias] === name);
    parent.addCommand(
      command
        .name(name)
        .summary(summary ?? sentence)
        .aliases(others),
    );
  }
  for (const [name, reason] of Object.entries(notYet)) declareRefusedCommand(parent, name, reason);
  return parent;
}

function helpOf({ name, about }: Group, described: Command): string {
  const commands = described.createHelp().visibleCommands(described);
  const width = Math.max(...commands.map((one) => one.name().length));
  const lines = commands.map((one) => `  ${one.name().padEnd(width + 2)}${one.summary()}\n`);
  return (
    `Usage: flotilla ${name} COMMAND\n\n${about}\n\nCommands:\n${lines.join('')}\n` +
    `Run \`flotilla ${name} COMMAND --help\` for more on a command.\n`
  );
}

type Run = (parsed: Parsed, context: CliContext) => Promise<void>;

/** One entry of `Subcommands`. `words`: all of them after `flotilla`. */
export function verb(
  words: string,
  summary: string,
  run: Run,
  declare: (command: Command) => Command = (command) => command,
): Subcommands {
  const load = async (): Promise<Definition> =>
    defineCommand(words, run, (command) => declare(command.description(summary)));
  return { [words.split(' ').at(-1) ?? '']: { summary, load } };
}
