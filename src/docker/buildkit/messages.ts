import {
  bool,
  bytes,
  type Decoded,
  type Given,
  int64,
  list,
  map,
  message,
  one,
  string,
  uint32,
} from '../../rpc/protobuf.ts';
import { rpcStatus, service } from '../../rpc/method.ts';

// The part of BuildKit's gRPC API that builds of Dockerfiles use. Source: the numbers of its fields.

const empty = message({});
const data = message({ data: bytes(1) });
const named = message({ name: string(1) });
const time = message({ seconds: int64(1), nanos: int64(2) });

export function timeOf(ms: number): Decoded<typeof time> {
  return { seconds: Math.floor(ms / 1000), nanos: Math.floor(ms % 1000) * 1e6 };
}

/** A build graph: encoded operations, of which the last one refers to the result. */
export type Graph = Decoded<typeof graph>;
const graph = message({ operations: list(bytes(1)), metadata: map(one(2, empty)) });

export const graphOperation = message({
  inputs: list(one(1, message({ digest: string(1) }))),
  source: one(3, message({ identifier: string(1) })),
});

const typed = message({ type: string(1), attributes: map(string(2)) });
const version = message({ package: string(1), version: string(2) });

export type Worker = Given<Decoded<typeof worker>>;
const worker = message({
  id: string(1),
  labels: map(string(2)),
  platforms: list(one(3, message({ architecture: string(1), os: string(2) }))),
  version: one(5, version),
});

export type SolveRequest = Decoded<typeof solveRequest>;
const solveRequest = message({
  ref: string(1),
  graph: one(2, graph),
  session: string(5),
  frontend: string(6),
  cache: one(8, message({ exports: list(one(4, typed)), imports: list(one(5, typed)) })),
  entitlements: list(string(9)),
  sourcePolicy: one(12, empty),
  exporters: list(one(13, typed)),
  sourcePolicySession: string(15),
});

const position = message({ line: int64(1) });

export type Status = Given<Decoded<typeof status>>;
const status = message({
  vertexes: list(
    one(
      1,
      message({
        digest: string(1),
        name: string(3),
        cached: bool(4),
        started: one(5, time),
        completed: one(6, time),
        error: string(7),
      }),
    ),
  ),
  statuses: list(
    one(
      2,
      message({
        id: string(1),
        vertex: string(2),
        current: int64(4),
        total: int64(5),
        time: one(6, time),
        started: one(7, time),
        completed: one(8, time),
      }),
    ),
  ),
  logs: list(
    one(3, message({ vertex: string(1), time: one(2, time), stream: int64(3), text: bytes(4) })),
  ),
  warnings: list(
    one(
      4,
      message({
        vertex: string(1),
        level: int64(2),
        short: bytes(3),
        details: list(bytes(4)),
        file: one(6, message({ name: string(1), content: bytes(2) })),
        ranges: list(one(7, message({ start: one(1, position), end: one(2, position) }))),
      }),
    ),
  ),
});

export type CacheRecord = Given<Decoded<typeof cacheRecord>>;
const cacheRecord = message({
  id: string(1),
  size: int64(4),
  created: one(6, time),
  used: one(7, time),
  description: string(9),
  type: string(10),
  shared: bool(11),
});

export type PruneRequest = Decoded<typeof pruneRequest>;
const pruneRequest = message({
  filters: list(string(1)),
  all: bool(2),
  keepNs: int64(3),
  reservedBytes: int64(4),
  usedBytesMax: int64(5),
  freeBytesMin: int64(6),
});

const ofControl = service('moby.buildkit.v1.Control');
export const control = {
  listWorkers: ofControl('ListWorkers', empty, message({ workers: list(one(1, worker)) })),
  info: ofControl('Info', empty, message({ version: one(1, version) })),
  solve: ofControl('Solve', solveRequest, message({ exported: map(string(1)) })),
  status: ofControl('Status', message({ ref: string(1) }), status),
  diskUsage: ofControl(
    'DiskUsage',
    message({ filters: list(string(1)), ageNs: int64(2) }),
    message({ records: list(one(1, cacheRecord)) }),
  ),
  session: ofControl('Session', data, data),
  prune: ofControl('Prune', pruneRequest, cacheRecord),
};

export type FrontendRequest = Decoded<typeof frontendRequest>;
const frontendRequest = message({
  frontend: string(2),
  options: map(string(3)),
  inputs: map(one(13, graph)),
});

const capability = message({ id: string(1), enabled: bool(2) });
const result = message({ ref: one(3, message({ id: string(1), graph: one(2, graph) })) });

const ofBridge = service('moby.buildkit.v1.frontend.LLBBridge');
/** Clients check these before they call. Those of graphs are what a remote context consists of. */
export const capabilities = {
  capabilities: enabled(
    'solve.base return proto.refarray reference.output readfile statfile gateway.evaluate gateway.solve.evaluate',
  ),
  graphCapabilities: enabled(
    'constraints platform meta.description file.base source.http source.git source.git.keepgitdir ' +
      'source.git.fullurl source.git.httpauth source.git.knownsshhosts source.git.mountsshsock source.git.subdir',
  ),
};

function enabled(ids: string): readonly Decoded<typeof capability>[] {
  return ids.split(' ').map((id) => ({ id, enabled: true }));
}

export const bridge = {
  ping: ofBridge(
    'Ping',
    empty,
    message({
      capabilities: list(one(1, capability)),
      graphCapabilities: list(one(2, capability)),
      workers: list(one(3, worker)),
    }),
  ),
  solve: ofBridge('Solve', frontendRequest, message({ result: one(3, result) })),
  statFile: ofBridge('StatFile', message({ path: string(2) }), empty),
  readFile: ofBridge('ReadFile', empty, empty),
  evaluate: ofBridge('Evaluate', empty, empty),
  finish: ofBridge('Return', message({ error: one(2, rpcStatus) }), empty),
};

export type FileStat = Decoded<typeof fileStat>;
const fileStat = message({
  path: bytes(1),
  mode: uint32(2),
  uid: uint32(3),
  gid: uint32(4),
  size: int64(5),
  modifiedNs: int64(6),
  linkTarget: bytes(7),
  major: int64(8),
  minor: int64(9),
});

export const packetTypes = { stat: 0, request: 1, data: 2, finish: 3, error: 4 } as const;

export type Packet = Decoded<typeof packet>;
const packet = message({ type: uint32(1), stat: one(2, fileStat), id: uint32(3), data: bytes(4) });

const ofSsh = service('moby.sshforward.v1.SSH');

/** What the client of a build serves. */
export const session = {
  files: service('moby.filesync.v1.FileSync')('DiffCopy', packet, packet),
  upload: service('moby.upload.v1.Upload')('Pull', data, data),
  secret: service('moby.buildkit.secrets.v1.Secrets')('GetSecret', named, data),
  login: service('moby.filesync.v1.Auth')(
    'Credentials',
    named,
    message({ username: string(1), secret: string(2) }),
  ),
  policy: service('moby.buildkit.v1.sourcepolicy.policysession.PolicyVerifier')(
    'CheckPolicy',
    empty,
    empty,
  ),
  checkAgent: ofSsh('CheckAgent', named, empty),
  forwardAgent: ofSsh('ForwardAgent', data, data),
};
