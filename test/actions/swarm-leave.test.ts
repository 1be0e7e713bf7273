import { expect, test } from 'vitest';
import { leaveSwarm } from '../../src/api/swarm.ts';
import { refuseToJoin } from '../../src/actions/cluster/own-containers.ts';
import { createQueries, type Queries } from '../../src/manager/queries.ts';
import { standaloneProject } from '../../src/model/standalone.ts';
import { deployment, service, World } from '../cluster/world.ts';
import { fakeNode } from '../fakes/fake-node.ts';

/** The response of a node to `flotilla swarm leave`. */
function leave(parts: object): Promise<unknown> {
  return fakeNode(parts).call(leaveSwarm, { body: {} });
}

/** A cluster with a container of `flotilla run` on its first node. */
function clusterWithRun(): { readonly queries: Queries } {
  const world = new World();
  const box = service({ container_name: 'box' });
  const run = { of: null, isAutoRemoved: false, hasInputOnce: false, service: 'box' };
  world.up({ ...deployment({ box }, { name: standaloneProject('a') }), run });
  world.up(deployment({ web: service() }));
  world.settle();
  return { queries: createQueries({ view: () => world.view, onCommit: () => () => undefined }) };
}

test.for([
  [['m1', 'm2'], 'DAEMON_IS_MANAGER'],
  [['m1'], 'DAEMON_LAST_MANAGER'],
] as const)('of the managers %s, one leaves only with --force: %s', async ([members, code]) => {
  let isRemovalExpected = false;
  // NOTE: only these fields are used.
  const parts = {
    membership: {},
    manager: {
      store: {
        status: () => ({ memberId: 'm1', members: members.map((id) => ({ id, role: 'voter' })) }),
      },
    },
    facts: { hostname: 'one', nodeId: 'node1' },
    ...clusterWithRun(),
    daemon: { expectRemoval: () => void (isRemovalExpected = true) },
  };
  const message = members.length > 1 ? 'deletes containers of this node, with their files: box' : '';
  await expect(leave(parts)).rejects.toMatchObject({ code, message: expect.stringContaining(message) });
  expect(isRemovalExpected).toBe(false);
});

test('a worker with containers of `run` leaves only with --force, and says what it would delete', async () => {
  const parts = {
    membership: {},
    manager: null,
    facts: { nodeId: 'node1' },
    ...clusterWithRun(),
  };
  await expect(leave(parts)).rejects.toMatchObject({
    code: 'DAEMON_HAS_CONTAINERS',
    message: 'leaving the swarm deletes containers of this node, with their files: box',
  });
});

test('a machine with applications or containers does not join, and says how to remove them', () => {
  const { queries } = clusterWithRun();
  expect(() => refuseToJoin(queries)).toThrow(
    'this node has applications (shop) and containers (box) that the cluster does not know',
  );
  expect(() => refuseToJoin({ all: () => [] })).not.toThrow();
});
