import { cleanPath } from '../../base/clean-path.ts';
import { parseDuration } from '../../base/duration.ts';
import { isEqual, isRecord } from '../../base/record.ts';
import { generatedHostname } from '../../model/data/hostnames.ts';
import type { Project, Service } from '../../model/project.ts';
import { Settings } from '../settings.ts';
import { type Details, ownLabels } from './describe.ts';
import { type Container, isGeneratedName } from './inventory.ts';
import { filePathOf } from '../../model/services/references.ts';
import { capabilityOf } from '../../model/services/names.ts';

/** A key of a service, what Docker would make of the files, and what the container has. */
type Field = readonly [key: string, wanted: unknown, actual: unknown];

type Compared = {
  readonly project: Project;
  readonly service: Service;
  readonly container: Container;
  /** All containers of the application. */
  readonly all: readonly Container[];
  readonly config: Settings;
  readonly host: Settings;
  /** The configuration of the image. */
  readonly image: Settings;
};

/** Keys that Docker keeps as they are, with their names in `Config` or `HostConfig`. */
const plainKeys = {
  cpu_period: 'CpuPeriod',
  cpu_quota: 'CpuQuota',
  cpu_shares: 'CpuShares',
  cpuset: 'CpusetCpus',
  device_cgroup_rules: 'DeviceCgroupRules',
  dns: 'Dns',
  dns_opt: 'DnsOptions',
  dns_search: 'DnsSearch',
  group_add: 'GroupAdd',
  init: 'Init',
  oom_score_adj: 'OomScoreAdj',
  privileged: 'Privileged',
  read_only: 'ReadonlyRootfs',
  stdin_open: 'OpenStdin',
  sysctls: 'Sysctls',
  tty: 'Tty',
  userns_mode: 'UsernsMode',
  uts: 'UTSMode',
} as const;
/** Docker fills these in if the files don't. */
const defaultedKeys = {
  cgroup: 'CgroupnsMode',
  cgroup_parent: 'CgroupParent',
  domainname: 'Domainname',
  runtime: 'Runtime',
} as const;
/** The command `docker` adds these from its own configuration. */
const proxyVariable = /^(https?|ftp|no|all)_proxy$/i;

/**
 * The keys of a service that say something else than its container. Values are left out, because they may be
 * secret.
 */
export function differingKeys(
  container: Container,
  { project, service, all }: Pick<Compared, 'project' | 'service' | 'all'>,
  { images }: Pick<Details, 'images'>,
): string[] {
  const compared = {
    project,
    service,
    container,
    all,
    config: container.inspected.object('Config'),
    host: container.inspected.object('HostConfig'),
    image: images.get(container.imageId)?.object('Config') ?? new Settings({}),
  };
  return [processFields, healthFields, hostFields, limitFields, networkFields, mountFields]
    .flatMap((fieldsOf) => fieldsOf(compared))
    .flatMap(([key, wanted, actual]) => (isEqual(filled(wanted), filled(actual)) ? [] : key));
}

/** Docker writes a missing value as null, false, 0 or an empty one. */
function filled(value: unknown): unknown {
  const isEmpty = (Array.isArray(value) || isRecord(value)) && Object.keys(value).length === 0;
  return isEmpty ? null : value || null;
}

/** One field for each name on either side. An empty value differs from none. */
function byName(
  key: string,
  wanted: Readonly<Record<string, unknown>>,
  actual: Readonly<Record<string, unknown>>,
): Field[] {
  return Object.keys({ ...wanted, ...actual }).map((name) => [
    `${key}.${name}`,
    [wanted[name] ?? null],
    [actual[name] ?? null],
  ]);
}

function setOf(items: readonly string[] = []): string[] {
  return [...new Set(items)].sort();
}

function variablesOf(config: Settings): Record<string, string | undefined> {
  return Object.fromEntries((config.texts('Env') ?? []).map((line) => line.split(/=(.*)/s)));
}

function processFields({ service, container, config, image }: Compared): Field[] {
  const { entrypoint, command } = service;
  const hasOwnProgram = (entrypoint ?? []).length + (command ?? []).length > 0;
  const variables = { ...variablesOf(image), ...service.environment };
  const actual = Object.entries(variablesOf(config)).filter(
    ([name]) => name in variables || !proxyVariable.test(name),
  );
  const hostname = config.text('Hostname') ?? '';
  const isNamedByDocker =
    generatedHostname.test(hostname) ||
    /^(host$|service:|container:)/.test(service.uts ?? service.network_mode ?? '');
  const imageName = config.text('Image') ?? '';
  return [
    ['image', imageName.startsWith('sha256:') ? imageName : (service.image ?? imageName), imageName],
    ['hostname', service.hostname ?? (isNamedByDocker ? hostname : ''), hostname],
    ['container_name', service.container_name ?? container.name, container.name],
    [
      'entrypoint',
      (entrypoint ?? image.words('Entrypoint'))?.join('\0'),
      config.words('Entrypoint')?.join('\0'),
    ],
    ['command', hasOwnProgram ? command : image.words('Cmd'), config.words('Cmd')],
    ['user', service.user || image.text('User'), config.text('User')],
    [
      'working_dir',
      cleanPath(service.working_dir || image.text('WorkingDir') || '/'),
      cleanPath(config.text('WorkingDir') ?? '/'),
    ],
    ['stop_signal', service.stop_signal || image.text('StopSignal'), config.text('StopSignal')],
    [
      'stop_grace_period',
      Math.floor(nanosOf(service.stop_grace_period) / 1e9),
      config.integer('StopTimeout'),
    ],
    ...byName('environment', variables, Object.fromEntries(actual)),
    ...byName(
      'labels',
      ownLabels({ ...image.textMap('Labels'), ...service.labels }),
      ownLabels(container.labels),
    ),
  ];
}

function nanosOf(duration: string = '0s'): number {
  const parsed = parseDuration(duration);
  return parsed.ok ? Number(parsed.value) : 0;
}

function healthFields({ service: { healthcheck: wanted = {} }, config, image }: Compared): Field[] {
  const values = {
    test: ['Test', wanted.disable === true ? ['NONE'] : wanted.test],
    interval: ['Interval', nanosOf(wanted.interval)],
    timeout: ['Timeout', nanosOf(wanted.timeout)],
    start_period: ['StartPeriod', nanosOf(wanted.start_period)],
    start_interval: ['StartInterval', nanosOf(wanted.start_interval)],
    retries: ['Retries', wanted.retries],
  } as const;
  return Object.entries(values).map(([key, [name, value]]) => [
    `healthcheck.${key}`,
    filled(value) ?? image.object('Healthcheck').value(name),
    config.object('Healthcheck').value(name),
  ]);
}

function hostFields({ service, container, config, host }: Compared): Field[] {
  const given: Readonly<Record<string, unknown>> = service;
  const actual = (name: string): unknown => host.value(name) ?? config.value(name);
  const capabilities = (names?: readonly string[]): string[] => setOf(names?.map(capabilityOf));
  // Docker has the content of a seccomp profile, and adds labels by itself.
  const options = (all: readonly string[] = []): string[] =>
    setOf(
      all
        .filter((one) => !/^(label|systempaths)/.test(one))
        .map((one) => one.replace(/^(seccomp)\W(?!unconfined).*/s, '$1')),
    );
  const log = host.object('LogConfig');
  return [
    ...Object.entries(plainKeys).map(([key, name]): Field => [key, given[key], actual(name)]),
    ...Object.entries(defaultedKeys).map(([key, name]): Field => [
      key,
      given[key] || actual(name),
      actual(name),
    ]),
    // Before a move, people often switch the restarts off.
    [
      'restart',
      container.restart === 'no' ? 'no' : (service.restart?.split(':')[0] ?? container.restart),
      container.restart,
    ],
    ['cap_add', capabilities(service.cap_add), capabilities(host.words('CapAdd'))],
    ['cap_drop', capabilities(service.cap_drop), capabilities(host.words('CapDrop'))],
    ['security_opt', options(service.security_opt), options(host.texts('SecurityOpt'))],
    ['logging.driver', service.logging?.driver ?? log.text('Type'), log.text('Type')],
    ...byName(
      'logging.options',
      { ...log.textMap('Config'), ...service.logging?.options },
      log.textMap('Config'),
    ),
    [
      'devices',
      setOf(service.devices?.flatMap(({ source = '' }) => (source.startsWith('/') ? source : []))),
      setOf(host.objects('Devices').map((one) => one.text('PathOnHost') ?? '')),
    ],
  ];
}

function limitFields({ service, host }: Compared): Field[] {
  const { limits, reservations } = service.deploy?.resources ?? {};
  const ulimits = Object.fromEntries(
    host
      .objects('Ulimits')
      .map((one) => [one.text('Name'), [one.integer('Soft') ?? 0, one.integer('Hard') ?? 0]]),
  );
  const defaulted = (key: 'shm_size' | 'memswap_limit', name: string): Field => [
    key,
    Number(service[key] ?? 0) || host.integer(name),
    host.integer(name),
  ];
  return [
    ['mem_limit', Number(limits?.memory ?? service.mem_limit), host.integer('Memory')],
    [
      'mem_reservation',
      Number(reservations?.memory ?? service.mem_reservation),
      host.integer('MemoryReservation'),
    ],
    // Compose calculates with few digits.
    [
      'cpus',
      Math.round((limits?.cpus ?? service.cpus ?? 0) * 1e3),
      Math.round((host.integer('NanoCpus') ?? 0) / 1e6),
    ],
    [
      'pids_limit',
      Math.max(0, limits?.pids ?? service.pids_limit ?? 0),
      Math.max(0, host.integer('PidsLimit') ?? 0),
    ],
    defaulted('shm_size', 'ShmSize'),
    defaulted('memswap_limit', 'MemorySwap'),
    ...Object.entries(service.ulimits ?? {}).map(([name, one]): Field => [
      `ulimits.${name}`,
      typeof one === 'number' ? [one, one] : [one.soft ?? 0, one.hard ?? 0],
      ulimits[name],
    ]),
  ];
}

function networkFields({ project, service, container, all, host }: Compared): Field[] {
  const endpoints = container.inspected.object('NetworkSettings').object('Networks');
  const joined = Object.entries(service.networks ?? {}).map(
    ([key, use]) => [project.networks?.[key]?.name ?? key, key, use] as const,
  );
  const mode = (key: 'network_mode' | 'ipc' | 'pid', name: string): Field => {
    const actual = host.text(name);
    const other = all.find(({ id }) => actual === `container:${id}`);
    const wanted = service[key];
    // Without a mode, Docker has a default or the name of a network. It may have an ID for another container's name.
    const isOpen =
      wanted === undefined
        ? !/^(host$|container:)/.test(actual ?? '')
        : wanted.startsWith('container:') && actual?.startsWith('container:') === true;
    return [key, isOpen || wanted === `service:${other?.serviceName}` ? actual : wanted, actual];
  };
  const bindings = host.object('PortBindings');
  const hosts = (lines?: readonly string[]): string[] =>
    setOf(lines?.map((one) => one.replace(/[=:]/, ' ')));
  return [
    mode('network_mode', 'NetworkMode'),
    mode('ipc', 'IpcMode'),
    mode('pid', 'PidMode'),
    [
      'networks',
      setOf(joined.map(([name]) => name).filter((name) => !['bridge', 'host', 'none'].includes(name))),
      setOf(container.networks),
    ],
    ...joined.flatMap(([name, key, use]): Field[] => {
      const endpoint = endpoints.object(name);
      const automatic = [
        container.name,
        container.serviceName,
        container.id.slice(0, 12),
        container.inspected.object('Config').text('Hostname'),
      ];
      const aliases = (names: readonly string[] = []): string[] =>
        setOf(names.filter((one) => !automatic.includes(one)));
      return [
        [`networks.${key}.aliases`, aliases(use?.aliases), aliases(endpoint.texts('Aliases'))],
        [
          `networks.${key}.ipv4_address`,
          use?.ipv4_address,
          endpoint.object('IPAMConfig').text('IPv4Address'),
        ],
        [
          `networks.${key}.ipv6_address`,
          use?.ipv6_address !== undefined,
          endpoint.object('IPAMConfig').text('IPv6Address') !== undefined,
        ],
      ];
    }),
    ['extra_hosts', hosts(service.extra_hosts), hosts(host.texts('ExtraHosts'))],
    [
      'ports',
      setOf(
        service.ports?.map(
          ({ host_ip: ip = '', published = '', target, protocol = 'tcp' }) =>
            `${ip} ${published} ${target}/${protocol}`,
        ),
      ),
      setOf(
        Object.keys(bindings.given).flatMap((port) =>
          bindings
            .objects(port)
            .map((one) => `${one.text('HostIp') ?? ''} ${one.text('HostPort') ?? ''} ${port}`),
        ),
      ),
    ],
  ];
}

/** By mount point. The files of secrets and configs are bind mounts. */
function mountFields({ project, service, container, host }: Compared): Field[] {
  const wanted = new Map<string, unknown>();
  for (const { type, source, target = '', read_only: isReadOnly = false, volume } of service.volumes ??
    []) {
    if (type !== 'bind' && type !== 'volume') continue;
    const name =
      type === 'bind' ? cleanPath(source ?? '') : source && (project.volumes?.[source]?.name ?? source);
    wanted.set(cleanPath(target), [name ?? '', isReadOnly, volume?.subpath ?? '']);
  }
  for (const kind of ['secret', 'config'] as const)
    for (const use of service[`${kind}s`] ?? []) {
      const file = project[`${kind}s`]?.[use.source ?? '']?.file;
      if (file !== undefined) wanted.set(cleanPath(filePathOf(kind, use)), [cleanPath(file), true, '']);
    }
  const actual = new Map<string, unknown>();
  for (const { type, source, target, isWritable } of container.mounts) {
    const isAnonymous = type === 'volume' && isGeneratedName(source);
    // These come from the image, or from another container.
    const isInherited = !wanted.has(target) && (isAnonymous || service.volumes_from !== undefined);
    if (isInherited || (type !== 'bind' && type !== 'volume')) continue;
    const subpath = host
      .objects('Mounts')
      .find((one) => one.text('Target') === target)
      ?.object('VolumeOptions')
      .text('Subpath');
    const name = type === 'bind' ? cleanPath(source) : source;
    actual.set(target, [isAnonymous ? '' : name, !isWritable, subpath ?? '']);
  }
  return [
    ...byName('volumes', Object.fromEntries(wanted), Object.fromEntries(actual)),
    ['volumes_from', service.volumes_from?.length, host.texts('VolumesFrom')?.length],
    [
      'tmpfs',
      setOf(service.tmpfs?.map((one) => one.split(':')[0] ?? '')),
      setOf(Object.keys(host.object('Tmpfs').given)),
    ],
  ];
}
