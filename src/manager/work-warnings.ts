import { isLeaving } from '../cluster/decide/facts.ts';
import type { GoalScope } from '../cluster/decide/goals.ts';
import { giveUpAfterMs, isWaitedFor } from '../cluster/decide/run-once.ts';
import { allOf, get, tasksOfNode, type View } from '../cluster/state/view.ts';
import type { TaskObject } from '../model/task-object.ts';
import type { Commit } from './store/store.ts';

/** Tells a command, once for each container, that work waits for its node, and that it has started a second time. */
export class WorkWarnings {
  readonly #scope: GoalScope;
  readonly #said = new Set<string>();

  constructor(scope: GoalScope) {
    this.#scope = scope;
  }

  /** In: the events of the commit that has led to this view. */
  *of(view: View, events: Commit['events']): Generator<string> {
    const onLostNodes = allOf(view, 'node').flatMap((one) =>
      one.status === 'down' ? tasksOfNode(view, one.id) : [],
    );
    const changed = events.flatMap(({ kind, object }) =>
      kind === 'put' && object.kind === 'task' ? object : [],
    );
    for (const task of [...onLostNodes, ...changed]) {
      if (
        task.projectName !== this.#scope.projectName ||
        !this.#scope.services.includes(task.serviceName)
      )
        continue;
      const message = warningOf(view, task);
      if (message === null || this.#said.has(message)) continue;
      this.#said.add(message);
      yield message;
    }
  }
}

function warningOf(view: View, task: TaskObject): string | null {
  const { containerName, nodeId, otherStarts = [], status } = task;
  const hostnameOf = (id: string | null): string =>
    get(view, 'node', id ?? '')?.hostname ?? 'a removed node';
  if (isWaitedFor(view, task))
    return (
      `node ${hostnameOf(nodeId)} is down, and may still be running ${containerName}; that is given up when the ` +
      `node reboots, is removed, or has answered no ping for ${giveUpAfterMs / 1000} s`
    );
  if (otherStarts.length === 0 || status.startedMs === null || isLeaving(task)) return null;
  const starts = [...otherStarts, { nodeId, startedMs: status.startedMs }].sort(
    (a, b) => a.startedMs - b.startedMs,
  );
  const places = starts.map((one) => hostnameOf(one.nodeId)).join(', and then on ');
  return `${containerName} was started ${starts.length} times, because its node was lost: on ${places}`;
}
