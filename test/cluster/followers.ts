import { Inbox } from '../../src/agent/inbox.ts';
import { runAtOnce } from '../../src/base/pacer.ts';
import { parseJsonText, problemsText } from '../../src/base/shape.ts';
import type { View } from '../../src/cluster/state/view.ts';
import { Assignments, type Receiver } from '../../src/cluster/view/assignments.ts';
import type { NodeObjects } from '../../src/model/assignment.ts';
import type { StoreEvent } from '../../src/model/transaction.ts';
import { assignmentText } from '../../src/wire/assignment-text.ts';
import { linkMessageShape } from '../../src/wire/session-shape.ts';

/** Nodes that get their assignments as over the wire, and put them together as agents do. */
export class Followers {
  readonly #assignments: Assignments;
  readonly #receivers = new Map<string, Receiver>();

  constructor(view: View) {
    this.#assignments = new Assignments(view);
  }

  /** Begins another session. Errors, also of later calls: if an update does not match what the node has. */
  connect(
    view: View,
    nodeId: string,
    onObjects: (objects: NodeObjects, revision: number) => void,
  ): void {
    const inbox = new Inbox();
    const receiver: Receiver = (changes, { revision, isWhole }) => {
      const authority = { clusterId: '', incarnation: 0, term: 1, revision };
      const text = assignmentText({ ...changes, nodeId, authority, isWhole, succeeds: null }).join('');
      const read = parseJsonText(linkMessageShape, text, 'message');
      if (read.kind !== 'parsed') throw new Error(problemsText(read.problems));
      const objects = read.value.kind === 'assignment' ? inbox.take(read.value.assignment) : null;
      if (objects === null) throw new Error(`an update does not match the state of ${nodeId}`);
      onObjects(objects, revision);
    };
    this.#assignments.remove(this.#receivers.get(nodeId) ?? receiver);
    this.#receivers.set(nodeId, receiver);
    this.send(view, []);
    this.#assignments.add(view, nodeId, receiver);
  }

  /** Sends these events, and those that were only noted. */
  send(view: View, events: readonly StoreEvent[]): void {
    this.note(view, events);
    runAtOnce(this.#assignments.round(view));
  }

  note(view: View, events: readonly StoreEvent[]): void {
    this.#assignments.note(view, events);
  }
}

/** Without the status that the node itself has reported, and what only concerns the manager. */
export function comparable({ tasks, networks, remoteTasks = [], ...others }: NodeObjects): unknown {
  return {
    ...others,
    remoteTasks: remoteTasks.flat(),
    networks: networks.map((one) => ({
      ...one,
      addressCursor: null,
      blockCursors: {},
      version: 0,
      updatedMs: 0,
    })),
    tasks: tasks.map(({ task, ...one }) => {
      const { id, desired, restartCount, stopGraceMs, specHash, containerName, attachments, ports } =
        task;
      return {
        ...one,
        id,
        desired,
        restartCount,
        stopGraceMs,
        specHash,
        containerName,
        attachments,
        ports,
      };
    }),
  };
}
