import { relative } from 'node:path';
import { listGitSources } from '../../api/git.ts';
import type { DeployEvent } from '../../deploy/events.ts';
import { summaryOf } from '../../deploy/summary.ts';
import { overridePath } from '../../model/revisions/override.ts';
import type { CliContext } from '../context.ts';
import { note } from '../remote/announce.ts';
import { confirmMachine, mayBeForgotten } from '../remote/forgotten-context.ts';

/** Says what `up` is about to deploy on another machine, because Compose also takes the files for development. */
export async function introduce(
  context: CliContext,
  { project, files }: Extract<DeployEvent, { kind: 'loaded' }>,
  { mayAsk }: { readonly mayAsk: boolean },
): Promise<void> {
  const client = await context.daemon();
  client.machine?.announce(project.name);
  if (files.length === 0) return;
  const names = files.map((one) =>
    one === overridePath ? "the server's override file" : relative(context.cwd, one),
  );
  for (const line of summaryOf(project, names)) note(context, line);
  if (!mayAsk || !mayBeForgotten(context)) return;
  if ((await client.call(listGitSources, {})).some((one) => one.project === project.name))
    await confirmMachine(
      context,
      `A repository deploys ${project.name}. Replace its version with these files`,
    );
}
