import { listPathOnNode } from '../../api/nodes.ts';
import type { Warning } from '../../manager/control.ts';
import type { Queries } from '../../manager/queries.ts';
import type { Context } from '../context.ts';
import { placeholders } from '../projects/missing-files.ts';
import { askNodes } from './ask-nodes.ts';

export type ServiceClaims = ReturnType<Queries['claimsAfter']>[number];

/** Node → when an entry of the path last changed there. Only has the nodes on which the path has entries. */
type Holders = ReadonlyMap<string, number>;

/** `nodeIds`: where the service should start; empty: anywhere. */
type Choice = { readonly nodeIds: readonly string[]; readonly warnings: readonly Warning[] };

/** Asks all nodes for the paths that services mount for the first time. Out: by the name of the service. */
export async function findFiles(
  context: Context,
  services: readonly ServiceClaims[],
  signal: AbortSignal,
): Promise<Map<string, Choice>> {
  const open = services.filter((one) => one.unlocated.length > 0);
  const paths = [...new Set(open.flatMap((one) => one.unlocated.map(({ source }) => source)))];
  const found = new Map(
    await Promise.all(paths.map(async (one) => [one, await holdersOf(context, one, signal)] as const)),
  );
  return new Map(open.map((one) => [one.service.name, choose(context, one, found)]));
}

async function holdersOf(context: Context, path: string, signal: AbortSignal): Promise<Holders> {
  const answers = await askNodes(context, signal, (node, late) =>
    node.call(listPathOnNode, { body: { path } }, late),
  );
  // The same entries everywhere, as on shared storage, are no reason for any node.
  if (answers.size > 1 && new Set(answers.values().map((one) => JSON.stringify(one))).size === 1)
    return new Map();
  return new Map(
    [...answers].flatMap(([id, entries]) => {
      const times = entries.flatMap((one) => (placeholders.has(one.name) ? [] : one.modifiedMs));
      return times.length === 0 ? [] : [[id, Math.max(...times)] as const];
    }),
  );
}

/** Each path narrows the choice, the writable ones first. A single writer gets the node with the newest entry. */
function choose({ node }: Context, claims: ServiceClaims, found: ReadonlyMap<string, Holders>): Choice {
  const { name, replicas } = claims.service;
  const names = (ids: Iterable<string>): string =>
    [...ids]
      .map((id) => node(id).hostname)
      .sort()
      .join(', ');
  const paths = claims.unlocated
    .map((one) => ({ ...one, holders: found.get(one.source) ?? new Map<string, number>() }))
    .filter((one) => one.holders.size > 0)
    .sort((a, b) => Number(b.isWritable) - Number(a.isWritable));
  let nodeIds = claims.nodeIds();
  const messages: string[] = [];
  for (const { source, holders } of nodeIds.length === 0 ? [] : paths) {
    if (nodeIds.some((id) => holders.has(id))) nodeIds = nodeIds.filter((id) => holders.has(id));
    else
      messages.push(
        `service ${name} starts without the files in ${source}: it can't run on ${names(holders.keys())}`,
      );
  }
  const written = paths.find((one) => one.isWritable && nodeIds.every((id) => one.holders.has(id)));
  if (written !== undefined && nodeIds.length > 1 && replicas === 1) {
    const { source, holders } = written;
    nodeIds = nodeIds.toSorted((a, b) => (holders.get(b) ?? 0) - (holders.get(a) ?? 0)).slice(0, 1);
    messages.push(
      `${source} has files on ${names(holders.keys())}; ${names(nodeIds)} was chosen for service ${name}, ` +
        'because it has the newest entry. A placement constraint chooses another node',
    );
  }
  return {
    nodeIds: nodeIds.length < claims.nodeIds().length ? nodeIds : [],
    warnings: messages.map((message) => ({ code: 'CLUSTER_FILES_ELSEWHERE', message })),
  };
}
