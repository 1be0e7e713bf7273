import type { Command } from 'commander';
import { olderLeaderWarning, updating } from '../api/updating.ts';
import { allSettings, type Settings, type Update } from '../model/kept-settings.ts';
import { textList } from './compose/options.ts';
import type { CliContext } from './context.ts';
import type { Parsed } from './define-command.ts';
import { collectText } from './filters.ts';

/** For a command that keeps the settings that it doesn't name. */
export function resetFlag(command: Command, settings: Settings): Command {
  const names = [...Object.keys(settings), allSettings].join(', ');
  return command.option(
    '--reset <setting>',
    `Give a setting its default again; can be repeated: ${names}`,
    collectText,
  );
}

/** `--rehearse=false` means `--reset rehearse`. */
export function resetsOf(options: Parsed['options'], settings: Settings): string[] {
  const switchedOff = Object.keys(settings).filter((name) => {
    const key = optionKeyOf(name);
    return Object.hasOwn(options, key) && options[key] === undefined;
  });
  return [...textList(options['reset']).flatMap((one) => one.split(',')), ...switchedOff];
}

/** `skipMissed` for `skip-missed`. */
export function optionKeyOf(flag: string): string {
  return flag.replace(/-(.)/g, (_, first: string) => first.toUpperCase());
}

/** Calls an operation with the parameters of an update. */
export function callUpdating<Result>(
  { err }: CliContext,
  reset: readonly string[],
  call: (update: Update) => Promise<Result>,
): Promise<Result> {
  return updating(call, { reset, onReplaced: () => err.write(`WARNING: ${olderLeaderWarning}\n`) });
}

/** undefined: the flag was not given. */
export function listIfGiven(value: unknown): readonly string[] | undefined {
  return value === undefined ? undefined : textList(value);
}
