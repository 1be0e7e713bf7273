import { expect, test } from 'vitest';
import { put } from '../../src/cluster/decide/draft.ts';
import { newNode } from '../../src/cluster/decide/node-facts.ts';
import { applyChanges } from '../../src/cluster/state/apply.ts';
import { allOf, emptyView } from '../../src/cluster/state/view.ts';
import { Drains } from '../../src/manager/drains.ts';
import { Sampler } from '../../src/manager/sampler.ts';
import type { ManagerMessage } from '../../src/wire/session.ts';
import { deployment, service, World } from '../cluster/world.ts';
import { ManualClock } from '../fakes/manual-clock.ts';

/** `a` has the task; `late` has no session yet, `old` is of the last release, and `down` is down. */
function cluster() {
  const world = new World();
  world.up(deployment({ web: service() }));
  const task = { ...allOf(world.view, 'task')[0]!, id: 't', nodeId: 'a' };
  const nodes = ['a', 'b', 'late', 'old', 'down'].map((id) => ({
    ...newNode(id, 'worker'),
    status: id === 'down' ? ('down' as const) : ('ready' as const),
  }));
  const changes = [...nodes, { ...task, version: 0 }].map(put);
  const { view } = applyChanges(emptyView(), { revision: 1, timeMs: 0, changes });
  const sessions = new Set(['a', 'b', 'old']);
  const sent: string[] = [];
  const ask = (nodeId: string, { kind }: ManagerMessage) =>
    sessions.has(nodeId) && nodeId !== 'old' && sent.push(`${kind} ${nodeId}`) > 0;
  return { view: () => view, ask, hasSession: (id: string) => sessions.has(id), sessions, sent };
}

const usage = [{ taskId: 't', cpuMs: 1, memoryBytes: 2, memoryLimitBytes: 3 }];
const sample = { epoch: '', monotonicMs: 0, traffic: [], usage };

test('samples are complete when all nodes that were asked have answered, each for its own containers', async () => {
  const parts = cluster();
  const sampler = new Sampler({ ...parts, clock: new ManualClock() });
  const collected = sampler.collect({ usageOf: 'all' });
  expect(parts.sent).toEqual(['ask-sample a', 'ask-sample b']);
  for (const id of ['a', 'b']) sampler.receive(id, 1, sample);
  const { nodes, missing } = await collected;
  expect([nodes.get('a')?.usage, nodes.get('b')?.usage, missing]).toEqual([usage, [], ['late', 'old']]);
});

test('a node that does not answer is missing after two seconds', async () => {
  const clock = new ManualClock();
  const sampler = new Sampler({ ...cluster(), clock });
  const collected = sampler.collect({ usageOf: [] });
  sampler.receive('a', 1, sample);
  sampler.receive('b', 7, sample);
  await clock.advance(2000);
  expect((await collected).missing).toEqual(['b', 'late', 'old']);
});

test('a container is drained when every proxy is idle, also that of a node that connects later', () => {
  const parts = cluster();
  const drains = new Drains(parts);
  drains.ask('a', 't', 1);
  drains.idle('b', 't', 1);
  expect(parts.sent).toEqual(['ask-idle b']);
  parts.sessions.add('late');
  drains.ask('a', 't', 1);
  drains.idle('late', 't', 1);
  expect(parts.sent).toEqual(['ask-idle b', 'ask-idle late', 'drained a']);
});

test('an answer about an earlier stop does not count, and nobody waits for a node that goes down', () => {
  const parts = cluster();
  const drains = new Drains(parts);
  drains.ask('a', 't', 1);
  drains.ask('a', 't', 2);
  drains.gone('late');
  drains.idle('b', 't', 1);
  expect(parts.sent).not.toContain('drained a');
  drains.idle('b', 't', 2);
  expect(parts.sent).toContain('drained a');
});

test('a node can only have its own containers drained', () => {
  const parts = cluster();
  new Drains(parts).ask('b', 't', 1);
  expect(parts.sent).toEqual(['drained b']);
});
