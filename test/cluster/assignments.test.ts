import { expect, test } from 'vitest';
import { patch } from '../../src/cluster/decide/draft.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { assignmentOf } from '../../src/cluster/view/assignment.ts';
import type { NodeObjects } from '../../src/model/assignment.ts';
import { fc } from '../property.ts';
import { comparable, Followers } from './followers.ts';
import { deployment, service, World } from './world.ts';

const nodeIds = ['node1', 'node2', 'node3'];
const nodeId = fc.constantFrom(...nodeIds);
const networkKeys = fc.subarray(['front', 'back', 'third'], { minLength: 1 });
const part = fc.record({
  keys: networkKeys,
  nodeId,
  scale: fc.nat(2),
  isPublished: fc.boolean(),
  hasLink: fc.boolean(),
});

const step = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({ kind: fc.constant('up' as const), parts: fc.tuple(part, part, part) }),
  },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('tick' as const) }) },
  { weight: 4, arbitrary: fc.record({ kind: fc.constant('send' as const) }) },
  {
    weight: 3,
    arbitrary: fc.record({ kind: fc.constantFrom('connect', 'cut', 'back', 'address'), nodeId }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('attach' as const), keys: networkKeys }) },
);

type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

function application({ parts }: Extract<Step, { kind: 'up' }>): ReturnType<typeof deployment> {
  const services = parts.map(({ keys, nodeId: id, scale, isPublished, hasLink }, index) => [
    `s${index}`,
    service({
      scale,
      networks: Object.fromEntries(keys.map((key) => [key, null])),
      ports: isPublished ? [{ target: 80, published: `808${index}`, protocol: 'tcp' }] : [],
      links: hasLink && index > 0 ? [`s0:alias${index}`] : [],
      deploy: { resources: {}, placement: { constraints: [`node.id==${id}`] } },
    }),
  ]);
  const networks = { front: { ipam: {} }, back: { ipam: {} }, third: { ipam: {} } };
  return deployment(Object.fromEntries(services), { project: { networks } });
}

function play(world: World, one: Step): void {
  if (one.kind === 'up') world.up(application(one));
  else if (one.kind === 'tick') world.tick();
  else if (one.kind === 'cut') world.cut(one.nodeId);
  else if (one.kind === 'back') world.comeBack(one.nodeId);
  // Networks only span nodes with an address.
  else if (one.kind === 'address')
    world.decide((view) =>
      allOf(view, 'node')
        .filter((node) => node.id === one.nodeId)
        .map((node) => patch<'node'>(node, { address: node.address === null ? '192.0.2.9' : null })),
    );
  // As `network disconnect` does: the same container has other networks.
  else if (one.kind === 'attach')
    world.decide((view) =>
      allOf(view, 'task').map((task) =>
        patch<'task'>(task, { attachments: task.attachments.slice(0, one.keys.length) }),
      ),
    );
}

test('however many commits a round covers, and whenever nodes connect, each has its assignment and its hash', () => {
  fc.assert(
    fc.property(fc.array(step, { minLength: 10, maxLength: 30 }), (steps) => {
      const world = new World({ daemonVersion: '0.2.0' });
      for (const id of nodeIds.slice(1)) world.join(id, { daemonVersion: '0.2.0' });
      world.connectNetworks();
      const followers = new Followers(world.view);
      const known = new Map<string, NodeObjects>();
      const connect = (id: string): void =>
        followers.connect(world.view, id, (objects) => known.set(id, objects));
      nodeIds.forEach(connect);
      world.onCommit = (events) => followers.note(world.view, events);
      for (const one of [...steps, { kind: 'send' } as const]) {
        play(world, one);
        if (one.kind === 'connect') connect(one.nodeId);
        else if (one.kind === 'send') followers.send(world.view, []);
        else continue;
        for (const [id, objects] of known)
          expect(comparable(objects)).toEqual(comparable(assignmentOf(world.view, id)));
      }
    }),
    { numRuns: 60 },
  );
}, 120_000);
