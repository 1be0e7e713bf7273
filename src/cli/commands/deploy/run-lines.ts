import { runLineForShell } from '../../application/hints.ts';
import type { CliContext } from '../../context.ts';
import { plainLine } from '../../print/plain-text.ts';
import { isNewWarning } from '../../warn-once.ts';

/** Returns the function that prints a line of a run's log. Indented lines belong to the one before them. */
export function runLinePrinter(context: CliContext): (line: string) => Promise<void> {
  let isRepeated = false;
  return async (line) => {
    if (!line.startsWith(' '))
      isRepeated = /^(?:\S+: )?warning\b/.test(line) && !isNewWarning(context, line);
    if (!isRepeated) await context.out.write(`${plainLine(runLineForShell(context, line))}\n`);
  };
}
