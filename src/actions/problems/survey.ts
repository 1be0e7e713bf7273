import { getNodeReport } from '../../api/status.ts';
import { isAppError } from '../../base/app-error.ts';
import { timeout } from '../../base/clock.ts';
import { derived } from '../../base/derived.ts';
import { createPacer } from '../../base/pacer.ts';
import { problemsOfStore } from '../../manager/problems/list.ts';
import type { ReceivedReport } from '../../model/problems/node-report.ts';
import type { ClusterProblem } from '../../model/problems/problem.ts';
import type { ManagerContext } from '../context.ts';
import { sourceRecords } from '../git/records.ts';
import { type AskedProxy, askProxies, problemsOf } from '../ingress/proxies.ts';
import { hostRecords } from './host-records.ts';

type Answers = {
  readonly reports: ReadonlyMap<string, ReceivedReport>;
  readonly proxies: readonly AskedProxy[];
};
export type Survey = Answers & { readonly problems: readonly ClusterProblem[] };

type Memory = {
  addressesOf?: ReturnType<typeof hostRecords>;
  problems: readonly ClusterProblem[];
  round: { readonly basis: string; readonly answers: Promise<Answers>; untilMs: number } | null;
};

const answerMsMax = 3_000;
/** Open pages, scrapes and notifications share the answers, so that nodes are not asked more often than this. */
const reusedMs = 4_000;

const memoryOf = derived<object, Memory>(() => ({ problems: [], round: null }));

/**
 * The problems of the cluster, from this manager's store and from the answers of the nodes. A caller with an `owner`
 * of its own shares no answers, so its rounds don't make those of a command older.
 */
export async function survey(context: ManagerContext, owner: object = context.store): Promise<Survey> {
  const { store, clock, queries, daemon } = context;
  const memory = memoryOf(owner);
  const answers = await recentAnswers(context, memory);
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
    histories: Map.groupBy(
      answers.proxies.flatMap((one) => one.report?.history ?? []),
      (one) => one.routeId,
    ),
    // A proxy that has not answered in time may well be running.
    proxyErrors: problemsOf(answers.proxies.filter((one) => one.report !== null || one.isOutdated)),
  };
  memory.problems = await createPacer(clock)(() => problemsOfStore(store, facts, memory.problems));
  return { ...answers, problems: memory.problems };
}

function recentAnswers(context: ManagerContext, memory: Memory): Promise<Answers> {
  const { store, queries, clock, nodeId } = context;
  // Other nodes are reached through the leader.
  const hasLeader = store.leadership().leaderId !== null;
  const nodeIds = hasLeader
    ? queries.all('node').flatMap((one) => (one.status === 'ready' ? one.id : []))
    : [nodeId];
  const hasProxies = hasLeader && queries.routed().length > 0;
  const basis = `${hasProxies} ${nodeIds.join()}`;
  if (memory.round?.basis === basis && clock.monotonicMs() < memory.round.untilMs)
    return memory.round.answers;
  const answers = Promise.all([
    Promise.all(nodeIds.map((id) => askNode(context, id))),
    hasProxies ? askProxies(context, new AbortController().signal) : [],
  ])
    .then(([reports, proxies]) => ({ reports: new Map(reports.flat()), proxies }))
    .finally(() => (round.untilMs = clock.monotonicMs() + reusedMs));
  const round: NonNullable<Memory['round']> = { basis, answers, untilMs: Infinity };
  memory.round = round;
  return answers;
}

/** Nothing if the node is too slow or too old. */
async function askNode(
  { node, clock }: ManagerContext,
  id: string,
): Promise<[string, ReceivedReport][]> {
  using late = timeout(clock, answerMsMax);
  const sentMs = clock.nowMs();
  try {
    const report = await node(id).call(getNodeReport, {}, late);
    // The node has read its clock at some time between the question and the answer.
    const nearestMs = Math.min(Math.max(report.timeMs, sentMs), clock.nowMs());
    return [[id, { ...report, clockAheadMs: report.timeMs - nearestMs }]];
  } catch (error) {
    if (!late.aborted && !isAppError(error)) throw error;
    return [];
  }
}
