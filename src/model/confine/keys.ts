import { builtImageKey } from '../services/borrowed.ts';
import type { DeviceMapping, Network, SecretSource, StringMap, Volume } from '../project.ts';
import {
  capabilityRule,
  labelNeeds,
  limitNeeds,
  loggingRule,
  mountRule,
  namespaceRule,
  need,
  networkDriverNeeds,
  publishedRule,
  routesRule,
  type Rule,
  securityOptionRule,
  subnetRule,
  tmpfsRule,
  volumeOptionNeeds,
  volumesFromRule,
} from './values.ts';

/**
 * A key as in model/support/table.ts, and what its value needs. A key without rows below it is decided as a whole;
 * otherwise, each key below it needs a row. A key without a row is refused.
 */
export type Verdict = readonly [key: string, rule: Rule];

const nothing: Rule = () => [];

/** They only concern the project's own containers and data, whatever their values. */
function allowed(...keys: readonly string[]): Verdict[] {
  return keys.map((key) => [key, nothing]);
}

/** They need the permit `key=KEY`. */
function guarded(...keys: readonly string[]): Verdict[] {
  return keys.map((key) => [key, () => need('key', key.replace(/\.(?:\[\]|\*)/g, ''))]);
}

function below(parent: string, rows: readonly Verdict[]): Verdict[] {
  return rows.map(([key, rule]) => [`${parent}.${key}`, rule]);
}

const privileged: Rule = () => need('privileged');
const gpu: Rule = () => need('device', 'gpu');
const image: Rule<string> = (reference) => need('image', reference);

/** NOTE: an extension can have any type. */
const builtImage: Verdict = [builtImageKey, (id: unknown) => need('image', String(id))];

const hook: readonly Verdict[] = [
  ...allowed('command', 'user', 'working_dir', 'environment', 'per_replica'),
  ['privileged', privileged],
  ['image', image],
  builtImage,
];

const process: readonly Verdict[] = [
  ...allowed(
    'command',
    'entrypoint',
    'environment',
    'user',
    'group_add',
    'working_dir',
    'init',
    'platform',
  ),
  ...allowed(
    'read_only',
    'stdin_open',
    'tty',
    'stop_signal',
    'stop_grace_period',
    'healthcheck',
    'cap_drop',
  ),
  // model/support only accepts those of the container's own namespaces.
  ...allowed('sysctls', 'isolation'),
  ['image', image],
  ['privileged', privileged],
  ['cap_add.[]', capabilityRule],
  ['security_opt.[]', securityOptionRule],
  ['use_api_socket', () => need('api-socket')],
  ['pid', namespaceRule('pid', 'private')],
  ['ipc', namespaceRule('ipc', 'none', 'private', 'shareable')],
  ['uts', namespaceRule('uts', 'private')],
  ['cgroup', namespaceRule('cgroup', 'private')],
  ['userns_mode', namespaceRule('user')],
  [
    'runtime',
    (name: string) =>
      /^(?:runc|crun|io\.containerd\.runc\.v2)$/.test(name) ? [] : need('device', 'gpu'),
  ],
  ['labels', labelNeeds],
  ['logging', loggingRule],
  ['container_name', (value: string) => [{ kind: 'name', value }]],
  // Runtimes pass them on, for example to systemd.
  ...guarded('annotations', 'credential_spec', 'provider', 'models'),
  ...['pre_start', 'post_start', 'pre_stop'].flatMap((key) => below(`${key}.[]`, hook)),
];

const resources: readonly Verdict[] = [
  ...allowed(
    'cpus',
    'cpu_period',
    'cpu_quota',
    'cpu_shares',
    'cpuset',
    'cpu_count',
    'cpu_percent',
    'pids_limit',
  ),
  ...allowed('mem_limit', 'mem_reservation', 'memswap_limit', 'mem_swappiness', 'shm_size'),
  ...guarded(
    'cpu_rt_period',
    'cpu_rt_runtime',
    'oom_kill_disable',
    'cgroup_parent',
    'blkio_config',
    'storage_opt',
  ),
  ['oom_score_adj', (score: number) => (score < 0 ? need('key', 'oom_score_adj') : [])],
  ['ulimits', (limits: object) => limitNeeds(Object.keys(limits))],
  ['devices.[]', ({ source }: DeviceMapping) => need('device', source)],
  ['device_cgroup_rules.[]', (rule: string) => need('device', rule)],
  ['gpus', gpu],
];

const networking: readonly Verdict[] = [
  ...allowed(
    'dns',
    'dns_opt',
    'dns_search',
    'extra_hosts',
    'hostname',
    'domainname',
    'mac_address',
    'expose',
  ),
  // They only name containers on the service's networks.
  ...allowed('links', 'external_links'),
  ['network_mode', namespaceRule('network', 'none', 'bridge', 'default')],
  ...below('networks.*', [
    ...allowed(
      'aliases',
      'ipv4_address',
      'ipv6_address',
      'mac_address',
      'priority',
      'gw_priority',
      'interface_name',
    ),
  ]),
  ...guarded('networks.*.driver_opts', 'networks.*.link_local_ips'),
  ...below('ports.[]', allowed('target', 'host_ip', 'protocol', 'mode', 'name', 'app_protocol')),
  ['ports.[].published', publishedRule],
  ['x-ingress', routesRule],
];

const mounts: readonly Verdict[] = [
  ['volumes.[]', mountRule],
  ...below('volumes.[]', [
    ...allowed(
      'type',
      'source',
      'target',
      'read_only',
      'consistency',
      'tmpfs',
      'image',
      'x-shared',
      'x-backup',
    ),
    ...allowed(
      'bind.create_host_path',
      'bind.recursive',
      'bind.selinux',
      'volume.nocopy',
      'volume.subpath',
    ),
    [
      'bind.propagation',
      (mode: string) => (/^r?(?:private|slave)$/.test(mode) ? [] : need('key', 'propagation')),
    ],
    ['volume.labels', labelNeeds],
    builtImage,
  ]),
  ['tmpfs.[]', tmpfsRule],
  ['volumes_from.[]', volumesFromRule],
  ...allowed('secrets', 'configs'),
];

const lifecycle: readonly Verdict[] = [
  ...allowed(
    'depends_on',
    'restart',
    'scale',
    'pull_policy',
    'pull_refresh_after',
    'triggers',
    'x-flotilla-job-run',
    'x-timeout',
  ),
  ...allowed(
    'x-prefer-local',
    'x-reload',
    'x-swarm',
    'x-docker-request',
    'x-autoscale',
    'x-canary',
    'x-generate',
    'x-keep-data',
    'x-renew-bases',
    'x-settings-of',
    'x-public',
  ),
  // The client has dealt with these. A build is a request of its own: actions/confine/builds.ts.
  ...allowed('build', 'develop', 'attach', 'env_file', 'label_file', 'extends', 'profiles'),
  ...below('deploy', [
    ...allowed(
      'mode',
      'replicas',
      'endpoint_mode',
      'placement',
      'restart_policy',
      'update_config',
      'rollback_config',
    ),
    ['labels', labelNeeds],
    ...['resources.limits', 'resources.reservations'].flatMap((key) =>
      below(key, [
        ...allowed('cpus', 'memory', 'pids'),
        ['devices', gpu],
        ...guarded('generic_resources'),
      ]),
    ),
  ]),
];

function dataOf(kind: 'secret' | 'config'): Verdict[] {
  return [
    [`${kind}s.*`, ({ name }: SecretSource) => need(kind, name)],
    ...below(`${kind}s.*`, [
      // The client reads `file` and `environment`, and sends the content.
      ...allowed('name', 'external', 'file', 'environment', 'content'),
      ['labels', labelNeeds],
      ...guarded('driver', 'driver_opts', 'template_driver'),
    ]),
  ];
}

/** What each key of a compose file needs if a deployer deploys it. */
export const verdicts: readonly Verdict[] = [
  ...allowed('name', 'version', 'include'),
  ...guarded('models'),
  ...below('services.*', [...process, ...resources, ...networking, ...mounts, ...lifecycle]),
  [
    'networks.*',
    (network: Network) => [...need('network', network.name), ...networkDriverNeeds(network)],
  ],
  ...below('networks.*', [
    ...allowed(
      'name',
      'external',
      'internal',
      'attachable',
      'enable_ipv4',
      'enable_ipv6',
      'driver',
      'driver_opts',
    ),
    ...allowed(
      'ipam.driver',
      'ipam.config.[].gateway',
      'ipam.config.[].ip_range',
      'ipam.config.[].aux_addresses',
    ),
    ['ipam.config.[].subnet', subnetRule],
    ['labels', labelNeeds],
    ...guarded('ipam.options'),
  ]),
  ['volumes.*', ({ name }: Volume) => need('volume', name)],
  ...below('volumes.*', [
    ...allowed('name', 'external', 'x-shared', 'x-standby'),
    ['driver', (name: string) => (name === 'local' || name === 'default' ? [] : need('key', 'driver'))],
    ['driver_opts', (options: StringMap) => volumeOptionNeeds(options)],
    // Its commands run in the application's own containers.
    ...allowed('x-backup'),
    ['labels', labelNeeds],
  ]),
  ...dataOf('secret'),
  ...dataOf('config'),
];
