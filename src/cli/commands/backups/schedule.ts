import { listBackupSchedules, putBackupSchedule } from '../../../api/schedules.ts';
import { absolutePath } from '../../../base/absolute-path.ts';
import { allSettings, withSettings } from '../../../model/kept-settings.ts';
import {
  backupSettings,
  keepUsual,
  settingsRefusedBy,
} from '../../../model/schedules/backup-settings.ts';
import { type BackupPlan, keepAll, type RehearsalPlan } from '../../../model/schedules/schedules.ts';
import { text, usage } from '../../compose/options.ts';
import { confirm } from '../../prompt.ts';
import type { CliContext } from '../../context.ts';
import { defineCommand, type Definition, type Parsed } from '../../define-command.ts';
import { callUpdating, optionKeyOf, resetFlag, resetsOf } from '../../reset-flag.ts';
import { backupFlags } from './flags.ts';
import { saveStorage } from './storage.ts';
import { given, pauseOf, resticFlags, variablesOf } from './volume-data.ts';
import { applicationOf } from '../../application/application.ts';
import { checkPart } from '../../application/check-part.ts';
import { findLink } from '../../application/links.ts';
import { listProjects } from '../../../api/projects.ts';
import { isTyped } from '../../is-typed.ts';
import { forShell } from '../../application/hints.ts';
import { durationMs } from '../../../base/duration.ts';
import { frequencyFor, frequencyText } from '../../../model/schedules/frequency.ts';
import { scheduleText } from '../../../model/schedules/cron.ts';

type Source = BackupPlan['source'];

const subjectFlags = ['application', 'volume', 'store-snapshot', 'store'] as const;

/** Other commands have these as subcommands, so they are hardly meant as names. */
const verbs: readonly string[] = ['ls', 'list', 'rm', 'remove', 'inspect', 'show', 'status', 'help'];

const nightly = '0 3 * * *';

export const scheduleCommand: Definition = defineCommand('backup schedule', runSchedule, (command) =>
  backupFlags(
    resticFlags(
      resetFlag(command, { keep: 'keep', ...backupSettings })
        .description(
          'Schedule backups of an application, a volume or the store, or change a schedule.\n' +
            'A change keeps the settings that it does not name.\n' +
            'With --storage and --repo, the repository is stored under that name, as by `backup storage add`',
        )
        .argument('<name>')
        .option(
          '--cron <expression>',
          `Minute, hour, day of the month, month and day of the week (default: "${nightly}")`,
        )
        .option(
          '--every <duration>',
          'Back up an application this often, such as 5m. --cron is then the time of the daily checks',
        )
        .option('--timezone <name>', 'Time zone of --cron (default: UTC)')
        .option(
          '--keep <count>',
          'Number of backups to keep (with --every: of daily ones), or "all" (default: 7)',
        )
        .option('--skip-weekly', "Don't also keep one backup for each of the last four weeks")
        .option('--skip-read-back', "Don't read a share of the repository back after a backup")
        .option('--skip-missed', 'Make no backup for times at which no manager was running')
        .option(
          '-p, --application <name>',
          'Back up this application with restic (default: that of this directory)',
        )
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

async function runSchedule({ args: [name = ''], options }: Parsed, context: CliContext): Promise<void> {
  const keep = keepOf(options);
  const hasSubject = flagsAmong(options, subjectFlags).length > 0;
  // A mistake in the flags is reported without a daemon.
  const named = hasSubject ? await sourceOf(options, context) : null;
  const values = settingValuesOf(options);
  const client = await context.daemon();
  const present = (await client.call(listBackupSchedules, {})).find((one) => one.name === name);
  if (!hasSubject) await checkApplication(context, name, present?.plan?.source);
  const subject =
    hasSubject || present !== undefined
      ? subjectOptions(present?.plan?.source)
      : await ofDirectory(context, name);
  const source = named ?? (await sourceOf({ ...options, ...subject }, context));
  const cron = text(options['cron']) ?? present?.plan?.cron;
  // An older leader doesn't list the plan.
  if (cron === undefined && present !== undefined)
    throw usage(`give the time of the backups, such as --cron '${nightly}'`);
  const reset = resetsOf(options, backupSettings);
  if (keep !== undefined && reset.includes('keep')) throw usage('--keep contradicts --reset keep');
  const isKeepReset = reset.includes('keep') || reset.includes(allSettings);
  const count = keep ?? (isKeepReset ? undefined : present?.keep) ?? keepUsual;
  const required: BackupPlan = { cron: cron ?? nightly, keep: count, source };
  const plan = withSettings(required, backupSettings, (flag) => values[optionKeyOf(flag)]);
  const { storage } = given(options, { storage: 'storage' });
  const isToSave = storage !== undefined && flagsAmong(options, ['repo', 'password-file']).length > 0;
  if (isToSave) await saveStorage(context, storage, options);
  const body = { plan, isToCreate: options['init'] === true, ...(storage !== undefined && { storage }) };
  const others = reset.filter((one) => one !== 'keep');
  if (present === undefined && others.length === 0) await client.call(putBackupSchedule, { name, body });
  else
    await callUpdating(context, others, (update) =>
      client.call(putBackupSchedule, { name, body, ...update }),
    );
  await context.out.write(`${name}\n`);
  if (!hasSubject && present !== undefined && source.kind === 'application')
    await context.err.write(`Changed the existing schedule of the application ${source.name}.\n`);
  if (plan.everyMs !== undefined)
    await context.err.write(
      `It makes a backup ${frequencyText(frequencyFor(plan.everyMs, []))}. ` +
        `Its daily checks follow the cron schedule ${scheduleText(plan)}.\n`,
    );
  else if (cron === undefined)
    await context.err.write(
      `It runs every night at 03:00 ${plan.timezone ?? 'UTC'}. To choose another time, add --cron.\n`,
    );
  if (present === undefined && storage !== undefined)
    await context.err.write(forShell(context, nextSteps(name, plan.source)));
}

/** In a linked checkout, asks before another application's schedule changes. A script only gets a warning. */
async function checkApplication(
  context: CliContext,
  name: string,
  source: Source | undefined,
): Promise<void> {
  const linked = findLink(context)?.application;
  if (linked == null || source?.kind !== 'application' || source.name === linked) return;
  const message = `the schedule ${name} backs up ${source.name}, but this directory is linked to ${linked}`;
  if (!isTyped(context) || !context.out.isTty)
    await context.err.write(
      `WARN ${message}. The schedule is changed anyway; if you mean that, add --application ${source.name}\n`,
    );
  else if (!(await confirm(context, `WARN ${message}. Change the schedule? [y/N] `)))
    throw usage(`the schedule ${name} was not changed`, `to back up ${linked}, choose another name`);
}

/** The flag for the directory's application, if that is deployed. It warns if the schedule is named after another. */
async function ofDirectory(context: CliContext, schedule: string): Promise<Parsed['options']> {
  const application = await applicationOf(context, {});
  const all = await (await context.daemon()).call(listProjects, {});
  if (!all.some((one) => one.name === application)) return {};
  if (schedule !== application && verbs.includes(schedule))
    throw usage(
      `there is no command \`backup schedule ${schedule}\``,
      `to list the schedules: flotilla backup ls; to create one with that name, add --application ${application}`,
    );
  await checkPart(context);
  if (schedule !== application && all.some((one) => one.name === schedule))
    await context.err.write(
      `WARN the schedule ${schedule} backs up ${application}, the application of this directory. ` +
        `To back up ${schedule} instead, add --application ${schedule}\n`,
    );
  return { application };
}

function nextSteps(name: string, source: Source): string {
  const isUnproved = source.kind === 'application' && source.rehearsal === undefined;
  const proof = ['To prove that each backup restores: flotilla backup schedule', name, '--rehearse\n'];
  return `${isUnproved ? proof.join(' ') : ''}To make the first backup now: flotilla backup run ${name}\n`;
}

function keepOf(options: Parsed['options']): number | undefined {
  const keep = text(options['keep']);
  if (keep === null) return undefined;
  if (keep === 'all') return keepAll;
  if (/^\d{1,9}$/.test(keep) && Number(keep) > 0) return Number(keep);
  throw usage(`--keep takes a number of backups or "all", not "${keep}"`);
}

/** The flag that names what a schedule backs up. */
function subjectOptions(source: Source | undefined): Parsed['options'] {
  if (source === undefined) return {};
  if (source.kind === 'store') return { store: source.dir };
  return source.kind === 'store-snapshot' ? { storeSnapshot: true } : { [source.kind]: source.name };
}

function flagsAmong<Flag extends string>(options: Parsed['options'], flags: readonly Flag[]): Flag[] {
  return flags.filter((one) => options[optionKeyOf(one)] !== undefined);
}

async function sourceOf(options: Parsed['options'], context: CliContext): Promise<Source> {
  const [subject, other] = flagsAmong(options, subjectFlags);
  if (subject === undefined || other !== undefined)
    throw usage('give one of --application NAME, --volume NAME, --store-snapshot and --store DIR');
  const { name = '' } = given(options, { name: subject });
  const [misplaced] = flagsAmong(options, [
    ...settingsRefusedBy(subject),
    ...(subject === 'store' ? ['storage', 'repo', 'password-file', 'init'] : []),
  ]);
  if (options['dump'] !== undefined && subject === 'application')
    throw usage(
      '--dump does not apply to --application; in the compose file, give the volume `x-backup: ' +
        'postgres`, `mariadb` or `{dump: …, load: …}`',
    );
  if (misplaced !== undefined) throw usage(`--${misplaced} does not apply to --${subject}`);
  if (subject === 'store') return { kind: 'store', dir: absolutePath(name, context.cwd) };
  const repository = options['storage'] === undefined ? await variablesOf(options, context) : {};
  return subject === 'store-snapshot'
    ? { kind: subject, repository }
    : { kind: subject, name, repository };
}

/** The options, with each setting in the form that the plan stores. A switch needs no parsing. */
function settingValuesOf(options: Parsed['options']): Readonly<Record<string, unknown>> {
  const texts = given(options, { timezone: 'timezone', dump: 'dump', container: 'container' });
  const check = checkOf(options);
  const rehearsal = check !== undefined || options['rehearse'] === true ? {} : undefined;
  return {
    ...options,
    ...texts,
    check,
    every: everyMsOf(options),
    [optionKeyOf('rehearse')]: rehearsal,
    maxPause: pauseOf(options).maxPauseMs,
  };
}

function everyMsOf(options: Parsed['options']): number | undefined {
  const { every } = given(options, { every: 'every' });
  const everyMs = every === undefined ? undefined : durationMs(every);
  if (everyMs === null) throw usage(`--every takes a duration such as 5m, not "${every}"`);
  return everyMs;
}

function checkOf(options: Parsed['options']): RehearsalPlan['check'] {
  const { check } = given(options, { check: 'check' });
  if (check === undefined) return undefined;
  const [, service, command] = /^([\w.-]+):\s*(\S.*)$/s.exec(check) ?? [];
  if (service === undefined || command === undefined)
    throw usage("--check takes a service and a shell command, such as 'db: test -s /data/db'");
  return { service, command };
}
