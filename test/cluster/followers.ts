import { Inbox } from '../../src/agent/inbox.ts';
import { runAtOnce } from '../../src/base/pacer.ts';
import { parseJsonText, problemsText } from '../../src/base/shape.ts';
import { allOf, type View } from '../../src/cluster/state/view.ts';
import { Assignments, type Receiver } from '../../src/cluster/view/assignments.ts';
import { forVersion02 } from '../../src/cluster/view/version-02.ts';
import type { NodeObjects } from '../../src/model/assignment.ts';
import type { StoreEvent } from '../../src/model/transaction.ts';
import { linkMessageShape } from '../../src/wire/session-shape.ts';
import { updateText } from '../../src/wire/update-text.ts';

const authority = { clusterId: '', incarnation: 0, term: 1, revision: 0 };

/** Nodes that get their assignments as over the wire, and put them together as agents do. */
export class Followers {
  /** The messages, as text. */
  readonly sent: string[] = [];
  #assignments: Assignments;
  readonly #receivers = new Map<string, Receiver>();
  readonly #inboxes = new Map<string, Inbox>();
  readonly #saved = new Map<string, string>();

  constructor(view: View) {
    this.#assignments = new Assignments(view);
  }

  /**
   * Begins another session. `isOld`: one end is of version 0.2.
   * Errors, also of later calls: if an update does not match what the node has.
   */
  connect(
    view: View,
    nodeId: string,
    onObjects: (objects: NodeObjects, revision: number) => void,
    isOld = false,
  ): void {
    const inbox = this.#inboxes.get(nodeId) ?? new Inbox(nodeId);
    const versions = inbox.open();
    const translate = forVersion02(nodeId);
    const receiver: Receiver = (changes, revision) => {
      const update = { ...changes, authority: { ...authority, revision }, succeeds: null };
      const text = isOld
        ? JSON.stringify({ kind: 'assignment', assignment: translate(update) })
        : updateText(update).join('');
      this.sent.push(text);
      const read = parseJsonText(linkMessageShape, text, 'message');
      if (read.kind !== 'parsed') throw new Error(problemsText(read.problems));
      const { value } = read;
      const objects = value.kind === 'update' || value.kind === 'assignment' ? inbox.take(value) : null;
      if (objects === null) throw new Error(`an update does not match the state of ${nodeId}`);
      this.#saved.set(nodeId, JSON.stringify({ ...objects, authority, sections: inbox.sections }));
      onObjects(objects, revision);
    };
    this.disconnect(nodeId);
    this.#inboxes.set(nodeId, inbox);
    this.#receivers.set(nodeId, receiver);
    this.send(view, []);
    this.#assignments.add(view, { nodeId, versions: isOld ? {} : versions }, receiver);
  }

  disconnect(nodeId: string): void {
    const receiver = this.#receivers.get(nodeId);
    if (receiver !== undefined) this.#assignments.remove(receiver);
  }

  /** Ends the node's session. It only keeps what an agent saves. */
  restart(nodeId: string): void {
    this.disconnect(nodeId);
    this.#inboxes.set(nodeId, new Inbox(nodeId, JSON.parse(this.#saved.get(nodeId) ?? 'null')));
  }

  /** Ends all sessions: the next leader only has this view. */
  elect(view: View): void {
    this.#assignments = new Assignments(view);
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

/** Without the status that the node itself has reported. */
export function comparable({
  tasks,
  networks,
  volumes,
  services,
  nodes,
  remoteTasks = [],
  routed = [],
}: NodeObjects): unknown {
  return {
    networks,
    volumes,
    services,
    nodes,
    remoteTasks: remoteTasks.flat(),
    routed: routed.toSorted((a, b) => (a.id < b.id ? -1 : 1)),
    tasks: tasks.map(({ task, ...one }) => {
      const { id, desired, restartCount, stopGraceMs, specHash, containerName, attachments, ports } =
        task;
      return {
        ...one,
        // These only label a new container, so their change alone is not sent.
        service: { ...one.service, workingDir: '', configFiles: [] },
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

/** What differs between two views, as the store would report it. */
export function eventsBetween(before: View, after: View): StoreEvent[] {
  return (['node', 'network', 'service', 'task'] as const).flatMap((kind): StoreEvent[] => {
    const old = new Map(allOf(before, kind).map((one) => [one.id, one]));
    const now = new Map(allOf(after, kind).map((one) => [one.id, one]));
    return [
      ...[...now.values()].flatMap((object): StoreEvent[] =>
        object === old.get(object.id)
          ? []
          : [{ kind: 'put', object, previous: old.get(object.id) ?? null }],
      ),
      ...[...old.values()].flatMap((object): StoreEvent[] =>
        now.has(object.id) ? [] : [{ kind: 'remove', object }],
      ),
    ];
  });
}
