import { rollbackProject } from '../../api/projects.ts';
import type { CliContext } from '../context.ts';
import { printModes, progressPrinter } from '../print/modes.ts';
import { runChange } from '../run-change.ts';
import { type ComposeFlags, dryRunOf } from './flags.ts';
import { projectNameOf } from './project-name.ts';
import { revisionArgument, secondsFlag } from './options.ts';

export async function rollback(
  context: CliContext,
  flags: ComposeFlags,
  given: string | undefined,
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const revision = revisionArgument(given);
  const timeoutMs = secondsFlag('--wait-timeout', options['waitTimeout']);
  const { name } = await projectNameOf(context, flags);
  const client = await context.daemon();
  const body = {
    ...(revision === undefined ? {} : { revision }),
    wait: options['wait'] === true,
    timeoutMs,
    ...dryRunOf(flags),
  };
  await runChange({
    context,
    printer: progressPrinter(context, printModes(context, flags), 'rollback'),
    call: (signal) => client.events(rollbackProject, { project: name, body }, signal),
  });
}
