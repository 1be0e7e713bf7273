import type { NetworkDetails, ServiceDetails, TaskDetails } from '../../api/service-details.ts';
import type { TaskSummary } from '../../api/tasks.ts';
import type { Filters } from '../filters.ts';
import { metaOf, timeOf } from './objects.ts';
import { type Json, set, taskSpec } from './service-spec.ts';
import { serviceLabels, withPrefix } from './services.ts';
import { serviceNameOf, taskNameOf } from '../../model/services/names.ts';

export const taskFilters: readonly string[] = [
  'desired-state',
  'id',
  'label',
  'name',
  'node',
  'service',
  'runtime',
  // The command uses it to follow an update.
  '_up-to-date',
];

export type Task = { readonly service: ServiceDetails; readonly task: TaskDetails };

export function tasksOf(services: readonly ServiceDetails[]): Task[] {
  // NOTE: `stack rm --detach=false` miscounts tasks that have ended, and would wait for ever.
  const isShown = ({ service, task }: Task): boolean =>
    service.summary.desired !== 'removed' || !['exited', 'rejected'].includes(task.summary.state);
  return services.flatMap((service) => service.tasks.map((task) => ({ service, task })).filter(isShown));
}

/** `shop_web.1.ID`; with the node in place of the slot for a global service. */
export function taskName({ service, task: { summary } }: Task): string {
  const place = isGlobal(service) ? summary.nodeId : summary.slot;
  return taskNameOf(serviceNameOf(service.summary), place ?? '', summary.id);
}

/** Without the filter `service`, which selects the services. */
export function matchesTask(one: Task, filters: Filters): boolean {
  return (
    matchesTaskSummary(one.task.summary, { name: taskName(one), desired: desiredState(one) }, filters) &&
    filters.equals('runtime', 'container') &&
    (!filters.has('_up-to-date') || one.task.isCurrent) &&
    filters.matchesLabels(serviceLabels(one.service.summary))
  );
}

/** The filters that need no more than the summary of a task. `shown`: its name and desired state in the list. */
export function matchesTaskSummary(
  { id, nodeId, hostname }: TaskSummary,
  shown: { readonly name: string; readonly desired: string },
  filters: Filters,
): boolean {
  return (
    filters.isPrefixOf('id', id) &&
    filters.isPrefixOf('name', shown.name) &&
    filters.some('node', (text) => text === hostname || nodeId?.startsWith(text) === true) &&
    filters.some('desired-state', (state) => state.toLowerCase() === shown.desired.toLowerCase())
  );
}

export function taskJson(one: Task, networks: ReadonlyMap<string, NetworkDetails>): Json {
  const { service, task } = one;
  const { summary } = task;
  const definition = service.versions[task.specHash ?? ''] ?? service.definition;
  const state = currentState(summary);
  const shown = state === 'running' && !task.isReady ? 'starting' : state;
  // Other ports belong to the service.
  const isOwn = ({ containerPort }: TaskSummary['ports'][number]): boolean =>
    (definition.spec.ports ?? []).some(
      (port) =>
        port.target === containerPort &&
        (port.mode === 'host' || !/^[1-9]\d*$/.test(port.published ?? '')),
    );
  return {
    ...metaOf({ ...task, id: summary.id }),
    Labels: {},
    Spec: summary.isFormer === true ? { ContainerSpec: { Image: summary.image } } : taskSpec(definition),
    ServiceID: service.summary.id,
    Status: {
      Timestamp: timeOf(summary.sinceMs),
      State: shown,
      Message: shown === 'running' ? 'started' : shown,
      ...set({
        Err: summary.error?.message ?? (exitText(summary) || undefined),
        ContainerStatus:
          summary.nodeId === null
            ? undefined
            : { ContainerID: summary.containerId, ExitCode: summary.exitCode ?? 0 },
      }),
      PortStatus: set({
        Ports: summary.ports.filter(isOwn).map((port) => ({
          Protocol: port.protocol,
          TargetPort: port.containerPort,
          PublishedPort: port.hostPort,
          PublishMode: 'host',
        })),
      }),
    },
    DesiredState: desiredState(one),
    ...set({
      Slot: isGlobal(service) ? undefined : summary.slot - (isJob(service) ? 1 : 0),
      NodeID: summary.nodeId ?? undefined,
      JobIteration: isJob(service) && task.isCurrent ? { Index: service.runs } : undefined,
      NetworksAttachments: task.addresses.flatMap(({ networkId, ip }) => {
        const network = networks.get(networkId);
        return network ? [{ Network: networkJson(network), Addresses: [withPrefix(ip, network)] }] : [];
      }),
    }),
  };
}

function isGlobal({ summary }: ServiceDetails): boolean {
  return summary.mode.startsWith('global');
}

function isJob({ summary }: ServiceDetails): boolean {
  return summary.mode.endsWith('job');
}

/** Proxies send requests to the tasks that are meant to run, so one that has ended or is out of reach is not. */
function desiredState({ service, task: { summary, isLost } }: Task): string {
  if (summary.desired === 'fetched' || summary.desired === 'prepared') return 'ready';
  if (summary.desired !== 'running' || isLost) return 'shutdown';
  if (isJob(service)) return 'complete';
  return summary.state === 'exited' ? 'shutdown' : 'running';
}

/** Swarm's name for the current state of a task. */
export function currentState(task: TaskSummary): string {
  const { state, exitCode, health } = task;
  switch (state) {
    case 'running':
      return health === 'starting' ? 'starting' : state;
    case 'fetched':
      return 'preparing';
    case 'prepared':
      return 'ready';
    case 'restarting':
      return 'starting';
    case 'stopping':
      return 'running';
    case 'exited':
      return exitCode === 0 ? 'complete' : hasFailed(task) ? 'failed' : 'shutdown';
    case 'removed':
      return 'remove';
    default:
      return state;
  }
}

/** In: a task that has exited, not with 0. A command may have stopped it. */
function hasFailed({ desired, isFormer = false, exitCode, error }: TaskSummary): boolean {
  return isFormer ? exitCode !== null || error !== null : desired === 'running';
}

/** '' unless it has failed with an exit code. */
export function exitText(task: TaskSummary): string {
  const { state, exitCode } = task;
  return state === 'exited' && exitCode !== null && exitCode !== 0 && hasFailed(task)
    ? `task: non-zero exit (${exitCode})`
    : '';
}

function networkJson(network: NetworkDetails): Json {
  const { name, labels, isInternal, isAttachable, subnet, gateway } = network;
  return {
    ...metaOf(network),
    Spec: { Name: name, Labels: labels, Internal: isInternal, Attachable: isAttachable, Scope: 'swarm' },
    DriverState: { Name: 'overlay' },
    IPAMOptions: {
      Driver: { Name: 'default' },
      Configs: [{ Subnet: subnet ?? '', Gateway: gateway ?? '' }],
    },
  };
}
