import type { Command } from 'commander';
import {
  cancelGitRuns,
  type GitSource,
  listGitPreviews,
  listGitRuns,
  listGitSources,
  pauseGitSource,
  readGitLog,
  removeGitSource,
  resumeGitSource,
  syncGitSource,
} from '../../../api/git.ts';
import { AppError, isAppError } from '../../../base/app-error.ts';
import { bytesSize, counted } from '../../../base/units.ts';
import { type GitRun, stateText } from '../../../model/git.ts';
import { formatFlag } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import type { Definition, Parsed } from '../../define-command.ts';
import { defineGroup, verb } from '../../define-group.ts';
import { spanText } from '../../print/human.ts';
import { plainLine } from '../../print/plain-text.ts';
import { type Columns, listText, type Row } from '../../print/rows.ts';
import { declareSettings, putSource, queuedText } from './git-settings.ts';
import { failureText, reportCancelled } from './run-end.ts';
import { listRevisions } from '../../../api/projects.ts';
import { appVerb } from '../../application/app-command.ts';
import { forShell, runLineForShell } from '../../application/hints.ts';

const withFormat = (command: Command): Command => command.option(...formatFlag);

export const gitCommand: Definition = defineGroup({
  name: 'git',
  about: 'Deploy applications from git repositories',
  commands: {
    ...appVerb(
      'git add',
      'Deploy an application from a repository, now and after each push',
      putSource.bind(null, false),
      { declare: (one) => declareSettings(one.argument('<url>')), isNamed: isNameBeforeUrl },
    ),
    ...appVerb(
      'git update',
      'Change the settings of a repository, and deploy it again if they need that',
      putSource.bind(null, true),
      {
        isNamed: isNameBeforeUrl,
        declare: (one) =>
          declareSettings(one.argument('[url]'))
            .option('--env-rm <name...>', 'Remove variables or secrets')
            .option('--no-test-egress', 'Keep the test inside its own networks')
            .option('--no-push', "Don't push images")
            .option('--no-previews', 'Remove all previews with their data, and make no more')
            .option('--no-webhook', 'Refuse webhooks, and forget their secret'),
      },
    ),
    ...verb('git ls', 'List repositories', list, withFormat),
    ...appVerb('git previews', 'List the previews of branches', previews, { declare: withFormat }),
    ...appVerb('git runs', 'List the last runs', runs, { declare: withFormat }),
    ...appVerb('git logs', 'Show the output of a run, by default of the newest one', logs, {
      isNamed: isNameBeforeRun,
      declare: (one) =>
        one.argument('[run]').option('-f, --follow', 'Follow it to its end, and fail if it does'),
    }),
    ...appVerb('git sync', 'Deploy the newest commit now', sync, {
      declare: (one) =>
        one
          .option(
            '--ref <tag-or-commit>',
            'Deploy this in place of the newest commit, until the next push',
          )
          .option('-d, --detach', "Don't wait for the run"),
    }),
    ...appVerb('git pause', 'Stop deploying pushes', pause),
    ...appVerb('git resume', 'Deploy pushes again, including those of the pause', resume),
    ...appVerb('git cancel', 'Cancel the runs in progress, and undo their rollout', cancel),
    ...appVerb('git rm', 'Stop deploying from a repository; the application keeps running', remove),
  },
  aliases: { list: 'ls', remove: 'rm' },
});

function isNameBeforeUrl({ args }: Parsed): boolean {
  return args.length > 1 || !/[:/]/.test(args[0] ?? '');
}

/** Whether the first argument is an application. A number alone means a run, unless an application has that name. */
async function isNameBeforeRun(
  { args: [first = '', run] }: Parsed,
  context: CliContext,
): Promise<boolean> {
  if (run !== undefined || !/^\d+$/.test(first)) return true;
  return (await (await context.daemon()).call(listGitSources, {})).some((one) => one.project === first);
}

async function list({ options }: Parsed, context: CliContext): Promise<void> {
  const sources = await (await context.daemon()).call(listGitSources, {});
  const columns = {
    Name: 'NAME',
    URL: 'URL',
    Branch: 'BRANCH',
    Triggers: 'TRIGGERS',
    Commit: 'COMMIT',
    State: 'STATE',
  };
  const rows = sources.map((one) => ({
    Name: one.project,
    URL: one.url,
    Branch: one.tags === undefined ? one.branch || '(default)' : `tags ${one.tags}`,
    Triggers: triggersOf(one),
    Tag: plainLine(one.lastRun?.tag ?? (one.tags === undefined ? '' : (one.lastRun?.ref ?? ''))),
    Commit: one.lastRun?.commit?.slice(0, 12) ?? '',
    State: one.lastRun === null ? '' : stateText(one.lastRun),
    Builds: buildSettingsOf(one),
    PublicKey: one.publicKey ?? '',
  }));
  const all = { ...columns, Tag: 'TAG', Builds: 'BUILDS', PublicKey: 'PUBLIC KEY' };
  const ifUsed = (key: 'Tag' | 'Builds'): string[] => (rows.some((one) => one[key] !== '') ? [key] : []);
  // Scripts take the commit and the state from the end of a line.
  const shown = [
    'Name',
    'URL',
    'Branch',
    'Triggers',
    ...ifUsed('Tag'),
    'Commit',
    'State',
    ...ifUsed('Builds'),
  ];
  await context.out.write(listText(options, { columns: all, shown, rows }));
  for (const { project, problem, statusProblem } of sources)
    for (const text of [problem, statusProblem])
      if (text !== undefined) await context.err.write(`warning: ${project}: ${plainLine(text)}\n`);
}

function buildSettingsOf({
  buildCpus = 0,
  buildMemoryBytes = 0,
  buildConstraints = [],
}: GitSource): string {
  return [
    ...(buildCpus > 0 ? [counted(buildCpus, 'CPU')] : []),
    ...(buildMemoryBytes > 0 ? [bytesSize(buildMemoryBytes)] : []),
    ...buildConstraints.map(plainLine),
  ].join(', ');
}

function triggersOf({ hasWebhook, pollMs, pausedMs }: GitSource): string {
  if (pausedMs !== undefined) return 'paused';
  return [...(hasWebhook ? ['webhook'] : []), ...(pollMs > 0 ? [`every ${pollMs / 1000}s`] : [])].join(
    ', ',
  );
}

async function previews({ args: [project = ''], options }: Parsed, context: CliContext): Promise<void> {
  const client = await context.daemon();
  const rows = (await client.call(listGitPreviews, { project })).map((one) => ({
    Name: one.project,
    Branch: plainLine(one.branch),
    Commit: one.lastRun?.commit?.slice(0, 12) ?? '',
    State: one.isRemoving ? 'removing' : one.lastRun === null ? '' : stateText(one.lastRun),
    URL: one.urls.join(', '),
  }));
  const columns = { Name: 'NAME', Branch: 'BRANCH', Commit: 'COMMIT', State: 'STATE', URL: 'URL' };
  await context.out.write(listText(options, { columns, rows }));
  const { problem } =
    (await client.call(listGitSources, {})).find((one) => one.project === project) ?? {};
  if (problem !== undefined) await context.err.write(`warning: ${plainLine(problem)}\n`);
}

const runColumns: Columns = {
  Run: 'RUN',
  State: 'STATE',
  Commit: 'COMMIT',
  Trigger: 'TRIGGER',
  Created: 'CREATED',
  Subject: 'SUBJECT',
  Error: 'ERROR',
};

async function runs({ args: [project = ''], options }: Parsed, context: CliContext): Promise<void> {
  const rowOf = (run: GitRun): Row => ({
    Run: String(run.number),
    State: stateText(run),
    Commit: run.commit?.slice(0, 12) ?? '',
    Trigger: run.upload === undefined ? run.trigger : 'deploy',
    Created: `${spanText(context.nowMs() - run.createdMs)} ago`,
    Subject: plainLine(`${run.tag === undefined ? '' : `${run.tag}: `}${run.subject ?? ''}`),
    Error: plainLine(run.message?.split('\n')[0] ?? ''),
  });
  const rows = (await (await context.daemon()).call(listGitRuns, { project })).map(rowOf);
  await context.out.write(listText(options, { columns: runColumns, rows }));
}

async function logs({ args: [project = '', run], options }: Parsed, context: CliContext): Promise<void> {
  if (run !== undefined && !/^\d{1,9}$/.test(run))
    throw new AppError({
      code: 'CLI_USAGE',
      message: `${run} is not the number of a run`,
      hint: `flotilla git runs ${project}`,
    });
  await printLog(context, {
    project,
    run: run === undefined ? undefined : Number(run),
    follow: options['follow'] === true,
  });
}

async function sync({ args: [project = ''], options }: Parsed, context: CliContext): Promise<void> {
  const ref = typeof options['ref'] === 'string' ? options['ref'] : undefined;
  const { run } = await (await context.daemon()).call(syncGitSource, { project, ref });
  if (options['detach'] === true) return context.out.write(`${run}\n`);
  await printLog(context, { project, run, follow: true });
}

async function pause({ args: [project = ''] }: Parsed, context: CliContext): Promise<void> {
  const { continuing } = await (await context.daemon()).call(pauseGitSource, { project });
  await context.out.write(
    forShell(
      context,
      `Pushes to ${project} are paused. To deploy them again: flotilla git resume ${project}\n`,
    ),
  );
  for (const run of continuing)
    await context.err.write(
      forShell(context, `warning: run ${run} continues; to cancel it: flotilla git cancel ${project}\n`),
    );
}

async function resume({ args: [project = ''] }: Parsed, context: CliContext): Promise<void> {
  const { run } = await (await context.daemon()).call(resumeGitSource, { project });
  await context.out.write(
    `${run === null ? `${project} is not paused any more` : queuedText(project, run)}\n`,
  );
}

async function cancel({ args: [project = ''] }: Parsed, context: CliContext): Promise<void> {
  const ended = await (await context.daemon()).call(cancelGitRuns, { project });
  await reportCancelled(context, project, ended);
}

async function remove({ args: [project = ''] }: Parsed, context: CliContext): Promise<void> {
  await (await context.daemon()).call(removeGitSource, { project });
  await context.out.write(`${project}\n`);
}

async function printLog(
  context: CliContext,
  input: { readonly project: string; readonly run: number | undefined; readonly follow: boolean },
): Promise<void> {
  for await (const event of (await context.daemon()).events(readGitLog, input)) {
    if (event.kind === 'line') {
      await context.out.write(`${plainLine(runLineForShell(context, event.text))}\n`);
      continue;
    }
    const { state, message } = event.run;
    if (input.follow && (state === 'failed' || state === 'superseded'))
      throw new AppError({
        code: 'DAEMON_GIT_FAILED',
        message: `the run ${failureText(event.run)}`,
      });
    const caveat = state === 'deployed' && message !== undefined ? `, but ${plainLine(message)}` : '';
    await context.err.write(
      `${await titleOf(context, input.project, event.run)}: ${stateText(event.run)}${caveat}\n`,
    );
  }
}

/** Names a run by the revision that it has made, because the history and a rollback use that number. */
async function titleOf(
  context: CliContext,
  project: string,
  { number, commit }: GitRun,
): Promise<string> {
  const revisions = await (
    await context.daemon()
  )
    .call(listRevisions, { project })
    .catch((error: unknown) => {
      if (isAppError(error)) return [];
      throw error;
    });
  const made = revisions.find((one) => one.run === number && one.commit === commit);
  if (made !== undefined) return `Revision ${made.number}`;
  return commit == null ? 'Run' : `Commit ${commit.slice(0, 12)}`;
}
