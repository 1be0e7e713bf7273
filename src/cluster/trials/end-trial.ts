import { type GitRun, runRecords } from '../../model/git.ts';
import type { Release } from '../../model/revisions/release.ts';
import type { Change } from '../../model/transaction.ts';
import { type IdGenerator, patch } from '../decide/draft.ts';
import { changedSince } from '../decide/releases/begin-release.ts';
import { failRelease } from '../decide/releases/fail-release.ts';
import type { RunningTrial } from '../decide/releases/running-trial.ts';
import { differenceOf } from '../decide/revisions/code-and-settings.ts';
import { putRecord, recordOf } from '../state/records.ts';
import { get, type View } from '../state/view.ts';
import { lastMigrationOf } from '../decide/releases/one-offs.ts';

/** `evidence`: one line of our own words. `output`: the lines of `evidenceLines`. */
export type Verdict = {
  readonly serviceName: string;
  readonly evidence: string;
  readonly output: readonly string[];
  readonly reasonToStay?: string | undefined;
};

/** Fails the release of a trial, and the run that has begun it. */
export function failTrial(
  view: View,
  { release, revision, previous }: RunningTrial,
  {
    serviceName,
    evidence,
    output,
    ...now
  }: Verdict & { readonly idGenerator: IdGenerator; readonly nowMs: number },
): Change[] {
  const { projectName, number } = revision;
  const cause = `revision ${number} has failed its trial: ${evidence}`;
  const message = [cause, ...output.map((line) => `  ${line}`)].join('\n');
  const { variables, hasOtherOverride } = differenceOf(view, { before: previous, after: revision });
  const migration = lastMigrationOf(view, projectName, release);
  const trial = {
    ...(migration && { migration: migration.name }),
    revision: number,
    evidence,
    services: [serviceName, ...changedSince(view, previous)],
    lacksSettings: variables.length > 0 || hasOtherOverride,
  };
  const error = { code: 'CLUSTER_TRIAL_FAILED', message, hint: null };
  const changes = failRelease(view, projectName, { ...now, error, serviceName, trial });
  const runs = recordOf(view, runRecords, projectName)?.value ?? [];
  const own = runs.find((one) => one.releaseId === release.id);
  if (own === undefined) return changes;
  // A webhook that arrives late adds a run that only repeats the result.
  const failed = (run: GitRun): GitRun =>
    run === own || (run.state === 'unchanged' && run.commit === own.commit)
      ? { ...run, state: 'failed', hasFailedTrial: true, message: cause, endedMs: now.nowMs }
      : run;
  return [...changes, putRecord(runRecords, projectName, runs.map(failed))];
}

/** Changes a release, unless another one has taken its place. */
export function changeRelease(
  view: View,
  { projectName, id }: { readonly projectName: string; readonly id: string },
  change: (release: Release) => Release,
): Change[] {
  const project = get(view, 'project', projectName);
  return project?.release?.id === id
    ? [patch<'project'>(project, { release: change(project.release) })]
    : [];
}
