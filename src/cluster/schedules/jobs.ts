import { AppError } from '../../base/app-error.ts';
import { isEqual } from '../../base/record.ts';
import { scheduleText } from '../../model/schedules/cron.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { isOpen, type JobRecord, jobRecords, type Run } from '../../model/schedules/schedules.ts';
import { hasTriggers, isJobRun } from '../../model/services/service-kinds.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Change } from '../../model/transaction.ts';
import { type IdGenerator, patch, put } from '../decide/draft.ts';
import { putRecord, recordOf, recordsOf, removeRecord } from '../state/records.ts';
import { get, servicesOfProject, tasksOfService, type View } from '../state/view.ts';
import { jobsOfProject } from './job-deployment.ts';
import { deadlineMs, newRun, presentRun } from './job-runs.ts';
import { runnableVersion } from './job-version.ts';
import { decideDue, keptRuns, type Now } from './timetable.ts';

export type JobName = { readonly projectName: string; readonly name: string };

/** A run with its result, which the store may no longer have: `compose run --rm`. */
export type EndedRun = { readonly service: ServiceObject; readonly task: TaskObject };

export type JobsNow = Now & { readonly ended: ReadonlyMap<string, EndedRun> };

export function keyOf({ projectName, name }: JobName): string {
  return `${projectName}/${name}`;
}

/** Jobs that are deployed, have runs, or had either. Sorted. */
export function jobNames(view: View, ended: JobsNow['ended']): JobName[] {
  const services = [...view.tables.service.values(), ...[...ended.values()].map((one) => one.service)];
  const all = [
    ...services
      .filter((one) => hasTriggers(one.spec) || isJobRun(one))
      .map(({ projectName, name, run }) => ({ projectName, name: run?.of ?? name })),
    ...recordsOf(view, jobRecords).map(({ value: { projectName, name } }) => ({ projectName, name })),
  ];
  return [...new Map(all.map((one) => [keyOf(one), one]))]
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([, one]) => one);
}

export type JobState = {
  /** undefined: it is not deployed. */
  readonly job: ServiceObject | undefined;
  readonly record: JobRecord;
  /** The services of its runs. */
  readonly services: readonly ServiceObject[];
  readonly givenUp: ReadonlySet<string>;
  /** The runs in progress that have reached their time limit, and when the next one does. */
  readonly overdue: ReadonlySet<string>;
  readonly deadlineMs: number;
};

/** The record of a job, brought up to date with its definition and its containers. */
export function jobState(view: View, of: JobName, { nowMs, ended }: JobsNow): JobState {
  const job = jobsOfProject(view, of.projectName).find((one) => one.name === of.name);
  const stored = recordOf(view, jobRecords, keyOf(of))?.value;
  const isOwn = (one: ServiceObject): boolean =>
    isJobRun(one) && one.run?.of === of.name && one.projectName === of.projectName;
  const services = servicesOfProject(view, of.projectName).filter(
    (one) => isOwn(one) && one.desired !== 'removed',
  );
  const known = new Set(stored?.runs.map((one) => one.id));
  // `compose run` deploys its container like that of any service.
  const found = new Map(
    [...services, ...[...ended.values()].map((one) => one.service).filter(isOwn)].map((one) => [
      one.id,
      one,
    ]),
  );
  const manual = [...found.values()]
    .filter((one) => !known.has(one.id))
    .sort((a, b) => b.createdMs - a.createdMs)
    .map((one) => entryOf(one, 'manual', one.createdMs));
  const runs = [...manual, ...(stored?.runs ?? [])].map((run) => {
    if (!isOpen(run)) return { run, isGivenUp: false };
    return presentRun(view, run, {
      task: ended.get(run.id)?.task ?? tasksOfService(view, run.id)[0],
      nowMs,
    });
  });
  const open = new Set(runs.filter((one) => isOpen(one.run)).map((one) => one.run.id));
  const limited = services
    .filter((one) => one.desired === 'running' && open.has(one.id))
    .map((one) => ({ id: one.id, atMs: deadlineMs(view, one) }));
  const basis = job === undefined ? '' : basisOf(job);
  // Times from before a change of the schedule, or before the job was started again, were not missed.
  const markMs = Math.max(stored?.markMs ?? 0, Math.min(nowMs, job?.updatedMs ?? 0));
  return {
    job,
    record: {
      ...(stored?.basis === basis ? stored : { ...of, basis, markMs }),
      runs: runs.map((one) => one.run),
    },
    services,
    givenUp: new Set(runs.filter((one) => one.isGivenUp).map((one) => one.run.id)),
    overdue: new Set(limited.filter((one) => one.atMs <= nowMs).map((one) => one.id)),
    deadlineMs: Math.min(...limited.map((one) => one.atMs)),
  };
}

function basisOf({ id, desired, spec }: ServiceObject): string {
  return [id, desired, ...(spec.triggers?.schedule ?? []).map(scheduleText)].join(' ');
}

function entryOf({ id, name, spec }: ServiceObject, trigger: Run['trigger'], timeMs: number): Run {
  return { id, trigger, timeMs, state: 'waiting', container: spec.container_name ?? name };
}

/** When the schedule of a job fires next; null if it has none, or is stopped. */
export function nextRunMs({ job, record }: JobState, { nextTime }: Now): number | null {
  const schedule = job?.desired === 'running' ? job.spec.triggers?.schedule?.[0] : undefined;
  return schedule === undefined ? null : nextTime(schedule, record.markMs);
}

/** Starts the run that is due, records results, and removes old runs and the records of removed jobs. */
export function decideJob(view: View, of: JobName, now: JobsNow, idGenerator: IdGenerator): Change[] {
  const state = jobState(view, of, now);
  const { job, record, services } = state;
  const stored = recordOf(view, jobRecords, keyOf(of))?.value;
  const isRemoved =
    get(view, 'project', of.projectName)?.desired !== 'present' || (stored?.basis ?? '') !== '';
  if (job === undefined && isRemoved)
    return [
      ...(stored === undefined ? [] : [removeRecord(jobRecords, keyOf(of))]),
      ...services.map(removal),
    ];
  const schedule = job?.desired === 'running' ? job.spec.triggers?.schedule?.[0] : undefined;
  if (job === undefined || schedule === undefined) return changesOf(view, state, record);
  const { timetable, dueMs } = decideDue(schedule, record, now);
  const next = { ...of, basis: record.basis, ...timetable };
  if (dueMs === null) return changesOf(view, state, next);
  const run = newRun(runnableVersion(view, job), idGenerator.id());
  return [
    ...changesOf(view, state, { ...next, runs: [entryOf(run, 'schedule', dueMs), ...next.runs] }),
    put(run),
  ];
}

/** `job run`. Errors: CLUSTER_JOB_NOT_FOUND, CLUSTER_JOB_REFUSED. */
export function decideManualRun(
  view: View,
  of: JobName,
  now: JobsNow,
  idGenerator: IdGenerator,
): { readonly changes: Change[]; readonly result: Run } {
  const state = jobState(view, of, now);
  const { job, record } = state;
  if (job === undefined)
    throw new AppError({
      code: 'CLUSTER_JOB_NOT_FOUND',
      message: `${of.projectName} has no deployed job ${of.name}`,
      hint: 'flotilla job ls lists the jobs, and flotilla compose up -d deploys them',
    });
  if (job.spec.triggers?.manual === false)
    throw new AppError({
      code: 'CLUSTER_JOB_REFUSED',
      message: `job ${of.name} has \`manual: false\`, so only its schedule starts it`,
    });
  const open = record.runs.find(isOpen);
  if (open !== undefined)
    throw new AppError({
      code: 'CLUSTER_JOB_REFUSED',
      message: `job ${of.name} is already ${open.state}`,
      hint: `wait for it, or cancel that run: flotilla rm -f ${open.container}`,
    });
  const run = newRun(runnableVersion(view, job), idGenerator.id());
  const result = entryOf(run, 'manual', now.nowMs);
  return {
    changes: [...changesOf(view, state, { ...record, runs: [result, ...record.runs] }), put(run)],
    result,
  };
}

function changesOf(view: View, { services, givenUp, overdue }: JobState, record: JobRecord): Change[] {
  const next = { ...record, runs: keptRuns(record.runs) };
  const isKept = ({ id }: ServiceObject): boolean =>
    !givenUp.has(id) && next.runs.some((one) => one.id === id);
  const stored = recordOf(view, jobRecords, keyOf(record))?.value;
  // The tasks show how far a run in progress is.
  const lasting = (one: JobRecord): object => ({
    ...one,
    runs: one.runs.map((run) => (isOpen(run) ? run.id : run)),
  });
  const isSame = stored !== undefined && isEqual(lasting(stored), lasting(next));
  return [
    ...(isSame ? [] : [putRecord(jobRecords, keyOf(record), next)]),
    ...services.filter((one) => !isKept(one)).map(removal),
    // Its container is kept for its output, and its run stays in progress until it has stopped.
    ...services
      .filter((one) => overdue.has(one.id))
      .map((one) => patch<'service'>(one, { desired: 'stopped' })),
  ];
}

function removal(run: ServiceObject): Change {
  return patch<'service'>(run, { desired: 'removed', removeVolumes: true });
}
