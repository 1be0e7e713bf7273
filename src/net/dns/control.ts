import type { Socket } from 'node:net';
import { AppError, isAppError } from '../../base/app-error.ts';
import { changedChunks, chunkChanges, type Chunks } from '../../base/chunked-list.ts';
import { changedList, keepEqual, listChanges, mappedList } from '../../base/kept-lists.ts';
import type { LogLevel } from '../../base/log.ts';
import {
  anything,
  flag,
  integer,
  listOf,
  mapOf,
  nullable,
  object,
  oneOf,
  optional,
  parseJsonText,
  problemsText,
  type Shape,
  struct,
  text,
  variants,
} from '../../base/shape.ts';
import { overlayPortsDefault } from '../../model/node-network.ts';
import { firstHandedFd } from '../../os/node-service.ts';
import type { ProcessId } from '../../os/process-handle.ts';
import type {
  Attachment,
  Endpoint,
  NodeNetwork,
  NodeNetworkState,
  RemoteEndpoint,
  VirtualService,
} from '../../model/node-network.ts';
import type { ForwardedPort, PortSocket } from '../port-forwarder.ts';

/**
 * The messages between the daemon and the DNS server: one JSON object per line, on a UNIX socket. Only
 * `state` and `ping` may change between versions: a daemon sends them to a DNS server of its own build only. The others
 * never change, so that a new version can take over from an old one.
 */
export type Command =
  /**
   * The first message, from the process that started it: inherited sockets, bound to the gateways.
   */
  | { readonly kind: 'sockets'; readonly sockets: readonly HandedSockets[] }
  /** The difference to the previous state, or the complete state (`isWhole`). */
  | {
      readonly kind: 'state';
      readonly id: number;
      readonly isWhole: boolean;
      readonly put: readonly NameObject[];
      readonly drop: readonly string[];
    }
  | { readonly kind: 'ping'; readonly id: number }
  /**
   * Start this program, pass it the sockets on its port, and keep answering until it does. Release a7724b7e sends no
   * port, and uses 53.
   */
  | {
      readonly kind: 'replace';
      readonly id: number;
      readonly argv: readonly string[];
      readonly port?: number | undefined;
    };

export type Reply =
  /** With the sockets of published ports on which it accepts connections. */
  | { readonly kind: 'hello'; readonly build: string; readonly ports: readonly PortSocket[] }
  /** To the process that started it: daemons that connect now reach this server. */
  | { readonly kind: 'listening' }
  /** To the process that started it: it answers queries by its first state. */
  | { readonly kind: 'serving' }
  | {
      readonly kind: 'done';
      readonly id: number;
      readonly error: { readonly code: string; readonly message: string; readonly hint: string } | null;
    }
  | {
      readonly kind: 'log';
      readonly level: LogLevel;
      readonly event: string;
      readonly fields: Readonly<Record<string, unknown>>;
    };

export type HandedSockets = { readonly gateway: string; readonly udpFd: number; readonly tcpFd: number };

/** The same sockets with the descriptors that they have in the process that inherits them. */
export function handedOn(sockets: readonly HandedSockets[]): HandedSockets[] {
  return sockets.map(({ gateway }, index) => ({
    gateway,
    udpFd: firstHandedFd + 2 * index,
    tcpFd: firstHandedFd + 2 * index + 1,
  }));
}

/** The part of the network state that the DNS server needs. */
export type NameState = Pick<NodeNetworkState, 'networks' | 'endpoints' | 'services' | 'overlay'>;

/** One object of the state with its key, so that only changed objects are sent. */
export type NameObject =
  | { readonly key: string; readonly kind: 'network'; readonly value: NodeNetwork }
  | { readonly key: string; readonly kind: 'endpoint'; readonly value: Endpoint }
  | { readonly key: string; readonly kind: 'service'; readonly value: VirtualService }
  /** A container on another node. */
  | { readonly key: string; readonly kind: 'remote'; readonly value: RemoteEndpoint }
  | { readonly key: string; readonly kind: 'port'; readonly value: ForwardedPort };

/** What the server has to know: a state, and the ports that it forwards. */
export type KnownNames = { readonly state: NameState; readonly ports: readonly ForwardedPort[] };

/** `isWhole`: there is nothing else. */
type NameChange = Pick<Extract<Command, { readonly kind: 'state' }>, 'isWhole' | 'put' | 'drop'>;

const noNames: KnownNames = { state: { networks: [], endpoints: [], services: [] }, ports: [] };

/** The changes to send to a server that has `before`; null: it has nothing. */
export function differenceOf(
  before: KnownNames | null,
  now: KnownNames,
): { readonly put: readonly NameObject[]; readonly drop: readonly string[] } {
  const { state: former, ports } = before ?? noNames;
  const { state } = now;
  const lists = [
    changesOf(listChanges(former.networks, state.networks), (value) => ({
      key: `network ${value.id}`,
      kind: 'network',
      value,
    })),
    changesOf(listChanges(former.endpoints, state.endpoints), (value) => ({
      key: `endpoint ${value.id}`,
      kind: 'endpoint',
      value,
    })),
    changesOf(listChanges(former.services, state.services), (value) => ({
      key: `service ${value.networkId} ${value.ip}`,
      kind: 'service',
      // DNS answers only depend on whether there is a member.
      value: { ...value, members: value.members.slice(0, 1), whenEmpty: 'refuse' },
    })),
    changesOf(
      chunkChanges(former.overlay?.endpoints ?? [], state.overlay?.endpoints ?? []),
      (value) => ({ key: `${remotePrefix}${value.id}`, kind: 'remote', value }),
    ),
    changesOf(listChanges(ports, now.ports), (value) => ({
      key: `port ${value.name}`,
      kind: 'port',
      value,
    })),
  ];
  return { put: lists.flatMap((one) => one.put), drop: lists.flatMap((one) => one.drop) };
}

const remotePrefix = 'remote ';

function changesOf<T extends object>(
  { removed, added }: { readonly removed: readonly T[]; readonly added: readonly T[] },
  objectOf: (value: T) => NameObject,
): { readonly put: readonly NameObject[]; readonly drop: readonly string[] } {
  const former = removed.map(objectOf);
  const next = added.map(objectOf);
  const keys = new Set(next.map((one) => one.key));
  return {
    put: listChanges(
      former,
      keepEqual(former, next, (one) => one.key),
    ).added,
    drop: former.map((one) => one.key).filter((key) => !keys.has(key)),
  };
}

/** Returns a function that applies changes, one after the other, and returns all objects. Unchanged lists are kept. */
export function createKnownNames(): (change: NameChange) => {
  readonly state: NodeNetworkState;
  readonly ports: readonly ForwardedPort[];
} {
  const networksOf = createNameList((one) => (one.kind === 'network' ? one.value : null));
  const endpointsOf = createNameList((one) => (one.kind === 'endpoint' ? one.value : null));
  const servicesOf = createNameList((one) => (one.kind === 'service' ? one.value : null));
  const portsOf = createNameList((one) => (one.kind === 'port' ? one.value : null));
  let remotes: Chunks<RemoteEndpoint> = [];
  return (change) => {
    remotes = changedRemotes(remotes, change);
    // DNS only needs the names of other nodes' containers.
    const overlay = {
      nodeNumber: 1,
      ports: overlayPortsDefault,
      peers: [],
      endpoints: remotes,
      entrances: [],
    };
    return {
      state: {
        networks: networksOf(change),
        endpoints: endpointsOf(change),
        services: servicesOf(change),
        publishedPorts: [],
        overlay,
      },
      ports: portsOf(change),
    };
  };
}

function changedRemotes(
  before: Chunks<RemoteEndpoint>,
  { isWhole, put, drop }: NameChange,
): Chunks<RemoteEndpoint> {
  const dropped = drop.flatMap((key): [string, null][] =>
    key.startsWith(remotePrefix) ? [[key.slice(remotePrefix.length), null]] : [],
  );
  const changed = put.flatMap((one): [string, RemoteEndpoint][] =>
    one.kind === 'remote' ? [[one.value.id, one.value]] : [],
  );
  return changedChunks(
    isWhole ? [] : before,
    new Map<string, RemoteEndpoint | null>([...dropped, ...changed]),
  );
}

/** In: `valueOf`, which returns null for objects of other kinds. */
function createNameList<T extends object>(
  valueOf: (one: NameObject) => T | null,
): (change: NameChange) => readonly T[] {
  type Item = { readonly id: string; readonly value: T };
  const valuesOf = mappedList((one: Item) => one.value);
  let items: readonly Item[] = [];
  return ({ isWhole, put, drop }) => {
    const changed = put.flatMap((one): [string, Item][] => {
      const value = valueOf(one);
      return value === null ? [] : [[one.key, { id: one.key, value }]];
    });
    const dropped = drop.map((key): [string, null] => [key, null]);
    items = changedList(isWhole ? [] : items, new Map<string, Item | null>([...dropped, ...changed]));
    return valuesOf(items);
  };
}

export function replyOfError(id: number, error: unknown): Reply {
  const known = isAppError(error)
    ? error
    : new AppError({ code: 'BASE_INTERNAL', message: String(error) });
  return {
    kind: 'done',
    id,
    error: { code: known.code, message: known.message, hint: known.hint ?? '' },
  };
}

/** The state of 5,000 containers takes about 2 MB. */
const lineBytesMax = 64 * 1024 * 1024;

const network: Shape<NodeNetwork> = struct<NodeNetwork>({
  id: text,
  name: text,
  subnet: text,
  gateway: text,
  subnet6: nullable(text),
  gateway6: nullable(text),
  isInternal: flag,
  isOfCopy: optional(flag),
  mtu: nullable(integer),
});
const attachment: Shape<Attachment> = struct<Attachment>({
  networkId: text,
  interfaceName: text,
  ip: text,
  ip6: nullable(text),
  mac: nullable(text),
  isDefaultRoute: flag,
  names: listOf(text),
  isInRotation: flag,
  reverseName: text,
});
const endpoint: Shape<Endpoint> = struct<Endpoint>({
  id: text,
  projectName: optional(text),
  attachments: listOf(attachment),
  dnsServers: listOf(text),
  links: optional(mapOf(text)),
});
const service: Shape<VirtualService> = struct<VirtualService>({
  projectName: optional(text),
  networkId: text,
  ip: text,
  ip6: nullable(text),
  names: listOf(text),
  tasksName: text,
  reverseName: text,
  members: listOf(object({ ip: text, ip6: nullable(text) })),
  callers: optional(listOf(object({ ip: text, ip6: nullable(text) }))),
  whenEmpty: oneOf('hold', 'refuse'),
});
const remote: Shape<RemoteEndpoint> = struct<RemoteEndpoint>({
  id: text,
  attachments: listOf(
    object({
      networkId: text,
      ip: text,
      ip6: nullable(text),
      names: listOf(text),
      isInRotation: flag,
      reverseName: text,
    }),
  ),
});
const portSocket = {
  name: text,
  owner: struct<ProcessId>({ pid: integer, startTicks: integer }),
  fd: integer,
};
const port: Shape<ForwardedPort> = struct<ForwardedPort>({
  ...portSocket,
  protocol: oneOf('tcp', 'udp'),
  targets: listOf(object({ ip: text, port: integer })),
  whenEmpty: oneOf('hold', 'refuse'),
});
const nameObject: Shape<NameObject> = variants('kind', {
  network: object({ key: text, kind: oneOf('network'), value: network }),
  endpoint: object({ key: text, kind: oneOf('endpoint'), value: endpoint }),
  service: object({ key: text, kind: oneOf('service'), value: service }),
  remote: object({ key: text, kind: oneOf('remote'), value: remote }),
  port: object({ key: text, kind: oneOf('port'), value: port }),
});

export const commandShape: Shape<Command> = variants('kind', {
  sockets: object({
    kind: oneOf('sockets'),
    sockets: listOf(object({ gateway: text, udpFd: integer, tcpFd: integer })),
  }),
  state: object({
    kind: oneOf('state'),
    id: integer,
    isWhole: flag,
    put: listOf(nameObject),
    drop: listOf(text),
  }),
  ping: object({ kind: oneOf('ping'), id: integer }),
  replace: object({ kind: oneOf('replace'), id: integer, argv: listOf(text), port: optional(integer) }),
});

export const replyShape: Shape<Reply> = variants('kind', {
  hello: object({ kind: oneOf('hello'), build: text, ports: listOf(object(portSocket)) }),
  listening: object({ kind: oneOf('listening') }),
  serving: object({ kind: oneOf('serving') }),
  done: object({
    kind: oneOf('done'),
    id: integer,
    error: nullable(object({ code: text, message: text, hint: text })),
  }),
  log: object({
    kind: oneOf('log'),
    level: oneOf('debug', 'info', 'warn', 'error'),
    event: text,
    fields: mapOf(anything),
  }),
});

/**
 * Calls `listener` for each message. A message that does not match `shape`, or is too long, closes the
 * connection.
 */
export function onMessages<T extends Command | Reply>(
  socket: Socket,
  shape: Shape<T>,
  listener: (message: T) => void,
): void {
  let parts: Buffer[] = [];
  let bytes = 0;
  socket.on('data', (chunk: Buffer) => {
    let rest = chunk;
    for (let end = rest.indexOf(10); end >= 0 && !socket.destroyed; end = rest.indexOf(10)) {
      const line = Buffer.concat([...parts, rest.subarray(0, end)]).toString('utf8');
      parts = [];
      bytes = 0;
      rest = rest.subarray(end + 1);
      const message = parseJsonText(shape, line, 'message');
      if (message.kind === 'parsed') listener(message.value);
      else socket.destroy(new Error(problemsText(message.problems)));
    }
    if (rest.length === 0) return;
    parts.push(rest);
    bytes += rest.length;
    if (bytes > lineBytesMax) socket.destroy(new Error(`message is longer than ${lineBytesMax} bytes`));
  });
}

export function sendMessage(socket: Socket, message: Command | Reply): void {
  if (!socket.destroyed) socket.write(`${JSON.stringify(message)}\n`);
}
