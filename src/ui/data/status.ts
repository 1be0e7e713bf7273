import type { NodeSummary } from '../../api/nodes.ts';
import type { ServiceSummary } from '../../api/services.ts';
import type { ClusterStatus } from '../../api/status.ts';
import type { TaskSummary } from '../../api/tasks.ts';
import { compareText } from '../../base/compare-text.ts';
import type { ClusterProblem } from '../../model/problems/problem.ts';

/** From the most to the least urgent. `warn`: it works, but not as it was asked to. */
const tones = ['bad', 'busy', 'warn', 'good', 'idle'] as const;
export type Tone = (typeof tones)[number];
export type Status = { readonly tone: Tone; readonly label: string };

export type Replica = TaskSummary & { readonly status: Status };
export type Service = ServiceSummary & { readonly tasks: readonly Replica[]; readonly status: Status };
export type Application = {
  readonly name: string;
  readonly services: readonly Service[];
  /** Those of its routes. */
  readonly urls: readonly string[];
  readonly status: Status;
};

const status = (tone: Tone, label: string): Status => ({ tone, label });

/** The state of one container. Whether its service has a problem is for the daemon to say. */
export function taskStatus(task: TaskSummary): Status {
  const { desired, state, exitCode, error } = task;
  if (error?.code === 'CLUSTER_NODE_DOWN')
    return desired === 'removed' ? status('idle', 'Left on a lost node') : status('bad', 'Node is down');
  if (desired === 'removed') return status('busy', 'Removing');
  if (state === 'rejected') return status('bad', "Can't start");
  if (task.isDone === true) return status('idle', 'Completed');
  if (state === 'stopping' || (desired === 'stopped' && state === 'running'))
    return status('busy', 'Stopping');
  if (desired === 'stopped') return status('idle', 'Stopped');
  if (state === 'restarting')
    return status(exitCode === 0 ? 'warn' : 'bad', exitCode === 0 ? 'Restarting' : 'Crashing');
  if (state === 'exited') return status(exitCode === 0 ? 'idle' : 'bad', `Exited (${exitCode ?? '?'})`);
  if (state !== 'running') {
    if (error !== null) return status('bad', "Can't start");
    if (state === 'starting' && (task.restarts ?? 0) > 0) return status('bad', 'Crashing');
    return status('busy', desired === 'running' ? 'Starting' : 'Waiting');
  }
  if (task.health === 'unhealthy') return status('bad', 'Unhealthy');
  if (task.health === 'starting') return status('busy', 'Starting');
  return status('good', task.health === 'healthy' ? 'Healthy' : 'Running');
}

export function problemStatus({ severity, title }: ClusterProblem): Status {
  return status(severity === 'critical' ? 'bad' : 'warn', title);
}

/** In: its problems, the most urgent first. */
function serviceStatus(
  { desired, update }: ServiceSummary,
  tasks: readonly Replica[],
  [problem]: readonly ClusterProblem[],
): Status {
  if (desired === 'removed') return status('busy', 'Removing');
  if (update?.state === 'rollback_started') return status('busy', 'Rolling back');
  if (problem !== undefined) return problemStatus(problem);
  const worst = worstOf(tasks.map((one) => one.status));
  if (desired === 'stopped') return worst?.tone === 'busy' ? worst : status('idle', 'Stopped');
  if (update?.state === 'updating') return status('busy', 'Updating');
  // A container has failed, but not badly enough to be a problem yet.
  if (worst?.tone === 'bad' || worst?.tone === 'warn') return status('busy', 'Recovering');
  return worst ?? status('idle', 'No containers');
}

export function nodeStatus(node: NodeSummary, problems: readonly ClusterProblem[]): Status {
  const problem = problems.find(
    ({ subject }) => subject.type === 'node' && subject.name === node.hostname,
  );
  if (problem !== undefined) return problemStatus(problem);
  // The list of problems may be a moment behind.
  if (node.status !== 'ready') return status('busy', 'Connecting');
  if (node.availability === 'active') return status('good', 'Ready');
  return status('idle', node.availability === 'drain' ? 'Drained' : 'Paused');
}

/** Sorted by name. An application that only has jobs has no services. */
export function applicationsOf(
  summaries: readonly ServiceSummary[],
  tasks: readonly Replica[],
  { problems, applications }: Pick<ClusterStatus, 'problems' | 'applications'>,
): Application[] {
  const byService = Map.groupBy(tasks, (one) => `${one.projectName}/${one.serviceName}`);
  const byProject = Map.groupBy(problems, (one) => one.projectName);
  const services = summaries
    .map((service): Service => {
      const own = byService.get(`${service.projectName}/${service.serviceName}`) ?? [];
      const wrong = (byProject.get(service.projectName) ?? []).filter(
        (one) => one.serviceName === service.serviceName,
      );
      return { ...service, tasks: own, status: serviceStatus(service, own, wrong) };
    })
    .sort(
      (a, b) => compareText(a.projectName, b.projectName) || compareText(a.serviceName, b.serviceName),
    );
  const servicesOf = Map.groupBy(services, (one) => one.projectName);
  const listed = new Map(applications.map((one) => [one.name, one]));
  return [...new Set([...servicesOf.keys(), ...listed.keys()])].sort(compareText).map((name) => {
    const own = servicesOf.get(name) ?? [];
    const {
      urls = [],
      isInMaintenance,
      isUnknown,
      desired = 0,
      ready = desired,
    } = listed.get(name) ?? {};
    const maintenance = isInMaintenance === true ? [status('warn', 'Maintenance')] : [];
    const worst =
      worstOf([
        ...maintenance,
        ...own.map((one) => one.status),
        ...(byProject.get(name) ?? []).map(problemStatus),
        ...(isUnknown === true ? [status('warn', 'Unknown')] : []),
      ]) ?? status('idle', 'No services');
    if (worst.tone === 'good' && ready < desired)
      return { name, services: own, urls, status: status('busy', 'Starting') };
    const label = { bad: 'Failing', good: 'Running' }[worst.tone as string] ?? worst.label;
    const isStopped = worst.tone === 'idle' && own.some((one) => one.desired === 'stopped');
    return { name, services: own, urls, status: status(worst.tone, isStopped ? 'Stopped' : label) };
  });
}

function worstOf(all: readonly Status[]): Status | undefined {
  return tones.flatMap((tone) => all.find((one) => one.tone === tone) ?? [])[0];
}
