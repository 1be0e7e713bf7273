import { timeout } from '../../base/clock.ts';
import type { Context } from '../context.ts';
import type { Node } from '../node.ts';

const answerMsMax = 3_000;

/**
 * Asks the ready nodes at the same time; `ask` skips one with null. A survey never fails a deployment, so a node that
 * is too old, too slow or unable to look has no entry.
 */
export async function askNodes<Answer>(
  { queries, node, clock, log }: Context,
  signal: AbortSignal,
  ask: (node: Node, late: AbortSignal) => Promise<Answer> | null,
): Promise<Map<string, Answer>> {
  using deadline = timeout(clock, answerMsMax);
  const late = AbortSignal.any([signal, deadline]);
  const answers = new Map<string, Answer>();
  const ready = queries.all('node').filter((one) => one.status === 'ready' || node(one.id).isHere);
  const calls = ready.map(async ({ id }) =>
    ask(node(id), late)?.then(
      (answer) => answers.set(id, answer),
      (error: unknown) => log.debug('survey.no-answer', { node: id, error: String(error) }),
    ),
  );
  // This node's own call may hang in a file system, which no signal ends.
  await Promise.race([
    Promise.all(calls),
    new Promise((resolve) => deadline.addEventListener('abort', resolve)),
  ]);
  signal.throwIfAborted();
  return answers;
}
