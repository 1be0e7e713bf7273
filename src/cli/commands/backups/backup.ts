import { recoverApplications } from '../../../api/app-backups.ts';
import {
  acceptBackupLoss,
  listBackupSchedules,
  type ListedBackupSchedule,
  removeBackupSchedule,
  resumeBackupSchedule,
  runBackupSchedule,
} from '../../../api/schedules.ts';
import { AppError } from '../../../base/app-error.ts';
import { keepText, rehearsalText } from '../../../model/schedules/backup-settings.ts';
import type { Run } from '../../../model/schedules/schedules.ts';
import { awaitRun } from '../../await-run.ts';
import { formatFlag, usage } from '../../compose/options.ts';
import { type CliContext, ExitWith } from '../../context.ts';
import { defineCommand, type Definition, type Parsed } from '../../define-command.ts';
import { defineGroup } from '../../define-group.ts';
import { plainText } from '../../print/plain-text.ts';
import { listText } from '../../print/rows.ts';
import { runsText, timetableCells, timetableColumns } from '../../print/run-rows.ts';
import { confirm } from '../../prompt.ts';
import { scheduleCommand } from './schedule.ts';
import { storageCommand } from './storage.ts';
import { followData } from './volume-data.ts';
import { composeVerb } from '../../application/compose-verb.ts';

const progressMs = { first: 1_500, next: 10_000 };

const ls = defineCommand('backup ls', runLs, (command) =>
  command.description('List scheduled backups with their next and last runs').option(...formatFlag),
);

const history = defineCommand('backup history', runHistory, (command) =>
  command
    .description('List the last runs of a schedule')
    .argument('<name>')
    .option(...formatFlag),
);

const run = defineCommand('backup run', runNow, (command) =>
  command.description('Make a backup of a schedule now, and wait for its end').argument('<name>'),
);

const resume = defineCommand('backup resume', runResume, (command) =>
  command.description('Resume a schedule that the restore of the store has paused').argument('<name>'),
);

const recover = defineCommand('backup recover', runRecover, (command) =>
  command
    .description(
      'After the loss of all nodes: restore the data of all paused schedules, and resume them',
    )
    .option('-y, --yes', 'Do not ask for confirmation'),
);

const acceptLoss = defineCommand('backup accept-loss', runAcceptLoss, (command) =>
  command.description('Confirm that the data of a schedule was deleted on purpose').argument('<name>'),
);

const rm = defineCommand('backup rm', runRm, (command) =>
  command.description('Remove a schedule, and keep its backups').argument('<name>'),
);

function ofCompose(name: string, original: 'backup' | 'backups' | 'restore'): Definition {
  return composeVerb({ words: `backup ${name}`, original }, async (context, flags, { options }) =>
    (await import('../../compose/backup.ts'))[original](context, flags, { ...options, pauses: true }),
  );
}

export const backupCommand: Definition = defineGroup({
  name: 'backup',
  about: 'Schedule, make and restore backups',
  commands: {
    'accept-loss': async () => acceptLoss,
    create: async () => ofCompose('create', 'backup'),
    history: async () => history,
    ls: async () => ls,
    recover: async () => recover,
    restore: async () => ofCompose('restore', 'restore'),
    resume: async () => resume,
    rm: async () => rm,
    run: async () => run,
    schedule: async () => scheduleCommand,
    snapshots: async () => ofCompose('snapshots', 'backups'),
    storage: async () => storageCommand,
  },
  aliases: { list: 'ls', remove: 'rm' },
});

async function runLs({ options }: Parsed, context: CliContext): Promise<void> {
  const schedules = await (await context.daemon()).call(listBackupSchedules, {});
  const columns = {
    Name: 'NAME',
    Source: 'SOURCE',
    Target: 'TARGET',
    Schedule: 'SCHEDULE',
    Keep: 'KEEP',
    ...timetableColumns,
    Rehearses: 'REHEARSES',
  };
  const rows = schedules.map((one) => ({
    Name: one.name,
    Source: one.source,
    Target: one.target,
    Schedule: one.schedule,
    Keep: keepText(one.keep, one.plan),
    ...timetableCells(one, context.nowMs()),
    ...(one.pausedMs === undefined ? {} : { Next: 'paused' }),
    Rehearses: rehearsalText(one.plan),
  }));
  await context.out.write(listText(options, { columns, rows }));
}

async function runHistory({ args: [name = ''], options }: Parsed, context: CliContext): Promise<void> {
  const runs = await runsOf(context, name);
  if (runs === undefined)
    throw new AppError({
      code: 'CLUSTER_BACKUP_NOT_FOUND',
      message: `no such backup schedule: ${name}`,
      hint: 'flotilla backup ls',
    });
  await context.out.write(runsText(runs, { format: String(options['format']), nowMs: context.nowMs() }));
}

async function runNow({ args: [name = ''] }: Parsed, context: CliContext): Promise<void> {
  const queued: Run = await (await context.daemon()).call(runBackupSchedule, { name });
  const read = (): ReturnType<typeof runsOf> => runsOf(context, name);
  const onOpen = progressOf(context, name);
  const { message = '' } = await awaitRun(context, {
    run: queued,
    read,
    what: `backup ${name}`,
    onOpen,
  });
  await context.out.write(`${plainText(message)}\n`);
}

/** Says that a slow run has begun, or why not, and then that it goes on. */
function progressOf({ err, nowMs }: CliContext, name: string): (run: Run) => Promise<void> {
  const startMs = nowMs();
  let dueMs = startMs + progressMs.first;
  return async ({ state }) => {
    if (nowMs() < dueMs) return;
    dueMs = nowMs() + progressMs.next;
    const situation = state === 'waiting' ? 'waits for another backup to end' : 'is running';
    await err.write(`Backup ${name} ${situation} (${Math.round((nowMs() - startMs) / 1000)}s)\n`);
  };
}

async function runResume({ args: [name = ''] }: Parsed, context: CliContext): Promise<void> {
  await (await context.daemon()).call(resumeBackupSchedule, { name });
  await context.out.write(`${name}\n`);
}

async function runRecover({ options }: Parsed, context: CliContext): Promise<void> {
  if (options['yes'] !== true) {
    if (!context.stdin.isTTY)
      throw usage('there is no terminal to confirm the removal of the former nodes; add --yes');
    if (
      !(await confirm(
        context,
        'Give up all former nodes with their data, and restore the backups? [y/N] ',
      ))
    )
      throw new ExitWith(1);
  }
  await followData(context, 'recover', (client, signal) =>
    client.events(recoverApplications, {}, signal),
  );
}

async function runAcceptLoss({ args: [name = ''] }: Parsed, context: CliContext): Promise<void> {
  await (await context.daemon()).call(acceptBackupLoss, { name });
  await context.out.write(`${name}\n`);
}

async function runRm({ args: [name = ''] }: Parsed, context: CliContext): Promise<void> {
  await (await context.daemon()).call(removeBackupSchedule, { name });
  await context.out.write(`${name}\n`);
}

async function runsOf(
  context: CliContext,
  name: string,
): Promise<ListedBackupSchedule['runs'] | undefined> {
  return (await (await context.daemon()).call(listBackupSchedules, {})).find((one) => one.name === name)
    ?.runs;
}
