import { assert } from '../../base/assert.ts';
import { runAtOnce, type Steps } from '../../base/pacer.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { StoreEvent } from '../../model/transaction.ts';
import { allocate } from './allocate.ts';
import type { Draft, IdGenerator } from './draft.ts';
import { leaveFailingNodes } from './failing-nodes.ts';
import { gate } from './gate.ts';
import { stopHeld } from './locations/holds.ts';
import { recordData } from './locations/record.ts';
import { isRestoredWhileStopped } from './locations/restoring.ts';
import { markSoleWriters } from './locations/sole-writers.ts';
import { orchestrate, type Orchestration } from './orchestrate.ts';
import { reap } from './reap.ts';
import { placeGlobals } from './global.ts';
import { noteWaiting } from './relocate.ts';
import { schedule, scheduleInSteps } from './schedule/schedule.ts';
import { stableText } from './stable-text.ts';
import { projectsOfChangedCopy } from './standby/fencing.ts';
import { useOf } from '../state/node-use.ts';
import { allOf, get, type View } from '../state/view.ts';
import { stepRelease } from './releases/step-release.ts';
import { recordResults } from './revisions/deployment-result.ts';
import { noneResting, type Resting, RestingServices } from './updates/resting.ts';
import { trackPlacedFiles } from './locations/placed-files.ts';

/**
 * Each round moves every task by at most one step; more rounds than this mean that the decisions form a loop.
 */
const roundsMax = 100;

/**
 * Runs the deciders over the projects until nothing changes. Each decider sees the decisions of the previous
 * ones. A second run changes nothing. Bound: rounds × the slots that are not resting.
 */
function* convergeProjects(
  draft: Draft,
  projectNames: Iterable<string>,
  {
    idGenerator,
    restingIn,
    decidedAt,
  }: {
    readonly idGenerator: IdGenerator;
    readonly restingIn: (name: string) => Resting;
    /** By project: how many events the draft had when the deciders last found nothing to do. */
    readonly decidedAt: Map<string, number>;
  },
): Steps {
  for (const projectName of [...projectNames].sort()) {
    if (decidedAt.get(projectName) === draft.events().length) continue;
    let rounds = 0;
    for (let isChanged = true; isChanged; rounds += 1) {
      assert(rounds < roundsMax, `the decisions about ${projectName} don't converge`);
      const resting = restingIn(projectName);
      isChanged = draft.apply(recordData(draft.view, projectName));
      isChanged = draft.apply(reap(draft.view, projectName, resting)) || isChanged;
      isChanged = draft.apply(noteWaiting(draft.view, projectName, resting)) || isChanged;
      isChanged = draft.apply(leaveFailingNodes(draft.view, projectName, resting)) || isChanged;
      isChanged = draft.apply(placeGlobals(draft.view, projectName, resting)) || isChanged;
      isChanged = draft.apply(stopHeld(draft.view, projectName, resting)) || isChanged;
      yield;
      const { changes, wakeAtMs } = orchestrate(
        draft.view,
        projectName,
        idGenerator,
        draft.nowMs,
        resting,
      );
      isChanged = draft.apply(changes) || isChanged;
      yield;
      isChanged = draft.apply(yield* scheduleInSteps(draft.view, projectName, resting)) || isChanged;
      yield;
      isChanged = draft.apply(allocate(draft.view, projectName, resting)) || isChanged;
      yield;
      // NOTE: a new task needs its mark before the gate can start it.
      const writers = markSoleWriters(draft.view, projectName, draft.nowMs, resting);
      isChanged = draft.apply(writers.changes) || isChanged;
      isChanged = draft.apply(trackPlacedFiles(draft.view, projectName)) || isChanged;
      isChanged = draft.apply(gate(draft.view, projectName, resting)) || isChanged;
      const release: Orchestration | null = isChanged
        ? null
        : stepRelease(draft.view, projectName, { idGenerator, nowMs: draft.nowMs });
      isChanged ||= draft.apply(release?.changes ?? []);
      const result: Orchestration | null = isChanged
        ? null
        : recordResults(draft.view, projectName, { nowMs: draft.nowMs, resting });
      isChanged ||= draft.apply(result?.changes ?? []);
      const wakes = [
        wakeAtMs,
        writers.wakeAtMs,
        release?.wakeAtMs ?? null,
        result?.wakeAtMs ?? null,
      ].filter((one) => one !== null);
      draft.wake(projectName, wakes.length === 0 ? null : Math.min(...wakes));
      yield;
    }
    decidedAt.set(projectName, draft.events().length);
  }
}

/**
 * Whether all consequences for a project have been written. A large change consists of several entries, and
 * in between, tasks may be missing, or an outdated error may still be there: only judge a project when this
 * is true.
 */
export function isDecided(view: View, projectName: string): boolean {
  const nobody: IdGenerator = { id: () => '', containerId: () => '' };
  return [
    () => reap(view, projectName),
    () => noteWaiting(view, projectName),
    () => leaveFailingNodes(view, projectName),
    () => placeGlobals(view, projectName),
    () => gate(view, projectName),
    () => schedule(view, projectName),
    () => allocate(view, projectName),
    () => orchestrate(view, projectName, nobody, view.timeMs).changes,
  ].every((decide) => decide().length === 0);
}

/**
 * Converges the projects affected by the draft, and all services of `more`. What one project releases may be what
 * another one waits for, so this repeats until nothing changes.
 */
export function converge(draft: Draft, more: Iterable<string>, idGenerator: IdGenerator): void {
  runAtOnce(convergeInSteps(draft, more, idGenerator));
}

export function* convergeInSteps(draft: Draft, more: Iterable<string>, idGenerator: IdGenerator): Steps {
  const undecided = new Set(more);
  const services = new RestingServices(draft);
  const restingIn = (name: string): Resting => (undecided.has(name) ? noneResting : services.of(name));
  const decidedAt = new Map<string, number>();
  let names = new Set([...undecided, ...concernedProjects(draft.view, draft.events())]);
  for (let waves = 0; names.size > 0; waves += 1) {
    assert(waves < roundsMax, "the decisions about several projects don't converge");
    const before = draft.events().length;
    yield* convergeProjects(draft, names, { idGenerator, restingIn, decidedAt });
    names = concernedProjects(draft.view, draft.events().slice(before));
  }
}

/** The projects affected by an entry. Objects without a project (a node, a pool) affect all of them. */
export function concernedProjects(view: View, events: readonly StoreEvent[]): Set<string> {
  const names = new Set<string>();
  let isForAll = false;
  for (const event of events) {
    const { object } = event;
    if (object.kind === 'record' && isRestoredWhileStopped(view, object.key)) names.add(object.key);
    for (const name of projectsOfChangedCopy(view, event)) names.add(name);
    if (object.kind === 'record' || isOnlyDataRecorded(event)) continue;
    if (object.kind === 'project') names.add(object.name);
    else if (object.kind === 'node' || object.kind === 'cluster' || object.projectName === null)
      isForAll = true;
    else names.add(object.projectName);
    // A network that is being removed waits for its last container, whatever project that belongs to.
    if (object.kind === 'task' && object.desired === 'removed')
      for (const one of object.attachments)
        names.add(get(view, 'network', one.networkId)?.projectName ?? object.projectName);
  }
  if (isForAll) for (const name of projectNames(view)) names.add(name);
  // A removal releases an address, a port or a name that others may be waiting for.
  if (events.some(makesRoom)) for (const name of view.indexes.waitingTasks.keys()) names.add(name);
  return names;
}

/** New records concern no other project, and the one that they belong to is being decided about. */
function isOnlyDataRecorded(event: StoreEvent): boolean {
  if (event.kind !== 'put' || event.object.kind !== 'node' || event.previous?.kind !== 'node')
    return false;
  const rest = (node: NodeObject): string =>
    stableText({ ...node, data: null, version: 0, updatedMs: 0 });
  const [before, after] = [event.previous, event.object];
  return (after.data?.length ?? 0) > (before.data?.length ?? 0) && rest(before) === rest(after);
}

function makesRoom(event: StoreEvent): boolean {
  const { object } = event;
  if (object.kind !== 'task') return object.kind === 'network';
  if (event.kind === 'remove') return true;
  return event.previous?.kind === 'task' && useOf(object).tasks < useOf(event.previous).tasks;
}

export function projectNames(view: View): string[] {
  const names = new Set(allOf(view, 'project').map((one) => one.name));
  for (const service of allOf(view, 'service')) names.add(service.projectName);
  for (const network of allOf(view, 'network'))
    if (network.projectName !== null) names.add(network.projectName);
  return [...names].sort();
}
