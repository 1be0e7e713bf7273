import { evidenceLinesMax, shownLine } from '../../agent/failure-evidence.ts';
import { containerLogs, inspectContainer } from '../../api/containers.ts';
import type { AccessEntry } from '../../api/ingress.ts';
import { rollbackCode } from '../../api/projects.ts';
import { isAppError } from '../../base/app-error.ts';
import { outcomeOf } from '../../ingress/failed-requests.ts';
import type { Controller } from '../../manager/runner.ts';
import { type TrialParts, trialWatcher } from '../../manager/trials.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { ManagerContext } from '../context.ts';
import { entriesOfCluster } from '../ingress/access-log.ts';
import { survey } from '../problems/survey.ts';

type Visits = Awaited<ReturnType<TrialParts['visits']>>;

/** How many requests are read from the logs of all nodes together. */
const visitsMax = 15_000;
/** A client that leaves sooner than this has not waited for the response. */
const patienceMs = 3_000;

/** Connects `trialWatcher` to the nodes and their proxies. */
export function watchTrials(context: ManagerContext): Controller {
  const { node, queries } = context;
  return trialWatcher({
    ...context,
    survey: async () => {
      const { problems, reports, proxies } = await survey(context);
      const isComplete = queries
        .all('node')
        .every((one) => one.status !== 'ready' || reports.has(one.id));
      return { problems, isComplete, histories: proxies.flatMap((one) => one.report?.history ?? []) };
    },
    visits: (project, service, signal) => visitsOf(context, { project, service }, signal),
    isAiling: async ({ nodeId, containerId: name }, signal) => {
      const { State } = await node(nodeId).call(inspectContainer, { name }, signal);
      return State.Paused || (State.Health?.FailingStreak ?? 0) > 0;
    },
    lastLines: (task, signal) => lastLinesOf(context, task, signal),
    rollBack: async (project, revision, signal) => {
      for await (const _ of node(null).events(rollbackCode, { project, body: { revision } }, signal));
    },
  });
}

async function visitsOf(
  context: ManagerContext,
  { project, service }: Readonly<Record<'project' | 'service', string>>,
  signal: AbortSignal,
): Promise<Visits> {
  const visits: Visits[number][] = [];
  const reader = { signal, warn: (): void => undefined };
  for await (const one of await entriesOfCluster(context, { project, tail: visitsMax }, reader)) {
    const { timeMs, client, method, path, serviceName, status } = one;
    // 503 is a maintenance page, the proxy's or the application's, or says that no container was ready.
    if (serviceName === service && status !== 503)
      visits.push({ timeMs, client, address: `${method} ${path}`, outcome: outcomeOfVisit(one) });
  }
  return visits;
}

function outcomeOfVisit({ status, end, durationMs }: AccessEntry): Visits[number]['outcome'] {
  // `CH`: the client has left before the response began.
  if (end === 'CH') return durationMs >= patienceMs ? 'failed' : 'refused';
  if (outcomeOf({ status, end, isMaintenance: false }) === 'failed') return 'failed';
  // The proxy's own redirects end with `L`.
  return status >= 400 || status === 0 || end.startsWith('L') ? 'refused' : 'served';
}

/** Reads the last lines of a container's log; none if it can't be read. */
async function lastLinesOf(
  { node }: ManagerContext,
  { nodeId, containerId: name }: TaskObject,
  signal: AbortSignal,
): Promise<string[]> {
  const lines: string[] = [];
  try {
    for await (const { text } of node(nodeId).events(
      containerLogs,
      { name, tail: evidenceLinesMax },
      signal,
    ))
      lines.push(shownLine(text));
  } catch (error) {
    if (!isAppError(error)) throw error;
  }
  return lines;
}
