import { recoverApplications } from '../../../api/app-backups.ts';
import {
  acceptBackupLoss,
  listBackupSchedules,
  type ListedBackupSchedule,
  putBackupSchedule,
  removeBackupSchedule,
  resumeBackupSchedule,
  runBackupSchedule,
} from '../../../api/schedules.ts';
import { absolutePath } from '../../../base/absolute-path.ts';
import { AppError } from '../../../base/app-error.ts';
import {
  type BackupPlan,
  keepAll,
  type RehearsalPlan,
  type Run,
} from '../../../model/schedules/schedules.ts';
import { awaitRun } from '../../await-run.ts';
import { formatFlag, usage } from '../../compose/options.ts';
import { type CliContext, ExitWith } from '../../context.ts';
import { defineCommand, type Definition, type Parsed } from '../../define-command.ts';
import { defineGroup } from '../../define-group.ts';
import { plainText } from '../../print/plain-text.ts';
import { listText } from '../../print/rows.ts';
import { runsText, timetableCells, timetableColumns } from '../../print/run-rows.ts';
import { confirm } from '../../prompt.ts';
import { backupFlags } from './flags.ts';
import { followData, given, pauseOf, resticFlags, variablesOf } from './volume-data.ts';

const schedule = defineCommand('backup schedule', runSchedule, (command) =>
  backupFlags(
    resticFlags(
      command
        .description('Schedule backups of an application, a volume or the store, or replace a schedule')
        .argument('<name>')
        .requiredOption(
          '--cron <expression>',
          'Minute, hour, day of the month, month and day of the week',
        )
        .option('--timezone <name>', 'Time zone of --cron (default: UTC)')
        .option('--keep <count>', 'Number of backups to keep, or "all"', '7')
        .option('--skip-read-back', "Don't read a share of the repository back after a backup")
        .option('--skip-missed', 'Make no backup for times at which no manager was running')
        .option('-p, --application <name>', 'Back up this application with restic')
        .option(
          '--rehearse',
          'With --application: restore each backup into an isolated copy, and remove that',
        )
        .option('--check <service:command>', 'Rehearse, and run this shell command in the copy')
        .option('--all-images', 'With --application: also save the images that come from registries')
        .option('--store <dir>', 'Back up the store as files in this directory of the leader')
        .option('--store-snapshot', 'Back up the store with restic')
        .option('--volume <name>', 'Back up this volume with restic'),
    ).option(
      '--dump <command>',
      'With --volume: save the output of this shell command instead of the files',
    ),
  ),
);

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

export const backupCommand: Definition = defineGroup({
  name: 'backup',
  about: 'Manage scheduled backups',
  commands: {
    'accept-loss': async () => acceptLoss,
    history: async () => history,
    ls: async () => ls,
    recover: async () => recover,
    resume: async () => resume,
    rm: async () => rm,
    run: async () => run,
    schedule: async () => schedule,
  },
  aliases: { list: 'ls', remove: 'rm' },
});

async function runSchedule({ args: [name = ''], options }: Parsed, context: CliContext): Promise<void> {
  const keep = String(options['keep'] === 'all' ? keepAll : options['keep']);
  if (!/^\d{1,9}$/.test(keep) || Number(keep) === 0)
    throw usage(`--keep takes a number of backups or "all", not "${keep}"`);
  const plan: BackupPlan = {
    cron: String(options['cron']),
    ...given(options, { timezone: 'timezone' }),
    keep: Number(keep),
    skipsMissed: options['skipMissed'] === true,
    ...(options['skipReadBack'] === true && { skipsReadBack: true }),
    source: await sourceOf(options, context),
  };
  await (
    await context.daemon()
  ).call(putBackupSchedule, { name, body: { plan, isToCreate: options['init'] === true } });
  await context.out.write(`${name}\n`);
}

async function sourceOf(options: Parsed['options'], context: CliContext): Promise<BackupPlan['source']> {
  const among = (...flags: readonly string[]): string[] =>
    flags.filter(
      (one) => options[one.replace(/-(.)/g, (_, first: string) => first.toUpperCase())] !== undefined,
    );
  const [subject, other] = among('application', 'volume', 'store-snapshot', 'store');
  if (subject === undefined || other !== undefined)
    throw usage('give one of --application NAME, --volume NAME, --store-snapshot and --store DIR');
  const { name } = given(options, { name: subject });
  const [misplaced] = [
    ...(subject === 'volume' ? [] : among('dump', 'container')),
    ...(subject === 'application' ? [] : among('rehearse', 'check', 'all-images')),
    ...(subject.startsWith('store') ? among('stop', 'max-pause') : []),
    ...(subject === 'store' ? among('repo', 'password-file', 'init', 'skip-read-back') : []),
  ];
  if (misplaced === 'dump' && subject === 'application')
    throw usage(
      '--dump does not apply to --application; give the volume `x-backup: {dump: …, load: …}` in the compose file',
    );
  if (misplaced !== undefined) throw usage(`--${misplaced} does not apply to --${subject}`);
  if (subject === 'store') return { kind: 'store', dir: absolutePath(name ?? '', context.cwd) };
  const repository = await variablesOf(options, context);
  if (name === undefined) return { kind: 'store-snapshot', repository };
  const common = { name, repository, ...pauseOf(options) };
  return subject === 'application'
    ? {
        kind: 'application',
        ...common,
        ...rehearsalOf(options),
        ...(options['allImages'] === true && { hasAllImages: true }),
      }
    : { kind: 'volume', ...common, ...given(options, { command: 'dump', container: 'container' }) };
}

function rehearsalOf(options: Parsed['options']): { readonly rehearsal?: RehearsalPlan } {
  const { check } = given(options, { check: 'check' });
  if (check === undefined) return options['rehearse'] === true ? { rehearsal: {} } : {};
  const [, service, command] = /^([\w.-]+):\s*(\S.*)$/s.exec(check) ?? [];
  if (service === undefined || command === undefined)
    throw usage("--check takes a service and a shell command, such as 'db: test -s /data/db'");
  return { rehearsal: { check: { service, command } } };
}

async function runLs({ options }: Parsed, context: CliContext): Promise<void> {
  const schedules = await (await context.daemon()).call(listBackupSchedules, {});
  const columns = {
    Name: 'NAME',
    Source: 'SOURCE',
    Target: 'TARGET',
    Schedule: 'SCHEDULE',
    Keep: 'KEEP',
    ...timetableColumns,
  };
  const rows = schedules.map((one) => ({
    Name: one.name,
    Source: one.source,
    Target: one.target,
    Schedule: one.schedule,
    Keep: one.keep === keepAll ? 'all' : String(one.keep),
    ...timetableCells(one, context.nowMs()),
    ...(one.pausedMs === undefined ? {} : { Next: 'paused' }),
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
  const { message = '' } = await awaitRun(context, { run: queued, read, what: `backup ${name}` });
  await context.out.write(`${plainText(message)}\n`);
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
