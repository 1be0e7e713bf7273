import { assert } from '../../base/assert.ts';
import type { ComposeFlags } from '../compose/flags.ts';
import { refuseGlobalFlags } from '../compose/not-yet.ts';
import type { CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { applicationOf, withApplication } from './application.ts';

/** Gives a command of `compose` a second name, under which it follows the link of a checkout, and takes `-p`. */
export function composeVerb(
  { words, original }: { readonly words: string; readonly original: string },
  action: (context: CliContext, flags: ComposeFlags, parsed: Parsed) => Promise<void>,
): Definition {
  const run = async (parsed: Parsed, context: CliContext): Promise<void> => {
    const dryRun = parsed.options['dryRun'] === true;
    refuseGlobalFlags({ dryRun }, original);
    await action(context, { projectName: await applicationOf(context, parsed.options), dryRun }, parsed);
  };
  const defined = async (context: CliContext): Promise<Definition> => {
    const compose = await (await import('../compose/program.ts')).composeCommand.describe(context);
    const model = compose.commands.find((one) => one.name() === original);
    assert(model !== undefined, `compose has the command ${original}`);
    return defineCommand(words, run, (command) => {
      for (const one of model.registeredArguments) command.addArgument(one);
      for (const one of model.options) command.addOption(one);
      return withApplication(command.description(model.description()));
    });
  };
  return {
    run: async (args, context) => (await defined(context)).run(args, context),
    describe: async (context) => (await defined(context)).describe(context),
  };
}
