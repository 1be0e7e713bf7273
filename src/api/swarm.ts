import {
  flag,
  integer,
  integerFrom,
  listOf,
  mapOf,
  named,
  none,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
} from '../base/shape.ts';
import type { ValueOf } from '../base/shape.ts';
import { userShape } from '../model/access/user.ts';
import { message, operation } from './operation.ts';

const role = oneOf('manager', 'worker');

/**
 * The address that other nodes use, and the one to listen on: an address or an interface, each with or
 * without a port.
 */
const addresses = { advertiseAddress: optional(text), listenAddress: optional(text) };

export const heartbeatRangeMs = { min: 1_000, max: 86_400_000 } as const;

const tuning = named(
  'ClusterTuning',
  'Settings of a cluster that override those of its daemons: the subnets of new networks, and after how many ' +
    'entries the store writes a snapshot, and how many it keeps. A higher `caGeneration` replaces the CA.',
  object({
    addressPools: optional(listOf(object({ cidr: text, prefixLength: integerFrom(1, 29) }))),
    snapshotEntries: optional(integerFrom(100, 1_000_000)),
    trailingEntries: optional(integerFrom(1, 1_000_000)),
    labels: optional(mapOf(text)),
    caGeneration: optional(integer),
  }),
);

export type SwarmSettings = ValueOf<typeof settings>;
const settings = named(
  'SwarmSettings',
  'Settings of the cluster. Those that are missing stay as they are.',
  object({
    isAutolocked: optional(flag),
    certificateMs: optional(integerFrom(3_600_000, 3_153_600_000_000)),
    heartbeatMs: optional(integerFrom(heartbeatRangeMs.min, heartbeatRangeMs.max)),
    tuning: optional(tuning),
  }),
);

export type EtcdSettings = ValueOf<typeof etcdSettings>;
export const etcdSettings = named(
  'EtcdSettings',
  'How managers reach etcd. `url`: `etcd://HOST:PORT,…[/PREFIX]`. With `tls`, the connection is encrypted; its ' +
    "values are in PEM format, and without `ca`, the machine's usual CAs are trusted. No response contains them.",
  object({
    url: text,
    tls: optional(
      object({ ca: optional(text), certificate: optional(text), privateKey: optional(text) }),
    ),
    login: optional(object({ user: text, password: text })),
  }),
);

export type SwarmStatus = ValueOf<typeof swarmStatusMessage>;
const swarmStatusMessage = named(
  'SwarmStatus',
  'Whether this node is part of a cluster, and its role. `locked`: it is a manager that needs the unlock ' +
    'key. `managers`: the known addresses of managers. `isReady`: it can get containers, and a manager has its ' +
    'vote. `heartbeatMs`: the heartbeat period of the cluster; only managers know it. `etcdUrl`: on a manager that ' +
    "uses etcd; `storeProblem`: why it can't at the moment. `noSession`: why it has no contact with the leader. " +
    '`awaitsTunnel`: no other node has answered over UDP yet.',
  object({
    state: oneOf('inactive', 'active', 'locked'),
    nodeId: text,
    clusterId: nullable(text),
    role: nullable(role),
    managers: listOf(text),
    /** Where other nodes reach this one. */
    address: optional(nullable(text)),
    isReady: optional(flag),
    heartbeatMs: optional(integer),
    etcdUrl: optional(text),
    storeProblem: optional(text),
    awaitsTunnel: optional(flag),
    noSession: optional(nullable(object({ why: text, fix: text }))),
  }),
);

export const swarmStatus = operation({
  method: 'GET',
  path: '/v1/swarm',
  permission: 'read',
  runsOn: 'here',
  summary: 'Show whether this node is part of a cluster',
  response: message(swarmStatusMessage),
});

export const initSwarm = operation({
  method: 'POST',
  path: '/v1/swarm/init',
  permission: 'admin',
  runsOn: 'here',
  summary:
    'Make this node the first manager of a cluster. Its applications keep running. ' +
    'With `store`, the state moves to etcd',
  body: message(object({ ...addresses, settings: optional(settings), store: optional(etcdSettings) })),
  response: message(object({ nodeId: text, address: text })),
});

export const joinSwarm = operation({
  method: 'POST',
  path: '/v1/swarm/join',
  permission: 'admin',
  runsOn: 'here',
  summary: 'Join a cluster',
  body: message(object({ token: text, managers: listOf(text), ...addresses })),
  response: message(object({ nodeId: text, role })),
});

export const setSwarmAddress = operation({
  method: 'POST',
  path: '/v1/swarm/address',
  permission: 'admin',
  runsOn: 'here',
  summary: 'Change the address that other nodes use for this one, or tell it where the managers are',
  body: message(object({ advertiseAddress: optional(text), managers: listOf(text) })),
  response: message(object({ address: text })),
});

export const setSwarmStore = operation({
  method: 'PUT',
  path: '/v1/swarm/store',
  permission: 'admin',
  runsOn: 'here',
  summary:
    'Replace the settings with which the managers reach etcd. `missed`: the managers that have not got them',
  body: message(etcdSettings),
  response: message(object({ changed: listOf(text), missed: listOf(text) })),
});

export const leaveSwarm = operation({
  method: 'POST',
  path: '/v1/swarm/leave',
  permission: 'admin',
  runsOn: 'here',
  summary: 'Leave the cluster. Its containers on this node are removed',
  body: message(object({ force: optional(flag) })),
  response: message(none),
});

export const updateSwarm = operation({
  method: 'POST',
  path: '/v1/swarm',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Change settings of the cluster. Returns the unlock key if autolock is enabled',
  body: message(
    object({
      isAutolocked: optional(flag),
      certificateMs: optional(integer),
      heartbeatMs: optional(integerFrom(heartbeatRangeMs.min, heartbeatRangeMs.max)),
    }),
  ),
  response: message(object({ unlockKey: nullable(text) })),
});

export type SwarmDetails = ValueOf<typeof inspectSwarm.response.shape>;
export const inspectSwarm = operation({
  method: 'GET',
  path: '/v1/swarm/settings',
  permission: 'read',
  runsOn: 'manager',
  summary: 'Show the settings of the cluster that are in effect',
  response: message(
    object({
      id: text,
      version: integer,
      createdMs: number,
      updatedMs: number,
      settings,
      certificate: text,
      isRotating: flag,
    }),
  ),
});

export const setSwarmSettings = operation({
  method: 'PUT',
  path: '/v1/swarm/settings',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Change settings of the cluster, including its tuning',
  body: message(settings),
  response: message(none),
});

export const getUnlockKey = operation({
  method: 'POST',
  path: '/v1/swarm/unlock-key',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Get the unlock key, or replace it',
  body: message(object({ rotate: optional(flag) })),
  response: message(object({ unlockKey: text })),
});

export const unlockSwarm = operation({
  method: 'POST',
  path: '/v1/swarm/unlock',
  permission: 'admin',
  runsOn: 'here',
  summary: 'Unlock this manager',
  body: message(object({ unlockKey: text })),
  response: message(none),
});

export const getCa = operation({
  method: 'GET',
  path: '/v1/swarm/ca',
  permission: 'read',
  runsOn: 'leader',
  summary:
    "Get the certificate of the cluster's CA. `isRotating`: some nodes still need a certificate of it; " +
    '`nextNode`: the one whose turn it is',
  response: message(object({ certificate: text, isRotating: flag, nextNode: optional(text) })),
});

export const rotateCa = operation({
  method: 'POST',
  path: '/v1/swarm/ca/rotate',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    "Replace the cluster's CA, and then the certificates of all nodes. Join tokens become invalid",
  response: message(none),
});

export const createAccessToken = operation({
  method: 'POST',
  path: '/v1/swarm/access-tokens',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Create a token that lets a user manage the cluster from a worker. Only this response contains it',
  body: message(
    object({
      permission: oneOf('read', 'change', 'admin'),
      lifetimeMs: integerFrom(60_000, 366 * 24 * 60 * 60 * 1000),
      rotate: optional(flag),
    }),
  ),
  response: message(object({ token: text, expiresMs: number })),
});

export const createJoinToken = operation({
  method: 'POST',
  path: '/v1/swarm/join-tokens',
  permission: 'admin',
  runsOn: 'leader',
  summary: 'Create a join token. Only this response contains it',
  body: message(object({ role, rotate: optional(flag) })),
  response: message(object({ token: text, address: text, expiresMs: number })),
});

export const showJoinTokens = operation({
  method: 'POST',
  path: '/v1/swarm/standing-tokens',
  permission: 'admin',
  runsOn: 'leader',
  summary:
    'Get a join token for each role. Repeated calls return the same ones, until half of their time is over',
  response: message(object({ worker: text, manager: text })),
});

export const inspectAccess = operation({
  method: 'GET',
  path: '/v1/swarm/access',
  permission: 'read',
  runsOn: 'manager',
  summary: "Show the permission of the caller's access token, and its user",
  response: message(object({ permission: oneOf('read', 'change', 'admin'), user: optional(userShape) })),
});
