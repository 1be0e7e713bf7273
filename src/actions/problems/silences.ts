import { AppError } from '../../base/app-error.ts';
import { type Silence, silenceKey, silenceRecords } from '../../model/problems/silences.ts';
import type { ManagerContext } from '../context.ts';
import { sourceRecords } from '../git/records.ts';

type Wanted = Pick<Silence, 'type' | 'name'> & { readonly durationMs: number };

/**
 * Replaces an earlier silence, so a duration of 0 ends that.
 * Errors: CLUSTER_PROJECT_NOT_FOUND, CLUSTER_NODE_NOT_FOUND.
 */
export async function silence(context: ManagerContext, wanted: Wanted): Promise<Silence> {
  const { queries, records, clock } = context;
  const nowMs = clock.nowMs();
  const made = { type: wanted.type, name: nameOf(context, wanted), untilMs: nowMs + wanted.durationMs };
  const over = queries
    .records(silenceRecords)
    .filter(({ key, value }) => value.untilMs <= nowMs && key !== silenceKey(made));
  await records.edit((table) => {
    for (const { key } of over)
      if ((table.get(silenceRecords, key)?.untilMs ?? 0) <= nowMs) table.remove(silenceRecords, key);
    if (wanted.durationMs > 0) table.put(silenceRecords, silenceKey(made), made);
    else table.remove(silenceRecords, silenceKey(made));
  });
  return made;
}

function nameOf({ queries }: ManagerContext, { type, name }: Wanted): string {
  // The application or node may have been removed since.
  if (queries.record(silenceRecords, silenceKey({ type, name })) !== null) return name;
  if (type === 'node') return queries.node(name).hostname;
  if (queries.get('project', name) !== null || queries.record(sourceRecords, name) !== null) return name;
  const isNode = queries.all('node').some((one) => one.hostname === name);
  throw new AppError({
    code: 'CLUSTER_PROJECT_NOT_FOUND',
    message: `no such application: ${name}`,
    hint: isNode ? 'to silence the node, add --node' : 'flotilla status lists all applications',
  });
}
