import { expect, test } from 'vitest';
import { inspectContainer } from '../../src/api/containers.ts';
import { parseTolerant } from '../../src/base/shape.ts';
import { inspect } from '../../src/actions/containers/inspect-container.ts';
import type { Queries } from '../../src/manager/queries.ts';
import type { ImageConfig } from '../../src/model/container.ts';
import type { Service } from '../../src/model/project.ts';
import { service as serviceOf } from '../cluster/world.ts';
import { plainSpec } from '../engine/plain-spec.ts';
import { fakeEngine } from '../fakes/fake-engine.ts';

const containerId = 'c'.repeat(64);
const ports = [{ hostIp: '', hostPort: 8080, containerPort: 80, protocol: 'tcp' }];

async function inspected(
  service: Partial<Service>,
  fields: Parameters<typeof plainSpec>[0] = {},
  image: Partial<ImageConfig> = {},
  { networkName = 'shop_default', isRestarting = false } = {},
): ReturnType<typeof inspect> {
  const engine = fakeEngine({ clock: { nowMs: () => 0 } });
  engine.addImage('web', {
    env: ['PATH=/bin', 'VERSION=1'],
    entrypoint: ['/entry'],
    cmd: ['serve'],
    exposedPorts: ['80/tcp', '443/tcp'],
    ...image,
  });
  await engine.volumes.create({ name: 'shop_data', driver: 'local', labels: {}, options: {} });
  const spec = plainSpec({ name: 'web-1', image: 'web', entrypoint: null, command: null, ...fields });
  await engine.containers.create(containerId, spec);
  await engine.containers.start(containerId);
  if (isRestarting) await engine.containers.stop(containerId, { graceMs: 0 });
  const info = engine.containers.get(containerId);
  if (info === null) throw new Error('there is no container');
  // NOTE: only these fields of tasks, services and networks are used.
  const queries = {
    taskOfContainer: () => ({
      containerId: info.id,
      serviceId: 's',
      projectName: 'shop',
      ports,
      joins: [],
      attachments: [{ networkId: 'n', ip: '10.0.0.2', ip6: null, mac: null, aliases: ['web'] }],
      status: { state: isRestarting ? 'restarting' : 'running', restarts: 0, error: null },
    }),
    get: (kind: string) =>
      kind === 'service'
        ? {
            projectName: 'shop',
            refs: { networks: {} },
            spec: serviceOf(service),
            run: { isAutoRemoved: true },
          }
        : {
            name: networkName,
            subnet: '10.0.0.0/16',
            gateway: '10.0.0.1',
            subnet6: null,
            gateway6: null,
          },
  } as unknown as Queries;
  const answer = await inspect({ engine, queries }, info);
  expect(parseTolerant(inspectContainer.response.shape, answer, 'inspect')).toEqual({
    kind: 'parsed',
    value: answer,
  });
  return answer;
}

// Source: docker inspect, Engine 28: scripts read these.
test('ports are listed by container port, with string values', async () => {
  const { NetworkSettings, HostConfig, Config } = await inspected({
    ports: [{ target: 80, published: '8080' }],
  });
  const bindings = [
    { HostIp: '0.0.0.0', HostPort: '8080' },
    { HostIp: '::', HostPort: '8080' },
  ];
  expect(NetworkSettings.Ports).toEqual({ '80/tcp': bindings, '443/tcp': null });
  expect(HostConfig.PortBindings).toEqual({ '80/tcp': [{ HostIp: '', HostPort: '8080' }] });
  expect(Config.ExposedPorts).toEqual({ '80/tcp': {}, '443/tcp': {} });
  expect(NetworkSettings.Networks['shop_default']?.MacAddress).toBe('02:42:0a:00:00:02');
  expect([HostConfig.NetworkMode, NetworkSettings.IPAddress]).toEqual(['shop_default', '']);
});

test('a published port is also exposed', async () => {
  expect((await inspected({}, {}, { exposedPorts: [] })).Config.ExposedPorts).toEqual({ '80/tcp': {} });
});

test('the options of `run` are in HostConfig', async () => {
  const service = {
    extra_hosts: ['db=10.1.2.3', 'six=fd00::1'],
    dns: ['192.0.2.1'],
    tmpfs: ['/run', '/scratch:size=1m,mode=1777'],
    logging: { driver: 'json-file', options: { 'max-size': '1m' } },
  };
  const fields = { ulimits: [{ name: 'nofile', soft: 1024, hard: 2048 }] };
  expect((await inspected(service, fields)).HostConfig).toMatchObject({
    AutoRemove: true,
    ExtraHosts: ['db:10.1.2.3', 'six:fd00::1'],
    Dns: ['192.0.2.1'],
    Tmpfs: { '/run': '', '/scratch': 'size=1m,mode=1777' },
    LogConfig: { Type: 'json-file', Config: { 'max-size': '1m' } },
    Ulimits: [{ Name: 'nofile', Soft: 1024, Hard: 2048 }],
    ShmSize: 67_108_864,
  });
  expect((await inspected({})).HostConfig.LogConfig).toEqual({ Type: 'local', Config: {} });
});

test('the addresses on the default network are also outside of `Networks`', async () => {
  const addresses = {
    IPAddress: '10.0.0.2',
    IPPrefixLen: 16,
    Gateway: '10.0.0.1',
    MacAddress: '02:42:0a:00:00:02',
  };
  const { NetworkSettings } = await inspected({}, {}, {}, { networkName: 'bridge' });
  expect(NetworkSettings).toMatchObject({ ...addresses, Networks: { bridge: addresses } });
  expect((await inspected({})).NetworkSettings).toMatchObject({ Gateway: '', IPPrefixLen: 0 });
});

test('the paths of the log, the injected files and the layers are those on the machine', async () => {
  const answer = await inspected({});
  expect([answer.LogPath, answer.HostsPath]).toEqual([
    `/fake/${containerId}/container.log`,
    `/fake/${containerId}/hosts`,
  ]);
  expect(answer.GraphDriver.Data).toMatchObject({
    LowerDir: '/fake/2:/fake/1',
    MergedDir: '/fake/rootfs',
  });
  const logging = { driver: 'none', maxSizeBytes: 0, maxFiles: 0 } as const;
  expect((await inspected({}, { logging })).LogPath).toBe('');
});

test('the configuration includes what comes from the image', async () => {
  expect((await inspected({}, { environment: { VERSION: '2', A: 'b' } })).Config).toMatchObject({
    Env: ['PATH=/bin', 'VERSION=2', 'A=b'],
    Entrypoint: ['/entry'],
    Cmd: ['serve'],
  });
  expect((await inspected({}, { entrypoint: ['sh'] })).Config).toMatchObject({
    Entrypoint: ['sh'],
    Cmd: null,
  });
});

test('mounts have their type, source and destination', async () => {
  const { Mounts, HostConfig } = await inspected(
    {},
    {
      mounts: [
        {
          kind: 'bind',
          source: '/srv/site',
          target: '/site',
          readOnly: true,
          propagation: 'rprivate',
          createHostPath: true,
          isRecursive: true,
        },
        {
          kind: 'volume',
          volumeName: 'shop_data',
          target: '/data',
          readOnly: false,
          noCopy: false,
          subpath: null,
        },
        { kind: 'tmpfs', target: '/tmp', sizeBytes: null, mode: null, options: [] },
      ],
    },
  );
  expect(Mounts).toMatchObject([
    { Type: 'bind', Source: '/srv/site', Destination: '/site', Mode: 'ro', RW: false },
    { Type: 'volume', Name: 'shop_data', Destination: '/data', Driver: 'local', RW: true },
    { Type: 'tmpfs', Source: '', Destination: '/tmp', RW: true },
  ]);
  expect(HostConfig.Binds).toEqual(['/srv/site:/site:ro', 'shop_data:/data:rw']);
});

test.for<[Partial<Service>, string, number]>([
  [{}, 'no', 0],
  [{ restart: 'unless-stopped' }, 'unless-stopped', 0],
  [{ restart: 'on-failure:3' }, 'on-failure', 3],
  [
    { restart: 'no', deploy: { resources: {}, placement: {}, restart_policy: { condition: 'any' } } },
    'always',
    0,
  ],
])('the restart policy of %j', async ([service, name, count]) => {
  expect((await inspected(service)).HostConfig.RestartPolicy).toEqual({
    Name: name,
    MaximumRetryCount: count,
  });
});

test('a container that waits for its restart is restarting, and counts as running', async () => {
  const { State } = await inspected({}, {}, {}, { isRestarting: true });
  expect(State).toMatchObject({ Status: 'restarting', Restarting: true, Running: true, Pid: 0 });
  expect((await inspected({})).State).toMatchObject({ Status: 'running', Restarting: false });
});

test('the health check and the volumes are those of the image and the container', async () => {
  const image = {
    healthcheck: {
      test: ['CMD', 'true'],
      intervalMs: 5000,
      timeoutMs: 0,
      startPeriodMs: 0,
      startIntervalMs: 0,
      retries: 2,
    },
    volumes: ['/data'],
  };
  const { Config } = await inspected({}, {}, image);
  expect(Config).toMatchObject({
    Volumes: { '/data': {} },
    Healthcheck: { Test: ['CMD', 'true'], Interval: 5e9, Retries: 2 },
  });
  expect((await inspected({})).Config).toMatchObject({ Volumes: null });
});

test('VolumesFrom has the containers that were named', async () => {
  const { HostConfig } = await inspected({ volumes_from: ['container:data:ro', 'service'] });
  expect(HostConfig.VolumesFrom).toEqual(['data:ro']);
});
