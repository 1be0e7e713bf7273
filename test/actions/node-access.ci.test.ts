import { describe, expect, test } from 'vitest';
import { allActions } from '../../src/actions/all-actions.ts';
import { listContainers } from '../../src/api/containers.ts';
import { announceRestore, findUnneededImages, provideImage } from '../../src/api/membership.ts';
import { namesInPath, type Operation } from '../../src/api/operation.ts';
import { operations } from '../../src/api/operations.ts';
import { provideFileContents } from '../../src/api/project-files.ts';
import { isAppError } from '../../src/base/app-error.ts';
import type { Queries } from '../../src/manager/queries.ts';
import { nativeRoutes } from '../../src/server/native-routes.ts';
import { permissions, recordsWithTokens, swarmToken } from '../fakes/access-tokens.ts';
import type { RemoteEnd } from '../../src/wire/http-server.ts';
import { fakeEngine } from '../fakes/fake-engine.ts';
import { fakeNode } from '../fakes/fake-node.ts';
import { relayUi } from '../../src/api/web.ts';
import { deployment, service, World } from '../cluster/world.ts';
import { viewWith } from '../fakes/view-with.ts';

// Who may call what on the port for other nodes: every route with every kind of client.

const roles: Readonly<Record<string, 'manager' | 'worker'>> = {
  worker: 'worker',
  manager: 'manager',
  demoted: 'worker',
};

/** A service with this image, and its task on a node. */
function running(nodeId: string, imageId: string) {
  const world = new World();
  world.up(deployment({ web: service() }));
  const [[web], id] = [world.view.tables.service.values(), `${nodeId} ${imageId}`];
  return [
    { ...web, id, image: { id: imageId, digest: null } },
    { ...world.task('shop-web-1'), id, serviceId: id, nodeId },
  ];
}

// NOTE: only these fields are used before a client is authenticated.
const queries = {
  get: (_kind: string, id: string) => (id in roles ? { id, role: roles[id] } : null),
  onCommit: () => () => undefined,
  all: () => [],
  taskOfContainer: () => null,
  view: viewWith(
    ...Object.keys(roles).flatMap((node) => [...running(node, 'x'), ...running(node, `of-${node}`)]),
  ),
} as unknown as Queries;

const dayMs = 24 * 60 * 60 * 1000;
const client = (
  OU: string,
  CN: string,
  problem: string | null = null,
  untilMs: number = Date.now() - dayMs,
): RemoteEnd => ({
  address: '10.0.0.9',
  certificate: {
    subject: { O: 'c', OU, CN, ...(OU === 'manager' ? { UID: CN } : {}) },
    problem,
    untilMs,
  },
});
const clients: Readonly<Record<string, RemoteEnd>> = {
  'no certificate': { address: '10.0.0.9', certificate: null },
  'a certificate of another CA': client('manager', 'manager', 'SELF_SIGNED_CERT_IN_CHAIN'),
  'an expired certificate': client('manager', 'manager', 'CERT_HAS_EXPIRED'),
  'a certificate from the future': client(
    'worker',
    'worker',
    'CERT_NOT_YET_VALID',
    Date.now() + 400 * dayMs,
  ),
  'a certificate that expired long ago': client(
    'manager',
    'manager',
    'CERT_HAS_EXPIRED',
    Date.now() - 91 * dayMs,
  ),
  'a worker': client('worker', 'worker'),
  'a demoted manager': client('manager', 'demoted'),
  'a removed manager': client('manager', 'gone'),
  'a manager': client('manager', 'manager'),
};

const all = Object.keys(clients);
const nodes = ['a worker', 'a demoted manager', 'a removed manager', 'a manager'];
/** Everything that is not listed is only for managers. */
const allowed: Readonly<Record<string, readonly string[]>> = {
  // The answer is public, and the token is checked.
  clusterCa: all,
  locateLeader: all,
  admitNode: all,
  readmitNode: all,
  // It comes from another incarnation of the cluster, and only causes a warning.
  announceRestore: ['a demoted manager', 'a removed manager', 'a manager'],
  // They look up the node, so a removed one gets nothing (admission.test.ts).
  renewCertificate: ['an expired certificate', 'a certificate from the future', ...nodes],
  takeRole: ['an expired certificate', 'a certificate from the future', ...nodes],
  // They only concern the node in the certificate; a removed one is disconnected (dispatch.ts).
  openSession: nodes,
  openVersion01Session: nodes,
  answerCall: nodes,
  relayToLeader: nodes,
  sendHeartbeat: nodes,
  announceShutdown: nodes,
  announceStop: nodes,
  // Its entries get its name, and a ring of their own (access/audit.test.ts).
  appendAudit: nodes,
  // Only images of the node's own containers: see below.
  provideImage: nodes.filter((one) => one !== 'a removed manager'),
  // Only for applications that have a container on the node: see below.
  provideFileContents: nodes,
  // It reaches what anybody reaches through the node's proxy, and still has to sign in.
  relayUi: nodes.filter((one) => one !== 'a removed manager'),
  // It only tells about images that the node names.
  findUnneededImages: nodes.filter((one) => one !== 'a removed manager'),
};

/** Valid requests, where the action checks more than the dispatcher. */
const requests: Readonly<Record<string, unknown>> = {
  announceRestore: { incarnation: 2, address: '10.0.0.9:2377' },
  findUnneededImages: { images: [] },
};

const named = Object.values(operations).flatMap((group) => Object.entries(group));
const manager = {
  records: recordsWithTokens,
  store: { cluster: () => ({}) },
  splits: null,
  gate: { noteRefusal: () => undefined },
};
const links = { requireLeadership: async () => undefined };
/** Only these actions decide who may call them. */
const actions = allActions.all.map((one) =>
  [announceRestore, provideImage, findUnneededImages, relayUi].some(
    (checked) => checked === one.operation,
  )
    ? one
    : { ...one, run: () => null },
);
const { dispatch } = fakeNode({ queries, manager, links }, { all: actions, direct: [] });

async function isAdmitted(
  [name, operation]: readonly [string, Operation],
  remote: RemoteEnd | null,
  { token = null as string | null, query = '' } = {},
): Promise<boolean> {
  const [route] = nativeRoutes(dispatch, { via: remote === null ? 'socket' : 'peer', nodeId: 'n1' }, [
    operation,
  ]);
  try {
    await route?.handle({
      params: Object.fromEntries(namesInPath(operation.path).map((one) => [one, 'x'])),
      query: new URLSearchParams(query),
      body: (async function* () {
        yield Buffer.from(JSON.stringify(requests[name] ?? {}));
      })(),
      signal: AbortSignal.abort(),
      remote,
      authorization: token === null ? null : swarmToken(token),
    });
    return true;
  } catch (error) {
    // Whatever else goes wrong happens after the client was admitted.
    return !isAppError(error, 'DAEMON_NOT_ADMITTED') && !isAppError(error, 'DAEMON_NOT_PERMITTED');
  }
}

const forUsers = named.filter(([, one]) => one.callers === 'users');
const isOfMachine = ({ runsOn }: Operation) => runsOn === 'here' || runsOn === 'thisManager';

async function admittedTokens(one: readonly [string, Operation], remote: RemoteEnd | null) {
  const admitted = [];
  for (const token of [...permissions, 'revoked'])
    if (await isAdmitted(one, remote, { token })) admitted.push(token);
  return admitted;
}

function clientOf(who: string): RemoteEnd {
  return clients[who] ?? { address: '', certificate: null };
}

describe('on the port for other nodes', () => {
  test.for(named)('%s is only for those that need it', async (one) => {
    const admitted = [];
    for (const [who, remote] of Object.entries(clients))
      if (await isAdmitted(one, remote)) admitted.push(who);
    expect(admitted).toEqual(allowed[one[0]] ?? ['a manager']);
  });

  test.for(forUsers)('%s is for users on a worker whose access token permits it', async (one) => {
    const [, operation] = one;
    expect(await admittedTokens(one, clientOf('a worker'))).toEqual(
      isOfMachine(operation) ? [] : permissions.slice(permissions.indexOf(operation.permission)),
    );
    for (const who of [
      'no certificate',
      'an expired certificate',
      'a certificate from the future',
      'a removed manager',
    ])
      expect(await isAdmitted(one, clientOf(who), { token: 'admin' })).toBe(false);
  });

  test('no token permits what only managers may call', async () => {
    for (const one of named.filter(([, { callers }]) => callers === 'managers'))
      expect(await admittedTokens(one, clientOf('a worker')), one[0]).toEqual([]);
  });

  test('only a manager can have a call passed on to another node', async () => {
    const options = { token: 'admin', query: 'onNode=worker' };
    for (const one of named)
      for (const [who, remote] of [...Object.entries(clients), ['the socket', null] as const])
        if (who !== 'a manager')
          expect(await isAdmitted(one, remote, options), `${one[0]}: ${who}`).toBe(false);
  });

  test('nothing tells a user who can only read about the content of secrets', () => {
    // A plan compares them, and the size of a file in a container is that of a secret.
    const refused = ['planProject', 'statInContainer', 'copyFromContainer'];
    expect(forUsers.filter(([name]) => refused.includes(name)).map(([, one]) => one.permission)).toEqual(
      refused.map(() => 'change'),
    );
  });

  test('a worker only gets the images of its own containers, and one copy at a time', async () => {
    const requested: unknown[] = [];
    const log = { info: (_: string, { image }: { image: string }) => requested.push(image) };
    const leader = fakeNode({ queries, manager, links, log });
    const identity = { clusterId: 'c', role: 'worker', nodeId: 'worker', memberId: null } as const;
    const ask = (id: string) =>
      leader.call(
        provideImage,
        { id },
        { via: 'peer', nodeId: 'worker', peer: { address: '', identity, problem: null, untilMs: 0 } },
      );
    const notFound = { status: 'rejected', reason: { code: 'DAEMON_IMAGE_NOT_FOUND' } };
    expect(await Promise.allSettled([ask('of-worker'), ask('of-worker')])).toMatchObject([
      notFound,
      notFound,
    ]);
    expect(requested).toEqual(['of-worker']);
    await expect(ask('of-manager')).rejects.toMatchObject({ code: 'DAEMON_NOT_ADMITTED' });
  });

  test("a worker doesn't get the files of an application that only runs on other nodes", async () => {
    const leader = fakeNode({
      queries: { ...queries, tasks: () => [{ nodeId: 'manager' }] },
      manager,
      links,
    });
    const identity = { clusterId: 'c', role: 'worker', nodeId: 'worker', memberId: null } as const;
    await expect(
      leader.call(
        provideFileContents,
        { project: 'shop', body: { digests: [] } },
        { via: 'peer', nodeId: 'worker', peer: { address: '', identity, problem: null, untilMs: 0 } },
      ),
    ).rejects.toThrow('this node has no container of shop');
  });
});

describe("on a manager's socket", () => {
  test.for(forUsers)(
    '%s is for everybody without a token, and else if the token permits it',
    async (one) => {
      expect(await isAdmitted(one, null)).toBe(true);
      expect(await admittedTokens(one, null)).toEqual(
        permissions.slice(permissions.indexOf(one[1].permission)),
      );
    },
  );

  test('nobody can call the operations between nodes', async () => {
    for (const one of named.filter(([, { callers }]) => callers !== 'users'))
      expect(await isAdmitted(one, null), one[0]).toBe(false);
  });
});

test("a worker lists its own containers, but not an application's without an access token", async () => {
  const worker = fakeNode({ engine: fakeEngine({ clock: { nowMs: () => 0 } }) });
  expect(await worker.call(listContainers, { all: true })).toEqual([]);
  await expect(worker.call(listContainers, { project: 'app' })).rejects.toMatchObject({
    code: 'DAEMON_NOT_MANAGER',
  });
});
