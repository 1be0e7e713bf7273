import {
  anything,
  flag,
  listOf,
  literal,
  named,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  textLike,
  integer,
  type ValueOf,
} from '../base/shape.ts';
import { connection, message, operation } from './operation.ts';

// Requests from nodes to a manager, over TLS on the cluster's port.

const role = oneOf('manager', 'worker');
const publicKey = textLike(
  'a public key in PEM',
  /^-----BEGIN PUBLIC KEY-----[\w+/=\s]{1,1000}-----END PUBLIC KEY-----\s*$/,
);

export const clusterCa = operation({
  method: 'GET',
  path: '/v1/cluster/ca',
  permission: 'read',
  callers: 'anyone',
  runsOn: 'thisManager',
  summary:
    "The certificate of the cluster's CA, and the current time. A joining node compares the certificate " +
    'with its token before it trusts it',
  response: message(object({ certificate: text, nowMs: number })),
});

export const locateLeader = operation({
  method: 'POST',
  path: '/v1/cluster/leader-addresses',
  permission: 'admin',
  callers: 'anyone',
  runsOn: 'thisManager',
  summary:
    'Tell a node that has a join token where the leader may answer besides its advertised address',
  body: message(object({ tokenId: text, secret: text })),
  response: message(listOf(text)),
});

const storeInvitation = named(
  'StoreInvitation',
  'What a new member of the replicated store begins with.',
  object({
    format: literal(1),
    clusterId: text,
    incarnation: integer,
    memberId: text,
    firstVoters: listOf(text),
    knownPeers: listOf(object({ id: text, address: text })),
  }),
);

/** The stores that a node can use besides the embedded one. */
const stores = optional(listOf(text));
/** For a new manager of a cluster on etcd: its settings, and the key of its data. */
const storeAccess = optional(text);

const joining = {
  tokenId: text,
  secret: text,
  hostname: textLike('a host name', /^[\w.-]{1,253}$/),
  publicKey,
  /** For a manager: its address for the others, and the newest feature level that it supports. */
  address: text,
  featureLevel: integer,
  stores,
};

const admitted = {
  nodeId: text,
  clusterId: text,
  role,
  certificate: text,
  managers: listOf(text),
  store: nullable(storeInvitation),
  storeAccess,
};

export const admitNode = operation({
  method: 'POST',
  path: '/v1/cluster/nodes',
  permission: 'admin',
  callers: 'anyone',
  runsOn: 'leader',
  summary: 'Admit a node that has a join token, and sign its certificate',
  newKeys: 'dropped',
  body: message(
    object({
      ...joining,
      /** The subnets that it reaches by other routes: networks of the cluster must not overlap with them. */
      hostSubnets: optional(listOf(text)),
      /** The IP address at which it has reached the leader. */
      leaderAddress: optional(text),
      /** A manager answers connections with this word. `isChosen`: its user has given the address. */
      callBack: optional(object({ word: text, isChosen: flag })),
    }),
  ),
  /** `address`: the one that it should advertise. */
  response: message(object({ ...admitted, address: optional(text) })),
});

export const readmitNode = operation({
  method: 'POST',
  path: '/v1/cluster/returning-nodes',
  permission: 'admin',
  callers: 'anyone',
  runsOn: 'leader',
  summary:
    'After a restore, or if its certificate has expired, admit a node of this cluster that has a join token. ' +
    'It keeps its ID and its containers',
  newKeys: 'dropped',
  body: message(
    object({
      ...joining,
      nodeId: textLike('the ID of a node', /^[0-9a-z]{25}$/),
      /** The last state that it followed. */
      follows: object({ incarnation: integer, revision: integer }),
    }),
  ),
  response: message(object({ ...admitted, ca: text, incarnation: integer })),
});

export const announceRestore = operation({
  method: 'POST',
  path: '/v1/cluster/restore',
  permission: 'admin',
  callers: 'nodes',
  runsOn: 'thisManager',
  summary: 'Tell a manager that its cluster was restored at another address. It only warns its users',
  newKeys: 'dropped',
  body: message(
    object({ incarnation: integer, address: textLike('an address', /^[\w.:[\]-]{1,255}$/) }),
  ),
  response: message(object({ incarnation: integer })),
});

export const renewCertificate = operation({
  method: 'POST',
  path: '/v1/cluster/certificate',
  permission: 'change',
  callers: 'returningNodes',
  runsOn: 'thisManager',
  summary:
    'Renew the certificate of the calling node. This call accepts one that has expired or is not valid yet',
  newKeys: 'dropped',
  body: message(object({ publicKey })),
  response: message(object({ certificate: text, managers: listOf(text) })),
});

export const takeRole = operation({
  method: 'POST',
  path: '/v1/cluster/role',
  permission: 'change',
  callers: 'returningNodes',
  runsOn: 'leader',
  summary:
    'Get a new certificate for the calling node, after it was promoted or demoted, or when the CA is being replaced',
  newKeys: 'dropped',
  body: message(
    object({
      publicKey,
      address: text,
      featureLevel: integer,
      stores,
      /** Its store lacks entries that it has acknowledged, so it asks to become a new member. */
      hasLostLog: optional(flag),
    }),
  ),
  response: message(
    object({
      role,
      memberId: nullable(text),
      certificate: text,
      /** The CAs to trust from now on. */
      ca: text,
      incarnation: optional(integer),
      managers: listOf(text),
      store: nullable(storeInvitation),
      storeAccess,
    }),
  ),
});

export const findUnneededImages = operation({
  method: 'POST',
  path: '/v1/cluster/unneeded-images',
  permission: 'read',
  callers: 'nodes',
  runsOn: 'leader',
  summary:
    'Find those images of a node that no service and no revision refers to. `names`: their tags and digests',
  body: message(object({ images: listOf(object({ id: text, names: listOf(text) })) })),
  response: message(object({ ids: listOf(text) })),
});

export const callLeader = operation({
  method: 'POST',
  path: '/v1/cluster/leader',
  permission: 'admin',
  callers: 'managers',
  runsOn: 'leader',
  summary: 'Let the leader write to the store for another manager',
  body: message(object({ part: text, name: text, given: listOf(anything) })),
  response: message(object({ result: anything, revision: integer })),
});

export const answerCall = operation({
  method: 'POST',
  path: '/v1/cluster/calls/{callId}',
  permission: 'change',
  callers: 'nodes',
  runsOn: 'thisManager',
  summary: 'Open the connection that the leader has requested for a call to this node',
  parameters: { callId: text },
  response: connection('flotilla-calls'),
});

export const relayToLeader = operation({
  method: 'POST',
  path: '/v1/cluster/relay',
  permission: 'read',
  callers: 'nodes',
  runsOn: 'thisManager',
  summary:
    "Open a connection to the leader's port, for a node that can't reach it. TLS runs from end to end",
  response: connection('flotilla-relay'),
});

export const openSession = operation({
  method: 'GET',
  path: '/v1/cluster/session',
  permission: 'change',
  callers: 'nodes',
  runsOn: 'leader',
  summary: "Open the session of a node's agent, which receives assignments and sends reports",
  response: connection('websocket'),
});

export const openVersion01Session = operation({
  ...openSession,
  method: 'POST',
  summary: 'Open a session if the agent or the leader has version 0.1, which has no WebSocket for it',
  response: connection('flotilla-session'),
});

export const sendHeartbeat = operation({
  method: 'POST',
  path: '/v1/cluster/heartbeat',
  permission: 'read',
  callers: 'nodes',
  runsOn: 'thisManager',
  summary:
    'Say that the calling node is running, although its session is silent: its disk may have stalled',
  response: message(object({})),
});

export const announceStop = operation({
  method: 'POST',
  path: '/v1/cluster/stopping',
  permission: 'change',
  callers: 'nodes',
  runsOn: 'leader',
  summary:
    "Say that the calling node's daemon is stopping, and that its containers keep running. The node is only " +
    'considered down if it has not connected again after 30 seconds',
  response: message(object({})),
});

export type ShutdownNotice = ValueOf<typeof announceShutdown.body.shape>;
export type ShutdownProgress = ValueOf<typeof announceShutdown.response.shape>;
export const announceShutdown = operation({
  method: 'POST',
  path: '/v1/cluster/shutdown',
  permission: 'change',
  callers: 'nodes',
  runsOn: 'leader',
  summary:
    "Say that the calling node's machine is shutting down, so that its containers move. With `isStopping`, those " +
    'that remain leave the rotation. `dnsTtlMs`: for how long DNS may still send visitors to the node. ' +
    'With `hasStoppedWriters`, its data gets last standby copies. ' +
    "`copyingCount`: how many of these are still to come. `uncopiedCount`: how many can't be made",
  body: message(object({ isStopping: flag, hasStoppedWriters: optional(flag) })),
  response: message(
    object({
      movingCount: integer,
      dnsTtlMs: optional(integer),
      copyingCount: optional(integer),
      uncopiedCount: optional(integer),
    }),
  ),
});

export const provideImage = operation({
  method: 'POST',
  path: '/v1/cluster/images/{id}',
  permission: 'read',
  callers: 'nodes',
  runsOn: 'leader',
  summary:
    'Copy an image to the calling node, from any node that has it. Only images that a container assigned to the ' +
    'calling node was deployed with',
  parameters: { id: text },
  response: message(object({})),
});
