import type { Client } from '../../api/client.ts';
import type { CommitEvent } from '../../model/git.ts';
import { givenLogins } from '../access.ts';
import { deployCommit } from './deploy-commit.ts';
import { linesOf, placeLines, withoutDir } from './log-lines.ts';
import type { RunJob } from '../../model/source-jobs.ts';

/**
 * Deploys a checkout with the logins of its repository, and reports that as the log of a run. It ends without
 * `deployed` if the signal has stopped it. Errors: those of `deployCommit`, after their lines.
 */
export async function* commitEvents(
  job: RunJob,
  { client, signal }: { readonly client: Client<unknown>; readonly signal: AbortSignal },
): AsyncGenerator<CommitEvent, void, undefined> {
  const logins = givenLogins(job.logins);
  const asEvent = (line: string): CommitEvent => ({ kind: 'line', text: withoutDir(line, job.dir) });
  // Warnings come at the end, where the output of a build can't bury them.
  const warnings: CommitEvent[] = [];
  try {
    for await (const event of deployCommit(job, { client, logins, signal })) {
      if (event.kind === 'warning') warnings.push(...linesOf(event).map(asEvent));
      else yield* linesOf(event).map(asEvent);
      if (event.kind === 'bases') yield event;
      if (event.kind === 'generated') yield { kind: 'generated' };
      if (event.kind === 'build-progress' && event.event.kind === 'built')
        yield { kind: 'built', image: event.event.image };
    }
    yield* warnings;
    yield { kind: 'deployed' };
  } catch (error) {
    yield* warnings;
    if (error === signal.reason) return;
    yield* placeLines(error).map(asEvent);
    throw error;
  }
}
