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
  #lastRound = 0;

  constructor(parts: DrainsParts) {
    this.#parts = parts;
  }

  begin(askedBy: string, taskId: string): void {
    const view = this.#parts.view();
    const others = get(view, 'task', taskId)?.nodeId === askedBy ? allOf(view, 'node') : [];
    const asked = others.filter(({ id, status }) => id !== askedBy && status !== 'down');
    if (asked.length === 0) return void this.#parts.ask(askedBy, { kind: 'drained', taskId });
    const drain = { askedBy, round: ++this.#lastRound, missing: new Set(asked.map(({ id }) => id)) };
    this.#open.set(taskId, drain);
    for (const { id } of asked) this.#ask(id, taskId, drain);
  }

  /** A node's answer. One from an earlier round concerns an earlier stop of the same container. */
  idle(nodeId: string, taskId: string, round: number): void {
    const drain = this.#open.get(taskId);
    if (drain?.round === round) this.#strike(nodeId, taskId, drain);
  }

  /** The node has a new session, and its assignment: questions in the previous one are lost. */
  connected(nodeId: string): void {
    for (const [taskId, drain] of this.#open)
      if (drain.missing.has(nodeId)) this.#ask(nodeId, taskId, drain);
  }

  /** Nobody waits for the node any more, because it is down or was removed. */
  gone(nodeId: string): void {
    for (const [taskId, drain] of this.#open) this.#strike(nodeId, taskId, drain);
  }

  /** The task was removed. */
  forget(taskId: string): void {
    this.#open.delete(taskId);
  }

  /** A node that does not understand the question has no proxy. */
  #ask(nodeId: string, taskId: string, drain: Drain): void {
    const { ask, hasSession } = this.#parts;
    if (hasSession(nodeId) && !ask(nodeId, { kind: 'ask-idle', taskId, round: drain.round }))
      this.#strike(nodeId, taskId, drain);
  }

  #strike(nodeId: string, taskId: string, { askedBy, missing }: Drain): void {
    if (!missing.delete(nodeId) || missing.size > 0) return;
    this.#open.delete(taskId);
    this.#parts.ask(askedBy, { kind: 'drained', taskId });
  }
}
