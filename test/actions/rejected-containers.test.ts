import { expect, test } from 'vitest';
import { containerLogs, inspectContainer } from '../../src/api/containers.ts';
import type { Operation } from '../../src/api/operation.ts';
import type { Queries } from '../../src/manager/queries.ts';
import { service as serviceOf } from '../cluster/world.ts';
import { fakeEngine } from '../fakes/fake-engine.ts';
import { fakeNode } from '../fakes/fake-node.ts';

const engine = fakeEngine({ clock: { nowMs: () => 0 } });
const task = {
  serviceId: 's',
  nodeId: 'n1',
  containerId: 'c'.repeat(64),
  projectName: 'shop',
  containerName: 'shop-web-1',
  createdMs: 0,
  attachments: [],
  ports: [],
  status: {
    state: 'rejected',
    restarts: 0,
    error: {
      code: 'ENGINE_COMMAND_NOT_FOUND',
      message: 'container shop-web-1: "serve" is not in the image web',
      hint: 'check the command',
    },
  },
};
const queries = {
  all: () => [],
  tasks: () => [task],
  taskOfContainer: () => task,
  get: () => ({ refs: { networks: {} }, spec: serviceOf({ image: 'web', command: ['serve'] }) }),
} as unknown as Queries;

/** Calls an operation for a container of which no engine knows anything. */
function call(operation: Operation, name: string): Promise<unknown> {
  return fakeNode({ engine, queries, manager: {} }).call(operation, { name });
}

// Source: docker inspect, Engine 28, of a container with a command that is not in its image.
test('`inspect` shows why a container could not be created', async () => {
  expect(await call(inspectContainer, 'shop-web-1')).toMatchObject({
    Name: '/shop-web-1',
    State: {
      Status: 'created',
      Running: false,
      ExitCode: 127,
      Error: expect.stringContaining('"serve" is not in the image'),
    },
    Config: { Image: 'web' },
  });
});

test('other commands fail with the reason', async () => {
  await expect(call(containerLogs, 'shop-web-1')).rejects.toMatchObject({
    message: 'container shop-web-1 could not be created: "serve" is not in the image web',
    hint: 'check the command',
  });
  await expect(call(containerLogs, 'another')).rejects.toThrow('no such container: another');
});
