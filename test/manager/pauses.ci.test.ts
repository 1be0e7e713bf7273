import { expect, test } from 'vitest';
import { Inbox } from '../../src/agent/inbox.ts';
import { silentLog } from '../../src/base/log.ts';
import { patch, remove } from '../../src/cluster/decide/draft.ts';
import { applyChanges } from '../../src/cluster/state/apply.ts';
import { allOf, get, tasksOfNode, type View } from '../../src/cluster/state/view.ts';
import { isWithdrawal } from '../../src/cluster/view/withdrawals.ts';
import { Dispatch } from '../../src/manager/dispatch.ts';
import { Planner } from '../../src/manager/planner.ts';
import type { NodeObjects } from '../../src/model/assignment.ts';
import type { NodeObject } from '../../src/model/objects.ts';
import type { TaskObject, TaskStatus } from '../../src/model/task-object.ts';
import type { Change } from '../../src/model/transaction.ts';
import { type AgentMessage, type ManagerMessage, memorySession } from '../../src/wire/session.ts';
import { assignmentOf } from '../cluster/assignment-of.ts';
import { comparable } from '../cluster/followers.ts';
import { deployment, node, service, World } from '../cluster/world.ts';
import { ManualClock } from '../fakes/manual-clock.ts';
import { memoryStore } from '../fakes/memory-store.ts';
import { seededRandom } from '../fakes/seeded-random.ts';
import { fc } from '../property.ts';

/** An application has a container on each node. */
function viewWith(nodeCount: number): View {
  const world = new World();
  for (let number = 2; number <= nodeCount; number += 1) world.join(`node${number}`);
  world.connectNetworks();
  world.up(deployment({ web: service({ scale: nodeCount }) }));
  world.settle();
  return world.view;
}

const fifty = viewWith(50);
const taskOn = (view: View, id: string): TaskObject => tasksOfNode(view, id)[0] ?? expect.unreachable();
const nodeOf = (view: View, id: string): NodeObject => get(view, 'node', id) ?? expect.unreachable();
const reported = (task: TaskObject, status: Partial<TaskStatus>): Change =>
  patch<'task'>(task, { status: { ...task.status, ...status } });

type Agent = {
  readonly send: (message: AgentMessage) => void;
  readonly kinds: ManagerMessage['kind'][];
  objects: NodeObjects | null;
  revision: number;
};

/** Each message costs the leader `sendMs`. Every tenth node is of version 0.2. */
async function leaderOf(view: View, sendMs: number) {
  const manual = new ManualClock();
  let [spentMs, renames] = [0, 0];
  const { nowMs, sleep, after } = manual;
  const clock = { nowMs, sleep, after, monotonicMs: () => nowMs() + spentMs };
  const store = memoryStore({ nowMs, view });
  const parts = { store, clock, log: silentLog };
  const dispatch = new Dispatch({
    ...parts,
    planner: new Planner({ ...parts, random: seededRandom(1) }),
  });
  const agents = new Map<string, Agent>();
  const connect = (nodeId: string): void => {
    const { agent: end, manager } = memorySession(queueMicrotask);
    const agent: Agent = { send: end.send, kinds: [], objects: null, revision: 0 };
    const inbox = new Inbox(nodeId);
    agents.set(nodeId, agent);
    end.onMessage((message) => {
      agent.kinds.push(message.kind);
      if (message.kind !== 'update' && message.kind !== 'assignment') return;
      agent.objects = inbox.take(message);
      agent.revision = (
        message.kind === 'update' ? message.update : message.assignment
      ).authority.revision;
      end.send({ kind: 'applied', revision: agent.revision });
    });
    dispatch.connect({ ...manager, send: (message) => ((spentMs += sendMs), manager.send(message)) });
    const { hostname, address } = nodeOf(store.view(), nodeId);
    const facts = { ...node, nodeId, hostname, address: address ?? '' };
    const sections = nodeId.endsWith('0') ? undefined : inbox.open();
    end.send({ kind: 'hello', facts, held: null, sections, hasSamples: true });
  };
  /** Only gives the outbox its turns. */
  const moment = async (): Promise<void> => {
    for (let turn = 0; turn < 5; turn += 1) await manual.advance(1);
  };
  const elapse = (ms: number): Promise<void> => manual.advance(ms).then(moment);
  const commit = (change: Change): Promise<void> => store.propose([change]).then(moment);
  for (const { id } of allOf(view, 'node')) connect(id);
  await moment();
  await elapse(2_000);
  await elapse(2_000);
  return {
    store,
    dispatch,
    agents,
    connect,
    moment,
    elapse,
    commit,
    agent: (id: string): Agent => agents.get(id) ?? expect.unreachable(),
    /** Concerns all nodes, and is not urgent. */
    rename: () =>
      commit(patch<'node'>(nodeOf(store.view(), 'node1'), { hostname: `n${(renames += 1)}x` })),
    currentCount: () =>
      [...agents.values()].filter((one) => one.revision === store.view().revision).length,
  };
}

type Leader = Awaited<ReturnType<typeof leaderOf>>;

/** One commit has been sent, and the next one waits. */
async function pausing(sendMs = 1): Promise<Leader> {
  const leader = await leaderOf(fifty, sendMs);
  await leader.rename();
  expect(leader.currentCount()).toBe(50);
  await leader.rename();
  expect(leader.currentCount()).toBe(0);
  return leader;
}

test('thirty nodes get each commit at once, also from a slow leader', async () => {
  const leader = await leaderOf(viewWith(30), 1);
  for (let count = 0; count < 3; count += 1) {
    await leader.rename();
    expect(leader.currentCount()).toBe(30);
  }
});

test.for([
  [0.1, 45],
  [0.2, 90],
  [1, 100],
] as const)(
  'if a message takes %d ms, fifty nodes get the commits of %d ms as one',
  async ([sendMs, ms]) => {
    const leader = await pausing(sendMs);
    const { kinds } = leader.agent('node2');
    kinds.length = 0;
    await leader.rename();
    await leader.elapse(ms - 25);
    expect(kinds).toEqual([]);
    await leader.elapse(10);
    expect([kinds, leader.currentCount()]).toEqual([['update'], 50]);
  },
);

test.for<[string, (leader: Leader) => unknown]>([
  [
    'a withdrawal',
    (one) => one.commit(reported(taskOn(one.store.view(), 'node2'), { health: 'unhealthy' })),
  ],
  ['the end of a command', (one) => one.dispatch.askNodes(['node2'], () => undefined)],
  ['a wait for all nodes', (one) => void one.dispatch.whenAppliedElsewhere('node1')],
])('%s ends the pause', async ([, act]) => {
  const leader = await pausing();
  await act(leader);
  await leader.moment();
  expect(leader.currentCount()).toBe(50);
});

test('a confirmation neither waits for the pause nor ends it', async () => {
  const leader = await pausing();
  const { send, revision, kinds } = leader.agent('node2');
  send({ kind: 'ask-applied', revision });
  await leader.moment();
  expect([kinds.at(-1), leader.currentCount()]).toEqual(['applied-everywhere', 0]);
});

test('a node that connects in a pause has its assignment before it is asked about a container', async () => {
  const leader = await pausing();
  leader.connect('node3');
  await leader.moment();
  leader.agent('node2').send({ kind: 'ask-drained', taskId: taskOn(fifty, 'node2').id, round: 1 });
  await leader.moment();
  expect(leader.agent('node3').kinds).toEqual(['update', 'ask-idle']);
});

test('no node keeps a withdrawn container, confirmations are true and prompt, and nothing is lost', async () => {
  const step = fc.tuple(
    fc.constantFrom('rename', 'unhealthy', 'healthy', 'connect', 'ask', 'wait'),
    fc.constantFrom('node2', 'node3', 'node10'),
  );
  const law = fc.property(fc.array(step, { minLength: 25, maxLength: 25 }), async (steps) => {
    const leader = await pausing();
    const { store, agents } = leader;
    for (const [kind, id] of steps) {
      const { send, revision, kinds, objects } = leader.agent(id);
      const task = taskOn(store.view(), id);
      kinds.length = 0;
      if (kind === 'rename') await leader.rename();
      else if (kind === 'wait') await leader.elapse(40);
      else if (kind === 'connect') leader.connect(id);
      else if (kind === 'ask') send({ kind: 'ask-applied', revision });
      else await leader.commit(reported(task, { health: kind }));
      await leader.moment();
      const all = [...agents.values()];
      const serving = all
        .flatMap((one) => one.objects?.remoteTasks?.flat() ?? [])
        .filter((one) => one.state === 'serving');
      expect(
        serving.filter((one) => get(store.view(), 'task', one.id)?.status.health === 'unhealthy'),
      ).toEqual([]);
      if (kind !== 'ask') continue;
      expect(kinds).toContain('applied-everywhere');
      const renamesIn = (of: NodeObjects | null): number =>
        Number(of?.nodes?.[0]?.hostname.slice(1, -1) ?? 0);
      expect(Math.min(...all.map((one) => renamesIn(one.objects)))).toBeGreaterThanOrEqual(
        renamesIn(objects),
      );
    }
    await leader.elapse(100);
    for (const id of ['node2', 'node3', 'node10', 'node49'])
      expect(comparable(leader.agent(id).objects ?? expect.unreachable())).toEqual(
        comparable(assignmentOf(store.view(), id)),
      );
  });
  await fc.assert(law, { numRuns: 5 });
}, 60_000);

const [task, host] = [taskOn(fifty, 'node2'), nodeOf(fifty, 'node2')];

test.for<[string, boolean, Change]>([
  ['a removal', true, patch<'task'>(task, { desired: 'removed' })],
  ['a stop', true, patch<'task'>(task, { desired: 'stopped' })],
  ['a restart', true, patch<'task'>(task, { restartCount: 1 })],
  ['a disconnection', true, patch<'task'>(task, { attachments: [] })],
  ['a crash', true, reported(task, { state: 'exited' })],
  ['a closed port', true, reported(task, { closedPort: { port: 80, isOverdue: false } })],
  ['a lost node', true, patch<'node'>(host, { status: 'down' })],
  [
    'a shutdown',
    true,
    patch<'node'>(host, { shutdown: { bootId: node.bootId, sinceMs: 0, isStopping: true } }),
  ],
  ['a removed node', true, remove(host)],
  ['a passed health check', false, reported(task, { health: 'healthy' })],
  ['a new container', false, patch<'task'>(task, { id: 'new' })],
  ['a label', false, patch<'node'>(host, { labels: { a: 'b' } })],
])('%s is a withdrawal: %s', ([, expected, change]) => {
  const { view, events } = applyChanges(fifty, {
    revision: fifty.revision + 1,
    timeMs: 0,
    changes: [change],
  });
  expect(events.map((one) => isWithdrawal(view, one))).toEqual([expected]);
});
