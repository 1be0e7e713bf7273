import {
  flag,
  listOf,
  named,
  none,
  nullable,
  number,
  object,
  oneOf,
  optional,
  text,
  type ValueOf,
  variants,
  integer,
} from '../base/shape.ts';
import { message, operation } from './operation.ts';

export type Distribution = ValueOf<typeof distribution>;
const distribution = named(
  'Distribution',
  'A cumulative histogram: each bucket counts all values below its bound.',
  object({
    count: integer,
    sum: number,
    max: number,
    buckets: listOf(object({ below: number, count: integer })),
  }),
);

export type StoreMember = ValueOf<typeof storeMember>;
const storeMember = named(
  'StoreMember',
  "A member of the store. `matchIndex`: the index up to which its log is known to match the leader's.",
  object({
    id: text,
    /** That of its node. */
    hostname: optional(text),
    address: nullable(text),
    role: oneOf('voter', 'learner'),
    isReachable: flag,
    matchIndex: integer,
  }),
);

export type StoreMetrics = ValueOf<typeof storeMetrics>;
const storeMetrics = named(
  'StoreMetrics',
  'Counters and durations since the member started, and the current sizes of its queues. Units are in ' +
    'the names.',
  object({
    syncUs: distribution,
    commitUs: distribution,
    applyUs: distribution,
    stallMs: distribution,
    batchEntries: distribution,
    leaderChanges: integer,
    proposals: integer,
    proposalsUnknown: integer,
    snapshotsMade: integer,
    snapshotsSent: integer,
    snapshotsInstalled: integer,
    proposalsPending: integer,
    proposalsQueued: integer,
    readsPending: integer,
    writesQueued: integer,
    applyQueued: integer,
    appendsUnderWay: integer,
    appendBytesUnderWay: integer,
    uncommittedBytes: integer,
    snapshotsSending: integer,
    logEntries: integer,
    logBytes: integer,
    snapshotAgeMs: nullable(number),
    snapshotBytes: integer,
    objects: integer,
    removedMembers: integer,
  }),
);

export type StoreStatus = ValueOf<typeof storeStatusMessage>;
const storeStatusMessage = named(
  'StoreStatus',
  'The store from the perspective of this member. `alarms`: problems that an operator should check. ' +
    '`etcdUrl`: where the state is, unless the store is the embedded one.',
  object({
    memberId: text,
    clusterId: text,
    leadership: object({ isLeader: flag, leaderId: nullable(text), term: integer }),
    commitIndex: integer,
    appliedIndex: integer,
    snapshotIndex: integer,
    members: listOf(storeMember),
    alarms: listOf(text),
    featureLevel: integer,
    isAutolocked: flag,
    metrics: storeMetrics,
    etcdUrl: optional(text),
  }),
);

export const storeStatus = operation({
  method: 'GET',
  path: '/v1/store/status',
  permission: 'read',
  runsOn: 'thisManager',
  summary: 'Show the state of the replicated store',
  response: message(storeStatusMessage),
});

export const backupStore = operation({
  method: 'POST',
  path: '/v1/store/backup',
  permission: 'admin',
  runsOn: 'thisManager',
  summary: "Write the state to a new file on the daemon's machine, which only its owner can read",
  body: message(object({ path: text })),
  response: message(
    object({ path: text, clusterId: text, revision: integer, sizeBytes: integer, sha256: text }),
  ),
});

export const snapshotStore = operation({
  method: 'POST',
  path: '/v1/store/snapshot',
  permission: 'admin',
  runsOn: 'thisManager',
  summary: 'Create a snapshot of the state now, so that the earlier log can be deleted',
  response: message(none),
});

const memberId = { memberId: text };

export const changeStoreMembers = operation({
  method: 'POST',
  path: '/v1/store/members',
  permission: 'admin',
  runsOn: 'thisManager',
  summary:
    'Promote, remove or replace a member, or transfer the leadership to it. The name of its node may stand for its ID',
  body: message(
    variants('kind', {
      promote: object({ kind: oneOf('promote'), ...memberId }),
      remove: object({ kind: oneOf('remove'), ...memberId }),
      transfer: object({ kind: oneOf('transfer'), ...memberId }),
      replace: object({ kind: oneOf('replace'), ...memberId, byMemberId: text }),
    }),
  ),
  response: message(listOf(object({ id: text, address: text }))),
});

export const rotateStoreKeys = operation({
  method: 'POST',
  path: '/v1/store/keys/rotate',
  permission: 'admin',
  runsOn: 'thisManager',
  summary: 'Encrypt the log with a new key from now on',
  response: message(none),
});

export const lockStoreKeys = operation({
  method: 'POST',
  path: '/v1/store/keys/lock',
  permission: 'admin',
  runsOn: 'thisManager',
  summary: 'Require an unlock key at each start. Only this response contains the key',
  response: message(object({ unlockKey: text })),
});

export const unlockStoreKeys = operation({
  method: 'POST',
  path: '/v1/store/keys/unlock',
  permission: 'admin',
  runsOn: 'thisManager',
  summary: 'No longer require an unlock key at each start',
  response: message(none),
});
