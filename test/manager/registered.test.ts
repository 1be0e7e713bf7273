import { expect, test } from 'vitest';
import { silentLog } from '../../src/base/log.ts';
import { createManager } from '../../src/manager/manager.ts';
import { whenRegistered } from '../../src/manager/registered.ts';
import { memorySession } from '../../src/wire/session.ts';
import { node } from '../cluster/world.ts';
import { ManualClock } from '../fakes/manual-clock.ts';
import { memoryStore } from '../fakes/memory-store.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

function newMachine() {
  const clock = new ManualClock();
  const store = memoryStore({ nowMs: clock.nowMs });
  const manager = createManager({
    store,
    clock,
    random: seededRandom(1),
    log: silentLog,
    addressPools: [],
  });
  return { clock, store, manager };
}

test("the first command on a new machine finds its node, however late the agent's first message is", async () => {
  const { clock, store, manager } = newMachine();
  const found = whenRegistered(store, node.nodeId, clock).then(() => manager.queries.node(node.nodeId));
  await clock.advance(5_000);
  const session = memorySession(queueMicrotask);
  manager.connectAgent(session.manager);
  session.agent.send({ kind: 'hello', facts: node, held: null });
  expect((await found).hostname).toBe(node.hostname);
  await manager.close();
});

test("a daemon whose store can't be written answers in the end", async () => {
  const { clock, store, manager } = newMachine();
  const waiting = whenRegistered(store, node.nodeId, clock);
  await clock.advance(15_000);
  await expect(waiting).resolves.toBeUndefined();
  await manager.close();
});
