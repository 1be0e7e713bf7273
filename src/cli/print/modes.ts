import { AppError } from '../../base/app-error.ts';
import type { CliContext, Output } from '../context.ts';
import { createProgressPrinter, type ProgressMode, type ProgressPrinter } from './progress.ts';
import { forShell } from '../application/hints.ts';
import { isNewWarning } from '../warn-once.ts';

/** How to print, derived from flags, environment and terminal by the rules of Docker Compose. */
export type PrintModes = {
  readonly progress: ProgressMode;
  readonly isColoured: boolean;
  readonly areLogsColoured: boolean;
  readonly target: Output;
  readonly isDryRun: boolean;
};

export function printModes(
  context: CliContext,
  flags: {
    readonly progress?: string | undefined;
    readonly ansi?: string | undefined;
    readonly isStatusOnStdout?: boolean;
    readonly dryRun?: boolean;
  },
): PrintModes {
  const { env } = context;
  const target = flags.isStatusOnStdout === true ? context.out : context.err;
  const ansi = (env['NO_COLOR'] ?? '') === '' ? (flags.ansi ?? 'auto') : 'never';
  const requested = flags.progress ?? 'auto';
  if (requested === 'tty' && ansi === 'never')
    throw new AppError({
      code: 'CLI_USAGE',
      message: "can't use --progress tty while ANSI support is disabled",
    });
  if (requested === 'plain' && ansi === 'always')
    throw new AppError({
      code: 'CLI_USAGE',
      message: "can't use --progress plain while ANSI support is forced",
    });
  const isColoured = ansi === 'always' || (ansi === 'auto' && target.isTty);
  const isDryRun = flags.dryRun === true;
  const areLogsColoured = ansi === 'always' || (ansi === 'auto' && context.out.isTty);
  switch (requested) {
    case 'tty':
    case 'plain':
    case 'json':
    case 'quiet':
      return { progress: requested, isColoured, areLogsColoured, target, isDryRun };
    case 'auto':
      return {
        // Progress that is redrawn in place has no room for the dry-run prefix.
        progress: target.isTty && ansi !== 'never' && !isDryRun ? 'tty' : 'plain',
        isColoured,
        areLogsColoured,
        target,
        isDryRun,
      };
    default:
      throw new AppError({
        code: 'CLI_USAGE',
        message: `unsupported --progress value "${requested}"`,
        hint: 'auto, tty, plain, json or quiet',
      });
  }
}

export function progressPrinter(context: CliContext, modes: PrintModes, title: string): ProgressPrinter {
  const printer = createProgressPrinter({
    mode: modes.progress,
    out: modes.target,
    title,
    isColoured: modes.isColoured,
    nowMs: context.nowMs,
    isDryRun: modes.isDryRun,
  });
  return {
    ...printer,
    event: (event) => {
      if (event.kind === 'progress' && event.status === 'done' && event.details !== undefined)
        printer.event({ ...event, details: forShell(context, event.details) });
      else if (event.kind !== 'warning') printer.event(event);
      else if (modes.progress === 'json' || isNewWarning(context, event.message))
        printer.event({ ...event, message: forShell(context, event.message) });
    },
  };
}
