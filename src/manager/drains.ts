import { allOf, get, type View } from '../cluster/state/view.ts';
import type { ManagerMessage } from '../wire/session.ts';

type DrainsParts = {
  readonly view: () => View;
  /** Returns false if the node has no session, or would not understand the message. */
  readonly ask: (nodeId: string, message: ManagerMessage) => boolean;
  readonly hasSession: (nodeId: string) => boolean;
};

type Drain = { readonly askedBy: string; readonly round: number; readonly missing: Set<string> };

/**
 * Lets the node of a container wait until the proxies of all other nodes have finished their requests to it. Nodes that
 * are down are not waited for, and the node that asks has its own deadline. Nothing of this is stored: after a change
 * of leader, nodes ask again.
 */
export class Drains {
  readonly #parts: DrainsParts;
  /** By task ID. */
  readonly #open = new Map<string, Drain>();

  constructor(parts: DrainsParts) {
    this.#parts = parts;
  }

  /** The node repeats its question, with the same round, until it has an answer; so do the questions to the others. */
  ask(askedBy: string, taskId: string, round: number): void {
    const { view, ask, hasSession } = this.#parts;
    const isOwn = get(view(), 'task', taskId)?.nodeId === askedBy;
    const others = allOf(view(), 'node').filter(
      ({ id, status }) => isOwn && id !== askedBy && status !== 'down',
    );
    if (others.length === 0) return void ask(askedBy, { kind: 'drained', taskId, round });
    const known = this.#open.get(taskId);
    const drain =
      known?.round === round ? known : { askedBy, round, missing: new Set(others.map(({ id }) => id)) };
    this.#open.set(taskId, drain);
    // A node that does not understand the question has no proxy.
    for (const nodeId of drain.missing)
      if (hasSession(nodeId) && !ask(nodeId, { kind: 'ask-idle', taskId, round }))
        this.#strike(nodeId, taskId, drain);
  }

  /** A node's answer. One from an earlier round concerns an earlier stop of the same container. */
  idle(nodeId: string, taskId: string, round: number): void {
    const drain = this.#open.get(taskId);
    if (drain?.round === round) this.#strike(nodeId, taskId, drain);
  }

  /** Nobody waits for the node any more, because it is down or was removed. */
  gone(nodeId: string): void {
    for (const [taskId, drain] of this.#open) this.#strike(nodeId, taskId, drain);
  }

  /** The task was removed. */
  forget(taskId: string): void {
    this.#open.delete(taskId);
  }

  #strike(nodeId: string, taskId: string, { askedBy, round, missing }: Drain): void {
    if (!missing.delete(nodeId) || missing.size > 0) return;
    this.#open.delete(taskId);
    this.#parts.ask(askedBy, { kind: 'drained', taskId, round });
  }
}
