import type { Command, Option } from 'commander';
import { AppError } from '../base/app-error.ts';

/**
 * Options of Docker, each with a reason and what to do instead: `volume-driver <driver>`, or `-l, --link`. The help
 * doesn't list them; docs/docker-commands.md does.
 */
export type RefusedFlags = Readonly<Record<string, string>>;

/** Why an option or a command of Docker does nothing here. `harmless`: values that ask for nothing. */
export type Gap = {
  readonly kind: 'refused' | 'ignored';
  readonly reason: string;
  readonly harmless?: readonly string[];
};

export const contentTrust: RefusedFlags = {
  'disable-content-trust': 'flotilla image policy decides which signatures are checked',
};

const gaps = new WeakMap<Option | Command, Gap>();

export function gapOf(subject: Option | Command): Gap | undefined {
  return gaps.get(subject);
}

/** Options that fail with their reason before the command runs, unless their value is `harmless`. */
export function declareRefused(
  command: Command,
  refused: RefusedFlags,
  harmless: readonly string[] = [],
): Command {
  return declare(command, refused, { kind: 'refused', harmless });
}

/** Options that ask for what happens anyway, or that only tune something that does not exist here. */
export function declareIgnored(command: Command, ignored: RefusedFlags): Command {
  return declare(command, ignored, { kind: 'ignored' });
}

function declare(command: Command, flags: RefusedFlags, how: Omit<Gap, 'reason'>): Command {
  for (const [flag, reason] of Object.entries(flags)) {
    const option = command.createOption(flag.startsWith('-') ? flag : `--${flag}`).hideHelp();
    gaps.set(option, { ...how, reason });
    command.addOption(option);
  }
  return command;
}

/** Options that work, but that the help doesn't list, such as older spellings: flags and description. */
export function declareUnlisted(command: Command, options: Readonly<Record<string, string>>): Command {
  for (const [flags, about] of Object.entries(options))
    command.addOption(command.createOption(flags, about).hideHelp());
  return command;
}

/** Adds a hidden command that fails with its reason, whatever follows it. */
export function declareRefusedCommand(parent: Command, name: string, reason: string): void {
  const command = parent
    .command(name, { hidden: true })
    .allowUnknownOption()
    .allowExcessArguments()
    .helpOption(false)
    .action(() => {
      throw notSupported(wordsOf(command), reason);
    });
  gaps.set(command, { kind: 'refused', reason });
}

/** In: a command that has parsed its arguments. Errors: CLI_NOT_YET for the first refused option that is set. */
export function refuseFlags(command: Command): void {
  for (const option of command.options) {
    const gap = gaps.get(option);
    const value: unknown = command.getOptionValue(option.attributeName()) ?? false;
    if (gap?.kind !== 'refused' || value === option.negate) continue;
    if (typeof value === 'string' && gap.harmless?.includes(value) === true) continue;
    throw notSupported(`${wordsOf(command)} ${option.long}`.trim(), gap.reason);
  }
}

export function notSupported(words: string, reason: string): AppError {
  return new AppError({
    code: 'CLI_NOT_YET',
    message: `\`${words}\` is not supported yet`,
    hint: reason,
  });
}

/** Without `flotilla`. */
function wordsOf(command: Command): string {
  const above = command.parent === null ? '' : wordsOf(command.parent);
  return `${above} ${command.name().replace(/^flotilla ?/, '')}`.trim();
}
