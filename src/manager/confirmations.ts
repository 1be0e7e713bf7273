import { allOf, type View } from '../cluster/state/view.ts';

/** A node's progress: the revisions of the last assignment that it was sent, and that its network applied. */
export type NodeProgress = { readonly sentRevision: number; readonly appliedRevision: number };

/** Nodes that ask before anything else is sent or committed share one. */
type Question = {
  readonly view: View;
  readonly askers: Set<{ readonly nodeId: string; readonly answer: () => void }>;
  /** The nodes that are still missing → the revision that they have to apply. */
  readonly missing: Map<string, number>;
};

/**
 * Lets a node wait until all others have applied a change, for example before a container stops that they
 * still send connections to. Nodes that are down are not waited for. Nothing of this is stored: after a change
 * of leader, nodes ask again.
 */
export class Confirmations {
  readonly #view: () => View;
  readonly #progressOf: (nodeId: string) => NodeProgress | null;
  readonly #questions = new Set<Question>();
  /** The one that the next node can share. */
  #latest: Question | null = null;

  constructor(options: {
    readonly view: () => View;
    /** null: it has no session. */
    readonly progressOf: (nodeId: string) => NodeProgress | null;
  }) {
    this.#view = options.view;
    this.#progressOf = options.progressOf;
  }

  /** Calls `answer` once all other nodes have applied everything that they have been sent up to now. */
  ask(nodeId: string, answer: () => void): void {
    const view = this.#view();
    if (this.#latest?.view !== view)
      this.#latest = { view, askers: new Set(), missing: this.#missing(view) };
    if (isAnswered(this.#latest, nodeId)) return answer();
    this.#latest.askers.add({ nodeId, answer });
    this.#questions.add(this.#latest);
  }

  /** A node has been sent an assignment. */
  assigned(): void {
    this.#latest = null;
  }

  /** A node's network has applied the assignment of this revision. */
  applied(nodeId: string, revision: number): void {
    this.#strike(nodeId, revision);
  }

  /** Nobody waits for the node any more, because it is down or was removed. */
  gone(nodeId: string): void {
    this.#strike(nodeId, Infinity);
  }

  /** The node's session has ended, and with it its questions. */
  forget(nodeId: string): void {
    this.#latest = null;
    for (const { askers } of this.#questions)
      for (const one of askers) if (one.nodeId === nodeId) askers.delete(one);
  }

  #missing(view: View): Question['missing'] {
    const missing = new Map<string, number>();
    for (const { id, number, status } of allOf(view, 'node')) {
      if (number === undefined || status !== 'ready') continue;
      const progress = this.#progressOf(id);
      if (progress === null) missing.set(id, 0);
      else if (progress.appliedRevision < progress.sentRevision) missing.set(id, progress.sentRevision);
    }
    return missing;
  }

  #strike(nodeId: string, revision: number): void {
    // NOTE: the latest one may have no askers yet.
    for (const question of this.#latest === null
      ? this.#questions
      : [...this.#questions, this.#latest]) {
      const { missing, askers } = question;
      if ((missing.get(nodeId) ?? Infinity) <= revision) missing.delete(nodeId);
      if (missing.size > 1) continue;
      const answered = [...askers].filter((one) => isAnswered(question, one.nodeId));
      for (const one of answered) askers.delete(one);
      if (askers.size === 0) this.#questions.delete(question);
      for (const { answer } of answered) answer();
    }
  }
}

/** A node doesn't wait for itself. */
function isAnswered({ missing }: Question, nodeId: string): boolean {
  return missing.size === (missing.has(nodeId) ? 1 : 0);
}
