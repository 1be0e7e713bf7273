import { createPacer } from '../../base/pacer.ts';
import { humanDuration } from '../../base/units.ts';
import { hasResult } from '../../cluster/schedules/job-runs.ts';
import {
  decideJob,
  decideManualRun,
  type EndedRun,
  type JobName,
  jobNames,
  type JobsNow,
  jobState,
  nextRunMs,
} from '../../cluster/schedules/jobs.ts';
import { get } from '../../cluster/state/view.ts';
import { scheduleText } from '../../model/schedules/cron.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { type Run, runText } from '../../model/schedules/schedules.ts';
import { timeLimitMsOf } from '../../model/schedules/time-limit.ts';
import { hasTriggers, isJobRun } from '../../model/services/service-kinds.ts';
import { type Controller, timerMsMax } from '../runner.ts';
import type { Commit } from '../store/store.ts';
import { nextTime } from './next-time.ts';
import type { ScheduleParts } from './parts.ts';

export type JobSummary = JobName & {
  readonly schedule: string | null;
  readonly state: 'active' | 'stopped' | 'not deployed';
  readonly isManual: boolean;
  readonly nextMs: number | null;
  readonly runs: readonly Run[];
};

export type Jobs = {
  readonly controller: Controller;
  /** Of one application, or of all. */
  readonly list: (projectName: string | null) => JobSummary[];
  /** Errors: those of `decideManualRun`. */
  readonly run: (job: JobName) => Promise<Run>;
  readonly explain: (job: ServiceObject) => string[];
};

/** For a trial, whose changes are dropped. */
const noIds = { id: () => '', containerId: () => '' };

export function createJobs(parts: ScheduleParts): Jobs {
  const { store, records, clock } = parts;
  const ended = new Map<string, EndedRun>();
  const now = (): JobsNow => ({ nowMs: clock.nowMs(), nextTime, ended });
  const summaryOf = (of: JobName): JobSummary => {
    const state = jobState(store.view(), of, now());
    const { manual, schedule: [schedule] = [] } = state.job?.spec.triggers ?? {};
    return {
      ...of,
      schedule: schedule === undefined ? null : scheduleText(schedule),
      state:
        state.job === undefined
          ? 'not deployed'
          : state.job.desired === 'running'
            ? 'active'
            : 'stopped',
      isManual: manual !== false,
      nextMs: nextRunMs(state, now()),
      runs: state.record.runs,
    };
  };
  let commits = 0;
  const run = async (): Promise<number> => {
    const pace = createPacer(clock);
    const recorded = [...ended.keys()];
    const names = jobNames(store.view(), ended);
    let nextMs = Infinity;
    for (const of of names) {
      // One job at a time, so that its run and its mark always fit into one entry.
      if ((await pace(() => decideJob(store.view(), of, now(), noIds))).length > 0)
        await records.write((view, ids) => ({ changes: decideJob(view, of, now(), ids), result: null }));
      const state = jobState(store.view(), of, now());
      nextMs = Math.min(nextMs, nextRunMs(state, now()) ?? Infinity, state.deadlineMs);
    }
    for (const id of recorded) ended.delete(id);
    return names.length === 0 ? Infinity : Math.min(nextMs - clock.nowMs(), timerMsMax);
  };
  return {
    controller: {
      name: 'jobs',
      concerns: (commit) => {
        const isConcerned = notice(commit, ended);
        if (isConcerned) commits += 1;
        return isConcerned;
      },
      // NOTE: finding the jobs that are due takes too long for one turn of the event loop, so a round does that.
      due: () => [{ key: 'round', basis: String(commits) }],
      run,
    },
    list: (projectName) =>
      jobNames(store.view(), ended)
        .filter((one) => projectName === null || one.projectName === projectName)
        .map(summaryOf),
    run: (of) => records.write((view, ids) => decideManualRun(view, of, now(), ids)),
    explain: ({ projectName, name }) => linesOf(summaryOf({ projectName, name }), clock.nowMs()),
  };
}

/** Whether a commit concerns jobs. Remembers results, because a container may be gone before the next step. */
function notice({ view, events }: Commit, ended: Map<string, EndedRun>): boolean {
  let isConcerned = false;
  for (const { kind, object } of events) {
    if (object.kind === 'service') isConcerned ||= hasTriggers(object.spec) || isJobRun(object);
    if (object.kind === 'project') isConcerned = true;
    if (object.kind !== 'task' || kind === 'remove') continue;
    const service = get(view, 'service', object.serviceId);
    if (service === undefined || !isJobRun(service)) continue;
    // The start of a run sets its deadline.
    isConcerned ||= timeLimitMsOf(service.spec) !== null;
    if (!hasResult(object)) continue;
    // The removal of an old run must not bring it back into the history.
    if (service.desired !== 'removed' || service.run?.isAutoRemoved === true)
      ended.set(service.id, { service, task: object });
    isConcerned = true;
  }
  return isConcerned;
}

function linesOf({ name, schedule, state, nextMs, runs }: JobSummary, nowMs: number): string[] {
  const span = (ms: number): string => humanDuration(Math.max(0, ms) / 1000).toLowerCase();
  const next = nextMs === null ? '' : `, and runs next in ${span(nextMs - nowMs)}`;
  const stopped = state === 'stopped' ? ', but is stopped until `compose start` or `compose up`' : '';
  return [
    schedule === null
      ? `${name} is a job that runs on demand`
      : `${name} is a job with the schedule ${schedule}${next}${stopped}`,
    ...runs
      .slice(0, 3)
      .map((run) => `${run.container ?? 'the run'} of ${span(nowMs - run.timeMs)} ago: ${runText(run)}`),
  ];
}
