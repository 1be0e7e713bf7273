import {
  findUnloggedKeysOnNode,
  measureDataOnNode,
  readPostgresVersionsOnNode,
  tryLoginOnNode,
} from '../../api/needs.ts';
import { inParallel } from '../../base/in-parallel.ts';
import type { ValueOf } from '../../base/shape.ts';
import { changeOf } from '../../cluster/decide/harms/change.ts';
import { type DataSwitch, dataSwitchesOf } from '../../cluster/decide/harms/data-switches.ts';
import { droppedMountsOf } from '../../cluster/decide/harms/dropped-mounts.ts';
import { newLogReadersOf } from '../../cluster/decide/harms/ignored-dumps.ts';
import { type LoginChange, loginChangesOf } from '../../cluster/decide/harms/login-changes.ts';
import type { Login } from '../../cluster/decide/harms/logins.ts';
import { newServersOf } from '../../cluster/decide/harms/other-versions.ts';
import { tasksOfService } from '../../cluster/state/view.ts';
import {
  type DataUse,
  type HarmFacts,
  noFacts,
  type PostgresVersions,
} from '../../model/data/harm-facts.ts';
import type { PreparedDeployment } from '../../model/deployment.ts';
import { answersOf, type AskingParts, askNodes } from '../ask-nodes.ts';
import type { Context } from '../context.ts';
import type { Node } from '../node.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';

type Parts = AskingParts & Pick<Context, 'queries'>;

type LeftPlace = Pick<DataSwitch, 'service' | 'from'> & Partial<Pick<DataSwitch, 'to'>>;

const answerMsMax = 15_000;
/** A node starts a process for each place that it measures. */
const measuredAtOnce = 16;

/** Asks the nodes what the comparison of a change needs. A change that can do no harm asks nobody. */
export async function findHarmFacts(
  parts: Parts,
  deployment: PreparedDeployment,
  signal: AbortSignal,
): Promise<HarmFacts> {
  const postgresVersions = await findPostgresVersions(parts, deployment, signal);
  const change = changeOf(parts.queries.view(), deployment);
  if (change === null) return { ...noFacts.harmFacts, postgresVersions };
  const [uses, logins, unlogged] = await Promise.all([
    measureAll(parts, [...dataSwitchesOf(change), ...droppedMountsOf(change)], signal),
    Promise.all(
      loginChangesOf(change).map(async (one) => ((await isRejected(parts, one, signal)) ? one.key : [])),
    ),
    Promise.all(
      newLogReadersOf(change).map(async (one) =>
        (await hasUnloggedKeys(parts, one, signal)) ? one.serviceName : [],
      ),
    ),
  ]);
  return {
    askedMs: parts.clock.nowMs(),
    uses: [...uses],
    rejectedLogins: logins.flat(),
    withUnloggedKeys: unlogged.flat(),
    postgresVersions,
  };
}

/** Reads the versions of the files that a new PostgreSQL would open. */
async function findPostgresVersions(
  parts: Parts,
  deployment: PreparedDeployment,
  signal: AbortSignal,
): Promise<HarmFacts['postgresVersions']> {
  const { queries } = parts;
  const postgresVersions = new Map<string, PostgresVersions>();
  for (const { name, place } of newServersOf(queries.view(), deployment)) {
    const { source } = place;
    if (postgresVersions.has(source)) continue;
    const tasks = queries.tasks(deployment.project.name).filter((one) => one.serviceName === name);
    const nodes = nodesWithData(queries, source, tasks);
    postgresVersions.set(source, await readPostgresVersions(parts, { source }, { nodes, signal }));
  }
  return [...postgresVersions];
}

/** Lists each directory of a place that has a PostgreSQL's files, with their major version. Silent nodes add none. */
export async function readPostgresVersions(
  parts: Parts,
  body: ValueOf<typeof readPostgresVersionsOnNode.body.shape>,
  { nodes, signal }: { readonly nodes: readonly NodeObject[]; readonly signal: AbortSignal },
): Promise<PostgresVersions> {
  const results = await askNodes(parts, {
    nodes,
    msMax: answerMsMax,
    signal,
    ask: (node, late) => node.call(readPostgresVersionsOnNode, { body }, late),
  });
  return [...answersOf(results).values()].flatMap((one) => Object.entries(one));
}

async function measureAll(
  parts: Parts,
  places: readonly LeftPlace[],
  signal: AbortSignal,
): Promise<Map<string, DataUse>> {
  const uses = new Map<string, DataUse>();
  await inParallel(places, { atOnce: measuredAtOnce, signal }, async (place, stopped) => {
    for (const [source, use] of await measureBoth(parts, place, stopped)) uses.set(source, use);
  });
  return uses;
}

async function measureBoth(
  parts: Parts,
  { service, from, to }: LeftPlace,
  signal: AbortSignal,
): Promise<[string, DataUse][]> {
  const { queries, clock } = parts;
  const tasks = tasksOfService(queries.view(), service.id);
  const measured = [from, to ?? []].flat().map(async (place): Promise<[string, DataUse][]> => {
    // Of replicas with their own data, the first stands for all.
    const source = place.source.replaceAll(/\{\{\s*\.Task\.Slot\s*\}\}/g, '1');
    const results = await askNodes(parts, {
      nodes: nodesWithData(queries, source, tasks),
      msMax: answerMsMax,
      signal,
      ask: async (node, late): Promise<DataUse> => {
        const { ageMs, ...use } = await node.call(measureDataOnNode, { body: { source } }, late);
        return { ...use, writtenMs: ageMs === null ? null : clock.nowMs() - ageMs };
      },
    });
    const [newest] = [...answersOf(results).values()].sort(
      (a, b) => (b.writtenMs ?? 0) - (a.writtenMs ?? 0),
    );
    return newest === undefined ? [] : [[place.source, newest]];
  });
  return (await Promise.all(measured)).flat();
}

/** Lists the node of a volume, or else the nodes of the tasks that mount it. */
function nodesWithData(
  queries: Parts['queries'],
  source: string,
  tasks: readonly TaskObject[],
): NodeObject[] {
  const volume = queries.all('volume').find((one) => one.name === source.split('/')[0]);
  const nodeIds = volume?.nodeId == null ? tasks.map((one) => one.nodeId) : [volume.nodeId];
  return queries.all('node').filter(({ id }) => nodeIds.includes(id));
}

/** Asks the node of a task. null: it gives no answer. */
async function askNodeOf<Answer>(
  parts: Parts,
  { task, signal }: { readonly task: TaskObject; readonly signal: AbortSignal },
  ask: (node: Node, late: AbortSignal) => Promise<Answer>,
): Promise<Answer | null> {
  const nodes = parts.queries.all('node').filter(({ id }) => id === task.nodeId);
  const [result] = await askNodes(parts, { nodes, msMax: answerMsMax, signal, ask });
  return result?.kind === 'answer' ? result.answer : null;
}

async function hasUnloggedKeys(parts: Parts, task: TaskObject, signal: AbortSignal): Promise<boolean> {
  const body = { containerId: task.containerId };
  const answer = await askNodeOf(parts, { task, signal }, (node, late) =>
    node.call(findUnloggedKeysOnNode, { body }, late),
  );
  return answer ?? false;
}

async function isRejected(
  parts: Parts,
  { task, family, before, after }: LoginChange,
  signal: AbortSignal,
): Promise<boolean> {
  return (
    (await tryLogin(parts, { task, family, login: after }, signal)) === 'rejected' &&
    (await tryLogin(parts, { task, family, login: before }, signal)) === 'accepted'
  );
}

/** Asks the database server of a task whether it accepts a login. */
export async function tryLogin(
  parts: Parts,
  { task, family, login }: Pick<LoginChange, 'task' | 'family'> & { readonly login: Login },
  signal: AbortSignal,
): Promise<'accepted' | 'rejected' | 'unclear'> {
  // The official image of PostgreSQL trusts its loopback address.
  const host = task.attachments[0]?.ip ?? '127.0.0.1';
  const body = { containerId: task.containerId, family, host, ...login };
  const answer = await askNodeOf(parts, { task, signal }, (node, late) =>
    node.call(tryLoginOnNode, { body }, late),
  );
  return answer ?? 'unclear';
}
