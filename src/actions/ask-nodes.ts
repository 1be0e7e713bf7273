import { isAppError } from '../base/app-error.ts';
import { timeout } from '../base/clock.ts';
import type { NodeObject } from '../model/objects.ts';
import type { Context } from './context.ts';
import type { Node } from './node.ts';

/** A node that is `down` was not asked. One that is `outdated` doesn't know the operation. */
export type NodeResult<Answer> = { readonly node: NodeObject } & (
  | { readonly kind: 'answer'; readonly answer: Answer }
  | { readonly kind: 'down' | 'late' }
  | { readonly kind: 'outdated' | 'error'; readonly error: unknown }
);

export type AskingParts = Pick<Context, 'node' | 'clock' | 'log'>;

type Question<Answer> = {
  readonly nodes: readonly NodeObject[];
  readonly msMax: number;
  readonly signal?: AbortSignal | undefined;
  /** Ends the wait before the deadline, because the caller has heard enough. */
  readonly enough?: Promise<void>;
  /** This node has no deadline, because the caller can't do without its answer. */
  readonly awaitsOwn?: boolean;
  readonly ask: (node: Node, signal: AbortSignal) => Promise<Answer>;
};

/**
 * Asks nodes at the same time, and returns a result for each, in their order. This node is asked even if it counts as
 * down. A late call may go on, because no signal ends a wait for a file system. Errors: only the reason of `signal`.
 */
export async function askNodes<Answer>(
  { node: nodeOf, clock, log }: AskingParts,
  { nodes, msMax, signal = new AbortController().signal, enough, awaitsOwn, ask }: Question<Answer>,
): Promise<NodeResult<Answer>[]> {
  using deadline = timeout(clock, msMax);
  const early = new AbortController();
  void enough?.then(() => early.abort());
  const end = AbortSignal.any([signal, deadline, early.signal]);
  const ended = Promise.withResolvers<void>();
  const onEnd = (): void => ended.resolve();
  const call = async (node: NodeObject, until: AbortSignal): Promise<NodeResult<Answer>> => {
    try {
      return { node, kind: 'answer', answer: await ask(nodeOf(node.id), until) };
    } catch (error) {
      if (until.aborted) return { node, kind: 'late' };
      if (!isAppError(error)) log.warn('node.not-asked', { node: node.hostname, error: String(error) });
      return { node, kind: isAppError(error, 'DAEMON_NODE_OUTDATED') ? 'outdated' : 'error', error };
    }
  };
  const resultOf = async (node: NodeObject): Promise<NodeResult<Answer>> => {
    const { isHere } = nodeOf(node.id);
    if (node.status !== 'ready' && !isHere) return { node, kind: 'down' };
    if (isHere && awaitsOwn === true) return await call(node, signal);
    return (await Promise.race([call(node, end), ended.promise])) ?? { node, kind: 'late' };
  };
  signal.throwIfAborted();
  end.addEventListener('abort', onEnd);
  const results = await Promise.all(nodes.map(resultOf));
  end.removeEventListener('abort', onEnd);
  signal.throwIfAborted();
  return results;
}

/** By the ID of the node. */
export function answersOf<Answer>(results: readonly NodeResult<Answer>[]): Map<string, Answer> {
  return new Map(results.flatMap((one) => (one.kind === 'answer' ? [[one.node.id, one.answer]] : [])));
}
