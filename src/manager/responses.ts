/** `hasResponded`: false if the nodes can't respond to this manager any more. */
type OnAnswered = (hasResponded: boolean) => void;

/** See `Dispatch.askNodes`. */
export type AskNodes = (nodeIds: readonly string[], onAnswered: OnAnswered) => (() => void) | null;

type Question = { readonly missing: Set<string>; readonly onAnswered: OnAnswered };

/**
 * Lets a command wait until nodes respond, because a container that was healthy in the last report may have lost
 * its power since. Nodes that are down don't respond: they have to be left out.
 */
export class Responses {
  readonly #probe: (nodeId: string) => void;
  #questions: readonly Question[] = [];

  /** In: `probe`, which asks a node to respond, if it has a session. */
  constructor(probe: (nodeId: string) => void) {
    this.#probe = probe;
  }

  /** Calls back once all these nodes have responded; returns how to cancel that. */
  ask(nodeIds: readonly string[], onAnswered: OnAnswered): () => void {
    const question = { missing: new Set(nodeIds), onAnswered };
    this.#questions = [...this.#questions, question];
    for (const nodeId of nodeIds) this.#probe(nodeId);
    return () => void (this.#questions = this.#questions.filter((one) => one !== question));
  }

  /** A node has another session: the response to the previous one is lost. */
  connected(nodeId: string): void {
    if (this.#questions.some((one) => one.missing.has(nodeId))) this.#probe(nodeId);
  }

  responded(nodeId: string): void {
    this.#finish(this.#questions.filter(({ missing }) => missing.delete(nodeId) && missing.size === 0));
  }

  /** This manager is no longer the leader, so it has no sessions. */
  giveUp(): void {
    this.#finish(this.#questions);
  }

  #finish(answered: readonly Question[]): void {
    this.#questions = this.#questions.filter((one) => !answered.includes(one));
    for (const { onAnswered, missing } of answered) onAnswered(missing.size === 0);
  }
}
