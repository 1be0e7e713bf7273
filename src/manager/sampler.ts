import type { Clock } from '../base/clock.ts';
import { allOf, get, type View } from '../cluster/state/view.ts';
import type { NodeSample, SampleRequest, Samples } from '../model/samples.ts';
import type { ManagerMessage } from '../wire/session.ts';

const answerMsMax = 2_000;

type SamplerParts = {
  readonly clock: Clock;
  readonly view: () => View;
  /** Returns false if the node has no session, or would not understand the message. */
  readonly ask: (nodeId: string, message: ManagerMessage) => boolean;
};

type Round = {
  readonly awaited: Set<string>;
  readonly nodes: Map<string, NodeSample>;
  readonly finish: () => void;
};

/** Asks the nodes for their measurements, over their sessions. Nodes send none unless they are asked. */
export class Sampler {
  readonly #parts: SamplerParts;
  readonly #rounds = new Map<number, Round>();
  #lastRound = 0;

  constructor(parts: SamplerParts) {
    this.#parts = parts;
  }

  /** Resolves when all nodes have answered, or after two seconds. */
  async collect({ usageOf }: SampleRequest): Promise<Samples> {
    const { clock, view, ask } = this.#parts;
    const round = ++this.#lastRound;
    const question = {
      kind: 'ask-sample',
      round,
      serviceIds: usageOf === 'all' ? null : usageOf,
    } as const;
    const ready = allOf(view(), 'node').flatMap(({ id, status }) => (status === 'ready' ? id : []));
    const awaited = new Set(ready.filter((id) => ask(id, question)));
    const nodes = new Map<string, NodeSample>();
    if (awaited.size > 0) {
      const { promise, resolve } = Promise.withResolvers<void>();
      this.#rounds.set(round, { awaited, nodes, finish: resolve });
      const cancel = clock.after(answerMsMax, resolve, true);
      await promise;
      cancel();
      this.#rounds.delete(round);
    }
    return { nodes, missing: ready.filter((id) => !nodes.has(id)) };
  }

  /** A node only speaks for the usage of its own containers. */
  receive(nodeId: string, round: number, sample: NodeSample): void {
    const open = this.#rounds.get(round);
    if (open?.awaited.delete(nodeId) !== true) return;
    const view = this.#parts.view();
    const usage = sample.usage.filter(({ taskId }) => get(view, 'task', taskId)?.nodeId === nodeId);
    open.nodes.set(nodeId, { ...sample, usage });
    if (open.awaited.size === 0) open.finish();
  }
}
