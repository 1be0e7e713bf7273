import type { Deployment } from '../model/deployment.ts';
import type { CommitEvent } from '../model/git.ts';
import type { OverrideChange } from '../model/revisions/override.ts';
import type { RestoredSettings, SourceJob } from '../model/source-jobs.ts';
import type { SourceEvent } from './sources.ts';

/** The events that a job of this kind reports. */
export type JobEvent<Job extends SourceJob> = {
  readonly run: CommitEvent;
  readonly editor: SourceEvent;
  readonly override: SourceEvent;
  readonly rollback: SourceEvent;
  readonly additions: OverrideChange;
  readonly restore: RestoredSettings;
  readonly upgrade: string;
  readonly merge: Deployment;
}[Job['kind']];
