import { projectLogs } from '../../api/projects.ts';
import type { CliContext } from '../context.ts';
import { plainLine } from '../print/plain-text.ts';
import { note } from '../remote/announce.ts';
import { forShell } from './hints.ts';
import { orNull } from './or-null.ts';

const linesEach = 8;

/**
 * Shows a person the last output of each service, which may have an error that no check sees. A first start may print
 * a password, so a pipeline only gets the command.
 */
export async function showLastLines(context: CliContext, project: string): Promise<void> {
  const isWatched = context.out.isTty && context.err.isTty && !context.env['CI'];
  // The change has succeeded, whether or not its logs can be read.
  if (isWatched) await printLastLines(context, project).catch(orNull);
  note(
    context,
    forShell(context, `To see the output of its containers: flotilla logs -p ${project} --tail 50`),
  );
}

async function printLastLines(context: CliContext, project: string): Promise<void> {
  const byService = new Map<string, string[]>();
  for await (const event of (await context.daemon()).events(projectLogs, { project, tail: linesEach }))
    if (event.kind === 'line')
      byService.set(
        event.service,
        [...(byService.get(event.service) ?? []), event.text].slice(-linesEach),
      );
  for (const [service, lines] of byService)
    await context.out.write(
      `The last output of ${service}:\n${lines.map((one) => `  ${plainLine(one.trimEnd())}\n`).join('')}`,
    );
}
