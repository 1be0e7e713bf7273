import { formatIp, parseIp } from '../../base/cidr.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { networkKindOf } from '../../model/services/service-kinds.ts';
import type { ObjectError, TaskObject, TaskPort } from '../../model/task-object.ts';
import type { Port } from '../../model/project.ts';
import type { Change } from '../../model/transaction.ts';
import { patch } from './draft.ts';
import { clashes, type PortBook } from './port-book.ts';
import { asVersionOf } from './versions.ts';
import { fnv1a } from '../../model/assignment-hash.ts';

/** The host's outgoing connections and Docker use ports from here, too. */
const ephemeralFirst = 32_768;
const ephemeralLast = 60_999;

/**
 * Allocates host ports for a task. All tasks of a service share a single published port, which is balanced
 * over them; from a range, each gets its own, as in Compose; if no port is given, it gets any free one. null:
 * the task that uses the port is being removed.
 */
export function allocatePorts(
  book: PortBook,
  {
    service,
    task,
    isSpanning,
    takenPorts = [],
  }: {
    readonly service: ServiceObject;
    readonly task: TaskObject;
    /** Other nodes can reach the service's containers: see `isOnEveryNode`. */
    readonly isSpanning: boolean;
    /** Other programs have them. Only a fixed port can be one of these. */
    readonly takenPorts?: readonly number[];
  },
): readonly TaskPort[] | ObjectError | null {
  const requestedPorts = service.spec.ports ?? [];
  const { nodeId } = task;
  if (requestedPorts.length === 0 || networkKindOf(service.spec) !== 'own' || nodeId === null) return [];
  const ports: TaskPort[] = [];
  const given = new Map<number, TaskPort[]>();
  const takenOfRange = new Map<string, number>();
  for (const requested of requestedPorts) {
    const port = choosePort({
      requested,
      service,
      task,
      nodeId,
      book,
      given,
      takenOfRange,
      isSpanning,
      takenPorts,
    });
    if (port === null || 'code' in port) return port;
    ports.push(port);
    const same = given.get(port.hostPort);
    if (same === undefined) given.set(port.hostPort, [port]);
    else same.push(port);
  }
  return ports;
}

/**
 * Whether another task has taken a port of this one while it was stopped: it gets the port back, or another
 * one, before it starts (allocate.ts).
 */
export function hasLostPort(book: PortBook, { nodeId, ports, serviceId }: TaskObject): boolean {
  return (
    nodeId !== null &&
    ports.some((port) => book.holder(nodeId, port, { exceptServiceId: serviceId }) !== undefined)
  );
}

/**
 * Containers that were created before their networks spanned nodes: their ports are published on every node
 * from now on, unless another container has them there.
 */
export function spreadPorts(book: PortBook, service: ServiceObject, task: TaskObject): Change[] {
  const { nodeId } = task;
  if (nodeId === null || task.desired === 'removed' || task.ports.every((one) => one.isOnEveryNode))
    return [];
  const local = new Set(
    (asVersionOf(service, task).spec.ports ?? [])
      .filter((one) => !isOnEveryNode(one))
      .map((one) => `${one.target}/${one.protocol ?? 'tcp'}`),
  );
  const ports = task.ports.map((port): TaskPort => {
    if (port.isOnEveryNode === true || local.has(`${port.containerPort}/${port.protocol}`)) return port;
    const spread = { ...port, isOnEveryNode: true };
    return book.holder(nodeId, spread, { exceptServiceId: task.serviceId }) === undefined
      ? spread
      : port;
  });
  return ports.some((one, index) => one !== task.ports[index]) ? [patch<'task'>(task, { ports })] : [];
}

type PortContext = {
  readonly requested: Port;
  readonly service: ServiceObject;
  readonly task: TaskObject;
  readonly nodeId: string;
  readonly book: PortBook;
  /** The ports that this task has got so far, by their number on the host. */
  readonly given: ReadonlyMap<number, readonly TaskPort[]>;
  /** As in the book, but including those. */
  readonly takenOfRange: Map<string, number>;
  readonly isSpanning: boolean;
  readonly takenPorts: readonly number[];
};

function choosePort(context: PortContext): TaskPort | ObjectError | null {
  const { requested, service, task, nodeId, book, given, takenOfRange } = context;
  const protocol = requested.protocol === 'udp' ? 'udp' : 'tcp';
  const hostIp = hostIpOf(requested);
  const range = portRange(requested.published);
  const isShared = range !== null && range.first === range.last;
  const first = range?.first ?? ephemeralFirst;
  const size = (range?.last ?? ephemeralLast) - first + 1;
  const offset = range === null ? (fnv1a(`${task.id}/${requested.target}/${protocol}`) >>> 0) % size : 0;
  let holder = '';
  const filter = {
    exceptServiceId: isShared ? service.id : undefined,
    isMeant: (one: TaskObject) => one.id !== task.id,
  };
  // A task that renews its ports may get its own again, which others found in use.
  const key =
    isShared || range === null || task.isAllocated
      ? null
      : `${nodeId} ${service.id} ${requested.mode} ${protocol} ${hostIp} ${requested.published}`;
  const start = key === null ? 0 : (takenOfRange.get(key) ?? book.takenOfRange.get(key) ?? 0);
  for (let step = start; step < size; step += 1) {
    const hostPort = first + ((offset + step) % size);
    if (!isShared && context.takenPorts.includes(hostPort)) continue;
    const port: TaskPort = {
      hostIp,
      hostPort,
      containerPort: requested.target,
      protocol,
      ...(context.isSpanning && isOnEveryNode(requested) ? { isOnEveryNode: true } : {}),
    };
    const rival = book.holder(nodeId, port, filter);
    if (key !== null) {
      takenOfRange.set(key, step + 1);
      if (rival !== undefined && step === (book.takenOfRange.get(key) ?? 0))
        book.takenOfRange.set(key, step + 1);
    }
    if (
      rival === undefined &&
      (isShared || given.get(hostPort)?.some((one) => clashes(one, port)) !== true)
    )
      return port;
    if (isShared && rival?.desired === 'removed') return null;
    holder = rival?.containerName ?? task.containerName;
  }
  const text =
    range === null
      ? 'of the ephemeral ports'
      : isShared
        ? `${range.first}/${protocol}`
        : `of ${range.first}-${range.last}/${protocol}`;
  return isShared
    ? {
        code: 'CLUSTER_PORT_IN_USE',
        message: `${task.containerName}: port ${text} is published by ${holder}`,
        fact: { kind: 'port-published' },
        hint: 'publish another port, or stop the container that uses it',
      }
    : {
        code: 'CLUSTER_PORT_IN_USE',
        message: `${task.containerName}: none ${text} is free`,
        hint: 'publish a larger range, or omit the published port',
      };
}

/** `mode: host` publishes a port only on the container's own node. */
function isOnEveryNode({ mode }: Pick<Port, 'mode'>): boolean {
  return mode !== 'host';
}

/** The host port that the file specifies; null if it is chosen later, from a range or among all. */
export function fixedPort(port: Port, isSpanning: boolean): TaskPort | null {
  const range = portRange(port.published);
  if (range === null || range.first !== range.last || range.first === 0) return null;
  return {
    hostIp: hostIpOf(port),
    hostPort: range.first,
    containerPort: port.target,
    protocol: port.protocol === 'udp' ? 'udp' : 'tcp',
    ...(isSpanning && isOnEveryNode(port) ? { isOnEveryNode: true } : {}),
  };
}

/** Normalizes the address of a port; '' if it has none. */
function hostIpOf(port: Pick<Port, 'host_ip'>): string {
  if (port.host_ip === undefined) return '';
  const ip = parseIp(port.host_ip);
  return ip === null ? port.host_ip : formatIp(ip);
}

/** null: any port. */
export function portRange(
  published: string | undefined,
): { readonly first: number; readonly last: number } | null {
  if (published === undefined || published === '' || published === '0') return null;
  const dash = published.indexOf('-');
  return {
    first: Number(dash < 0 ? published : published.slice(0, dash)),
    last: Number(published.slice(dash + 1)),
  };
}
