import { expect, test } from 'vitest';
import { largestUsers } from '../../src/actions/problems/largest-users.ts';
import { silentLog } from '../../src/base/log.ts';
import { World } from '../cluster/world.ts';
import { ManualClock } from '../fakes/manual-clock.ts';

const roomy = {
  memoryFreeBytes: 20e9,
  diskBytes: 1e9,
  diskFreeBytes: 5e8,
  diskInodes: 65_000,
  diskFreeInodes: 60_000,
};
const users = [
  { kind: 'volume', name: 'films', sizeBytes: 8e8, fileCount: 2 },
  { kind: 'container', name: 'mails', sizeBytes: 1e6, fileCount: 60_000 },
];

function node({ found = users, memory = { heldBytes: 0, limitBytes: 7e8 } } = {}) {
  const clock = new ManualClock();
  const containers = {
    memory: () => memory,
    list: () => ['db', 'web'].map((name) => ({ id: name, name })),
    usage: (id) => ({ memoryBytes: id === 'web' ? 4e8 : 2e8 }),
  };
  const engine = { containers, measured: 0, diskUsers: async () => ((engine.measured += 1), found) };
  const queries = { view: () => new World().view };
  const report = (usage) =>
    largestUsers({ engine, clock, queries, log: silentLog }, { ...roomy, ...usage });
  return { clock, engine, report };
}

test('a disk is only measured while it is filling, and not for each report', async () => {
  const { clock, engine, report } = node();
  expect([await report({}), engine.measured]).toEqual([{}, 0]);
  expect(await report({ diskFreeBytes: 0 })).toEqual({ diskUser: users[0] });
  expect([await report({ diskFreeInodes: 0 }), engine.measured]).toEqual([{ diskUser: users[1] }, 1]);
  await clock.advance(30_000);
  await report({ diskFreeBytes: 0 });
  expect(engine.measured).toBe(2);
});

test('a container is not blamed for a disk that something else has filled', async () => {
  expect(await node({ found: [users[1]] }).report({ diskFreeBytes: 0 })).toEqual({});
});

test('a report does not wait for a slow measurement', async () => {
  const { clock, report } = node({ found: new Promise(() => undefined) });
  const reported = report({ diskFreeBytes: 0 });
  await clock.advance(1_000);
  expect(await reported).toEqual({});
});

test.for([
  ['containers fill their common limit', 6.5e8, 20e9, 'web'],
  ['containers fill the machine', 4e8, 3e7, 'web'],
  ['there is enough', 6e8, 20e9, undefined],
  ['other programs fill the machine', 1e8, 3e7, undefined],
])('memory: %s', async ([, heldBytes, memoryFreeBytes, name]) => {
  const { report } = node({ memory: { heldBytes, limitBytes: 7e8 } });
  expect((await report({ memoryFreeBytes })).lowMemory?.containerName).toBe(name);
});
