import { derived } from '../../base/derived.ts';
import type { Steps } from '../../base/pacer.ts';
import type { Change, StoreEvent } from '../../model/transaction.ts';
import { isJob } from '../../model/services/service-kinds.ts';
import type { TaskImage, TaskObject, TaskStatus } from '../../model/task-object.ts';
import { applyChanges } from '../state/apply.ts';
import { isAlive } from '../state/node-use.ts';
import { allOf, get, servicesOfProject, tasksOfNode, type View } from '../state/view.ts';
import { endTrial, isOnTrial } from './updates/canary.ts';
import { convergeInSteps } from './converge.ts';
import { Draft, type IdGenerator } from './draft.ts';
import { decideReport } from './report.ts';
import { hasHealthcheck } from './update-config.ts';
import { versionOf } from './versions.ts';
import { decidePlaced, duePlacings } from './locations/placed-files.ts';

/** An entry that would be committed. */
export type SimulatedCommit = {
  readonly revision: number;
  readonly view: View;
  readonly events: readonly StoreEvent[];
};

/** The maximum number of rounds: enough for an update that replaces thousands of containers one by one. */
const roundsMax = 20_000;

/**
 * Simulates the consequences of a decision, assuming that nothing fails: it runs the real deciders, and every
 * node does what it is asked immediately. Nothing is written. The clock jumps to the next time that a decider
 * waits for (`delay`, `monitor`). In: the properties of images that no container uses yet, by reference. Out:
 * the commits in order; the first one contains the decision.
 */
export function* simulate(
  base: View,
  decide: (view: View) => readonly Change[],
  options: {
    readonly idGenerator: IdGenerator;
    readonly nowMs: number;
    readonly images: ReadonlyMap<string, TaskImage>;
  },
): Steps<SimulatedCommit[]> {
  const commits: SimulatedCommit[] = [];
  const wakes = new Map<string, number | null>();
  let view = base;
  let nowMs = Math.max(options.nowMs, base.timeMs);
  function* commit(decision: (view: View) => readonly Change[], due: readonly string[]): Steps {
    const draft = new Draft(view, nowMs);
    draft.apply(decision(draft.view));
    yield;
    yield* convergeInSteps(draft, due, options.idGenerator);
    for (const [name, atMs] of draft.wakes()) wakes.set(name, atMs);
    const revision = view.revision + 1;
    const applied = applyChanges(view, { revision, timeMs: nowMs, changes: draft.changes() });
    view = applied.view;
    if (applied.events.length > 0) commits.push({ revision, view, events: applied.events });
    yield;
  }
  yield* commit(decide, []);
  for (let rounds = 0; rounds < roundsMax; rounds += 1) {
    const before = view;
    for (const { id: nodeId } of allOf(view, 'node').filter((one) => one.status === 'ready')) {
      const report = reportOf(view, nodeId, { nowMs, images: options.images });
      if (report.tasks.length + report.removedVolumes.length > 0)
        yield* commit((now) => decideReport(now, report), []);
    }
    for (const { name } of allOf(view, 'project'))
      for (const placing of duePlacings(view, name))
        yield* commit((now) => decidePlaced(now, placing, { placedMs: nowMs }), []);
    if (view !== before) continue;
    const trials = allOf(view, 'service').filter(isOnTrial);
    if (trials.length > 0) {
      yield* commit(
        () => trials.flatMap((one) => endTrial(one, { state: 'passed', reason: 'this is a dry run' })),
        [],
      );
      continue;
    }
    const next = Math.min(...[...wakes.values()].map((atMs) => atMs ?? Infinity));
    if (next === Infinity) break;
    nowMs = Math.max(nowMs, next);
    const due = [...wakes].flatMap(([name, atMs]) => (atMs !== null && atMs <= nowMs ? [name] : []));
    for (const name of due) wakes.delete(name);
    yield* commit(() => [], due);
  }
  return commits;
}

type Knowledge = { readonly nowMs: number; readonly images: ReadonlyMap<string, TaskImage> };

function reportOf(view: View, nodeId: string, known: Knowledge): Parameters<typeof decideReport>[1] {
  return {
    nodeId,
    tasks: tasksOfNode(view, nodeId).flatMap((task) => {
      const status = statusAfter(view, task, known);
      return status === null ? [] : [{ taskId: task.id, status }];
    }),
    removedVolumes: allOf(view, 'volume')
      .filter((one) => one.desired === 'removed' && one.nodeId === nodeId)
      .map((one) => one.id),
  };
}

/**
 * The status that a node would report once a task has reached its desired state; null if it has already been
 * reported.
 */
function statusAfter(view: View, task: TaskObject, known: Knowledge): TaskStatus | null {
  const { desired } = task;
  const { closedPort, ...status } = task.status;
  const isRestarted = desired === 'running' && status.restartCountDone < task.restartCount;
  const isAnswered = status.desired === desired && !isRestarted;
  const isOnItsWay =
    status.state === 'starting' || status.health === 'starting' || closedPort?.isOverdue === false;
  if (isAnswered && !isOnItsWay) return null;
  const image = imageOf(view, task, known.images);
  const base: TaskStatus = {
    ...status,
    desired,
    health: 'none',
    error: null,
    image,
    restartCountDone: task.restartCount,
  };
  const hasContainer = status.startedMs !== null;
  switch (desired) {
    case 'fetched':
      return { ...base, state: 'fetched' };
    case 'prepared':
      return { ...base, state: 'prepared' };
    case 'running': {
      const startedMs = isAlive(task) && !isRestarted ? status.startedMs : known.nowMs;
      if (isToComplete(view, task))
        return { ...base, state: 'exited', startedMs, finishedMs: known.nowMs, exitCode: 0 };
      const service = get(view, 'service', task.serviceId);
      const isChecked = service !== undefined && hasHealthcheck(service.spec, image);
      return { ...base, state: 'running', startedMs, health: isChecked ? 'healthy' : 'none' };
    }
    case 'stopped':
      return { ...base, state: hasContainer ? 'exited' : 'prepared' };
    case 'removed':
      return { ...base, state: 'removed' };
  }
}

/**
 * An image that is not on this machine yet is assumed to have the properties of the previous container's
 * image.
 */
function imageOf(view: View, task: TaskObject, images: ReadonlyMap<string, TaskImage>): TaskImage {
  const service = get(view, 'service', task.serviceId);
  const spec = service === undefined ? null : versionOf(service, task)?.spec;
  return (
    images.get(spec?.image ?? '') ??
    task.status.image ??
    imagesOfServices(view).get(task.serviceId) ?? { id: '', hasVolumes: false, hasHealthcheck: false }
  );
}

const imagesOfServices = derived((view: View) => {
  const images = new Map<string, TaskImage>();
  for (const { serviceId, status } of allOf(view, 'task').reverse())
    if (status.image !== undefined) images.set(serviceId, status.image);
  return images;
});

/** Whether other services wait for it to complete. */
function isToComplete(view: View, { projectName, serviceName }: TaskObject): boolean {
  return servicesOfProject(view, projectName).some(
    ({ name, spec }) =>
      (name === serviceName && isJob(spec)) ||
      spec.depends_on?.[serviceName]?.condition === 'service_completed_successfully',
  );
}
