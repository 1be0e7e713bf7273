import { expect, test } from 'vitest';
import { renameContainer } from '../../src/api/containers.ts';
import { plainSpec } from '../engine/plain-spec.ts';
import { fakeEngine } from '../fakes/fake-engine.ts';
import { fakeNode } from '../fakes/fake-node.ts';

test('rename waits for the agent, which would restore the old name until it knows the new one', async () => {
  const id = 'c'.repeat(64);
  const engine = fakeEngine({ clock: { nowMs: () => 0 } });
  engine.addImage('busybox');
  await engine.containers.create(id, plainSpec({ name: 'old' }));
  const stored = Promise.withResolvers();
  const node = fakeNode({
    engine,
    queries: { all: () => [], tasks: () => [], onCommit: () => () => undefined },
    clock: { nowMs: () => 0, monotonicMs: () => 0, after: () => () => undefined },
    manager: { control: { rename: async () => stored.resolve() } },
  });
  const answer = node.call(renameContainer, { name: 'old', to: 'new' });
  await Promise.race([stored.promise, answer]);
  await new Promise((resolve) => setImmediate(resolve));
  expect(engine.containers.get(id).name).toBe('old');
  await engine.containers.rename(id, 'new');
  expect(await answer).toEqual({});
  expect(engine.containers.get(id).name).toBe('new');
});
