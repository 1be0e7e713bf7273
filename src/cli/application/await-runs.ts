import { listGitRuns, readGitLog } from '../../api/git.ts';
import type { CliContext } from '../context.ts';
import { note } from '../remote/announce.ts';
import { forShell } from './hints.ts';
import { orNull } from './or-null.ts';

/** Waits for the deployments of `deploy` and of pushes, because a change of settings would overrule them. */
export async function awaitRuns(context: CliContext, project: string): Promise<void> {
  const client = await context.daemon();
  const runs = await client.call(listGitRuns, { project }).catch(orNull);
  const run = runs?.find((one) => one.state === 'running')?.number;
  if (run === undefined) return;
  note(
    context,
    forShell(
      context,
      `Waiting for run ${run}, which deploys ${project}; to end it: flotilla git cancel ${project}`,
    ),
  );
  for await (const _ of client.events(readGitLog, { project, run, follow: true }));
  // The next run may have waited for this one.
  await awaitRuns(context, project);
}
