import { stopFailuresIn } from '../../model/services/stop-failure.ts';
import type { Caller } from '../caller.ts';
import type { Context } from '../context.ts';

/** A warning is a header of the response. */
const quotedMax = 5;

/** Warns of the `pre_stop` hooks of these containers that fail during `work`, for calls that report no progress. */
export async function warningOfStops<T>(
  { queries, lateRemovals }: Context,
  { ids, warn }: { readonly ids: readonly string[]; readonly warn: Caller['warn'] },
  work: () => Promise<T>,
): Promise<T> {
  const hooked = ids.filter(
    (id) =>
      queries.get('service', queries.taskOfContainer(id)?.serviceId ?? '')?.spec.pre_stop !== undefined,
  );
  if (hooked.length === 0) return work();
  const messages: string[] = [];
  const unsubscribe = queries.onCommit((changes) => {
    for (const one of stopFailuresIn(changes))
      if (ids.includes(one.containerId)) messages.push(one.message);
  });
  try {
    const result = await work();
    // The failure may only arrive with the last report of a removed container.
    await lateRemovals?.finishedOf(hooked);
    if (messages.length > 0) warn(`AGENT_HOOK_FAILED: ${messages.slice(0, quotedMax).join('; ')}`);
    return result;
  } finally {
    unsubscribe();
  }
}
