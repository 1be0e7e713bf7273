import type { Queries } from '../../manager/queries.ts';
import { lastTried, runRecords } from '../../model/git.ts';
import { backupRecords, jobRecords, lastResult, type Run } from '../../model/schedules/schedules.ts';
import { type Metric, metricsOf, seconds } from './metric.ts';
import { allRunsOf } from '../../cluster/schedules/frequent-runs.ts';

/** The last success and the last result of each job, backup schedule and repository. */
export function runMetrics(queries: Queries, nowMs: number): Metric[] {
  return [
    // NOTE: Prometheus has a label `job` of its own.
    ...metricsOf(
      queries.records(jobRecords),
      ({ value }) => ({ project: value.projectName, name: value.name }),
      [
        [
          'job_last_success_timestamp_seconds',
          'When the last successful run of a job ended.',
          ({ value }) => lastSuccess(value.runs),
        ],
        [
          'job_last_run_succeeded',
          '1 if its last run has succeeded, 0 if it has failed.',
          ({ value }) => hasSucceeded(value.runs),
        ],
      ],
    ),
    ...metricsOf(
      queries.records(backupRecords).map((one) => ({
        ...one,
        value: { ...one.value, runs: allRunsOf(queries.view(), one.key, nowMs) },
      })),
      ({ key }) => ({ name: key }),
      [
        [
          'backup_last_success_timestamp_seconds',
          'When the last successful backup of a schedule ended.',
          ({ value }) => lastSuccess(value.runs),
        ],
        [
          'backup_last_run_succeeded',
          '1 if its last run has succeeded, 0 if it has failed.',
          ({ value }) => hasSucceeded(value.runs),
        ],
      ],
    ),
    ...metricsOf(queries.records(runRecords), ({ key }) => ({ project: key }), [
      [
        'git_last_success_timestamp_seconds',
        'When a commit of a repository was last deployed. Missing if none of its last runs has deployed one.',
        ({ value }) => seconds(value.find((one) => one.state === 'deployed')?.endedMs),
      ],
      [
        'git_last_run_succeeded',
        '1 if its last run has succeeded, 0 if it has failed.',
        ({ value }) => {
          const last = lastTried(value);
          return last === undefined ? null : last.state !== 'failed';
        },
      ],
    ]),
  ];
}

function lastSuccess(runs: readonly Run[]): number | null {
  return seconds(runs.find((one) => one.state === 'succeeded')?.endedMs);
}

function hasSucceeded(runs: readonly Run[]): boolean | null {
  const last = lastResult(runs);
  return last === undefined ? null : last.state === 'succeeded';
}
