import type { Client } from '../api/client.ts';
import type { JobEvent } from '../api/job-events.ts';
import { unreachable } from '../base/assert.ts';
import type { JobAccess, SourceJob } from '../model/source-jobs.ts';
import type { Logins } from './access.ts';
import { commitEvents } from './commit/commit-events.ts';
import { asSourceEvents, deploySourceJob } from './deploy-source.ts';
import { addToOverrideFile, changeOverrideFile } from './revisions/change-override.ts';
import { withOverride } from './revisions/merge-override.ts';
import { rollBack } from './revisions/roll-back.ts';
import { restoredSettings } from './revisions/restored-settings.ts';
import { upgradedOverride } from './revisions/override-edits.ts';

type Parts = { readonly client: Client<unknown>; readonly logins: Logins; readonly signal: AbortSignal };

/** Does a job that the daemon has given to this process. The signal only stops a run. */
export async function* performJob(
  job: SourceJob & JobAccess,
  { client, logins, signal }: Parts,
): AsyncGenerator<JobEvent<SourceJob>, void, undefined> {
  switch (job.kind) {
    case 'run':
      return yield* commitEvents(job, { client, signal });
    case 'editor':
      return yield* deploySourceJob(job, client, logins);
    case 'override':
      return yield* asSourceEvents(changeOverrideFile(job, client, logins));
    case 'rollback':
      return yield* asSourceEvents(rollBack(job, client, logins));
    case 'additions':
      return yield await addToOverrideFile(job, client);
    case 'merge':
      return yield await withOverride(job, client);
    case 'restore':
      return yield await restoredSettings(job);
    case 'upgrade':
      return yield upgradedOverride({ ...job, database: 'postgres' }, { ...job, text: job.override });
    default:
      return unreachable(job);
  }
}
