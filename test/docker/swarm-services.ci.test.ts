import { describe, expect, test } from 'vitest';
import type { ServiceDetails } from '../../src/api/service-details.ts';
import { parseStrict } from '../../src/base/shape.ts';
import { Settings } from '../../src/docker/settings.ts';
import { readInit } from '../../src/docker/swarm/cluster.ts';
import { placeOf, readService } from '../../src/docker/swarm/read-service.ts';
import { readUpdate } from '../../src/docker/swarm/read-update.ts';
import { serviceJson, serviceSpec } from '../../src/docker/swarm/services.ts';
import type { Service } from '../../src/model/project.ts';
import { serviceShape } from '../../src/model/project-shape.ts';
import { fc } from '../property.ts';
import { validateResponse } from './client.ts';

const networks = [
  { id: 'n1', name: 'shop_front' },
  { id: 'n2', name: 'outside' },
];
const file = { UID: '1', GID: '2', Mode: 0o440 };
const pace = { Parallelism: 2, Delay: 1e9, FailureAction: 'pause', Monitor: 2e9, MaxFailureRatio: 0.5 };
const container = {
  Labels: { a: 'b' },
  Command: ['sh'],
  Args: ['-c', 'true'],
  Hostname: 'host',
  Env: ['B=1=2', 'A=', 'C'],
  Dir: '/srv',
  User: '1:2',
  Groups: ['3'],
  Init: true,
  TTY: true,
  OpenStdin: true,
  ReadOnly: true,
  StopSignal: 'SIGINT',
  StopGracePeriod: 1500e6,
  Mounts: [
    { Type: 'bind', Source: '/a', Target: '/a', ReadOnly: true, BindOptions: { Propagation: 'rslave' } },
    { Type: 'tmpfs', Target: '/t', TmpfsOptions: { SizeBytes: 4096, Mode: 0o700 } },
    {
      Type: 'volume',
      Source: 'data',
      Target: '/d',
      VolumeOptions: {
        NoCopy: true,
        Labels: { a: 'b' },
        DriverConfig: { Name: 'local', Options: { type: 'nfs' } },
      },
    },
  ],
  Healthcheck: { Test: ['CMD', 'true'], Interval: 1e9, Timeout: 2e9, StartPeriod: 3e9, Retries: 4 },
  Hosts: ['10.0.0.1 db', '::1 six'],
  DNSConfig: { Nameservers: ['10.0.0.2'], Search: ['lan'], Options: ['debug'] },
  Secrets: [{ File: { Name: 'key', ...file }, SecretID: 's1', SecretName: 'key' }],
  Configs: [{ File: { Name: '/etc/c', ...file }, ConfigID: 'c1', ConfigName: 'note' }],
  Privileges: { NoNewPrivileges: true, Seccomp: { Mode: 'custom', Profile: btoa('{"a":1}') } },
  OomScoreAdj: 5,
  CapabilityAdd: ['CAP_NET_ADMIN'],
  CapabilityDrop: ['CAP_CHOWN'],
  Sysctls: { 'net.core.somaxconn': '1' },
  Ulimits: [{ Name: 'nofile', Soft: 1, Hard: 2 }],
};
const template = {
  Resources: { Limits: { NanoCPUs: 15e8, MemoryBytes: 1e8, Pids: 9 }, Reservations: { NanoCPUs: 1e7 } },
  RestartPolicy: { Condition: 'on-failure', Delay: 5, MaxAttempts: 3, Window: 0 },
  Placement: {
    Constraints: ['node.role == worker'],
    Preferences: [{ Spread: { SpreadDescriptor: 'node.labels.zone' } }],
    MaxReplicas: 2,
    Platforms: [{ Architecture: 'x86_64', OS: 'linux' }],
  },
  Networks: [{ Target: 'n2', Aliases: ['www'] }],
  LogDriver: { Name: 'json-file', Options: { 'max-size': '1m' } },
  ForceUpdate: 7,
};
const outer = {
  Labels: { c: 'd' },
  UpdateConfig: { ...pace, Order: 'start-first' },
  RollbackConfig: pace,
  EndpointSpec: {
    Mode: 'vip',
    Ports: [{ Protocol: 'udp', TargetPort: 1, PublishedPort: 2, PublishMode: 'host' }],
  },
};

const requestOf = (inner: object = {}, task: object = {}, rest: object = {}) => ({
  Name: 'shop_web',
  TaskTemplate: { ContainerSpec: { Image: 'web:1', ...inner }, ...task },
  ...rest,
});
const read = (request: object) => readService(new Settings(request), {}, networks);

function detailsOf(spec: Service, known: Partial<ServiceDetails['definition']> = {}): ServiceDetails {
  return {
    summary: {
      id: 'id',
      version: 3,
      createdMs: 0,
      updatedMs: 0,
      projectName: 'shop',
      serviceName: 'web',
      mode: 'replicated',
      desired: 'running',
      replicas: 1,
      runningReplicas: 1,
      image: '',
      ports: [],
      update: null,
    },
    definition: {
      spec,
      networks: { outside: networks[1], front: networks[0] },
      volumes: {},
      secrets: { key: { id: 's1', name: 'key' } },
      configs: { note: { id: 'c1', name: 'note' } },
      ...known,
    },
    versions: {},
    runs: 0,
    addresses: [],
    tasks: [],
  };
}

/** The definition after a client has read the service, edited that, and sent it back. */
function edited(spec: Service, edit: (shown: any) => void, hasDefaults = false) {
  const details = detailsOf(spec);
  const shown = JSON.parse(
    JSON.stringify(serviceSpec(details.summary, details.definition, hasDefaults)),
  );
  edit(shown);
  return readUpdate(new Settings(shown), details, networks);
}

describe('a service that a client has created', () => {
  test('is read back with any combination of settings, and sending it again changes nothing', async () => {
    const someOf = (all: object) => fc.subarray(Object.entries(all)).map(Object.fromEntries);
    await fc.assert(
      fc.property(someOf(container), someOf(template), someOf(outer), (inner, task, rest) => {
        const request = requestOf(inner, task, rest);
        const given = new Settings(request);
        given.ignore('Name');
        const { spec, volumes } = readService(given, {}, networks);
        expect([given.warnings(), parseStrict(serviceShape, spec, '').kind]).toEqual([[], 'parsed']);
        const details = detailsOf(spec, { volumes });
        const shown = JSON.parse(JSON.stringify(serviceJson(details, [], {})));
        expect(shown.Spec).toMatchObject(request);
        validateResponse('GET', '/services/id', 200, shown);
        for (const sent of [request, shown.Spec])
          expect(readUpdate(new Settings(sent), details, networks)).toMatchObject({
            spec,
            isForced: false,
          });
      }),
    );
  }, 60_000);

  test.for([
    [{}, { condition: 'any' }],
    [{ Mode: { GlobalJob: {} } }, { condition: 'on-failure' }],
  ])('has the restart policy of Swarm: %j', ([rest, policy]) => {
    expect(read(requestOf({}, {}, rest)).spec.deploy?.restart_policy).toEqual(policy);
  });

  test('avoids nodes of other platforms', () => {
    const Platforms = [
      { Architecture: 'aarch64', OS: 'linux' },
      { Architecture: 'amd64', OS: 'windows' },
    ];
    const { placement } = read(requestOf({}, { Placement: { Platforms } })).spec.deploy ?? {};
    expect(placement).toEqual({ constraints: ['node.platform.arch != amd64'] });
  });

  test('keeps the port that the manager has chosen', () => {
    const request = requestOf({}, {}, { EndpointSpec: { Ports: [{ TargetPort: 80 }] } });
    const { spec } = read(request);
    expect(spec.ports).toMatchObject([{ published: '0' }]);
    const chosen = { ...spec, ports: spec.ports?.map((one) => ({ ...one, published: '30007' })) };
    expect(readUpdate(new Settings(request), detailsOf(chosen), networks).spec.ports).toEqual(
      chosen.ports,
    );
  });

  test.for([
    [requestOf({ Isolation: 'hyperv' }), 'TaskTemplate.ContainerSpec.Isolation is not supported'],
    [
      requestOf({ Privileges: { CredentialSpec: { File: 'a' } } }),
      'Privileges.CredentialSpec is not supported',
    ],
    [requestOf({ Mounts: [{ Type: 'cluster' }] }), 'Mounts[0].Type cluster is not supported'],
    [
      requestOf({ Mounts: [{ Type: 'bind', Source: 'here' }] }),
      'Mounts[0].Source must be an absolute path',
    ],
    [requestOf({ Image: '' }), 'ContainerSpec.Image is missing'],
    [requestOf({ Env: 'A=1' }), 'Env must be a list of strings'],
    [requestOf({ StopGracePeriod: -1 }), "StopGracePeriod can't be negative"],
    [
      requestOf({}, { Resources: { Reservations: { GenericResources: [{}] } } }),
      'GenericResources is not supported',
    ],
    [
      requestOf({}, { Networks: [{ Target: 'n1', DriverOpts: { a: 'b' } }] }),
      'DriverOpts is not supported',
    ],
    [requestOf({}, { Networks: [{ Target: 'n' }] }), 'network n not found'],
    [requestOf({}, {}, { Mode: { Global: {}, Replicated: {} } }), 'one mode'],
    [requestOf({}, {}, { Mode: { ReplicatedJob: { TotalCompletions: 2 } } }), 'MaxConcurrent below'],
  ] as const)('is refused by the name of its setting: %#', ([request, message]) => {
    expect(() => read(request)).toThrow(message);
  });

  test.for([
    ['shop_web_1', 'shop', { project: 'shop', service: 'web_1', isAlone: false }],
    ['shop_web', undefined, { project: 'shop_web', service: 'shop_web', isAlone: true }],
    ['web', 'shop', { project: 'web', service: 'web', isAlone: true }],
  ] as const)('%s with the stack %s belongs to an application', ([name, stack, place]) => {
    expect(placeOf(name, stack === undefined ? {} : { 'com.docker.stack.namespace': stack })).toEqual(
      place,
    );
  });
});

describe('an update of a service from a compose file', () => {
  const local = {
    mode: 'ingress',
    host_ip: '127.0.0.1',
    target: 80,
    published: '8080',
    protocol: 'tcp',
  };
  const spec: Service = {
    image: 'web:1',
    command: null,
    entrypoint: null,
    privileged: true,
    restart: 'always',
    mem_limit: '1000000000',
    cpus: 1,
    ports: [local],
    networks: { front: { ipv4_address: '10.0.0.5' } },
    depends_on: { db: { condition: 'service_started', required: true } },
  };

  test.for([false, true])('changes nothing by itself (with defaults: %s)', (hasDefaults) => {
    expect(edited(spec, () => undefined, hasDefaults)).toEqual({ spec, volumes: {}, isForced: false });
  });

  test('does not turn the default policy for updates into one that rolls back over opened data', () => {
    const scaled = edited(spec, (shown) => void (shown.Mode.Replicated.Replicas = 2), true).spec;
    expect(scaled).toEqual({ ...spec, deploy: { replicas: 2, resources: {}, placement: {} } });
  });

  test("keeps what Swarm can't express", () => {
    const changed = edited(spec, (shown) => {
      shown.TaskTemplate.ContainerSpec.Image = 'web:2';
      shown.TaskTemplate.Networks.push({ Target: 'outside' });
      shown.EndpointSpec.Ports.unshift({ TargetPort: 1, PublishedPort: 2 });
    });
    expect(changed.spec).toEqual({
      ...spec,
      image: 'web:2',
      networks: { ...spec.networks, outside: null },
      ports: [{ mode: 'ingress', target: 1, published: '2', protocol: 'tcp' }, local],
    });
  });

  test('takes an image with the default tag for the same', () => {
    const untagged = { ...spec, image: 'docker.io/library/web' };
    const sent = (Image: string) =>
      edited(untagged, (shown) => Object.assign(shown.TaskTemplate.ContainerSpec, { Image }));
    expect([sent('web:latest').spec.image, sent('web:2').spec.image]).toEqual([untagged.image, 'web:2']);
  });

  test('removes a limit that the file has under another key', () => {
    const changed = edited(spec, (shown) => delete shown.TaskTemplate.Resources.Limits.MemoryBytes).spec;
    expect([changed.mem_limit, changed.deploy?.resources.limits?.memory, changed.cpus]).toEqual([
      undefined,
      undefined,
      1,
    ]);
  });

  test('replaces the containers if it is forced, and never renames', () => {
    expect(edited(spec, (shown) => void (shown.TaskTemplate.ForceUpdate += 1)).isForced).toBe(true);
    expect(() => edited(spec, (shown) => void (shown.Name = 'other'))).toThrow('renaming');
  });
});

test('`swarm init` only sets address pools that were asked for', () => {
  const poolsOf = (given: object) => readInit(new Settings(given)).tuning?.addressPools;
  expect(poolsOf({ DefaultAddrPool: null, SubnetSize: 24 })).toBeUndefined();
  expect(poolsOf({ SubnetSize: 26 })).toEqual([{ cidr: '10.0.0.0/8', prefixLength: 26 }]);
  expect(() => poolsOf({ DataPathPort: 4242 })).toThrow('DataPathPort is not supported');
});
