import { expect, test } from 'vitest';
import { newNode } from '../../src/cluster/decide/node-facts.ts';
import { PortBook } from '../../src/cluster/decide/port-book.ts';
import { pickNode } from '../../src/cluster/decide/schedule/pick.ts';
import { Ranking, type UsedNode } from '../../src/cluster/decide/schedule/ranking.ts';
import type { Demand } from '../../src/cluster/decide/schedule/types.ts';
import { allOf, emptyView } from '../../src/cluster/state/view.ts';
import type { TaskObject } from '../../src/model/task-object.ts';
import { fc } from '../property.ts';
import { deployment, service, World } from './world.ts';

const world = new World();
world.up(deployment({ web: service() }));
const [sample = expect.unreachable()] = allOf(world.view, 'task');

const plain: Demand = {
  constraints: [],
  spreadOver: [],
  platforms: [],
  ports: [],
  hostPorts: [],
  networks: [],
  nanoCpus: 1e9,
  memoryBytes: 0,
  replicasMaxPerNode: 0,
  ties: [],
  oldVolumes: [],
  companions: [],
};

function usedNode(number: number, { tasks = 0, cpuCount = 100, zone = 'a' }): UsedNode {
  return {
    node: { ...newNode(`n${number}`, 'worker'), status: 'ready', cpuCount, labels: { zone } },
    use: { tasks, nanoCpus: tasks * 1e9, memoryBytes: 0 },
  };
}

function taskOn(nodeId: string, slot: number): TaskObject {
  return { ...sample, nodeId, slot, reserved: { nanoCpus: 1e9, memoryBytes: 0 } };
}

function rankingOf(nodes: readonly UsedNode[], own: readonly TaskObject[]): Ranking {
  return new Ranking({
    nodes,
    own,
    replaced: new Set(own.filter((_, index) => index % 2 === 0)),
    serviceId: '',
    ports: [],
    portBook: new PortBook(emptyView()),
    timeMs: 0,
  });
}

test('the shortlist gives the same node as all nodes do', async () => {
  const [slot, nodeId] = [fc.nat(5), fc.nat(5).map((number) => `n${number}`)];
  const node = fc.record({ tasks: fc.nat(3), cpuCount: fc.nat(6), zone: fc.constantFrom('a', 'b') });
  const given = fc.record({
    nodes: fc.array(node, { minLength: 1, maxLength: 6 }),
    own: fc.array(fc.record({ nodeId, slot, failures: fc.constantFrom(0, 0, 3, 5) })),
    wanted: fc.array(fc.record({ slot, tie: fc.option(fc.array(nodeId), { freq: 2 }) })),
    general: fc.record({
      constraints: fc.subarray(['node.labels.zone==a']),
      spreadOver: fc.subarray(['node.labels.zone']),
      replicasMaxPerNode: fc.nat(3),
    }),
  });
  await fc.assert(
    fc.property(given, ({ nodes, own, wanted, general }) => {
      const ranking = rankingOf(
        nodes.map((one, number) => usedNode(number, one)),
        own.map((one) => ({
          ...taskOn(one.nodeId, one.slot),
          failuresMs: Array<number>(one.failures).fill(1),
        })),
      );
      for (const one of wanted) {
        const demand = {
          ...plain,
          ...general,
          ties: one.tie === null ? [] : [{ nodeIds: one.tie, reason: 'tied' }],
        };
        const picked = pickNode(demand, ranking.all(one.slot)).nodeId;
        expect(pickNode(demand, ranking.shortlist(demand, one.slot)).nodeId).toBe(picked);
        if (picked !== null) ranking.add(taskOn(picked, one.slot));
      }
    }),
    { numRuns: 500 },
  );
});

test('among a thousand nodes, a task looks at one, and those that a constraint excludes are looked at once', () => {
  let looks = 0;
  const nodes = Array.from({ length: 1000 }, (_, number) =>
    usedNode(number, { zone: number < 10 ? 'a' : 'b' }),
  );
  for (const { node } of nodes)
    Object.defineProperty(node, 'status', { get: () => ((looks += 1), 'ready') });
  const ranking = rankingOf(nodes, []);
  const demand = { ...plain, constraints: ['node.labels.zone==a'] };
  for (let slot = 1; slot <= 500; slot += 1)
    ranking.add(
      taskOn(pickNode(demand, ranking.shortlist(demand, slot)).nodeId ?? expect.unreachable(), slot),
    );
  expect(looks).toBe(990 + 2 * 500);
});
