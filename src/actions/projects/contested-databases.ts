import { join } from 'node:path';
import { findDatabasesOnNode } from '../../api/needs.ts';
import * as databaseRule from '../../model/data/database-files.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import { findDatabases } from '../../os/paths/find-databases.ts';
import { resolveHostPath } from '../../os/paths/own-dir.ts';
import { type Action, action } from '../action.ts';
import { answersOf, type AskingParts, askNodes } from '../ask-nodes.ts';
import type { Context } from '../context.ts';
import { contestedData } from '../../cluster/decide/locations/staying-writers.ts';

/** This limit is low, because the search blocks the daemon, and a database lies near the top of its mount. */
const searchedEntriesMax = 2_000;
const answerMsMax = 10_000;

export const findDatabasesAction: Action = action(findDatabasesOnNode, async ({ engine }, { body }) => {
  const [volumeName = '', ...subpath] = body.source.split('/');
  const top = volumeName === '' ? '/' : (await engine.volumes.get(volumeName))?.mountpoint;
  if (top === undefined) return [];
  const path = resolveHostPath(join(top, ...subpath));
  const { databases } = findDatabases(path, databaseRule, searchedEntriesMax);
  return databases.map((name) => join(body.source, name));
});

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
