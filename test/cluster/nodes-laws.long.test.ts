import { expect, test } from 'vitest';
import { decideScale } from '../../src/cluster/decide/commands.ts';
import { converge, projectNames } from '../../src/cluster/decide/converge.ts';
import { Draft, patch } from '../../src/cluster/decide/draft.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import type { NodeObject } from '../../src/model/objects.ts';
import { assignmentOf } from './assignment-of.ts';
import type { AssignedTask, NodeObjects } from '../../src/model/assignment.ts';
import { fc } from '../property.ts';
import { cidrHasIp, parseCidr, parseIp } from '../../src/base/cidr.ts';
import { createNetworkLowering, lowerNetwork } from '../../src/cluster/lower/network.ts';
import type { Overlay } from '../../src/model/node-network.ts';
import { checkState, createStateChecker } from '../../src/net/checked-state.ts';
import { differenceOf, type KnownNames, type NameObject } from '../../src/net/dns/control.ts';
import { createNameTables } from '../../src/net/dns/name-table.ts';
import { comparable, Followers } from './followers.ts';
import { watchMembers } from './member-laws.ts';
import { countingMakers, dependsOn, deployment, service, type SimNode, World } from './world.ts';

const nodeIds = ['node1', 'node2', 'node3'] as const;
const nodeId = fc.constantFrom(...nodeIds);

const step = fc.oneof(
  {
    weight: 3,
    arbitrary: fc.record({ kind: fc.constant('up' as const), image: fc.constantFrom('a', 'b') }),
  },
  {
    weight: 1,
    arbitrary: fc.record({
      kind: fc.constant('scale' as const),
      replicas: fc.integer({ min: 0, max: 4 }),
    }),
  },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('cut' as const), nodeId }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('back' as const), nodeId }) },
  {
    weight: 2,
    arbitrary: fc.record({
      kind: fc.constant('availability' as const),
      nodeId,
      availability: fc.constantFrom<NodeObject['availability']>('active', 'pause', 'drain'),
    }),
  },
  {
    weight: 6,
    arbitrary: fc.record({ kind: fc.constant('ticks' as const), count: fc.integer({ min: 1, max: 4 }) }),
  },
);

type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

function application(image: string): ReturnType<typeof deployment> {
  return deployment(
    {
      db: service({
        image: `db-${image}`,
        volumes: [{ type: 'volume', source: 'data', target: '/data' }],
      }),
      ring: service({
        image: `ring-${image}`,
        scale: 3,
        volumes: [{ type: 'volume', source: 'own', target: '/data' }],
        healthcheck: { test: ['CMD', 'true'] },
      }),
      web: service({
        image: `web-${image}`,
        scale: 3,
        secrets: [{ source: 'key' }],
        ports: [{ target: 80, published: '8080', protocol: 'tcp' }],
        healthcheck: { test: ['CMD', 'true'] },
        depends_on: dependsOn({ db: 'service_started' }),
      }),
    },
    {
      project: {
        networks: { default: { enable_ipv6: true, ipam: {} } },
        volumes: { data: {}, own: { name: 'own-{{.Task.Slot}}' } },
        secrets: { key: { file: '/key' } },
      },
      secretData: { key: btoa(image) },
    },
  );
}

function play(world: World, one: Step): void {
  switch (one.kind) {
    case 'up':
      world.up(application(one.image));
      return;
    case 'scale':
      if (get(world.view, 'project', 'shop') !== undefined)
        world.decide((view) =>
          decideScale(view, { projectName: 'shop', replicas: { web: one.replicas } }),
        );
      return;
    case 'cut':
      world.cut(one.nodeId);
      return;
    case 'back':
      world.comeBack(one.nodeId);
      return;
    case 'availability':
      world.decide((view) => {
        const node = get(view, 'node', one.nodeId);
        return node === undefined ? [] : [patch<'node'>(node, { availability: one.availability })];
      });
      return;
    case 'ticks':
      for (let count = 0; count < one.count; count += 1) world.tick();
  }
}

/** A node that only receives changes. */
function follower(world: World, id: string): { readonly check: () => void } {
  const followers = new Followers(world.view);
  const network = networkFollower(id);
  let objects: NodeObjects | null = null;
  followers.connect(world.view, id, (now, revision) => {
    objects = now;
    network.follow(now, revision);
  });
  const others = world.onCommit;
  world.onCommit = (events) => {
    others(events);
    followers.send(world.view, events);
  };
  return {
    check: () =>
      expect(objects === null ? null : comparable(objects)).toEqual(
        comparable(assignmentOf(world.view, id)),
      ),
  };
}

/** Derives a node's network after each change, and compares all steps with what is derived from nothing. */
function networkFollower(id: string): {
  readonly follow: (assignment: NodeObjects, revision: number) => void;
} {
  const [lower, check, tableOf] = [createNetworkLowering(id), createStateChecker(), createNameTables()];
  const names = new Map<string, NameObject>();
  let known: KnownNames | null = null;
  return {
    follow: (assignment, revision) => {
      // Any facts will do, as long as they change now and then.
      const isTrue = (taskId: string, fact: number): boolean =>
        (taskId.charCodeAt(taskId.length - 1) * 7 + (revision >> fact)) % 3 > 0;
      const input = {
        assignment,
        facts: (taskId: string) => ({
          isRunning: isTrue(taskId, 1),
          isHealthy: isTrue(taskId, 2),
          hasEnded: !isTrue(taskId, 3),
          isWaiting: !isTrue(taskId, 4),
        }),
        isConnected: ({ task }: AssignedTask) => isTrue(task.id, 5),
      };
      const state = lower(input);
      expect(state).toEqual(createNetworkLowering(id)(input));
      const checked = check(state);
      expect(checked).toEqual(checkState(state));
      const remotes = state.overlay?.endpoints ?? [];
      expect(tableOf(checked, remotes)).toEqual(createNameTables()(checked, remotes));
      const { put, drop } = differenceOf(known, { state, ports: [] });
      known = { state, ports: [] };
      for (const key of drop) names.delete(key);
      for (const one of put) names.set(one.key, one);
      const all = differenceOf(null, known).put.map((one) => [one.key, one] as const);
      expect(names).toEqual(new Map(all));
    },
  };
}

/** Each node sends packets for a container to the container's node, and knows who publishes a port. */
function checkOverlay(world: World): void {
  const tasks = allOf(world.view, 'task');
  const addresses = tasks.flatMap((task) => task.attachments.map((one) => `${one.networkId} ${one.ip}`));
  expect(new Set(addresses).size, 'an address was allocated twice').toBe(addresses.length);
  for (const id of nodeIds) {
    const objects = assignmentOf(world.view, id);
    const facts = { isRunning: true, isHealthy: true, hasEnded: false, isWaiting: false };
    const { overlay, publishedPorts } = lowerNetwork(objects, () => facts, id);
    if (overlay === undefined) continue;
    for (const remote of overlay.endpoints.flat()) {
      const task = tasks.find((one) => one.containerId === remote.id);
      for (const { ip, ip6 } of remote.attachments)
        for (const one of ip6 === null ? [ip] : [ip, ip6])
          expect(routeOf(overlay, one), `the route from ${id} to ${one}`).toBe(task?.nodeId);
    }
    for (const { targets } of publishedPorts)
      for (const { ip } of targets) {
        const holder = tasks.find((task) =>
          task.attachments.some((at) => at.ip === ip || at.ip6 === ip),
        );
        if (holder?.nodeId !== id)
          expect(routeOf(overlay, ip), `a port of ${id} leads to ${ip}`).toBe(holder?.nodeId);
      }
  }
}

/** The node with the most specific subnet. */
function routeOf({ peers }: Overlay, address: string): string | undefined {
  const ip = parseIp(address) ?? expect.unreachable();
  const [best] = peers
    .flatMap((peer) => peer.subnets.map(({ subnet }) => ({ peer, cidr: parseCidr(subnet) })))
    .filter(({ cidr }) => cidr !== null && cidrHasIp(cidr, ip))
    .sort((a, b) => (b.cidr?.prefix ?? 0) - (a.cidr?.prefix ?? 0));
  return best?.peer.nodeId;
}

test.for([
  ['the same node, if networks do not span nodes', false],
  ['any node, and all others have a route to it', true],
] as const)(
  'whatever happens to nodes, data never moves, and in the end each container runs once, on %s',
  { timeout: 120_000 },
  async ([, isSpanning]) => {
    await fc.assert(
      fc.property(fc.array(step, { minLength: 1, maxLength: 25 }), (steps) => {
        const world = new World();
        const sims: readonly SimNode[] = [world.sim, world.join('node2'), world.join('node3')];
        if (isSpanning) world.connectNetworks();
        world.behaviours['web'] = world.behaviours['ring'] = { health: 'healthy' };
        watchMembers(world, 'ring');
        const told = nodeIds.map((id) => follower(world, id));
        const dataNodes = new Map<string, string | null>();
        for (const one of steps) {
          play(world, one);
          for (const { id, nodeId: now } of allOf(world.view, 'volume')) {
            expect(now, 'a volume has moved').toBe(dataNodes.get(id) ?? now);
            dataNodes.set(id, now);
          }
          const draft = new Draft(world.view, world.nowMs);
          converge(draft, projectNames(world.view), countingMakers());
          expect(draft.changes(), 'a second run changes something').toEqual([]);
          for (const one of told) one.check();
          checkOverlay(world);
        }
        for (const id of nodeIds) {
          world.comeBack(id);
          play(world, { kind: 'availability', nodeId: id, availability: 'active' });
        }
        world.settle();
        const wanted = allOf(world.view, 'service').flatMap((one) =>
          Array.from({ length: one.replicas }, (_, index) => `shop-${one.name}-${index + 1} running`),
        );
        const found = sims.flatMap((sim) =>
          [...sim.bodies.values()].map((body) => `${body.name} ${body.state}`),
        );
        expect(found.sort()).toEqual(wanted.sort());
        checkOverlay(world);
        if (isSpanning) return;
        const places = new Set(allOf(world.view, 'task').map((task) => task.nodeId));
        expect(places.size, 'services that share a network are apart').toBeLessThan(2);
      }),
      { numRuns: 100 },
    );
  },
);
