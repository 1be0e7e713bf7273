import type { Command } from 'commander';
import { containerLogs, inspectContainer } from '../../api/containers.ts';
import { AppError } from '../../base/app-error.ts';
import { type ApiClient, type CliContext, ExitWith } from '../context.ts';
import { tailFlag, timeFlag, usage } from '../compose/options.ts';
import { gatherOutput } from '../gather-output.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { declareIgnored } from '../refuse-flags.ts';
import { withApplication } from '../application/application.ts';
import { applicationOfServices } from '../application/or-service.ts';

export const logsCommand: Definition = defineCommand('logs', run, (command) =>
  logsFlags(
    declareIgnored(withApplication(command), { details: 'log lines have no further attributes' })
      .description('Show the logs of an application, a service or a container')
      .argument(
        '[container]',
        'A container, or a service of the application (default: all its services)',
      )
      .option(
        '--previous',
        "Show the logs of a service's replaced containers, such as those of a failed version",
      ),
  ),
);

async function run({ args, options }: Parsed, context: CliContext): Promise<void> {
  const projectName = await applicationOfServices(context, args, options);
  if (projectName === null && options['previous'] === true)
    throw usage('--previous takes a service, and not a container', 'name its application with -p');
  if (projectName === null) return runLogs({ args, options }, context);
  await (await import('../compose/logs.ts')).logs(context, { projectName }, args, options);
}

export function logsFlags(command: Command): Command {
  return command
    .option('-f, --follow', 'Follow log output')
    .option('--since <time>', 'Show logs since timestamp or relative (e.g. 42m)')
    .option('-n, --tail <lines>', 'Number of lines to show from the end of the logs', 'all')
    .option('-t, --timestamps', 'Show timestamps')
    .option('--until <time>', 'Show logs before a timestamp or relative');
}

export async function runLogs({ args: names, options }: Parsed, context: CliContext): Promise<void> {
  const range = {
    follow: options['follow'] === true,
    tail: tailFlag(options['tail']) ?? undefined,
    since: timeFlag('--since', options['since'], context.nowMs()) ?? undefined,
    until: timeFlag('--until', options['until'], context.nowMs()) ?? undefined,
  };
  const client = await context.daemon();
  const name = names[0] ?? '';
  // Without a log, nothing would ever be printed.
  if (range.follow) await needLog(client, name);
  const end = new AbortController();
  const unsubscribe = context.onInterrupt(() => end.abort(new ExitWith(130)));
  const hasTimestamps = options['timestamps'] === true;
  // Everything is printed as the container wrote it: a last line without a line break stays so, as in Docker.
  const incomplete = new Set<string>();
  let isEmpty = true;
  const { out, err, flush } = gatherOutput(context);
  try {
    const lines = client.events(containerLogs, { name, ...range }, end.signal);
    for await (const { stream, time, text: line, isPartial, isUnfinished } of lines) {
      isEmpty = false;
      const head = hasTimestamps && !incomplete.has(stream) ? `${time} ` : '';
      if (isPartial) incomplete.add(stream);
      else incomplete.delete(stream);
      const output = stream === 'stdout' ? out : err;
      await output.write(`${head}${line}${isPartial || isUnfinished === true ? '' : '\n'}`);
    }
  } finally {
    flush();
    unsubscribe();
  }
  if (isEmpty && !range.follow) await needLog(client, name);
}

/** Errors: CLI_NO_LOG. */
async function needLog(client: ApiClient, name: string): Promise<void> {
  const { LogPath, State } = await client.call(inspectContainer, { name });
  if (LogPath !== '') return;
  throw new AppError({
    code: 'CLI_NO_LOG',
    message: `container ${name} has the logging driver \`none\`, so its output is not stored`,
    hint: State.Running
      ? `to see what it prints from now on: flotilla attach --no-stdin ${name}`
      : undefined,
  });
}
