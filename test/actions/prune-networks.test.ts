import { expect, test } from 'vitest';
import { pruneNetworks } from '../../src/api/networks.ts';
import { fakeNode } from '../fakes/fake-node.ts';
import { viewWith } from '../fakes/view-with.ts';

test('network prune removes a network whose last container `rm` has just removed', async () => {
  const states = ['running', 'stopped', 'removed'];
  const queries = {
    all: () => states.map((id) => ({ id, name: `of-${id}`, desired: 'present', labels: {} })),
    tasks: () => states.map((desired) => ({ desired, attachments: [{ networkId: desired }] })),
    view: viewWith(),
  };
  const resources = { removeNetwork: async () => undefined };
  const node = fakeNode({ queries, eventLog: { add: () => undefined }, manager: { resources } });
  expect(await node.call(pruneNetworks, { body: {} })).toEqual({ removed: ['of-removed'] });
});
