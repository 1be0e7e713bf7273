import { readHistory } from '../../api/history.ts';
import { getStatus, type ClusterStatus } from '../../api/status.ts';
import { text, timeFlag, usage, wordOf } from '../compose/options.ts';
import { type CliContext, ExitWith } from '../context.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { historyText } from '../print/history-text.ts';
import { statusText } from '../print/status-text.ts';
import { awaitsDeployment } from '../../model/problems/problem.ts';
import { forShell } from '../application/hints.ts';
import { knownCodeOf, noteOptions } from '../application/known-code.ts';
import { findLink } from '../application/links.ts';
import { note } from '../remote/announce.ts';
import { remoteContextNames } from '../remote/contexts.ts';

export const statusCommand: Definition = defineCommand('status', runStatus, (command) =>
  command
    .description('Show the applications and all that is wrong; exit with 1 if there is a problem')
    .argument('[application]')
    .option('-p, --project-name <app>', 'only this application')
    .option('--since <time>', 'also show what has happened since a time, or for a duration such as 12h')
    .option('--until <time>', 'the end of that period')
    .option('--format <format>', 'pretty or json', 'pretty'),
);

function runStatus({ args: [given], options }: Parsed, context: CliContext): Promise<void> {
  const project = text(options['projectName']) ?? given;
  if (given !== undefined && given !== project) throw usage('name the application only once');
  const [since, until] = ['since', 'until'].map(
    (name) => timeFlag(`--${name}`, options[name], context.nowMs()) ?? undefined,
  );
  return printStatus(context, { project, format: String(options['format']), since, until });
}

type Wanted = {
  readonly project: string | undefined;
  readonly format: string;
  readonly since?: number | undefined;
  readonly until?: number | undefined;
};

export async function printStatus(
  context: CliContext,
  { project, format, since, until }: Wanted,
): Promise<void> {
  wordOf('--format', format, ['pretty', 'json']);
  const client = await context.daemon();
  const history =
    (since ?? until) === undefined
      ? undefined
      : await client.call(readHistory, { project, since, until });
  const past =
    history === undefined
      ? ''
      : `${historyText(history, project, (advice) => forShell(context, advice))}\nNow:\n\n`;
  const status = await client.call(getStatus, { project }).catch(async (error: unknown) => {
    // An application that was removed still has its past.
    if (format !== 'json' && history?.series.length) await context.out.write(past);
    throw error;
  });
  if (format !== 'json') await noteTarget(context, project, status);
  await context.out.write(
    format === 'json'
      ? `${JSON.stringify({ ...status, history })}\n`
      : `${past}${statusText(status, context.nowMs(), (advice) => forShell(context, advice))}`,
  );
  if (!status.problems.every(awaitsDeployment)) throw new ExitWith(1);
}

/** Says which server this is about, and what the directory means there. A user without other servers needs neither. */
async function noteTarget(
  context: CliContext,
  given: string | undefined,
  status: ClusterStatus,
): Promise<void> {
  const { machine } = await context.daemon();
  if (machine === undefined && remoteContextNames(context.env).length === 0) return;
  const project = given ?? findLink(context)?.application;
  const title = machine?.title ?? 'this machine';
  if (project == null) return note(context, `On ${title}`);
  const isDeployed = status.applications.some((one) => one.name === project);
  const link = isDeployed ? `deploys ${project}` : `is linked to ${project}, which is not deployed`;
  note(context, given === undefined ? `On ${title}; this checkout ${link}` : `${given} on ${title}`);
  await noteOptions(context, project, await knownCodeOf(context, project));
}
