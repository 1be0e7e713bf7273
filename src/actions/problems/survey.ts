import { getNodeReport } from '../../api/status.ts';
import { derived } from '../../base/derived.ts';
import { createPacer } from '../../base/pacer.ts';
import { obstacleOf } from '../../manager/data-lock.ts';
import { problemsOfStore } from '../../manager/problems/list.ts';
import type { DataGroup } from '../../model/data/data-hold.ts';
import type { NodeObject } from '../../model/objects.ts';
import type { ReceivedReport } from '../../model/problems/node-report.ts';
import type { ClusterProblem } from '../../model/problems/problem.ts';
import type { RouteHistory } from '../../model/problems/route-history.ts';
import { answersOf, askNodes } from '../ask-nodes.ts';
import type { ManagerContext } from '../context.ts';
import { sourceRecords } from '../git/records.ts';
import { type AskedProxy, askProxies, problemsOf } from '../ingress/proxies.ts';
import { hostRecords } from './host-records.ts';

type Answers = {
  readonly reports: ReadonlyMap<string, ReceivedReport>;
  readonly ownData?: ReceivedReport['ownData'];
  readonly proxies: readonly AskedProxy[];
};
export type Survey = Answers & { readonly problems: readonly ClusterProblem[] };

type Memory = {
  addressesOf?: ReturnType<typeof hostRecords>;
  problems: readonly ClusterProblem[];
  foundMs: number;
  round: { readonly basis: string; readonly answers: Promise<Answers>; untilMs: number } | null;
};

const answerMsMax = 3_000;
/** Open pages, scrapes and notifications share the answers, so that nodes are not asked more often than this. */
const reusedMs = 4_000;
const recentMs = 10_000;

const memoryOf = derived<object, Memory>(() => ({ problems: [], foundMs: -Infinity, round: null }));

/** The problems of the cluster, from this manager's store and from the answers of the nodes. */
export async function survey(context: ManagerContext, ownData?: Answers['ownData']): Promise<Survey> {
  const answers = await recentAnswers(context, memoryOf(context.store));
  return { ...answers, problems: await problemsFrom(context, { ...answers, ownData }) };
}

/** Those that notifications, a page or a command have just found. Otherwise, it asks the nodes itself. */
export async function recentProblems(context: ManagerContext): Promise<readonly ClusterProblem[]> {
  const { problems, foundMs } = memoryOf(context.store);
  if (context.clock.monotonicMs() - foundMs < recentMs) return problems;
  // These answers are not shared, so that the next command gets new ones.
  return problemsFrom(context, await recentAnswers(context, { round: null }));
}

async function problemsFrom(
  context: ManagerContext,
  answers: Answers,
): Promise<readonly ClusterProblem[]> {
  const { store, clock, queries, daemon } = context;
  const memory = memoryOf(store);
  const hasRepositories = queries.records(sourceRecords).length > 0;
  const routes = queries.all('node').some((one) => one.status === 'down')
    ? queries.routed().flatMap((one) => one.routes)
    : [];
  memory.addressesOf ??= hostRecords(clock, (host) => context.vitals.resolve(host));
  const facts = {
    hostRecords: await memory.addressesOf(
      routes.flatMap((one) => [one.host, ...(one.redirectFrom ?? [])]),
    ),
    pollErrors: hasRepositories
      ? (await daemon.git.runner()).lastingProblems()
      : new Map<string, string>(),
    nowMs: clock.nowMs(),
    reports: answers.reports,
    ownData: answers.ownData,
    copyObstacleOf: (group: DataGroup) => obstacleOf(context, { operation: 'copy', group }),
    histories: historiesOf(answers.proxies),
    // A proxy that has not answered in time may well be running.
    proxyErrors: problemsOf(answers.proxies.filter((one) => one.report !== null || one.isOutdated)),
  };
  memory.problems = await createPacer(clock)(() => problemsOfStore(store, facts, memory.problems));
  memory.foundMs = clock.monotonicMs();
  return memory.problems;
}

/** The ID of each route → what the proxies have counted for it. */
export function historiesOf(proxies: readonly AskedProxy[]): Map<string, RouteHistory[]> {
  return Map.groupBy(
    proxies.flatMap((one) => one.report?.history ?? []),
    (one) => one.routeId,
  );
}

function recentAnswers(context: ManagerContext, memory: Pick<Memory, 'round'>): Promise<Answers> {
  const { store, queries, clock, nodeId } = context;
  // Other nodes are reached through the leader.
  const hasLeader = store.leadership().leaderId !== null;
  const nodes = queries
    .all('node')
    .filter((one) => (hasLeader ? one.status === 'ready' : one.id === nodeId));
  const hasProxies = hasLeader && queries.routed().length > 0;
  const basis = `${hasProxies} ${nodes.map((one) => one.id).join()}`;
  if (memory.round?.basis === basis && clock.monotonicMs() < memory.round.untilMs)
    return memory.round.answers;
  const answers = Promise.all([
    askReports(context, nodes),
    hasProxies ? askProxies(context, new AbortController().signal) : [],
  ])
    .then(([reports, proxies]) => ({ reports, proxies }))
    .finally(() => (round.untilMs = clock.monotonicMs() + reusedMs));
  const round: NonNullable<Memory['round']> = { basis, answers, untilMs: Infinity };
  memory.round = round;
  return answers;
}

/** A node that is too slow or too old has no entry. */
async function askReports(
  context: ManagerContext,
  nodes: readonly NodeObject[],
): Promise<Answers['reports']> {
  const { clock } = context;
  // A busy leader doesn't get to ask hundreds of nodes, so each round begins with another node.
  const first = Math.floor(clock.nowMs()) % nodes.length;
  const results = await askNodes(context, {
    nodes: [...nodes.slice(first), ...nodes.slice(0, first)],
    msMax: answerMsMax,
    ask: async (node, late): Promise<ReceivedReport> => {
      const sentMs = clock.nowMs();
      const report = await node.call(getNodeReport, {}, late);
      // The node has read its clock at some time between the question and the answer.
      const nearestMs = Math.min(Math.max(report.timeMs, sentMs), clock.nowMs());
      return { ...report, clockAheadMs: report.timeMs - nearestMs };
    },
  });
  return answersOf([...results.slice(-first), ...results.slice(0, -first)]);
}
