import type { EventMessage } from '../../api/events.ts';
import type { NetworkObject, StoredObject } from '../../model/objects.ts';
import type { TaskObject, TaskState } from '../../model/task-object.ts';
import { stopFailuresIn } from '../../model/services/stop-failure.ts';
import { isStandalone } from '../../model/standalone.ts';
import type { StoreEvent } from '../../model/transaction.ts';
import { backupEvents } from './backup-events.ts';

/** The states in which a container does not exist yet. */
const uncreated: ReadonlySet<TaskState> = new Set([
  'new',
  'pending',
  'assigned',
  'fetched',
  'preparing',
  'rejected',
  'removed',
]);

type Attributes = Readonly<Record<string, string>>;

/** What events say about the service of a container, or about a service. */
export type ServiceFacts = {
  /** As in `service ls`. */
  readonly name: string;
  readonly image: string;
  readonly labels: Attributes;
};

export type EventFacts = {
  readonly nowMs: number;
  /** Also for a service that has just been removed. */
  readonly service: (serviceId: string) => ServiceFacts;
  /** null: it has been removed. */
  readonly network: (networkId: string) => Pick<NetworkObject, 'name' | 'driver'> | null;
};

/**
 * The events, as in `docker events`, that explain a change to the store. What happens to a container is known from
 * the reports of its node, so runs that are shorter than a report may be missing. Pure.
 */
export function eventsOfChange(change: StoreEvent, facts: EventFacts): EventMessage[] {
  const { object } = change;
  const [before, after] = change.kind === 'remove' ? [object, null] : [change.previous, object];
  if (object.kind === 'task')
    return containerEvents(
      before?.kind === 'task' ? before : null,
      after?.kind === 'task' ? after : null,
      facts,
    );
  const [failure] = stopFailuresIn([change]);
  if (failure !== undefined) {
    const { timeMs, containerId: id, containerName: name, message } = failure;
    const attributes = { name, message };
    return [
      { timeMs, type: 'container', action: 'pre_stop_failed', id, ...projectOf(failure), attributes },
    ];
  }
  if (before?.kind === 'record' && after?.kind === 'record')
    return backupEvents(before, after, facts.nowMs);
  const subject = subjectOf(object, facts);
  if (subject === null) return [];
  const { end, attributes, ...rest } = subject;
  const event = (action: string, more: Attributes = {}): EventMessage[] => [
    { timeMs: facts.nowMs, action, ...rest, attributes: { ...attributes, ...more } },
  ];
  if (before === null) return event('create');
  if (after === null) return event(end);
  const changed = differences(settingsOf(before), settingsOf(after));
  const isUpdated = Object.keys(changed).length > 0 || definitionOf(before) !== definitionOf(after);
  return isUpdated ? event('update', changed) : [];
}

/** Other changes by users, which an event has no attributes for. Proxies read the labels again. */
function definitionOf(object: StoredObject): string {
  if (object.kind === 'service')
    return JSON.stringify([object.specHash, object.forceCount, object.spec.deploy]);
  return ['node', 'secret', 'config'].includes(object.kind) && 'labels' in object
    ? JSON.stringify(object.labels)
    : '';
}

type Subject = Omit<EventMessage, 'timeMs' | 'action'> & { readonly end: 'destroy' | 'remove' };

/** null: its changes are no events. */
function subjectOf(object: StoredObject, facts: EventFacts): Subject | null {
  const { kind, id } = object;
  switch (kind) {
    case 'network': {
      const { projectName, name, driver } = object;
      const attributes = { name, type: driver };
      return { type: kind, id, projectName, serviceName: null, attributes, end: 'destroy' };
    }
    case 'volume': {
      const { projectName, name, driver } = object;
      const attributes = { driver };
      return { type: kind, id: name, projectName, serviceName: null, attributes, end: 'destroy' };
    }
    case 'secret':
    case 'config': {
      // Others are parts of applications.
      if (object.projectName !== null) return null;
      const attributes = { name: object.name };
      return { type: kind, id, projectName: null, serviceName: null, attributes, end: 'remove' };
    }
    case 'service': {
      if (object.run !== undefined || isStandalone(object.projectName)) return null;
      const { projectName, name: serviceName } = object;
      const attributes = { name: facts.service(id).name };
      return { type: kind, id, projectName, serviceName, attributes, end: 'remove' };
    }
    case 'node': {
      const attributes = { name: object.hostname };
      return { type: kind, id, projectName: null, serviceName: null, attributes, end: 'remove' };
    }
    default:
      return null;
  }
}

/** The settings whose changes are events, by Docker's names. */
function settingsOf(object: StoredObject): Attributes {
  if (object.kind === 'node')
    return { state: object.status, availability: object.availability, role: object.role };
  if (object.kind !== 'service') return {};
  return {
    image: object.spec.image ?? '',
    replicas: String(object.replicas),
    updatestate: object.update?.state ?? '',
  };
}

/** `replicas.old=1, replicas.new=2`. */
function differences(before: Attributes, after: Attributes): Attributes {
  return Object.fromEntries(
    Object.entries(after).flatMap(([name, value]) =>
      value === before[name]
        ? []
        : [
            [`${name}.new`, value],
            [`${name}.old`, before[name] ?? ''],
          ],
    ),
  );
}

function containerEvents(
  before: TaskObject | null,
  after: TaskObject | null,
  facts: EventFacts,
): EventMessage[] {
  const task = after ?? before;
  if (task === null) return [];
  const { nowMs } = facts;
  const had = before !== null && !uncreated.has(before.status.state);
  const has = after !== null && !uncreated.has(after.status.state);
  const [old, now] = [before?.status, after?.status];
  const event = (action: string, timeMs: number, more: Attributes = {}): EventMessage =>
    containerEvent(task, facts.service(task.serviceId), { action, timeMs, more });
  const startedMs = now?.startedMs ?? null;
  const finishedMs = now?.finishedMs ?? null;
  const health = now?.health ?? 'none';
  return [
    ...(has && !had ? [event('create', nowMs)] : []),
    ...(staysRunning(before, after) ? changedNetworks(before, after, facts) : []),
    ...(had && has && before.containerName !== task.containerName
      ? [event('rename', nowMs, { oldName: before.containerName })]
      : []),
    ...(startedMs !== null && startedMs !== (old?.startedMs ?? null)
      ? [...networkEvents('connect', task, { ...facts, nowMs: startedMs }), event('start', startedMs)]
      : []),
    ...(health !== old?.health && (health === 'healthy' || health === 'unhealthy')
      ? [event(`health_status: ${health}`, nowMs)]
      : []),
    ...(finishedMs !== null && finishedMs !== (old?.finishedMs ?? null)
      ? [
          ...networkEvents('disconnect', task, { ...facts, nowMs: finishedMs }),
          event('die', finishedMs, { exitCode: String(now?.exitCode ?? '') }),
          ...(isToEnd(after) ? [event('stop', finishedMs)] : []),
        ]
      : []),
    ...(had && !has ? [event('destroy', nowMs)] : []),
  ];
}

/** Whether somebody has asked for its end; otherwise it has ended by itself. */
function isToEnd(task: TaskObject | null): boolean {
  return task?.desired === 'stopped' || task?.desired === 'removed';
}

function containerEvent(
  task: TaskObject,
  service: ServiceFacts,
  { action, timeMs, more }: { action: string; timeMs: number; more: Attributes },
): EventMessage {
  const name = task.containerName;
  return {
    timeMs,
    type: 'container',
    action,
    id: task.containerId,
    ...projectOf(task),
    // Most events are never read, and a service may have thousands of labels.
    get attributes() {
      return { ...service.labels, image: service.image, name, ...more };
    },
  };
}

export function projectOf({
  projectName,
  serviceName,
}: Pick<TaskObject, 'projectName' | 'serviceName'>): Pick<EventMessage, 'projectName' | 'serviceName'> {
  return isStandalone(projectName)
    ? { projectName: null, serviceName: null }
    : { projectName, serviceName };
}

/** Whether both are the same run of a container. */
export function staysRunning(before: StoredObject | null, after: StoredObject | null): boolean {
  const startOf = (one: StoredObject | null): number | null =>
    one?.kind === 'task' && one.status.state === 'running' ? one.status.startedMs : null;
  return startOf(before) !== null && startOf(before) === startOf(after);
}

/** The networks that a running container was connected to and disconnected from. */
function changedNetworks(
  before: TaskObject | null,
  after: TaskObject | null,
  facts: EventFacts,
): EventMessage[] {
  if (before === null || after === null) return [];
  const only = (task: TaskObject, other: TaskObject): TaskObject => ({
    ...task,
    attachments: task.attachments.filter((one) =>
      other.attachments.every(({ networkId }) => networkId !== one.networkId),
    ),
  });
  return [
    ...networkEvents('connect', only(after, before), facts),
    ...networkEvents('disconnect', only(before, after), facts),
  ];
}

/** An event for each network of a container. As in Docker, a container is connected while it runs. */
export function networkEvents(
  action: 'connect' | 'disconnect',
  task: TaskObject,
  { nowMs, network }: Pick<EventFacts, 'nowMs' | 'network'>,
): EventMessage[] {
  return task.attachments.flatMap(({ networkId: id }): EventMessage[] => {
    const found = network(id);
    if (found === null) return [];
    const attributes = { container: task.containerId, name: found.name, type: found.driver };
    return [{ timeMs: nowMs, type: 'network', action, id, ...projectOf(task), attributes }];
  });
}
