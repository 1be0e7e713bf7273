import type { TaskObject, TaskPort } from '../../model/task-object.ts';
import { portBlockOf, portsByBlock, tasksInPortBlock, type View } from '../state/view.ts';
import { isAtRest, isLost } from './facts.ts';

/** Which holders of a port count. */
export type HolderFilter = {
  /** The tasks of this service are not even looked at: thousands may share a port. */
  readonly exceptServiceId?: string | undefined;
  readonly isMeant?: (task: TaskObject) => boolean;
};

/** The tasks of one service in one block of ports; the first `indexed` of them are in `byPort`. */
type Users = {
  readonly tasks: TaskObject[];
  readonly byPort: Map<number, { readonly task: TaskObject; readonly port: TaskPort }[]>;
  indexed: number;
};

/**
 * The host ports in use, by the store's state and the allocations of this pass. Stopped tasks don't count.
 */
export class PortBook {
  readonly #view: View;
  /** By block, then by service. */
  readonly #blocks = new Map<string, Map<string, Users>>();
  /** How many ports at the start of a range have been found in use, so that the next search skips them. */
  readonly takenOfRange = new Map<string, number>();

  constructor(view: View) {
    this.#view = view;
  }

  /**
   * A task whose ports conflict with this one of a task on the node. Tasks that are removed from another node, which is
   * down, don't: it may never return.
   */
  holder(
    nodeId: string,
    wanted: TaskPort,
    { exceptServiceId, isMeant }: HolderFilter,
  ): TaskObject | undefined {
    const key = portBlockOf(wanted);
    for (const [serviceId, users] of this.#block(key)) {
      if (serviceId === exceptServiceId) continue;
      const found = indexOf(users, key)
        .get(wanted.hostPort)
        ?.find(
          ({ task, port }) =>
            clashes(port, wanted) &&
            (task.nodeId === nodeId || (areMeeting(port, wanted) && !isLost(this.#view, task))) &&
            isMeant?.(task) !== false,
        );
      if (found !== undefined) return found.task;
    }
    return undefined;
  }

  /** Adds a task whose ports have just been allocated. */
  add(task: TaskObject): void {
    if (task.nodeId === null || task.ports.length === 0) return;
    for (const key of portsByBlock(task.ports).keys()) addUser(this.#block(key), task);
  }

  #block(key: string): Map<string, Users> {
    const known = this.#blocks.get(key);
    if (known !== undefined) return known;
    const block = new Map<string, Users>();
    for (const task of tasksInPortBlock(this.#view, key))
      if (!isAtRest(this.#view, task)) addUser(block, task);
    this.#blocks.set(key, block);
    return block;
  }
}

function addUser(block: Map<string, Users>, task: TaskObject): void {
  const known = block.get(task.serviceId);
  if (known === undefined) block.set(task.serviceId, { tasks: [task], byPort: new Map(), indexed: 0 });
  else known.tasks.push(task);
}

function indexOf(users: Users, key: string): Users['byPort'] {
  const { tasks, byPort } = users;
  if (users.indexed === tasks.length) return byPort;
  for (const task of tasks.slice(users.indexed)) {
    for (const port of portsByBlock(task.ports).get(key) ?? []) {
      const known = byPort.get(port.hostPort);
      if (known === undefined) byPort.set(port.hostPort, [{ task, port }]);
      else known.push({ task, port });
    }
  }
  users.indexed = tasks.length;
  return byPort;
}

/** For ports of containers on different nodes. */
function areMeeting(a: TaskPort, b: TaskPort): boolean {
  return a.isOnEveryNode === true || b.isOnEveryNode === true;
}

export function clashes(
  a: Pick<TaskPort, 'hostIp' | 'hostPort' | 'protocol'>,
  b: Pick<TaskPort, 'hostIp' | 'hostPort' | 'protocol'>,
): boolean {
  if (a.hostPort !== b.hostPort || a.protocol !== b.protocol) return false;
  return a.hostIp === b.hostIp || covers(a.hostIp, b.hostIp) || covers(b.hostIp, a.hostIp);
}

/** `0.0.0.0` covers every IPv4 address, `::` every IPv6 address, no address covers both. */
function covers(all: string, one: string): boolean {
  if (all === '') return true;
  return one.includes(':') ? all === '::' : one !== '' && all === '0.0.0.0';
}
