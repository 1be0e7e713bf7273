import type { Command } from 'commander';
import { containerLogs, inspectContainer } from '../../api/containers.ts';
import { AppError } from '../../base/app-error.ts';
import { type ApiClient, type CliContext, ExitWith } from '../context.ts';
import { tailFlag, timeFlag } from '../compose/options.ts';
import { gatherOutput } from '../gather-output.ts';
import { defineCommand, type Definition, type Parsed } from '../define-command.ts';
import { declareIgnored } from '../refuse-flags.ts';

export const logsCommand: Definition = defineCommand('logs', runLogs, (command) =>
  logsFlags(
    declareIgnored(command, { details: 'log lines have no further attributes' })
      .description('Fetch the logs of a container')
      .argument('<container>'),
  ),
);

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
