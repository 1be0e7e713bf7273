import { expect, test } from 'vitest';
import type { EventMessage } from '../../src/api/events.ts';
import { isAppError } from '../../src/base/app-error.ts';
import { readCreate } from '../../src/docker/containers/create.ts';
import { dockerNetworks } from '../../src/docker/containers/inspect.ts';
import { refuseReadOnly } from '../../src/docker/containers/read-only.ts';
import { matchesEvent, eventFilters } from '../../src/docker/events.ts';
import { Filters } from '../../src/docker/filters.ts';
import { Query } from '../../src/docker/query.ts';
import { Settings } from '../../src/docker/settings.ts';
import { groupCounters, linkCounters } from '../../src/os/isolation/cgroup-counters.ts';
import { fc } from '../property.ts';

function serviceOf(body: object) {
  return readCreate(new Settings({ Image: 'web', ...body }), new Query(new URLSearchParams())).container
    .service;
}

test.for([
  [{}, { entrypoint: null, command: null, networks: { bridge: { priority: 1 } } }],
  [
    { Entrypoint: [''], Cmd: 'ls' },
    { entrypoint: [], command: ['ls'] },
  ],
  [
    { entrypoint: [], env: ['A=b=c', 'B'] },
    { entrypoint: [], environment: { A: 'b=c', B: null } },
  ],
  [{ Healthcheck: { Test: [], Interval: 15e8 } }, { healthcheck: { interval: '1.5s' } }],
  [{ NetworkDisabled: true }, { network_mode: 'none' }],
  [
    { Volumes: { '/a/': {}, '/b': {} }, HostConfig: { Binds: ['c:/a:ro,z'] } },
    {
      volumes: [
        { type: 'volume', source: 'c', read_only: true },
        { type: 'volume', target: '/b' },
      ],
    },
  ],
  [
    {
      HostConfig: {
        PortBindings: { '53/udp': [{ HostPort: '0' }], 80: [{ HostIp: '::1', HostPort: '81' }] },
      },
    },
    {
      ports: [
        { target: 80, protocol: 'tcp', host_ip: '::1', published: '81' },
        { target: 53, protocol: 'udp' },
      ],
    },
  ],
  [
    { HostConfig: { ExtraHosts: ['db:fd00::1'], Links: ['/db:/web/base'], MemorySwappiness: -1 } },
    { extra_hosts: ['db=fd00::1'], external_links: ['db:base'] },
  ],
  [
    { HostConfig: { RestartPolicy: { Name: 'on-failure', MaximumRetryCount: 3 } } },
    { restart: 'on-failure:3' },
  ],
] as const)('%j becomes a service', ([body, expected]) => {
  expect(serviceOf(body)).toMatchObject(expected);
});

test.for([
  [{ HostConfig: { BlkioWeight: 10 } }, 'HostConfig.BlkioWeight is not supported'],
  [
    { HostConfig: { Mounts: [{ Type: 'npipe' }] } },
    'HostConfig.Mounts[0].Type "npipe" is not supported',
  ],
  [{ HostConfig: { Binds: ['/a:/b', '/c:/b/'] } }, 'Duplicate mount point: /b'],
  [{ HostConfig: { AutoRemove: true, RestartPolicy: { Name: 'always' } } }, 'AutoRemove'],
  [{ Healthcheck: { Interval: 30 } }, 'Interval in Healthcheck cannot be less than 1ms'],
  [{ Healthcheck: { Retries: -1 } }, 'Retries in Healthcheck cannot be negative'],
  [{ HostConfig: { MaskedPaths: ['proc'] } }, 'HostConfig.MaskedPaths: "proc" is not an absolute path'],
  [{ HostConfig: { CpuShares: -5 } }, 'invalid CPU shares (-5)'],
  [{ HostConfig: { Memory: 1000 } }, 'Minimum memory limit allowed is 6MB'],
  [{ HostConfig: { NanoCpus: 1e9, CpuQuota: 5000 } }, 'Conflicting options'],
  [{ HostConfig: { CpuPeriod: 999 } }, 'CPU cfs period'],
  [{ HostConfig: { PidMode: 'container' } }, 'invalid PID mode: container'],
  [{ HostConfig: { Annotations: { '': 'x' } } }, 'invalid Annotations'],
  [{ WorkingDir: 'app' }, 'needs to be an absolute path'],
  [{ Image: 'Web' }, 'must be lowercase'],
  [{ HostConfig: { MemorySwap: 1e8 } }, 'You should always set the Memory limit'],
  [{ HostConfig: { CpusetCpus: 'x' } }, 'Invalid value x for cpuset cpus'],
  [
    { HostConfig: { NetworkMode: 'host', Links: ['a:b'] } },
    "host type networking can't be used with links",
  ],
  [{ HostConfig: { Binds: ['/a:/b:xx'] } }, 'invalid mode: xx'],
  [{ HostConfig: { Binds: ['data:/'] } }, "destination can't be '/'"],
  [{ HostConfig: { Tmpfs: { tmp: '' } } }, 'mount path must be absolute'],
  [{ HostConfig: { Mounts: [{ Type: 'volume' }] } }, 'field Target must not be empty'],
  [
    { HostConfig: { Mounts: [{ Type: 'tmpfs', Source: 'a', Target: '/a' }] } },
    'field Source must not be specified',
  ],
  [
    {
      HostConfig: {
        Mounts: [{ Type: 'volume', Source: 'a', Target: '/a', VolumeOptions: { Subpath: 'b/../..' } }],
      },
    },
    'subpath must be a relative path within the volume',
  ],
] as const)('%j is refused', ([body, text]) => {
  expect(() => serviceOf(body)).toThrow(text);
});

test('settings of cgroup v1 get a warning, as from Docker on a current kernel', () => {
  const body = new Settings({
    Image: 'web',
    HostConfig: { OomKillDisable: true, MemorySwappiness: -1 },
  });
  readCreate(body, new Query(new URLSearchParams()));
  expect(body.warnings()).toEqual([
    'HostConfig.OomKillDisable only exists in cgroup v1, and was discarded',
  ]);
});

test('an upload is refused by the innermost mount, or else by the root file system', () => {
  const Mounts = [
    { Destination: '/a', RW: false },
    { Destination: '/a/b', RW: true },
  ];
  const upload = (path: string) => () =>
    refuseReadOnly({ Mounts, HostConfig: { ReadonlyRootfs: true } }, path);
  expect(upload('/ab')).toThrow('container rootfs is marked read-only');
  expect(upload('/a/c')).toThrow('mounted volume is marked read-only');
  expect(upload('/a/b/c')).not.toThrow();
});

test('a running container has an endpoint in the modes none and host', () => {
  const endpointOf = (isRunning: boolean) =>
    dockerNetworks({}, { id: 'a', mode: 'none', isRunning }).none.EndpointID;
  expect([endpointOf(true).length, endpointOf(false)]).toEqual([64, '']);
});

test('any value in any setting is accepted or refused with a reason', async () => {
  const keys = fc.constantFrom(
    ...'Cmd Entrypoint Env Labels Volumes ExposedPorts Healthcheck StopTimeout NetworkingConfig Binds Mounts Tmpfs'.split(
      ' ',
    ),
    ...'PortBindings Links Ulimits Devices DeviceRequests LogConfig RestartPolicy NetworkMode Memory'.split(
      ' ',
    ),
  );
  await fc.assert(
    fc.property(keys, fc.jsonValue({ maxDepth: 3 }), (key, value) => {
      try {
        return serviceOf({ [key]: value, HostConfig: { [key]: value } }).image === 'web';
      } catch (error) {
        return isAppError(error) && error.code.startsWith('DOCKER_');
      }
    }),
    { numRuns: 1000 },
  );
});

test.for([
  [{ event: ['health_status'] }, true],
  [{ event: ['health_status: healthy'], container: ['abc'], image: ['example.com:5000/web'] }, true],
  [{ event: ['die'] }, false],
  [{ container: ['shop'], label: ['team=a'], scope: ['local'] }, true],
  [{ type: ['image'] }, false],
] as const)('the event filter %j matches: %s', ([given, expected]) => {
  const attributes = { name: 'shop-web-1', image: 'example.com:5000/web:2', team: 'a' };
  const event = { type: 'container', action: 'health_status: healthy', id: 'abcdef', attributes };
  expect(matchesEvent(event as unknown as EventMessage, new Filters(given, eventFilters))).toBe(
    expected,
  );
});

test('the counters of cgroup v2 and of links are read', () => {
  const files: Record<string, string> = {
    'cpu.stat':
      'usage_usec 30\nuser_usec 20\nsystem_usec 10\nnr_periods 4\nnr_throttled 1\nthrottled_usec 5\n',
    'memory.current': '700\n',
    'memory.max': 'max\n',
    'memory.stat': 'inactive_file 200\n',
    'pids.current': '2\n',
    'pids.max': 'max\n',
    'io.stat': '8:0 rbytes=1 wbytes=2 rios=3\n',
  };
  expect(groupCounters((_, file) => files[file] ?? '', 2, 9000)).toEqual({
    cpu: {
      totalNs: 30_000,
      userNs: 20_000,
      kernelNs: 10_000,
      periods: 4,
      throttledPeriods: 1,
      throttledNs: 5000,
    },
    memory: { usedBytes: 700, limitBytes: 9000, details: { inactive_file: 200 } },
    processes: 2,
    processesMax: null,
    disks: [{ major: 8, minor: 0, readBytes: 1, writtenBytes: 2 }],
  });
  expect(linkCounters('    lo: 1 1 0 0 0 0 0 0 1 1 0 0\n  eth0: 9 8 7 6 0 0 0 0 5 4 3 2 0\n')).toEqual({
    eth0: {
      received: { bytes: 9, packets: 8, errors: 7, dropped: 6 },
      sent: { bytes: 5, packets: 4, errors: 3, dropped: 2 },
    },
  });
});
