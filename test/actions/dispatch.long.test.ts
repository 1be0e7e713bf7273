import { describe, expect, test } from 'vitest';
import { action, managerAction } from '../../src/actions/action.ts';
import { swarmSettingActions } from '../../src/actions/cluster/swarm-settings.ts';
import { message, operation, type RunsOn } from '../../src/api/operation.ts';
import { inspectAccess } from '../../src/api/swarm.ts';
import { AppError } from '../../src/base/app-error.ts';
import { silentLog } from '../../src/base/log.ts';
import { optional, text } from '../../src/base/shape.ts';
import type { Links } from '../../src/membership/links.ts';
import { sendOver } from '../../src/membership/send.ts';
import { nativeRoutes } from '../../src/server/native-routes.ts';
import { recordsWithTokens, swarmToken } from '../fakes/access-tokens.ts';
import type { HttpTransport } from '../../src/wire/http-client.ts';
import { type FakeNode, fakeNode } from '../fakes/fake-node.ts';
import { respond } from '../operators/respond.ts';

// Operations that the product doesn't have, each with one declaration and one function, in a cluster of four.

const roles = { leader: 'manager', follower: 'manager', worker: 'worker', other: 'worker' } as const;
type Name = keyof typeof roles;

const declare = (runsOn: RunsOn, method: 'GET' | 'POST' = 'POST') =>
  operation({
    method,
    path: `/v1/where/${runsOn}`,
    permission: 'change',
    runsOn,
    summary: '',
    parameters: { name: optional(text), node: optional(text), project: optional(text) },
    response: message(text),
  });

function cluster(asked: ReturnType<typeof declare>) {
  const state = { isLeaderLost: false };
  const relay = operation({ ...declare('manager'), path: '/v1/relay' });
  const needsStore = asked.runsOn === 'leader' || asked.runsOn === 'manager';
  const all = [
    (needsStore ? managerAction : action)(asked, async ({ nodeId }) => nodeId),
    managerAction(relay, (context, { node }, { signal }) =>
      context.node(node ?? null).call(asked, {}, signal),
    ),
    ...swarmSettingActions,
  ];
  const operations = [asked, relay, inspectAccess];
  const to =
    (name: string, from: Name | null): HttpTransport =>
    async (request) => {
      if (state.isLeaderLost) throw new AppError({ code: 'MANAGER_NO_QUORUM', message: 'no majority' });
      const via = from === null ? 'direct' : 'peer';
      const routes = nativeRoutes(nodes[name as Name].dispatch, { via, nodeId: name }, operations);
      if (from === null) return respond(request, { routes, log: silentLog });
      const subject = {
        O: 'c',
        OU: roles[from],
        CN: from,
        ...(roles[from] === 'manager' ? { UID: from } : {}),
      };
      return respond(request, {
        routes,
        log: silentLog,
        remote: { address: '', certificate: { subject, problem: null } },
      });
    };
  const linksOf = (own: Name): Links => ({
    toLeader: (_, attempt) =>
      attempt(
        own === 'leader'
          ? null
          : sendOver(to('leader', own), { name: '', hasToken: roles[own] === 'worker' }),
      ),
    toNode: (onNode) =>
      own === 'leader'
        ? sendOver(to(onNode, null), { name: '' })
        : sendOver(to('leader', own), { name: '', onNode }),
    lostQuorum: () => null,
    requireLeadership: async () => undefined,
  });
  const task = { containerName: 'web', containerId: 'c', nodeId: 'other', status: { state: 'running' } };
  const nodeOf = (nodeId: Name): FakeNode => {
    const isManager = roles[nodeId] === 'manager';
    const parts = {
      nodeId,
      links: linksOf(nodeId),
      manager: isManager ? { records: recordsWithTokens } : null,
      engine: { containers: { get: () => (nodeId === task.nodeId ? task : null), list: () => [] } },
      queries: {
        get: (_: string, id: Name) => ({ role: roles[id] }),
        tasks: () => (isManager ? [task] : []),
      },
    };
    return fakeNode(parts, { all, direct: [] });
  };
  const nodes = {
    leader: nodeOf('leader'),
    follower: nodeOf('follower'),
    worker: nodeOf('worker'),
    other: nodeOf('other'),
  };
  const call = (on: Name, input: object, token: string | null = null, which = asked) =>
    nodes[on]
      .call(which, input, { token: token === null ? null : swarmToken(token) })
      .catch((error: AppError) => error.code);
  return { call, relay, nodes, state };
}

const refused = 'DAEMON_NOT_MANAGER';
const notFound = 'DAEMON_CONTAINER_NOT_FOUND';

describe.for<[RunsOn, object, ...string[]]>([
  // Where it runs if it is called on: the leader, a follower, a worker with a token, a worker without.
  ['here', {}, 'leader', 'follower', 'worker', 'worker'],
  ['thisManager', {}, 'leader', 'follower', refused, refused],
  ['manager', {}, 'leader', 'follower', 'leader', refused],
  ['managerIfProject', {}, 'leader', 'follower', 'worker', 'worker'],
  ['managerIfProject', { project: 'shop' }, 'leader', 'follower', 'leader', 'worker'],
  ['leader', {}, 'leader', 'leader', 'leader', refused],
  ['containerNode', { name: 'web' }, 'other', 'other', 'other', notFound],
  ['containerNode', { name: 'nosuch' }, notFound, notFound, notFound, notFound],
])('a new operation that runs on %s, with %o', ([runsOn, input, ...expected]) => {
  const { call } = cluster(declare(runsOn));

  test('works from every node', async () => {
    expect([
      await call('leader', input),
      await call('follower', input),
      await call('worker', input, 'change'),
      await call('worker', input),
    ]).toEqual(expected);
  });

  test.for(['read', 'revoked'])('is refused on every node for the token %s', async (token) => {
    const onWorker = runsOn === 'thisManager' ? refused : 'DAEMON_NOT_PERMITTED';
    expect([
      await call('leader', input, token),
      await call('follower', input, token),
      await call('worker', input, token),
    ]).toEqual(['DAEMON_NOT_PERMITTED', 'DAEMON_NOT_PERMITTED', onWorker]);
  });

  test('has its input checked', async () => {
    expect(await call('follower', { ...input, colour: 'red' })).toBe('DAEMON_UNKNOWN_KEY');
  });
});

test.for(['here', 'managerIfProject'] as const)(
  'every manager can have every node run an operation that is declared to run on %s',
  async (runsOn) => {
    const { call, relay } = cluster(declare(runsOn));
    for (const from of ['leader', 'follower'] as const)
      for (const node of Object.keys(roles)) expect(await call(from, { node }, null, relay)).toBe(node);
  },
);

test('an operation runs on the node that it names', async () => {
  const { call } = cluster(declare('namedNode'));
  for (const node of Object.keys(roles)) expect(await call('follower', { node })).toBe(node);
});

test('without a quorum, a manager answers a read from its copy with a warning, and refuses a change', async () => {
  const [reading, changing] = [cluster(declare('leader', 'GET')), cluster(declare('leader'))];
  reading.state.isLeaderLost = changing.state.isLeaderLost = true;
  expect(await reading.call('follower', {})).toBe('follower');
  expect(reading.nodes.follower.warnings).toEqual([
    'MANAGER_NO_QUORUM: this may be outdated: no majority',
  ]);
  expect(await changing.call('follower', {})).toBe('MANAGER_NO_QUORUM');
});

test('an invalid token permits not even reading, on any node', async () => {
  const { call } = cluster({ ...declare('here'), permission: 'read' });
  for (const node of ['leader', 'follower', 'worker'] as const)
    expect([await call(node, {}, 'read'), await call(node, {}, 'revoked')]).toEqual([
      node,
      'DAEMON_NOT_PERMITTED',
    ]);
});

test('a worker that reaches no manager accepts no token, and can be repaired without one', async () => {
  const { call, state } = cluster(declare('here'));
  state.isLeaderLost = true;
  expect(await call('worker', {}, 'admin')).toBe('DAEMON_TOKEN_UNCHECKED');
  expect(await call('worker', {})).toBe('worker');
});

test.for(['leader', 'follower', 'worker'] as const)(
  'no token widens docker-read.sock on the %s',
  async (name) => {
    const user = { name: '(root)', role: 'read', projects: null } as const;
    for (const runsOn of ['here', 'leader'] as const)
      for (const token of [null, swarmToken('admin')]) {
        const asked = declare(runsOn);
        await expect(cluster(asked).nodes[name].call(asked, {}, { user, token })).rejects.toThrow(
          'read-only',
        );
      }
  },
);

test.for(['leader', 'follower', 'worker'] as const)(
  'the %s tells the permission of a token',
  async (name) => {
    const { call } = cluster(declare('here'));
    expect(await call(name, {}, 'read', inspectAccess)).toEqual({ permission: 'read' });
  },
);
