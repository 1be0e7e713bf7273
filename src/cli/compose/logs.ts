import { type CliContext, ExitWith } from '../context.ts';
import { followProject } from '../follow-logs.ts';
import { gatherOutput } from '../gather-output.ts';
import { printModes } from '../print/modes.ts';
import { checkServices, projectNameOf } from './project-name.ts';
import { tailFlag, timeFlag, usage, wholeNumber } from './options.ts';
import type { ComposeFlags } from './flags.ts';

/** With `-f`, follows until every container has exited. Ctrl-C detaches immediately. */
export async function logs(
  context: CliContext,
  flags: ComposeFlags,
  services: readonly string[],
  options: Readonly<Record<string, unknown>>,
): Promise<void> {
  const project = await projectNameOf(context, flags);
  const tail = tailFlag(options['tail']);
  const client = await context.daemon();
  const isPrevious = options['previous'] === true;
  if (isPrevious && options['follow'] === true) throw usage('--previous and --follow are incompatible');
  // A failed release may have had a service that is gone now.
  await checkServices(client, project, isPrevious ? [] : services);
  const end = new AbortController();
  const unsubscribe = context.onInterrupt(() => end.abort(new ExitWith(130)));
  // Like Docker Compose, prints both streams to standard output, so that `grep` finds everything.
  const { flush, ...output } = gatherOutput({ out: context.out, err: context.out });
  try {
    await followProject({
      client,
      context,
      output,
      projectName: project.name,
      services,
      signal: end.signal,
      isPrevious,
      follow: options['follow'] === true,
      tail,
      since: timeFlag('--since', options['since'], context.nowMs()),
      untilMs: timeFlag('--until', options['until'], context.nowMs()),
      index: wholeNumber('--index', options['index']),
      printer: {
        isColoured: options['color'] !== false && printModes(context, flags).areLogsColoured,
        hasPrefix: options['logPrefix'] !== false,
        hasTimestamps: options['timestamps'] === true,
      },
    });
  } finally {
    flush();
    unsubscribe();
  }
  if (end.signal.aborted) throw new ExitWith(130);
}
