import type { PersistentMap } from '../../base/persistent-map.ts';
import type { StoredObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';

/** Resources that tasks use on their node. Units: billionths of a CPU, bytes. */
export type NodeUse = {
  readonly tasks: number;
  readonly nanoCpus: number;
  readonly memoryBytes: number;
};

export const noUse: NodeUse = { tasks: 0, nanoCpus: 0, memoryBytes: 0 };

/** It exited by itself while it should be running, and its restart policy does not start it again. */
export function hasEnded(task: TaskObject): boolean {
  return (
    task.isDone ||
    (task.status.state === 'exited' && task.desired === 'running' && task.status.desired === 'running')
  );
}

const aliveStates: ReadonlySet<string> = new Set(['starting', 'running', 'restarting', 'stopping']);

/** Its process is running, or may be running by now. */
export function isAlive(task: TaskObject): boolean {
  return aliveStates.has(task.status.state);
}

/** A command stopped it, and its agent has confirmed that. */
export function isStopped(task: TaskObject): boolean {
  return task.desired === 'stopped' && task.status.desired === 'stopped' && !isAlive(task);
}

/** The resources that one task uses: none if it has no process, and gets one only by a command. */
export function useOf(task: TaskObject): NodeUse {
  if (task.desired === 'removed' || hasEnded(task) || isStopped(task)) return noUse;
  return {
    tasks: 1,
    nanoCpus: task.reserved?.nanoCpus ?? 0,
    memoryBytes: task.reserved?.memoryBytes ?? 0,
  };
}

/** The usage of all nodes after a change of one object. */
export function withChange(
  uses: PersistentMap<NodeUse>,
  previous: StoredObject | null,
  next: StoredObject | null,
): PersistentMap<NodeUse> {
  const before = previous?.kind === 'task' ? previous : null;
  const after = next?.kind === 'task' ? next : null;
  if (before === null && after === null) return uses;
  const isSame =
    before?.nodeId === after?.nodeId &&
    before !== null &&
    after !== null &&
    isSameUse(useOf(before), useOf(after));
  return isSame ? uses : add(add(uses, before, -1), after, 1);
}

function isSameUse(a: NodeUse, b: NodeUse): boolean {
  return a.tasks === b.tasks && a.nanoCpus === b.nanoCpus && a.memoryBytes === b.memoryBytes;
}

function add(
  uses: PersistentMap<NodeUse>,
  task: TaskObject | null,
  factor: 1 | -1,
): PersistentMap<NodeUse> {
  if (task === null || task.nodeId === null) return uses;
  const use = useOf(task);
  if (use === noUse) return uses;
  const next = plus(uses.get(task.nodeId) ?? noUse, use, factor);
  return next.tasks === 0 ? uses.delete(task.nodeId) : uses.set(task.nodeId, next);
}

export function plus(a: NodeUse, b: NodeUse, factor: 1 | -1): NodeUse {
  return {
    tasks: a.tasks + factor * b.tasks,
    nanoCpus: a.nanoCpus + factor * b.nanoCpus,
    memoryBytes: a.memoryBytes + factor * b.memoryBytes,
  };
}
