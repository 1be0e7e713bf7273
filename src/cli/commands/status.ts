import { getStatus } from '../../api/status.ts';
import { wordOf } from '../compose/options.ts';
import { type CliContext, ExitWith } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { statusText } from '../print/status-text.ts';

export const statusCommand: Definition = defineCommand('status', runStatus, (command) =>
  command
    .description('Show the applications and all that is wrong; exit with 1 if there is a problem')
    .argument('[application]')
    .option('--format <format>', 'pretty or json', 'pretty'),
);

function runStatus({ args: [project], options }: Parsed, context: CliContext): Promise<void> {
  return printStatus(context, { project, format: String(options['format']) });
}

export async function printStatus(
  context: CliContext,
  { project, format }: { readonly project: string | undefined; readonly format: string },
): Promise<void> {
  wordOf('--format', format, ['pretty', 'json']);
  const status = await (await context.daemon()).call(getStatus, { project });
  await context.out.write(
    format === 'json' ? `${JSON.stringify(status)}\n` : statusText(status, context.nowMs()),
  );
  if (status.problems.length > 0) throw new ExitWith(1);
}
