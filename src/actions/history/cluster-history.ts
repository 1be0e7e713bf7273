import { type History, type NodeHistory, readHistoryOnNode } from '../../api/history.ts';
import { AppError, messageOf } from '../../base/app-error.ts';
import { compareText } from '../../base/compare-text.ts';
import { createPacer } from '../../base/pacer.ts';
import { endOf, type Incident, mergedIncidents } from '../../model/history/incident.ts';
import { axisOf, historyMs, minuteMs, type Series, totalOf } from '../../model/history/series.ts';
import { answersOf, askNodes, type NodeResult } from '../ask-nodes.ts';
import type { ManagerContext } from '../context.ts';
import { recentProblems } from '../problems/survey.ts';
import type { Entry, Question } from './tables.ts';
import { dataRestoresOf } from '../revisions/data-restores.ts';
import { summarizeRevisions } from '../../cluster/decide/rollback.ts';

type Wanted = { readonly [key in keyof Question]?: Question[key] | undefined };
type Deployment = Extract<Incident, { readonly kind: 'deployment' }>;

const answerMsMax = 5_000;
const defaultMs = { least: 5 * minuteMs, most: 24 * 60 * minuteMs };

/** Puts the parts of all nodes together. Errors: DAEMON_BAD_PERIOD. */
export async function historyOfCluster(
  context: ManagerContext,
  wanted: Wanted,
  signal: AbortSignal,
): Promise<History> {
  const [{ queries, clock }, { project }] = [context, wanted];
  const [nodes, nowMs] = [queries.all('node'), clock.nowMs()];
  const clusterMs = Math.min(...nodes.map((one) => one.createdMs));
  const createdMs =
    project === undefined ? clusterMs : (queries.get('project', project)?.createdMs ?? nowMs);
  const { since, until } = periodOf(wanted, { nowMs, createdMs });
  const results = await askNodes(context, {
    nodes,
    msMax: answerMsMax,
    signal,
    ask: (node, late) => node.call(readHistoryOnNode, { project, since, until }, late),
  });
  const parts = [...answersOf(results).values()];
  const deployments = project === undefined ? [] : deploymentsOf(context, project);
  const incidents = [
    // Anything older is of an earlier cluster. After `down`, the numbers of the revisions begin again.
    ...parts
      .flatMap((one) => one.incidents)
      .filter(
        (one) =>
          endOf(one) >= (one.kind === 'deployment' ? createdMs : clusterMs) && concerns(one, project),
      ),
    ...deployments.filter(({ timeMs }) => timeMs >= since && timeMs <= until),
  ];
  const restores = dataRestoresOf(queries, project ?? '')
    .filter(({ timeMs }) => timeMs >= since && timeMs <= until)
    .map(({ from, ...rest }): Deployment => ({ kind: 'deployment', ...rest, restoredFrom: from }));
  return {
    ...axisOf(since, until),
    nowMs,
    series: mergedSeries(parts.flatMap((one) => one.series)),
    incidents: [...mergedIncidents(incidents), ...restores].toSorted((a, b) => a.timeMs - b.timeMs),
    isPartial: parts.some((one) => one.isPartial),
    missing: results.flatMap(missingOf),
  };
}

function missingOf(result: NodeResult<NodeHistory>): History['missing'] {
  const node = result.node.hostname;
  if ('error' in result) return [{ node, reason: messageOf(result.error) }];
  if (result.kind !== 'answer')
    return [{ node, reason: result.kind === 'down' ? 'it is down' : 'it does not answer' }];
  const { failure } = result.answer;
  return failure === undefined ? [] : [{ node, reason: failure, isPartial: true }];
}

function periodOf(
  wanted: Wanted,
  { nowMs, createdMs }: Record<'nowMs' | 'createdMs', number>,
): Question {
  const until = Math.min(wanted.until ?? nowMs, nowMs);
  const spanMs = Math.min(defaultMs.most, Math.max(defaultMs.least, until - createdMs));
  const since = Math.max(wanted.since ?? until - spanMs, nowMs - historyMs);
  if (since < until) return { since, until };
  throw new AppError({
    code: 'DAEMON_BAD_PERIOD',
    message: 'the period contains no time of the last two weeks',
    hint: 'choose a beginning that is before the end, and in the past',
  });
}

/** The problems of nodes belong to the story of every application. */
function concerns(incident: Incident, project: string | undefined): boolean {
  if (incident.kind !== 'problem' || project === undefined) return true;
  return (
    incident.problem.projectName === project ||
    ['node', 'cluster'].includes(incident.problem.subject.type)
  );
}

function mergedSeries(all: readonly Series[]): Series[] {
  return [...Map.groupBy(all, (one) => one.name)]
    .sort(([a], [b]) => compareText(a, b))
    .flatMap(([name, own]) =>
      Array.from(new Set(own.map((one) => one.measure)), (measure) => ({
        name,
        measure,
        values: totalOf(own, measure),
      })),
    );
}

function deploymentsOf({ queries }: ManagerContext, project: string): Deployment[] {
  if (queries.get('project', project) === null) return [];
  return summarizeRevisions(queries.view(), project).map(
    ({ number, deployedMs, result, subject, restores, restoredFrom }) => ({
      kind: 'deployment',
      timeMs: deployedMs,
      revision: number,
      ...(result !== undefined && { result }),
      ...(subject !== undefined && { subject }),
      ...(restores !== undefined && { restores }),
      ...(restoredFrom !== undefined && { restoredFrom }),
    }),
  );
}

/** Describing a revision compares all of its services, so each is only described until its deployment has ended. */
const notedRevisions = new WeakSet<object>();

/** Notes the present problems, and the deployments that have ended: the store only keeps the last ten. */
export async function noteIncidents(context: ManagerContext): Promise<void> {
  const { queries, clock, history } = context;
  const problems = await recentProblems(context);
  // A detail can quote the value of a variable, and this file is not encrypted.
  const entries = problems.map(({ detail: _detail, actions: _actions, ...problem }): Entry => ({
    project: problem.projectName ?? '',
    key: `${problem.id} ${problem.sinceMs}`,
    incident: { kind: 'problem', timeMs: problem.sinceMs, endMs: clock.nowMs(), problem },
  }));
  const pace = createPacer(clock);
  const fresh = queries.all('revision').filter((one) => !notedRevisions.has(one));
  for (const [project, revisions] of Map.groupBy(fresh, (one) => one.projectName)) {
    const all = await pace(() => deploymentsOf(context, project));
    const ended = all.filter((one) => one.result !== 'running');
    entries.push(...ended.map((incident) => ({ project, key: String(incident.revision), incident })));
    if (ended.length === all.length) for (const one of revisions) notedRevisions.add(one);
  }
  if (entries.length > 0) await history.add(entries);
}
