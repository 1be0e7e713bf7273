import { expect, test } from 'vitest';
import { silentLog } from '../../src/base/log.ts';
import { runAtOnce } from '../../src/base/pacer.ts';
import { guestsOf } from '../../src/cluster/decide/docker-clients/guests.ts';
import { Draft, patch, put, remove } from '../../src/cluster/decide/draft.ts';
import { leaderGraceMs } from '../../src/cluster/decide/node-health.ts';
import { decideReport } from '../../src/cluster/decide/report.ts';
import { applyTransaction } from '../../src/cluster/state/apply.ts';
import { allOf, taskOfContainer, tasksOfNode } from '../../src/cluster/state/view.ts';
import { Assignments } from '../../src/cluster/view/assignments.ts';
import type { ObjectChanges } from '../../src/cluster/view/tracked-assignment.ts';
import { Outbox } from '../../src/manager/outbox.ts';
import { Publisher } from '../../src/manager/publisher.ts';
import { decodeTransaction, encodeTransaction } from '../../src/manager/store/transaction-codec.ts';
import { sectionNames } from '../../src/model/directory/sections.ts';
import { projectLabel, serviceLabel } from '../../src/model/services/compose-labels.ts';
import { standaloneProject } from '../../src/model/standalone.ts';
import type { Change } from '../../src/model/transaction.ts';
import { deployment, service, World } from '../cluster/world.ts';

// What a large cluster costs, as far as it can be counted. `make bench ONLY=scale` measures the rest.

/** An application has a container on each node. */
function cluster(nodeCount: number): World {
  const world = new World();
  for (let number = 2; number <= nodeCount; number += 1) world.join(`node${number}`);
  world.connectNetworks();
  world.up(deployment({ web: service({ scale: nodeCount }) }));
  world.settle();
  return world;
}

/** Connects all nodes. `commit` takes the way of the store, and returns what the nodes are sent. */
function connected({ view: first }: World) {
  let view = first;
  const assignments = new Assignments(view);
  const sent: ObjectChanges[] = [];
  runAtOnce(assignments.round(view));
  for (const { id } of allOf(view, 'node'))
    assignments.add(view, { nodeId: id, versions: {} }, (changes) => sent.push(changes));
  const commit = (changes: readonly Change[]): ObjectChanges[] => {
    const bytes = encodeTransaction({ requestId: `at ${view.revision}`, timeMs: 0, changes }, 1);
    const applied = applyTransaction(view, view.revision + 1, decodeTransaction(bytes, 1, view));
    ({ view } = applied);
    assignments.note(view, applied.events);
    runAtOnce(assignments.round(view));
    return sent.splice(0);
  };
  return { wholes: sent.splice(0), commit };
}

test('all nodes get the same objects for the sections of the directory, so the leader encodes them once', () => {
  const world = cluster(10);
  const { wholes, commit } = connected(world);
  const counts = (updates: readonly ObjectChanges[]): number[] => {
    const all = updates.flatMap((one) => one.sections).filter((one) => one.version !== '0.0');
    return [all.length, new Set(all).size];
  };
  expect(counts(wholes)).toEqual([30, 3]);
  const [task = expect.unreachable()] = tasksOfNode(world.view, 'node1');
  expect(counts(commit([patch<'task'>(task, { containerName: 'renamed' })]))).toEqual([9, 1]);
});

test('a report is not sent back to its node, nor is a service whose definition stays the same', () => {
  const world = cluster(3);
  const { commit } = connected(world);
  const [task = expect.unreachable()] = tasksOfNode(world.view, 'node1');
  const sent = commit([patch<'task'>(task, { status: { ...task.status, health: 'unhealthy' } })]);
  const changes = { put: [], tasks: [], states: [[task.id, 'running']], gone: [] };
  const update = { tasks: [], sections: [{ changes }] };
  expect(sent).toMatchObject([update, update]);
  expect(
    commit(allOf(world.view, 'service').map((one) => patch<'service'>(one, { replicas: 4 }))),
  ).toEqual([]);
});

test('a node that reports to a new leader what is stored already writes nothing', () => {
  const { view } = cluster(2);
  const tasks = tasksOfNode(view, 'node1').map(({ id, status }) => ({
    taskId: id,
    status: structuredClone(status),
  }));
  expect(tasks).toHaveLength(1);
  expect(decideReport(view, { nodeId: 'node1', tasks, removedVolumes: [] })).toEqual([]);
});

test('a container is found by its ID, also among others that begin alike', () => {
  const { view } = cluster(3);
  for (const task of allOf(view, 'task')) {
    expect(taskOfContainer(view, task.containerId)).toBe(task);
    expect(taskOfContainer(view, task.containerId.slice(0, 12))).toBeNull();
  }
});

test('a hundred nodes get 5 s more to find a new leader', () => {
  expect(leaderGraceMs(cluster(100).view)).toBe(11_000);
});

test('if a bug ends a round, all nodes begin again with the next commit', () => {
  const world = cluster(3);
  const clock = { monotonicMs: () => 0, after: () => () => undefined };
  const outbox = new Outbox({ clock, log: silentLog });
  const publisher = new Publisher({ view: () => world.view, outbox, clock });
  const sequences: number[] = [];
  for (const { id } of allOf(world.view, 'node'))
    publisher.subscribe({ nodeId: id, versions: {} }, ({ sequence }) => {
      if (sequences.push(sequence) === 4) throw new Error('a bug');
    });
  world.onCommit = (events) => publisher.committed(events);
  for (const node of allOf(world.view, 'node'))
    world.decide(() => [patch<'node'>(node, { hostname: `renamed-${node.id}` })]);
  expect(sequences).toEqual([0, 0, 0, 1, 0, 0, 0, 1, 1, 1]);
});

test('a node that joins or leaves one network is only told about the sections of that network', () => {
  const world = cluster(3);
  const networks = { default: { name: 'blog_default', ipam: {} } };
  world.up(deployment({ web: service({ scale: 3 }) }, { name: 'blog', project: { networks } }));
  world.settle();
  const { commit } = connected(world);
  const task = tasksOfNode(world.view, 'node1').find((one) => one.projectName === 'blog');
  const [{ networkId }] = task.attachments;
  const names = [sectionNames.network(networkId), sectionNames.tasks(networkId)];
  expect(commit([remove(task)]).flatMap((one) => one.left)).toEqual(names);
  const sections = commit([put(task)]).flatMap((one) => one.sections);
  expect(sections.filter((one) => one.isWhole).map((one) => one.section)).toEqual(names);
});

test("an application's guests follow their labels", () => {
  const { view } = cluster(1);
  const [web] = allOf(view, 'service');
  const guestOf = (project) => ({
    ...web,
    id: 'guest',
    projectName: standaloneProject('guest'),
    spec: { ...web.spec, labels: { [projectLabel]: project, [serviceLabel]: 'db' } },
  });
  const draft = new Draft(view, 0);
  const countsAfter = (change) => {
    draft.apply([change]);
    return ['shop', 'blog'].map((name) => guestsOf(draft.view, name).length);
  };
  expect(countsAfter(put(guestOf('shop')))).toEqual([1, 0]);
  expect(countsAfter(put(guestOf('blog')))).toEqual([0, 1]);
  expect(countsAfter(remove(guestOf('blog')))).toEqual([0, 0]);
});
