import { afterEach, expect, test, vi } from 'vitest';
import { patch } from '../../src/cluster/decide/draft.ts';
import { allOf } from '../../src/cluster/state/view.ts';
import { assignmentOf } from './assignment-of.ts';
import { Directory } from '../../src/cluster/view/directory.ts';
import { Section } from '../../src/cluster/view/section.ts';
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
  hasRoute: fc.boolean(),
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
    arbitrary: fc.record({ kind: fc.constantFrom('cut', 'back', 'address'), nodeId }),
  },
  {
    weight: 5,
    arbitrary: fc.record({
      kind: fc.constantFrom('connect', 'connect-old', 'disconnect', 'restart'),
      nodeId,
    }),
  },
  { weight: 3, arbitrary: fc.record({ kind: fc.constantFrom('elect', 'backup', 'restore') }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('attach' as const), keys: networkKeys }) },
);

type Step = typeof step extends fc.Arbitrary<infer T> ? T : never;

function application({ parts }: Extract<Step, { kind: 'up' }>): ReturnType<typeof deployment> {
  const services = parts.map(({ keys, nodeId: id, scale, isPublished, hasLink, hasRoute }, index) => [
    `s${index}`,
    service({
      scale,
      networks: Object.fromEntries(keys.map((key) => [key, null])),
      ports: isPublished ? [{ target: 80, published: `808${index}`, protocol: 'tcp' }] : [],
      links: hasLink && index > 0 ? [`s0:alias${index}`] : [],
      ...(hasRoute ? { 'x-ingress': [{ host: `s${index}.example.org`, port: 80, tls: 'off' }] } : {}),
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

function threeNodes() {
  const world = new World({ daemonVersion: '0.2.0' });
  const sims = [world.sim, ...nodeIds.slice(1).map((id) => world.join(id, { daemonVersion: '0.2.0' }))];
  world.connectNetworks();
  return { world, sims };
}

/** After each round, every node with a session has what the leader would derive from nothing. */
function follow(steps: readonly Step[]): void {
  const { world, sims } = threeNodes();
  const followers = new Followers(world.view);
  const known = new Map<string, NodeObjects>();
  const connect = (id: string, isOld = false): void =>
    followers.connect(world.view, id, (objects) => known.set(id, objects), isOld);
  for (const id of nodeIds) connect(id);
  world.onCommit = (events) => followers.note(world.view, events);
  let backup = world.view;
  for (const one of [...steps, { kind: 'send' } as const, { kind: 'elect' } as const]) {
    play(world, one);
    if (one.kind === 'backup') backup = world.view;
    // From here on, the same revisions have other content.
    if (one.kind === 'restore') {
      world.view = backup;
      for (const sim of sims) sim.bodies.clear();
    }
    if (one.kind === 'disconnect' || one.kind === 'restart') {
      followers[one.kind](one.nodeId);
      known.delete(one.nodeId);
      continue;
    }
    if (one.kind === 'elect' || one.kind === 'restore') {
      followers.elect(world.view);
      for (const id of nodeIds) connect(id);
    } else if (one.kind === 'connect' || one.kind === 'connect-old')
      connect(one.nodeId, one.kind === 'connect-old');
    else if (one.kind === 'send') followers.send(world.view, []);
    else continue;
    for (const [id, objects] of known)
      expect(comparable(objects)).toEqual(comparable(assignmentOf(world.view, id)));
  }
}

const histories = fc.property(fc.array(step, { minLength: 15, maxLength: 40 }), follow);

afterEach(() => vi.restoreAllMocks());

test('each node has its assignment, whatever rounds cover, and after elections, restarts and restores', async () => {
  await fc.assert(histories, { numRuns: Number(process.env['RUNS'] ?? 60) });
}, 600_000);

test.for<[string, () => unknown]>([
  [
    'a version that says nothing about the entries',
    () => vi.spyOn(Section.prototype, 'version', 'get').mockReturnValue('1'),
  ],
  ['a directory that misses changes', () => vi.spyOn(Directory.prototype, 'note').mockReturnValue()],
])('that check finds %s', { timeout: 120_000 }, async ([, inject]) => {
  inject();
  await expect(fc.assert(histories, { numRuns: 60, endOnFailure: true })).rejects.toMatchObject({
    cause: { message: expect.stringContaining('to deeply equal') },
  });
});

test('a new leader only sends the sections that differ, also to a node that has restarted', () => {
  const { world } = threeNodes();
  for (const name of ['shop', 'blog']) world.up(deployment({ web: service({ scale: 3 }) }, { name }));
  world.settle();
  const followers = new Followers(world.view);
  const resent = (): string[] => {
    followers.elect(world.view);
    followers.connect(world.view, 'node1', () => undefined);
    const { sections } = JSON.parse(followers.sent.at(-1) ?? '').update;
    return sections.flatMap((one) => (one.changes === undefined ? [] : one.section.split(' ')[0]));
  };
  expect(resent()).toEqual(['network', 'network', 'routes', 'nodes', 'entrances', 'tasks', 'tasks']);
  expect(resent()).toEqual([]);
  followers.restart('node1');
  expect(resent()).toEqual([]);
  const task = allOf(world.view, 'task').find((one) => one.nodeId === 'node2') ?? expect.unreachable();
  world.decide(() => [patch<'task'>(task, { status: { ...task.status, health: 'unhealthy' } })]);
  expect(resent()).toEqual(['tasks']);
});
