import { type CliContext, ExitWith } from '../context.ts';
import { followProject } from '../follow-logs.ts';
import { gatherOutput } from '../gather-output.ts';
import { printModes } from '../print/modes.ts';
import { checkServices, type ProjectName, projectNameOf, warnIfUnknown } from './project-name.ts';
import { indexFlag, tailFlag, timeFlag, usage } from './options.ts';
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
  const isFollowing = options['follow'] === true;
  if (isFollowing) await warnIfUnknown(context, project);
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
      services: services.length > 0 ? services : attachedIn(project),
      signal: end.signal,
      isPrevious,
      withPrevious:
        context.isCalledDocker !== true && (options['since'] ?? options['until']) !== undefined,
      follow: isFollowing,
      tail,
      since: timeFlag('--since', options['since'], context.nowMs()),
      untilMs: timeFlag('--until', options['until'], context.nowMs()),
      index: indexFlag(options),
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
  if (!isPrevious && !isFollowing) await warnIfUnknown(context, project);
}

/** Without the services that have `attach: false`. Empty for all. */
function attachedIn({ serviceNames, unattachedNames = [] }: ProjectName): readonly string[] {
  if (serviceNames === null || unattachedNames.length === 0) return [];
  return serviceNames.filter((name) => !unattachedNames.includes(name));
}
