import { listGitRuns, readGitLog } from '../../api/git.ts';
import type { CliContext } from '../context.ts';
import { note } from '../remote/announce.ts';
import { forShell } from './hints.ts';
import { orNull } from './or-null.ts';

/** Waits for a `flotilla deploy` that is under way, because a change of settings would overrule its rollout. */
export async function awaitUpload(context: CliContext, project: string): Promise<void> {
  const client = await context.daemon();
  const runs = await client.call(listGitRuns, { project }).catch(orNull);
  const run = runs?.find((one) => one.state === 'running' && one.upload !== undefined)?.number;
  if (run === undefined) return;
  note(
    context,
    forShell(
      context,
      `Waiting for run ${run}, which deploys ${project}; to end it: flotilla git cancel ${project}`,
    ),
  );
  for await (const _ of client.events(readGitLog, { project, run, follow: true }));
}
