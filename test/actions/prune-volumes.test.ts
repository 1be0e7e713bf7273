import { expect, test } from 'vitest';
import type { EventLog } from '../../src/actions/events/event-log.ts';
import { pruneVolumes } from '../../src/api/volumes.ts';
import type { Engine } from '../../src/engine/engine.ts';
import type { Queries } from '../../src/manager/queries.ts';
import type { Resources } from '../../src/manager/resources.ts';
import { fakeNode } from '../fakes/fake-node.ts';
import { viewWith } from '../fakes/view-with.ts';

test('volume prune keeps the record of a volume whose data is on another node', async () => {
  const [removed, forgotten]: [string[], string[]] = [[], []];
  // NOTE: only these calls and fields are used.
  const engine = {
    volumes: {
      list: async () => ['here', 'there'].map((name) => ({ name, labels: {}, mountpoint: '/nowhere' })),
      usersOf: () => [],
      remove: async (name: string) => void removed.push(name),
    },
  } as unknown as Engine;
  const queries = {
    all: () => [
      { id: 'v1', name: 'here', nodeId: 'node1' },
      { id: 'v2', name: 'there', nodeId: 'node2' },
    ],
    view: viewWith(),
  } as unknown as Queries;
  const resources = {
    removeVolume: async ({ name }: { readonly name: string }) => void forgotten.push(name),
  } as unknown as Resources;
  const eventLog = { add: () => undefined } as unknown as EventLog;
  const node = fakeNode({ engine, queries, eventLog, manager: { resources }, nodeId: 'node1' });
  await node.call(pruneVolumes, { body: { areAll: true } });
  expect([removed, forgotten]).toEqual([['here', 'there'], ['here']]);
});
