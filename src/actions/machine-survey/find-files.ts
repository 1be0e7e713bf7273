import { listPathOnNode, type PathEntry } from '../../api/nodes.ts';
import { answersOf, askNodes } from '../ask-nodes.ts';
import type { Context } from '../context.ts';
import { placeholders } from '../../model/data/sent-files.ts';
import type { ServiceClaims } from '../../cluster/decide/locations/claims.ts';

/** A node that needs longer is left out. */
export const surveyMsMax = 3_000;

/**
 * The nodes on which a path has entries, each with the time of the last change; if there are none, those on which it is
 * an empty directory.
 */
type Holders = { readonly holders: ReadonlyMap<string, number>; readonly isEmpty: boolean };

const noHolders: Holders = { holders: new Map(), isEmpty: true };

/** `nodeIds`: where the service should start; empty: anywhere. */
type Choice = { readonly nodeIds: readonly string[]; readonly messages: readonly string[] };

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
  const answers = await listEverywhere(context, { path }, signal);
  // The same entries everywhere, as on shared storage, are no reason for any node.
  if (answers.size > 1 && new Set(answers.values().map((one) => JSON.stringify(one))).size === 1)
    return [...answers.values()].flat().some(isFile) ? noHolders : preparedOn(context, path, signal);
  const holders = new Map(
    [...answers].flatMap(([id, entries]) => {
      const times = entries.flatMap((one) => (isFile(one) ? one.modifiedMs : []));
      return times.length === 0 ? [] : [[id, Math.max(...times)] as const];
    }),
  );
  return holders.size > 0 ? { holders, isEmpty: false } : preparedOn(context, path, signal);
}

/** A survey never fails a deployment, so a node that is too old, too slow or unable to look has no entry. */
async function listEverywhere(
  context: Context,
  body: { readonly path: string; readonly names?: readonly string[] },
  signal: AbortSignal,
): Promise<Map<string, readonly PathEntry[]>> {
  const results = await askNodes(context, {
    nodes: context.queries.all('node'),
    msMax: surveyMsMax,
    signal,
    ask: (node, late) => node.call(listPathOnNode, { body }, late),
  });
  return answersOf(results);
}

function isFile({ name }: PathEntry): boolean {
  return !placeholders.has(name);
}

/** Somebody has made the directory for this purpose, maybe on a disk of its own. */
async function preparedOn(context: Context, path: string, signal: AbortSignal): Promise<Holders> {
  // Every directory has the entry `./`, and nodes of all versions can be asked for it.
  const answers = await listEverywhere(context, { path, names: ['./'] }, signal);
  const nodeIds = [...answers].flatMap(([id, entries]) => (entries.length > 0 ? id : []));
  return { holders: new Map(nodeIds.map((id) => [id, 0])), isEmpty: true };
}

/**
 * Each path narrows the choice: those with files first, and of these the writable ones. A single writer gets the node
 * with the newest entry.
 */
function choose({ node }: Context, claims: ServiceClaims, found: ReadonlyMap<string, Holders>): Choice {
  const { name, replicas } = claims.service;
  const names = (ids: Iterable<string>): string =>
    [...ids]
      .map((id) => node(id).hostname)
      .sort()
      .join(', ');
  const paths = claims.unlocated
    .map((one) => ({ ...one, ...(found.get(one.source) ?? noHolders) }))
    .filter((one) => one.holders.size > 0)
    .sort(
      (a, b) => Number(a.isEmpty) - Number(b.isEmpty) || Number(b.isWritable) - Number(a.isWritable),
    );
  let nodeIds = claims.nodeIds();
  const messages: string[] = [];
  for (const { source, holders, isEmpty } of nodeIds.length === 0 ? [] : paths) {
    if (nodeIds.some((id) => holders.has(id))) nodeIds = nodeIds.filter((id) => holders.has(id));
    else
      messages.push(
        `service ${name} starts without the ${isEmpty ? 'directory' : 'files in'} ${source}: ` +
          `it can't run on ${names(holders.keys())}`,
      );
  }
  const written = paths.find(
    (one) => one.isWritable && !one.isEmpty && nodeIds.every((id) => one.holders.has(id)),
  );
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
    messages,
  };
}
