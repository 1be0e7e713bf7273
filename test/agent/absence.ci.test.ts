import { describe, expect, test, vi } from 'vitest';
import { assignmentOf } from '../cluster/assignment-of.ts';
import type { AssignedTask, Authority, NodeObjects } from '../../src/model/assignment.ts';
import type { Service } from '../../src/model/project.ts';
import { deployment, node, service } from '../cluster/world.ts';
import { fc } from '../property.ts';
import { authority, type LiveNode, startLiveNode } from './live-node.ts';

// The most important rule of a cluster: objects that an assignment does not mention are never removed, and an
// outdated assignment or one from another cluster is not followed.
type Node = LiveNode & { readonly objects: NodeObjects };

async function startNode(): Promise<Node> {
  const one = await startLiveNode();
  const volumes: Service['volumes'] = [
    { type: 'volume', source: 'data', target: '/data' },
    { type: 'volume', target: '/anonymous' },
  ];
  one.world.up(
    deployment(
      { web: service({ scale: 2, volumes }), db: service() },
      { project: { volumes: { data: {} } } },
    ),
  );
  await one.settle();
  return { ...one, objects: assignmentOf(one.world.view, node.nodeId) };
}

function stateOf({ engine, net }: Node): unknown {
  return {
    containers: engine.containers
      .list()
      .map((one) => `${one.name} ${one.state}`)
      .sort(),
    endpoints: net.state()?.endpoints.map((one) => [one.id, one.attachments.length]),
    networks: net.state()?.networks.map((one) => one.name),
  };
}

function leaving(objects: NodeObjects): NodeObjects {
  return {
    ...objects,
    tasks: objects.tasks.map((one): AssignedTask => ({
      ...one,
      task: { ...one.task, desired: 'removed' },
    })),
    volumes: objects.volumes.map((one) => ({ ...one, desired: 'removed' })),
  };
}

const part = fc.record({
  tasks: fc.subarray([0, 1, 2]),
  hasNetworks: fc.boolean(),
  hasVolumes: fc.boolean(),
});
/** Whatever an outdated manager or one of another cluster requests, including removals. */
const refused = fc.constantFrom<Partial<Authority>>(
  { clusterId: 'other', revision: 1000 },
  { incarnation: 1, revision: 1000 },
  { incarnation: 3, revision: 1000 },
  { term: 4, revision: 1000 },
  { revision: 99 },
);

describe('an assignment never removes what it does not mention', () => {
  test('containers, their networks and volumes stay, whatever an assignment omits', async () => {
    const one = await startNode();
    await one.send(one.objects, {});
    const before = stateOf(one);
    const volumes = await one.engine.volumes.list();
    expect(before).toMatchObject({
      containers: ['shop-db-1 running', 'shop-web-1 running', 'shop-web-2 running'],
    });
    expect(volumes).toHaveLength(3);
    await fc.assert(
      fc.property(part, fc.option(refused), async ({ tasks, hasNetworks, hasVolumes }, from) => {
        const some: NodeObjects = {
          tasks: one.objects.tasks.filter((_, index) => tasks.includes(index)),
          networks: hasNetworks ? one.objects.networks : [],
          volumes: hasVolumes ? one.objects.volumes : [],
        };
        await one.send(from === null ? some : leaving(some), from ?? {});
        expect(stateOf(one)).toEqual(before);
        expect(await one.engine.volumes.list()).toEqual(volumes);
      }),
      { numRuns: 60 },
    );
    await one.close();
  });

  test('an explicit removal is carried out, and removes nothing else', async () => {
    const one = await startNode();
    await one.send(one.objects, {});
    const [first, ...others] = one.objects.tasks;
    if (first === undefined) throw new Error('no task');
    await one.send(
      { ...one.objects, tasks: leaving({ ...one.objects, tasks: [first] }).tasks },
      { revision: 101 },
    );
    expect(one.engine.containers.get(first.task.containerId)).toBeNull();
    expect(
      one.engine.containers
        .list()
        .map((container) => container.id)
        .sort(),
    ).toEqual(others.map((other) => other.task.containerId).sort());
    await one.close();
  });

  test('an assignment from another cluster is accepted once it includes everything that runs here', async () => {
    const one = await startNode();
    await one.send(one.objects, {});
    await one.send(
      leaving(one.objects),
      { clusterId: 'new', revision: 3 },
      { ...authority, revision: 99 },
    );
    expect(one.engine.containers.list()).toHaveLength(3);
    await one.send(leaving(one.objects), { clusterId: 'new', revision: 3 }, authority);
    expect(one.engine.containers.list()).toEqual([]);
    await one.close();
  });
});

test('a task that it has removed does not keep its network, whose subnet the next one may get', async () => {
  const one = await startNode();
  await one.send(leaving(one.objects));
  expect(one.engine.containers.list()).toEqual([]);
  // The manager has not stored the report yet, so the agent checks once more that nothing is left.
  const checked = Promise.withResolvers<void>();
  vi.spyOn(one.engine.containers, 'remove').mockReturnValue(checked.promise);
  await one.send(leaving(one.objects), { revision: 101 });
  const networks = one.objects.networks.map((network) => ({ ...network, id: 'next', name: 'next' }));
  await one.send({ tasks: [], volumes: [], networks }, { revision: 102 });
  expect(one.net.state()?.networks.map((network) => network.name)).toEqual(['next']);
  checked.resolve();
  await one.close();
});

test('an agent that is closing follows no further assignment', async () => {
  const one = await startNode();
  const before = stateOf(one);
  one.world.up(deployment({ late: service() }));
  await Promise.all([one.send(assignmentOf(one.world.view, node.nodeId)), one.close()]);
  expect(stateOf(one)).toEqual(before);
});
