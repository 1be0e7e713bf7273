import { expect, test } from 'vitest';
import { publishedPortsOf, summarize } from '../../src/actions/containers/summaries.ts';
import type { ContainerSummary } from '../../src/api/containers.ts';
import { versionOf } from '../../src/cluster/decide/versions.ts';
import type { Queries } from '../../src/manager/queries.ts';
import type { Service } from '../../src/model/project.ts';
import { service as serviceOf } from '../cluster/world.ts';
import { plainSpec } from '../engine/plain-spec.ts';
import { fakeEngine } from '../fakes/fake-engine.ts';

const containerId = 'c'.repeat(64);
const published = [{ hostIp: '0.0.0.0', hostPort: 8080, containerPort: 80, protocol: 'tcp' }];

/** The line of `ps` for a container of a service, or for a task whose container could not be created. */
async function lineOf(
  service: Partial<Service>,
  { isRejected }: { readonly isRejected: boolean },
): Promise<ContainerSummary | undefined> {
  const engine = fakeEngine({ clock: { nowMs: () => 0 } });
  engine.addImage('web', { exposedPorts: ['80/tcp', '53/udp'] });
  if (!isRejected) {
    await engine.containers.create(containerId, plainSpec({ name: 'web-1', image: 'web' }));
    await engine.containers.start(containerId);
  }
  // NOTE: only these fields of a task and a service are used.
  const task = {
    serviceId: 's',
    nodeId: 'n1',
    containerId,
    containerName: 'web-1',
    projectName: 'shop',
    attachments: [],
    ports: published,
    status: { state: isRejected ? 'rejected' : 'running', error: null },
  };
  const queries = {
    tasksWithGuests: () => [task],
    get: (kind: string) => (kind === 'service' ? { spec: serviceOf(service) } : null),
    versionOf,
  } as unknown as Queries;
  return summarize({
    engine,
    queries,
    nodeId: 'n1',
    projectName: 'shop',
    isAll: true,
  })[0];
}

test.for([
  ['waits for its node, because of its data', 'running', 'running', 1],
  ['was replaced on another node', 'removed', 'removing', 0],
] as const)('a container on a node that is down and %s', ([, desired, state, shown]) => {
  const task = {
    nodeId: 'n2',
    desired,
    attachments: [],
    ports: [],
    status: { state: 'running', error: null },
  };
  const queries = {
    tasksWithGuests: () => [task],
    get: (kind: string) => (kind === 'node' ? { status: 'down' } : null),
  } as unknown as Queries;
  const engine = fakeEngine({ clock: { nowMs: () => 0 } });
  const options = { engine, queries, nodeId: 'n1', projectName: 'shop' };
  expect(summarize({ ...options, isAll: true }).map((one) => one.state)).toEqual([state]);
  expect(summarize({ ...options, isAll: false })).toHaveLength(shown);
});

test('a container on another node is listed with the image that it runs, not with that of a failed update', () => {
  const task = {
    nodeId: 'n2',
    specHash: 'old',
    attachments: [],
    ports: [],
    status: { state: 'running' },
  };
  const previous = { specHash: 'old', spec: serviceOf({ image: 'web:1' }) };
  const service = { specHash: 'new', spec: serviceOf({ image: 'web:2' }), previous };
  const queries = {
    tasksWithGuests: () => [task],
    get: (kind: string) => (kind === 'service' ? service : null),
    versionOf,
  } as unknown as Queries;
  const engine = fakeEngine({ clock: { nowMs: () => 0 } });
  const options = { engine, queries, nodeId: 'n1', projectName: 'shop', isAll: true };
  expect(summarize(options).map((one) => one.image)).toEqual(['web:1']);
});

test.for([
  [{}, 'serve --port 80'],
  [{ command: ['check'] }, 'serve check'],
  [{ entrypoint: ['sh'] }, 'sh'],
] as const)(
  'a container on another node is listed with the command of its image: %o',
  ([spec, text]) => {
    const image = { id: 'sha256:1', entrypoint: ['serve'], cmd: ['--port', '80'] };
    const task = { nodeId: 'n2', attachments: [], ports: [], status: { state: 'running', image } };
    const queries = {
      tasksWithGuests: () => [task],
      get: (kind: string) => (kind === 'service' ? { spec: serviceOf(spec) } : null),
      versionOf,
    } as unknown as Queries;
    const engine = fakeEngine({ clock: { nowMs: () => 0 } });
    const options = { engine, queries, nodeId: 'n1', projectName: 'shop', isAll: true };
    expect(summarize(options).map((one) => one.command.join(' '))).toEqual([text]);
  },
);

test('a container on another node is listed with the ports and the origin of its image', () => {
  const origin = { createdMs: 1, sizeBytes: 2, os: 'linux', architecture: 'arm64' };
  const image = { id: 'sha256:1', exposedPorts: ['6379/tcp'], origin };
  const task = { nodeId: 'n2', attachments: [], ports: [], status: { state: 'running', image } };
  const queries = { tasksWithGuests: () => [task], get: () => null } as unknown as Queries;
  const engine = fakeEngine({ clock: { nowMs: () => 0 } });
  const options = { engine, queries, nodeId: 'n1', projectName: 'shop', isAll: true };
  const port = { hostIp: null, hostPort: null, containerPort: 6379, protocol: 'tcp' };
  expect(summarize(options)).toMatchObject([{ ports: [port], imageOrigin: origin }]);
});

// Source: docker ps, PORTS.
test('exposed ports are listed after the published ones', async () => {
  const line = await lineOf({ expose: ['9000-9001', '80'] }, { isRejected: false });
  expect(line?.ports.map((one) => `${one.hostPort ?? ''} ${one.containerPort}/${one.protocol}`)).toEqual(
    ['8080 80/tcp', ' 53/udp', ' 9000/tcp', ' 9001/tcp'],
  );
});

test('a container that could not be created is listed with the command of its service', async () => {
  const line = await lineOf({ entrypoint: ['/run'], command: ['--now'] }, { isRejected: true });
  expect(line).toMatchObject({ name: 'web-1', command: ['/run', '--now'], ports: [] });
});

test('a port that is published on all addresses has a line for each address family on every node', () => {
  const port = { hostIp: '', hostPort: 8080, containerPort: 80, protocol: 'tcp' } as const;
  const lines = publishedPortsOf({ ports: [port] });
  expect(lines.map((one) => one.hostIp)).toEqual(['0.0.0.0', '::']);
  expect(publishedPortsOf({ ports: [{ ...port, hostIp: '10.0.0.1' }] })).toEqual([
    { ...port, hostIp: '10.0.0.1' },
  ]);
});
