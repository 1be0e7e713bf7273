import { sha256Hex } from '../../base/sha256.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { Service } from '../../model/project.ts';
import type { Run } from '../../model/schedules/schedules.ts';
import { timeLimitKey, timeLimitMsOf } from '../../model/schedules/time-limit.ts';
import { jobRunKey } from '../../model/services/service-kinds.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { unstored } from '../decide/draft.ts';
import { isLeaving } from '../decide/facts.ts';
import { isWaitedFor } from '../decide/run-once.ts';
import { get, tasksOfService, type View } from '../state/view.ts';

/** Until then, a node that is down may only be out of reach, and the next run would overlap with its own. */
export const lostAfterMs = 5 * 60_000;
export const waitMsMax = 60 * 60_000;

/** One run of a job: a copy with the secrets, files and image that were checked and stored at its deployment. */
export function newRun(job: ServiceObject, id: string): ServiceObject {
  const { projectName, refs, image = null, keepsTemplates = false } = job;
  const name = `${job.name}-run-${id.slice(-12)}`;
  const { triggers: _triggers, depends_on: _needs, restart: _restart, deploy, ...own } = job.spec;
  const { resources = {}, placement = {} } = deploy ?? {};
  const spec: Service = {
    ...own,
    container_name: `${projectName}-${name}`,
    deploy: { resources, placement, endpoint_mode: 'dnsrr' },
    [jobRunKey]: true,
  };
  return {
    kind: 'service',
    id,
    ...unstored,
    projectName,
    name,
    spec,
    refs,
    image,
    specHash: sha256Hex(`${job.specHash} ${id}`),
    previous: null,
    replicas: 1,
    desired: 'running',
    restartCount: 0,
    stopGraceMs: null,
    removeVolumes: false,
    forceCount: 0,
    ...(keepsTemplates ? { keepsTemplates } : {}),
    run: { of: job.name, isAutoRemoved: false, hasInputOnce: false },
  };
}

/** When a run reaches its time limit; Infinity if it has none, or has not started. */
export function deadlineMs(view: View, run: ServiceObject): number {
  const startedMs = tasksOfService(view, run.id)[0]?.status.startedMs ?? Infinity;
  // The clock of its node may be behind.
  return Math.max(startedMs, run.createdMs) + (timeLimitMsOf(run.spec) ?? Infinity);
}

/** Whether a task shows the result of its run. */
export function hasResult({ status }: TaskObject): boolean {
  return status.state === 'rejected' || (status.state === 'exited' && status.exitCode !== null);
}

/**
 * A run that was in progress, as it is now. `isGivenUp`: its container must not start or continue any more.
 * In: its task; undefined if there is none, or none yet.
 */
export function presentRun(
  view: View,
  stored: Run,
  { task, nowMs }: { readonly task: TaskObject | undefined; readonly nowMs: number },
): { readonly run: Run; readonly isGivenUp: boolean } {
  const { message: _, ...run } = stored;
  const startedMs = task?.status.startedMs ?? null;
  const known = startedMs === null ? run : { ...run, startedMs };
  const failed = (message: string, isGivenUp: boolean = false): ReturnType<typeof presentRun> => ({
    run: { ...known, state: 'failed', endedMs: nowMs, message },
    isGivenUp,
  });
  if (task !== undefined && hasResult(task)) {
    const { state, exitCode, finishedMs, oomKilled, error } = task.status;
    // It has no output to keep, and would count as unfinished for whoever waits for its data.
    if (state === 'rejected' || exitCode === null)
      return failed(`it could not be started: ${error?.message ?? 'no reason was given'}`, true);
    const service = get(view, 'service', run.id);
    // A program may well exit with 0 when it is told to stop.
    if (service?.desired === 'stopped' && nowMs >= deadlineMs(view, service))
      return failed(`it was stopped at its time limit of ${String(service.spec[timeLimitKey])}`);
    const result = {
      state: exitCode === 0 ? 'succeeded' : 'failed',
      exitCode,
      endedMs: finishedMs ?? nowMs,
    } as const;
    return {
      run: { ...known, ...result, ...(oomKilled ? { message: 'it ran out of memory' } : {}) },
      isGivenUp: false,
    };
  }
  if (
    (get(view, 'service', run.id)?.desired ?? 'removed') === 'removed' ||
    (task !== undefined && isLeaving(task))
  )
    return failed('its container was removed');
  if (task?.status.state === 'exited' && startedMs !== null) return failed('it was interrupted');
  const node = get(view, 'node', task?.nodeId ?? '');
  const isDown = node?.status === 'down';
  const isStillWorking = task !== undefined && isWaitedFor(view, task);
  if (isDown && !isStillWorking && nowMs - (node.lastContactMs ?? node.updatedMs) > lostAfterMs)
    return failed(`its node ${node.hostname} was lost`, true);
  const error = task?.status.error ?? null;
  const obstacle = isDown
    ? `its node ${node.hostname} is down`
    : error && [error.message, error.hint ?? []].flat().join(': ');
  const createdMs = get(view, 'service', run.id)?.createdMs ?? nowMs;
  if (startedMs === null && nowMs - createdMs > waitMsMax)
    return failed(`it did not start within an hour${obstacle === null ? '' : `: ${obstacle}`}`, true);
  const state = startedMs === null ? 'waiting' : 'running';
  return {
    run: { ...known, state, ...(obstacle === null ? {} : { message: obstacle }) },
    isGivenUp: false,
  };
}
