import { findDatabasesOnNode } from '../../api/needs.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import { answersOf, type AskingParts, askNodes } from '../ask-nodes.ts';
import type { Context } from '../context.ts';
import { contestedData } from '../../cluster/decide/locations/staying-writers.ts';

const answerMsMax = 10_000;

/**
 * Asks the nodes for databases in the data that a deployment would give a second writer. On a node that is down or too
 * old, a database is only recognized by the image of its service.
 */
export async function findContestedDatabases(
  parts: AskingParts & Pick<Context, 'queries'>,
  deployment: PreparedDeployment,
  signal: AbortSignal,
): Promise<string[]> {
  const searches = contestedData(parts.queries.view(), deployment).map(async ({ source, nodeIds }) => {
    const results = await askNodes(parts, {
      nodes: parts.queries.all('node').filter(({ id }) => nodeIds.includes(id)),
      msMax: answerMsMax,
      signal,
      ask: (node, late) => node.call(findDatabasesOnNode, { body: { source } }, late),
    });
    return [...answersOf(results).values()].flat();
  });
  return (await Promise.all(searches)).flat();
}
