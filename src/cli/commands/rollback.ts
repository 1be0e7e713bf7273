import { rollbackCode } from '../../api/projects.ts';
import { isAppError, AppError } from '../../base/app-error.ts';
import { dryRunOf } from '../compose/flags.ts';
import { revisionArgument, secondsFlag } from '../compose/options.ts';
import type { CliContext } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { printModes, progressPrinter } from '../print/modes.ts';
import { runChange } from '../run-change.ts';
import { applicationOf, withApplication } from '../application/application.ts';
import { knownCodeOf } from '../application/known-code.ts';
import { lostChangeHint } from '../../wire/http-client.ts';
import { rollbackAdvice } from '../../model/revisions/rollback-advice.ts';

export const rollbackCommand: Definition = defineCommand('rollback', run, (command) =>
  withApplication(command)
    .description(
      'Deploy the code of an earlier revision with the present settings, and wait until it is healthy',
    )
    .argument('[revision]', 'Default: the last revision that has worked and has other code')
    .option('--dry-run', 'Show what would happen, and change nothing')
    .option(
      '--wait-timeout <seconds>',
      'Undo the rollback if the services are not healthy after this time',
    ),
);

async function run({ args: [given], options }: Parsed, context: CliContext): Promise<void> {
  const revision = revisionOf(given);
  const timeoutMs = secondsFlag('--wait-timeout', options['waitTimeout']);
  const project = await applicationOf(context, options);
  const flags = { dryRun: options['dryRun'] === true };
  const client = await context.daemon();
  const body = { revision, timeoutMs, ...dryRunOf(flags) };
  const number =
    revision ?? (await knownCodeOf(context, project, { withRollback: true })).rollbackRevision;
  try {
    await runChange({
      context,
      printer: progressPrinter(context, printModes(context, flags), 'rollback'),
      call: (signal) => client.events(rollbackCode, { project, body }, signal),
    });
  } catch (error) {
    // Without its number, a repeated rollback would go back a second time.
    if (isAppError(error) && error.hint === lostChangeHint && !flags.dryRun)
      throw new AppError({
        ...error.toJSON(),
        hint: `a rollback that was accepted continues; to make sure of it: ${rollbackAdvice(project, number)}`,
      });
    if (!isAppError(error, 'WIRE_NO_ROUTE') && !isAppError(error, 'DAEMON_NODE_OUTDATED')) throw error;
    throw new AppError({
      code: 'DAEMON_NODE_OUTDATED',
      message: 'a rollback that keeps the present settings needs version 0.6 on the server',
      hint:
        'to restore a revision with its former settings: ' +
        `flotilla compose -p ${project} rollback ${given ?? ''}`.trim(),
      cause: error,
    });
  }
}

/** Parses the revision. A name gets a hint, because most commands take the application as their first argument. */
function revisionOf(given: string | undefined): number | undefined {
  if (given === undefined || !/^[a-z][\w-]*$/.test(given)) return revisionArgument(given);
  throw new AppError({
    code: 'CLI_USAGE',
    message: `a revision is a number, not "${given}"`,
    hint: `to name the application: flotilla rollback -p ${given}`,
  });
}
