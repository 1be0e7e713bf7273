import type { Command } from 'commander';
import {
  type AppOptions,
  appOptionRows,
  appOptionsProblem,
  typedAppOptions,
} from '../model/app-options.ts';
import { textList, usage } from './compose/options.ts';
import type { Parsed } from './define-command.ts';
import { collectText } from './filters.ts';
import { optionKeyOf } from './reset-flag.ts';

/** Adds the flags that `init`, `deploy`, `git add` and `git update` share. */
export function declareAppOptions(command: Command): Command {
  for (const { flag, value, about } of appOptionRows)
    command.option(`${flag} <${value}>`, about, collectText);
  return command;
}

/**
 * The change that these flags ask for; undefined without any, so that an older daemon takes the call.
 * Errors: CLI_USAGE.
 */
export function appOptionsOf({ options }: Pick<Parsed, 'options'>): AppOptions | undefined {
  const given = typedAppOptions(({ flag }) => textList(options[optionKeyOf(flag.slice(2))]));
  const problem = appOptionsProblem(given);
  if (problem !== null) throw usage(problem);
  return Object.keys(given).length === 0 ? undefined : given;
}
