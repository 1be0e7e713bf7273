import { PassThrough } from 'node:stream';
import { expect, test } from 'vitest';
import { NodeCalls } from '../../src/membership/node-calls.ts';
import { memorySession } from '../../src/wire/session.ts';
import { ManualClock } from '../fakes/manual-clock.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

function hundredNodes() {
  const clock = new ManualClock();
  const calls = new NodeCalls(clock, seededRandom(1));
  const nodeIds = Array.from({ length: 100 }, (_, index) => `node${index}`);
  const asked: { callId: string; nodeId: string }[] = [];
  const errors: unknown[] = [];
  for (const nodeId of nodeIds)
    calls.add({
      ...memorySession(queueMicrotask).manager,
      peer: { nodeId, role: 'worker', memberId: null },
      tellManagers: () => undefined,
      tellRole: () => undefined,
      askForCall: (callId) => void asked.push({ callId, nodeId }),
    });
  const call = (ids: readonly string[]): Promise<void> => {
    for (const id of ids)
      calls
        .to(
          id,
          id,
        )({ method: 'GET', target: '/', body: null, protocol: null, signal: undefined })
        .catch((error: unknown) => errors.push(error));
    return clock.advance(0);
  };
  return { clock, calls, nodeIds, asked, errors, call };
}

test('32 nodes are asked to connect at a time, until all have been asked', async () => {
  const { clock, calls, nodeIds, asked, call } = hundredNodes();
  await call(nodeIds);
  for (const count of [32, 32, 32, 4, 0]) {
    expect(asked).toHaveLength(count);
    for (const { callId, nodeId } of asked.splice(0)) calls.answer(callId, nodeId, new PassThrough());
    await clock.advance(100);
  }
});

test('no node is asked once its answer would be too late', async () => {
  const { clock, nodeIds, asked, errors, call } = hundredNodes();
  await call(nodeIds);
  await clock.advance(3_000);
  expect([asked.length, errors.length]).toEqual([32, 100]);
  await call(nodeIds.toReversed());
  expect(asked).toHaveLength(64);
});

test('many calls to a silent node hold up no other node', async () => {
  const { nodeIds, asked, call } = hundredNodes();
  await call([...nodeIds.map(() => 'node0'), 'node1']);
  expect(asked).toHaveLength(101);
});

test('a single call does not wait behind a question to all nodes, and its node gets the older call too', async () => {
  const { clock, calls, nodeIds, asked, errors, call } = hundredNodes();
  await call(nodeIds);
  await call(['node50']);
  calls.answer(asked[0].callId, asked[0].nodeId, new PassThrough());
  await clock.advance(0);
  await clock.advance(3_000);
  expect(asked.slice(32)).toMatchObject([{ nodeId: 'node50' }, { nodeId: 'node50' }]);
  expect(errors.join()).toContain('the leader is too busy');
});
