import { expect, test } from 'vitest';
import { inspect } from '../../src/actions/containers/inspect-container.ts';
import { lowerContainer } from '../../src/cluster/lower/container.ts';
import { readCreate } from '../../src/docker/containers/create.ts';
import { dockerContainer } from '../../src/docker/containers/inspect.ts';
import { Query } from '../../src/docker/query.ts';
import { Settings } from '../../src/docker/settings.ts';
import type { Service } from '../../src/model/project.ts';
import { requestKey } from '../../src/model/standalone.ts';
import { fakeEngine } from '../fakes/fake-engine.ts';
import { fc } from '../property.ts';

/** Any subset of these keys, each with one of its values. */
function someOf(values: Record<string, readonly unknown[]>): fc.Arbitrary<object> {
  const keys = Object.entries(values).map(([key, all]) => [key, fc.constantFrom(...all)]);
  return fc.record(Object.fromEntries(keys), { requiredKeys: [] });
}

const config = someOf({
  Cmd: [['serve', '-v']],
  Domainname: ['shop.test'],
  Entrypoint: [['/init']],
  Env: [['A=b=c', 'EMPTY='], ['UNSET']],
  ExposedPorts: [{ '53/udp': {} }],
  Healthcheck: [
    { Test: ['NONE'] },
    { Test: ['CMD', 'true'], Interval: 15e8, Timeout: 1e9, StartPeriod: 2e9, Retries: 4 },
  ],
  Hostname: ['box'],
  Labels: [{ team: 'a' }],
  OpenStdin: [true],
  StopSignal: ['SIGINT'],
  StopTimeout: [0, 30],
  Tty: [true],
  User: ['1:2'],
  WorkingDir: ['/app'],
});

const hostConfig = someOf({
  Annotations: [{ a: 'b' }],
  Binds: [['/srv:/srv:ro,rslave', 'data:/data:nocopy']],
  CapAdd: [['NET_ADMIN']],
  CapDrop: [['CHOWN']],
  CgroupnsMode: ['host'],
  CpuPeriod: [50_000],
  CpuQuota: [-1, 20_000],
  CpuShares: [512],
  CpusetCpus: ['0'],
  DeviceCgroupRules: [['c 188:* rwm']],
  DeviceRequests: [
    [{ Driver: 'nvidia', Count: -1, Capabilities: [['gpu']] }],
    [{ Count: 2, Capabilities: [['gpu', 'compute']] }],
    [{ Driver: 'cdi', DeviceIDs: ['vendor.com/class=one'] }],
  ],
  Devices: [[{ PathOnHost: '/dev/fuse', PathInContainer: '/dev/f', CgroupPermissions: 'rw' }]],
  Dns: [['192.0.2.1']],
  DnsOptions: [['ndots:2']],
  DnsSearch: [['shop.test']],
  ExtraHosts: [['db:fd00::1']],
  GroupAdd: [['44']],
  Init: [true],
  IpcMode: ['shareable', 'host'],
  Links: [['db:base'], ['db']],
  LogConfig: [{ Type: 'none' }, { Type: 'local', Config: { 'max-size': '1m' } }],
  MaskedPaths: [[], ['/proc/kcore']],
  Memory: [64e6],
  MemoryReservation: [32e6],
  MemorySwap: [-1, 128e6],
  Mounts: [
    [{ Type: 'bind', Source: '/a', Target: '/a', ReadOnly: true, BindOptions: { NonRecursive: true } }],
    [{ Type: 'volume', Source: 'data', Target: '/b', VolumeOptions: { Subpath: 'x', NoCopy: true } }],
    [{ Type: 'tmpfs', Target: '/c', ReadOnly: true, TmpfsOptions: { SizeBytes: 4096, Mode: 0o700 } }],
    [{ Type: 'tmpfs', Target: '/d' }],
  ],
  OomScoreAdj: [100],
  PidMode: ['host'],
  PidsLimit: [32],
  PortBindings: [{ '80/tcp': [{ HostIp: '127.0.0.1', HostPort: '8080' }, { HostPort: '' }] }],
  Privileged: [true],
  ReadonlyPaths: [[], ['/proc/sys', '/etc']],
  ReadonlyRootfs: [true],
  RestartPolicy: [{ Name: 'on-failure', MaximumRetryCount: 3 }, { Name: 'unless-stopped' }],
  SecurityOpt: [['no-new-privileges', 'apparmor=unconfined', 'systempaths=unconfined']],
  ShmSize: [1e6],
  Sysctls: [{ 'net.core.somaxconn': '9' }],
  Tmpfs: [{ '/run': 'size=1m' }],
  UTSMode: ['host'],
  Ulimits: [[{ Name: 'nofile', Soft: 10, Hard: 20 }]],
});

const endpoint = someOf({
  Aliases: [['other']],
  DriverOpts: [{ 'com.docker.network.endpoint.ifname': 'lan' }],
  GwPriority: [3],
  IPAMConfig: [{ IPv4Address: '10.0.0.2' }],
});

const containerId = 'c'.repeat(64);

/** Creates a container. `ofFile`: like one of `compose up`, it has no request that `inspect` could repeat. */
async function create(body: object, ofFile: boolean) {
  const settings = new Settings({ Image: 'web', ...body });
  const given = readCreate(settings, new Query(new URLSearchParams())).container.service;
  expect(settings.warnings()).toEqual([]);
  const spec: Service = { ...given, ...(ofFile ? { [requestKey]: undefined } : {}) };
  const refs = { networks: { bridge: 'n' }, volumes: { data: 'data' }, secrets: {}, configs: {} };
  const aliases = spec.networks?.['bridge']?.aliases ?? [];
  const task = {
    id: 't',
    containerId,
    containerName: 'web',
    projectName: 'container:1',
    serviceId: 's',
    slot: 1,
    ports: [],
    attachments: [{ networkId: 'n', ip: '10.0.0.2', ip6: null, mac: null, aliases }],
    status: { state: 'running', restarts: 0, error: null },
  };
  const service = { id: 's', projectName: task.projectName, spec, refs };
  const context = {
    networkPath: '/net',
    nodeHostname: 'node',
    volumeName: String,
    containerIdOf: () => null,
  };
  const lowered = lowerContainer(
    { task, service, spec, refs, secrets: [], configs: [] } as any,
    spec,
    context as any,
  );
  const engine = fakeEngine({ clock: { nowMs: () => 0 } });
  engine.addImage('web', { env: [], entrypoint: [], cmd: ['serve'] });
  await engine.volumes.create({ name: 'data', driver: 'local', labels: {}, options: {} });
  await engine.containers.create(containerId, lowered);
  const network = { name: 'bridge', subnet: '10.0.0.0/16', gateway: '10.0.0.1' };
  const queries = {
    taskOfContainer: () => task,
    get: (kind: string) => (kind === 'service' ? service : network),
  };
  const found = await inspect({ engine, queries: queries as any }, engine.containers.get(containerId)!);
  return { spec, lowered, shown: JSON.parse(JSON.stringify(dockerContainer(found, 51))) };
}

/** What decides how a container behaves. Defaults that `inspect` spells out make no difference. */
function effectOf({ spec, lowered }: Awaited<ReturnType<typeof create>>) {
  const {
    restart,
    ports,
    dns,
    dns_opt,
    dns_search,
    extra_hosts,
    networks,
    expose = [],
    external_links = [],
  } = spec;
  return {
    restart,
    ports,
    dns,
    dns_opt,
    dns_search,
    extra_hosts,
    networks,
    links: [...new Set(external_links.map((one) => (one.includes(':') ? one : `${one}:${one}`)))],
    exposed: expose.filter((one) => one !== '80/tcp'),
    ...lowered,
    command: lowered.command ?? (lowered.entrypoint === null ? ['serve'] : null),
    resources: {
      ...lowered.resources,
      memorySwapBytes: lowered.resources.memorySwapBytes ?? 2 * (lowered.resources.memoryBytes ?? 0),
    },
    shmSizeBytes: lowered.shmSizeBytes ?? 64 * 1024 * 1024,
    mounts: lowered.mounts
      .map((one) => ({ ...one, createSource: undefined }))
      .sort((a, b) => a.target.localeCompare(b.target)),
    runtime: undefined,
  };
}

test('a container that is created from `inspect` is like the inspected one', async () => {
  await fc.assert(
    fc.property(
      config,
      hostConfig,
      endpoint,
      fc.boolean(),
      async (Config, HostConfig, bridge, ofFile) => {
        fc.pre(!(HostConfig['MemorySwap'] > 0) || 'Memory' in HostConfig);
        const first = await create(
          { ...Config, HostConfig, NetworkingConfig: { EndpointsConfig: { bridge } } },
          ofFile,
        );
        const { shown } = first;
        const NetworkingConfig = { EndpointsConfig: shown.NetworkSettings.Networks };
        const copy = await create(
          { ...shown.Config, HostConfig: shown.HostConfig, NetworkingConfig },
          false,
        );
        expect(effectOf(copy)).toEqual(effectOf(first));
      },
    ),
    { numRuns: 200 },
  );
});

test('`inspect` shows what Docker fills in, and tidies up', async () => {
  const HostConfig = {
    Binds: ['data:/n', '/etc:/b:ro'],
    Tmpfs: { '/t': '' },
    Memory: 64e6,
    NetworkMode: 'default',
  };
  const { shown } = await create({ WorkingDir: '/srv/', HostConfig }, false);
  expect(shown.Mounts.map((one) => `${one.Destination} ${one.Mode}`).sort()).toEqual(['/b ro', '/n z']);
  expect(shown).toMatchObject({
    Config: { WorkingDir: '/srv' },
    HostConfig: { MemorySwap: 128e6, NetworkMode: 'bridge' },
    NetworkSettings: { Networks: { bridge: { DNSNames: null } } },
  });
});

const masked = expect.arrayContaining(['/proc/kcore']);
const readOnly = expect.arrayContaining(['/proc/sys']);

test.for([
  [{}, masked, readOnly, {}],
  [{ Privileged: true }, null, null, {}],
  [{ MaskedPaths: [] }, [], readOnly, { 'flotilla.systempaths.masked': '' }],
  [{ ReadonlyPaths: ['/a', '/b'] }, masked, ['/a', '/b'], { 'flotilla.systempaths.readonly': '/a\n/b' }],
  [{ MaskedPaths: [], ReadonlyPaths: [] }, [], [], { 'flotilla.systempaths.unconfined': 'true' }],
] as const)(
  'the system paths of %j apply, and are shown',
  async ([HostConfig, MaskedPaths, ReadonlyPaths, annotations]) => {
    const { shown, lowered } = await create({ HostConfig }, false);
    expect(lowered.annotations).toEqual(annotations);
    expect(shown.HostConfig).toMatchObject({ MaskedPaths, ReadonlyPaths });
    expect(shown.HostConfig.Annotations).toBeUndefined();
  },
);
