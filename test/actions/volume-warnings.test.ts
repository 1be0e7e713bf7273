import { expect, test } from 'vitest';
import type { Node } from '../../src/actions/node.ts';
import { coveredPaths } from '../../src/actions/volume-data/covered-paths.ts';
import { createVolume, inspectVolume } from '../../src/api/volumes.ts';
import { AppError } from '../../src/base/app-error.ts';
import type { TaskObject } from '../../src/model/task-object.ts';
import { fakeNode } from '../fakes/fake-node.ts';
import { viewWith } from '../fakes/view-with.ts';

function manager() {
  const made = new Map<string, object>();
  const volumes = {
    get: async (name: string) => made.get(name) ?? null,
    usersOf: () => [],
    create: async (wanted: { name: string }) => {
      made.set(wanted.name, { ...wanted, mountpoint: '/nowhere', createdMs: 0 });
      return wanted;
    },
  };
  const records = [
    { name: 'here', nodeId: 'n1', options: {} },
    { name: 'there', nodeId: 'n2', options: {} },
    { name: 'mounted', nodeId: 'n2', options: { device: '/mnt/a' } },
  ].map((one) => ({ ...one, desired: 'present' }));
  const queries = {
    all: () => records,
    view: viewWith(),
    get: (_: string, id: string) => ({ hostname: `host-${id}` }),
  };
  const resources = { createVolume: async () => undefined };
  return { made, ...fakeNode({ engine: { volumes }, queries, manager: { resources } }) };
}

test('volume create and inspect say that the data is on another node', async () => {
  const { call, warnings } = manager();
  for (const name of ['here', 'mounted', 'new']) await call(createVolume, { body: { name } });
  expect(warnings).toEqual([]);
  await call(createVolume, { body: { name: 'there' } });
  await call(inspectVolume, { name: 'there' });
  expect(warnings).toEqual(Array(2).fill(expect.stringContaining('volume there is on host-n2')));
});

test('a volume is only shared with a device', async () => {
  const { call, made } = manager();
  const body = { name: 'new', labels: { 'io.flotilla.shared': 'true' } };
  await expect(call(createVolume, { body })).rejects.toThrow("can't be shared");
  expect(made.size).toBe(0);
  await call(createVolume, {
    body: { ...body, options: { type: 'none', o: 'bind', device: '/mnt/a' } },
  });
  expect(made.size).toBe(1);
});

test('a backup warns about anonymous volumes inside the volume', async () => {
  const Mounts = [
    { Name: 'data', Destination: '/var/lib/pg' },
    { Name: 'a'.repeat(64), Destination: '/var/lib/pg/data' },
    { Name: 'b'.repeat(64), Destination: '/var/lib/pg-cache' },
    { Name: 'logs', Destination: '/var/lib/pg/logs' },
    { Destination: '/var/lib/pg/tmp' },
  ];
  const call = async (_: unknown, { name }: { name: string }) => {
    if (name === 'gone') throw new AppError({ code: 'DAEMON_CONTAINER_NOT_FOUND', message: name });
    return { Mounts };
  };
  const tasks = ['db', 'db', 'gone'].map(
    (name) => ({ containerId: name, serviceId: name, serviceName: name }) as TaskObject,
  );
  const node = { call } as unknown as Node;
  expect(await coveredPaths(node, { name: 'data', tasks }, new AbortController().signal)).toMatchObject([
    {
      code: 'ENGINE_VOLUME_COVERED',
      message: expect.stringContaining('/var/lib/pg/data of service db'),
    },
  ]);
});
