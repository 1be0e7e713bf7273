import { evidenceOf, readLinesMax, shownLine } from '../../agent/failure-evidence.ts';
import type { ServiceExplanation } from '../../api/projects.ts';
import { isAppError } from '../../base/app-error.ts';
import { isJobRun } from '../../model/services/service-kinds.ts';
import { isRouted } from '../../model/ingress/routes.ts';
import { isCrashing } from '../../model/problems/crashing.ts';
import { evidenceLines, type TaskEvidence } from '../../model/service-update.ts';
import type { TaskObject, TaskStatus } from '../../model/task-object.ts';
import { certificateLines } from '../certificates.ts';
import type { Context, ManagerContext } from '../context.ts';
import { failedProbe, readOutput } from '../logs/read-output.ts';
import { explainService } from '../../cluster/decide/why.ts';

type ExplainParts = Pick<Context, 'node' | 'queries' | 'clock' | 'log' | 'manager'> &
  Partial<Pick<ManagerContext, 'schedules' | 'withheld'>>;

type Question = {
  readonly projectName: string;
  readonly names: readonly string[];
  readonly signal: AbortSignal;
  readonly isViewer?: boolean;
};

const noLeaderText =
  'this node has no leader, so containers may have stopped or started since these states were stored';

/** `flotilla why`: what the manager knows about services, and the last output of their failed containers. */
export async function explain(parts: ExplainParts, question: Question): Promise<ServiceExplanation[]> {
  const { projectName, names, signal, isViewer = false } = question;
  const { queries, clock } = parts;
  // A job explains its runs.
  const known = queries
    .services(projectName)
    .flatMap((one) => (isJobRun(one) && !names.includes(one.name) ? [] : one.name));
  const chosen = new Set(known.filter((one) => names.length === 0 || names.includes(one)).sort());
  const tasksOf = Map.groupBy(queries.tasks(projectName), (one) => one.serviceName);
  const shown = [...chosen].flatMap((name) => tasksToShow(tasksOf.get(name) ?? [], clock.nowMs()));
  const byNode = [...Map.groupBy(shown, (one) => one.nodeId).values()];
  const outputs = new Map(
    (await Promise.all(byNode.map((tasks) => outputsOnNode(parts, tasks, question)))).flat(),
  );
  const byService = Map.groupBy(shown, (one) => one.serviceName);
  const timed = new Map<string, readonly string[] | undefined>();
  for (const service of queries.services(projectName))
    if (chosen.has(service.name)) timed.set(service.name, await parts.schedules?.explain(service));
  const routes = queries.services(projectName).some((one) => chosen.has(one.name) && isRouted(one))
    ? await (await import('../ingress/routes.ts')).explainRoutes(parts, projectName, { signal })
    : null;
  const certificates = await certificateLines(parts, projectName);
  const withheldIds = parts.withheld?.().map((one) => one.taskId) ?? [];
  const caveat = parts.manager?.store.leadership().leaderId === null ? [noLeaderText] : [];
  return [...chosen].map((serviceName) => {
    const facts = (isBrief: boolean): string[] => [
      ...explainService(queries.view(), {
        projectName,
        serviceName,
        nowMs: clock.nowMs(),
        withheldIds,
        isBrief,
        isViewer,
      }),
      ...caveat,
      ...(timed.get(serviceName) ?? []),
      ...(routes?.get(serviceName) ?? []),
      ...(certificates.get(serviceName) ?? []),
    ];
    const evidence = (byService.get(serviceName) ?? []).map((task) => outputs.get(task) ?? []);
    const [fullest = []] = evidence.toSorted((a, b) => b.length - a.length);
    return {
      service: serviceName,
      lines: [...facts(false), ...evidence.flat()],
      brief: [...facts(true), ...fullest],
    };
  });
}

/** The failed tasks of a service, or else a starting task, whose health check may never pass. */
function tasksToShow(tasks: readonly TaskObject[], nowMs: number): TaskObject[] {
  const failed = tasks.filter((one) => hasFailed(one.status) || isCrashing(one, nowMs));
  if (failed.length > 0) return failed;
  return tasks
    .filter(({ status }) => status.state === 'running' && status.health === 'starting')
    .slice(0, 1);
}

function hasFailed({ state, health, exitCode }: TaskStatus): boolean {
  return health === 'unhealthy' || ((state === 'exited' || state === 'restarting') && exitCode !== 0);
}

/** A node that doesn't respond is only waited for once. */
async function outputsOnNode(
  parts: ExplainParts,
  tasks: readonly TaskObject[],
  question: Question,
): Promise<[TaskObject, string[]][]> {
  const outputs: [TaskObject, string[]][] = [];
  let isReachable = true;
  for (const task of tasks) {
    const { hostname } = parts.node(task.nodeId);
    const evidence: TaskEvidence | null = isReachable ? await readEvidence(parts, task, question) : null;
    isReachable = evidence !== null;
    const missing = `the last output of ${task.containerName} is on node ${hostname}, which does not respond`;
    outputs.push([task, evidence === null ? [missing] : evidenceLines(task.containerName, evidence)]);
  }
  return outputs;
}

/** null: the node does not respond. */
export async function readEvidence(
  parts: ExplainParts,
  task: TaskObject,
  { signal, isViewer }: Pick<Question, 'signal' | 'isViewer'>,
): Promise<TaskEvidence | null> {
  let isReachable = true;
  const log: string[] = [];
  const lines = readOutput(parts, task, {
    follow: false,
    tailLines: readLinesMax,
    sinceMs: null,
    untilMs: null,
    cursor: { position: null },
    signal,
    onExit: () => undefined,
    onContact: (hasAnswered) => void (isReachable = hasAnswered),
  });
  try {
    for await (const { text } of lines) log.push(shownLine(text));
    if (!isReachable) return null;
    // A health check that fails often prints its arguments.
    const hasProbe = task.status.health !== 'none' && isViewer !== true;
    return evidenceOf(log, hasProbe ? await failedProbe(parts, task, signal) : '');
  } catch (error) {
    if (!isAppError(error)) throw error;
    if (error.code === 'DAEMON_CONTAINER_NOT_FOUND') return evidenceOf(log, '');
    return evidenceOf([...log, `(the rest can't be read: ${error.message})`], '');
  }
}
