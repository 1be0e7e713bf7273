import { expect, test } from 'vitest';
import { isCutOff } from '../../src/ingress/cut-off.ts';
import type { NodeObjects } from '../../src/model/assignment.ts';
import { usedServices } from '../../src/model/services/used-services.ts';
import { fc } from '../property.ts';
import { routed, server } from './routed.ts';

/** The nodes of each service's containers. `web` uses `api`, and `api` uses `db`. */
type App = { web: number[]; api?: number[]; db?: number[]; worker?: number[] };

/** The nodes whose health path fails. `groups`: those that reach each other; the others are off. */
function failing(apps: App[], groups: number[][], { leaderAt = [] as number[], nodeCount = 3 } = {}) {
  const containers = apps.flatMap((app, index) =>
    Object.entries(app).flatMap(([name, nodes]) =>
      nodes.map((node) => ({
        node,
        nodeId: `n${node}`,
        serviceId: `${name}${index}`,
        serviceName: name,
        containerName: `${name}${index}-${node}`,
        attachments: [{ networkId: `net${index}`, ip: `10.0.${node}.2`, aliases: [] }],
        state: 'serving',
        uses: { web: app.api ? 'api' : 'db', api: 'db' }[name],
      })),
    ),
  );
  const services = apps.map(({ web }, index) =>
    routed(
      `web${index}`,
      [{ host: `app${index}.test` }],
      web.map((node) => server(`t${node}`, 80, { nodeId: `n${node}`, ip: `10.0.${node}.2` })),
    ),
  );
  const objectsOf = (node: number) => ({
    nodes: Array.from({ length: nodeCount }),
    remoteTasks: [containers.filter((one) => one.node !== node)],
    tasks: containers
      .filter((one) => one.node === node)
      .map((task) => ({
        task,
        service: { id: task.serviceId },
        spec: { environment: { HOST: task.uses ?? '' } },
        isInRotation: true,
      })),
  });
  return groups.flatMap((group) =>
    group.filter((node) =>
      isCutOff(services, {
        nodeId: `n${node}`,
        objects: objectsOf(node) as unknown as NodeObjects,
        hasLeader: leaderAt.includes(node),
        reachedCount: group.length - 1,
        isReachable: (ip) => group.includes(Number(ip.split('.')[2])),
      }),
    ),
  );
}

const all = [1, 2, 3];
const shop: App = { web: all, db: [1] };
const site: App = { web: all, worker: [1] };
const thirdAlone = [[1, 2], [3]];

test('a node that is cut off from its database leaves, with or without a leader', () => {
  expect(failing([shop], thirdAlone, { leaderAt: [1, 2] })).toEqual([3]);
  expect(failing([shop], thirdAlone, { leaderAt: all })).toEqual([3]);
  expect(failing([{ ...shop, api: all }], thirdAlone)).toEqual([3]);
  expect(failing([shop, site], thirdAlone)).toEqual([3]);
});

test('a node that is cut off from the containers of a route leaves', () => {
  expect(failing([{ web: [1] }], thirdAlone)).toEqual([3]);
});

test('if only the tunnel to the database fails, its node stays alone', () => {
  expect(failing([shop], [[1], [2, 3]], { leaderAt: all })).toEqual([2, 3]);
});

test('the loss of the quorum takes no node out', () => {
  expect(failing([site], [[3]])).toEqual([]);
  expect(failing([shop], [[1]])).toEqual([]);
  expect(failing([shop], [[2, 3]])).toEqual([]);
  expect(failing([{ web: [1] }], [[2]], { nodeCount: 2 })).toEqual([]);
  expect(failing([site, site, shop], [[3]])).toEqual([]);
});

test('however the nodes are divided, one stays if any route can still be served by one node', async () => {
  const nodes = [1, 2, 3, 4, 5];
  const some = fc.subarray(nodes, { minLength: 1 });
  const apps = fc.array(fc.record({ web: some, db: some }), { minLength: 1, maxLength: 4 });
  const sides = fc.array(fc.nat(4), { minLength: 5, maxLength: 5 });
  await fc.assert(
    fc.property(apps, sides, fc.subarray(nodes), (given, sideOf, leaderAt) => {
      fc.pre(given.some(({ web, db }) => web.some((one) => db.includes(one))));
      const groups = [...Map.groupBy(nodes, (one) => sideOf[one - 1]).values()];
      expect(failing(given, groups, { leaderAt, nodeCount: 5 }).length).toBeLessThan(5);
    }),
  );
});

test.for([
  [{ environment: { URL: 'postgres://shop:secret@db/shop' } }, true],
  [{ environment: { DB_HOST: 'db' } }, true],
  [{ environment: { BROKERS: 'other:9092,db:9092' } }, true],
  [{ command: ['serve', '--db-host', 'db'] }, true],
  [{ depends_on: { db: { condition: 'service_healthy', required: true } } }, true],
  [{ depends_on: { db: { condition: 'service_completed_successfully', required: true } } }, false],
  [{ depends_on: { db: { required: false } }, environment: { DB_HOST: 'db' } }, false],
  [{ environment: { SESSIONS: 'db', URL: 'https://db.example.com' } }, false],
] as const)('%j uses db: %s', ([spec, isUsed]) => {
  expect(usedServices(spec as never).includes('db')).toBe(isUsed);
});
