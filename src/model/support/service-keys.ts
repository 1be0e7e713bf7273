import {
  unsupported,
  namingBadValue,
  noted,
  oneOf,
  handledBy,
  handledOnLaptopBy,
  restricted,
  pinned,
  supported,
  type KeyRow,
} from './table.ts';
import {
  addressRule,
  endpointModeRule,
  interfaceNameRule,
  macRule,
  networkModeRule,
  portsRule,
  publishedRule,
} from './network-values.ts';
import {
  annotationRule,
  bindRule,
  buildRule,
  cpusRule,
  deviceAccessRule,
  deviceRequestRule,
  deviceRule,
  fileOwnerRule,
  ipcRule,
  limitsRule,
  logDriverRule,
  logOptionsRule,
  memoryRule,
  modeRule,
  mountOptionsRule,
  mountTypeRule,
  pidRule,
  pullPolicyRule,
  restartConditionRule,
  restartRule,
  securityOptionRule,
  startIntervalRule,
  signalRule,
  sysctlsRule,
  updateOrderRule,
  volumesFromRule,
} from './values.ts';
import {
  extraHostRule,
  hostNameRule,
  networkNameRule,
  resolverWordRule,
  targetRule,
  tmpfsRule,
  workingDirRule,
} from './words.ts';

const windows = [
  'this is a Windows setting; only Linux containers are supported',
  'remove the key',
] as const;
const versionOne = ['it only exists in cgroup v1', 'remove the key'] as const;

function deviceRequests(key: string, options: { readonly isGpu: boolean }): KeyRow[] {
  return [
    ...pinned('the device must exist on every node the service may run on', key),
    ...restricted(deviceRequestRule(options), `${key}.[]`),
    ...supported(...['capabilities', 'driver', 'count', 'device_ids'].map((one) => `${key}.[].${one}`)),
    ...unsupported('CDI devices have no options', 'remove the key', `${key}.[].options`),
  ];
}

function hooks(key: string, ...more: readonly string[]): KeyRow[] {
  const keys = ['command', 'user', 'privileged', 'working_dir', 'environment', ...more];
  return [
    ...noted('see [Hooks](hooks.md)', key),
    ...supported(...keys.map((one) => `${key}.[].${one}`)),
  ];
}

const deploy: readonly KeyRow[] = [
  ...supported(
    'deploy',
    'deploy.labels',
    'deploy.replicas',
    'deploy.resources',
    'deploy.resources.limits',
    'deploy.resources.limits.pids',
  ),
  ...restricted(cpusRule, 'deploy.resources.limits.cpus'),
  ...restricted(modeRule, 'deploy.mode'),
  ...restricted(endpointModeRule, 'deploy.endpoint_mode'),
  ...supported(
    'deploy.resources.reservations',
    'deploy.resources.reservations.cpus',
    'deploy.resources.reservations.memory',
  ),
  ...deviceRequests('deploy.resources.reservations.devices', { isGpu: false }),
  ...unsupported(
    'generic resources are not supported yet',
    'remove the key',
    'deploy.resources.reservations.generic_resources',
  ),
  ...supported(
    'deploy.restart_policy',
    'deploy.restart_policy.delay',
    'deploy.restart_policy.max_attempts',
    'deploy.restart_policy.window',
  ),
  ...restricted(restartConditionRule, 'deploy.restart_policy.condition'),
  ...supported(
    'deploy.placement',
    'deploy.placement.constraints',
    'deploy.placement.preferences',
    'deploy.placement.preferences.[].spread',
    'deploy.placement.max_replicas_per_node',
  ),
  ...['deploy.update_config', 'deploy.rollback_config'].flatMap((config) => [
    ...supported(
      config,
      ...['parallelism', 'delay', 'monitor', 'max_failure_ratio'].map((key) => `${config}.${key}`),
    ),
    ...restricted(updateOrderRule, `${config}.order`),
  ]),
  ...restricted(
    oneOf(
      ['pause', 'continue', 'rollback'],
      'this action is unknown',
      'use pause, continue or rollback',
    ),
    'deploy.update_config.failure_action',
  ),
  ...restricted(
    oneOf(['pause', 'continue'], 'a rollback can only pause or continue', 'use pause or continue'),
    'deploy.rollback_config.failure_action',
  ),
];

const networking: readonly KeyRow[] = [
  ...noted('the name allows only one replica', 'container_name'),
  ...supported('dns_opt', 'dns_search', 'extra_hosts', 'dns'),
  ...restricted(hostNameRule, 'hostname', 'domainname'),
  ...restricted(namingBadValue('extra_hosts', extraHostRule), 'extra_hosts.[]'),
  ...restricted(resolverWordRule, 'dns_opt.[]', 'dns_search.[]'),
  ...restricted(addressRule, 'dns.[]'),
  ...noted('the alias is visible to the whole network', 'links'),
  ...restricted(networkNameRule, 'links.[]', 'networks.*.aliases.[]'),
  ...handledBy('containers on the same network can always reach each other on every port', 'expose'),
  ...restricted(networkModeRule, 'network_mode'),
  ...restricted(namingBadValue('mac_address', macRule), 'mac_address', 'networks.*.mac_address'),
  ...supported(
    'networks',
    'networks.*.aliases',
    'networks.*.ipv4_address',
    'networks.*.ipv6_address',
    'networks.*.priority',
    'networks.*.gw_priority',
  ),
  ...restricted(interfaceNameRule, 'networks.*.interface_name'),
  ...unsupported(
    'driver options for a single endpoint are not supported',
    'remove the key',
    'networks.*.driver_opts',
  ),
  ...unsupported(
    'link-local addresses are not supported',
    'remove the key',
    'networks.*.link_local_ips',
  ),
  ...restricted(portsRule, 'ports'),
  ...restricted(addressRule, 'ports.[].host_ip'),
  ...restricted(
    oneOf(['tcp', 'udp'], 'protocols are tcp and udp', 'use tcp or udp'),
    'ports.[].protocol',
  ),
  ...supported('ports.[].target'),
  ...restricted(publishedRule, 'ports.[].published'),
  ...handledOnLaptopBy('on one node, `ingress` and `host` are the same', 'ports.[].mode'),
  ...handledBy('only informative', 'ports.[].name', 'ports.[].app_protocol'),
  ...noted(
    'as in Docker, the container has to be on one of the networks of the service',
    'external_links',
  ),
  ...restricted(networkNameRule, 'external_links.[]'),
];

const mounts: readonly KeyRow[] = [
  ...supported('volumes', 'volumes.[].source', 'volumes.[].read_only', 'tmpfs'),
  ...restricted(targetRule, 'volumes.[].target'),
  ...restricted(tmpfsRule, 'tmpfs.[]'),
  ...restricted(mountTypeRule, 'volumes.[].type'),
  ...handledBy('has no meaning on Linux', 'volumes.[].consistency'),
  ...restricted(bindRule, 'volumes.[].bind'),
  ...supported('volumes.[].bind.create_host_path'),
  ...restricted(
    oneOf(
      ['private', 'rprivate', 'shared', 'rshared', 'slave', 'rslave'],
      'this is not a valid mount propagation',
      'use rprivate, rshared or rslave',
    ),
    'volumes.[].bind.propagation',
  ),
  ...restricted(
    oneOf(
      ['enabled', 'disabled', 'writable', 'readonly'],
      'this value is unknown',
      'use enabled, disabled, writable or readonly',
    ),
    'volumes.[].bind.recursive',
  ),
  ...handledBy('containers have no SELinux labels', 'volumes.[].bind.selinux'),
  ...restricted(mountOptionsRule('volume'), 'volumes.[].volume'),
  ...supported('volumes.[].volume.nocopy', 'volumes.[].volume.subpath'),
  ...unsupported(
    'labels belong to the volume, not to its mounts',
    'write them under the top-level `volumes`',
    'volumes.[].volume.labels',
  ),
  ...restricted(mountOptionsRule('tmpfs'), 'volumes.[].tmpfs'),
  ...supported('volumes.[].tmpfs.size', 'volumes.[].tmpfs.mode'),
  ...restricted(mountOptionsRule('image'), 'volumes.[].image'),
  ...supported('volumes.[].image.subpath'),
  ...supported(
    ...['configs', 'secrets'].flatMap((key) => [
      key,
      `${key}.[].source`,
      `${key}.[].target`,
      `${key}.[].mode`,
    ]),
  ),
  ...restricted(
    fileOwnerRule,
    ...['configs', 'secrets'].flatMap((key) => [`${key}.[].uid`, `${key}.[].gid`]),
  ),
  ...pinned('the device must exist on every node the service may run on', 'devices'),
  ...restricted(deviceRule, 'devices.[].source'),
  ...supported('devices.[].target', 'devices.[].permissions', 'device_cgroup_rules'),
  ...restricted(deviceAccessRule, 'device_cgroup_rules.[]'),
  ...supported('volumes_from'),
  ...restricted(volumesFromRule, 'volumes_from.[]'),
];

const resources: readonly KeyRow[] = [
  ...supported(
    'cpu_period',
    'cpu_quota',
    'cpu_shares',
    'mem_reservation',
    'memswap_limit',
    'pids_limit',
    'oom_score_adj',
    'shm_size',
    'ulimits.*.soft',
    'ulimits.*.hard',
  ),
  ...restricted(limitsRule, 'ulimits'),
  ...restricted(sysctlsRule, 'sysctls'),
  ...restricted(memoryRule, 'mem_limit', 'deploy.resources.limits.memory'),
  ...restricted(cpusRule, 'cpus'),
  ...pinned('CPU numbers can differ between nodes', 'cpuset'),
  ...unsupported(...versionOne, 'cpu_rt_period', 'cpu_rt_runtime', 'mem_swappiness', 'oom_kill_disable'),
  ...unsupported(...windows, 'cpu_count', 'cpu_percent', 'credential_spec'),
  ...restricted(oneOf(['default'], windows[0], windows[1]), 'isolation'),
  ...unsupported(
    'block I/O limits are not supported yet',
    'remove the key; cpus, mem_limit and pids_limit are honoured',
    'blkio_config',
  ),
  ...unsupported(
    'all containers share one parent cgroup',
    'remove the key; limit the services one by one',
    'cgroup_parent',
  ),
  ...deviceRequests('gpus', { isGpu: true }),
  ...unsupported(
    "the size of a container's file system can't be limited",
    'remove the key',
    'storage_opt',
  ),
];

const process: readonly KeyRow[] = [
  ...supported(
    'cap_add',
    'cap_drop',
    'command',
    'entrypoint',
    'environment',
    'group_add',
    'image',
    'init',
    'labels',
    'platform',
    'privileged',
    'read_only',
    'stdin_open',
    'stop_grace_period',
    'tty',
    'user',
  ),
  ...restricted(workingDirRule, 'working_dir'),
  ...restricted(namingBadValue('stop_signal', signalRule), 'stop_signal'),
  ...restricted(annotationRule, 'annotations'),
  ...restricted(
    oneOf(
      ['private', 'host'],
      "the cgroup namespace can be private or the host's",
      'use private or host',
    ),
    'cgroup',
  ),
  ...restricted(ipcRule, 'ipc'),
  ...restricted(pidRule, 'pid'),
  ...restricted(
    oneOf(
      ['host', 'private'],
      "the UTS namespace can be private or the host's",
      'use host, or remove the key',
    ),
    'uts',
  ),
  ...restricted(
    oneOf(['host'], "containers share the host's user namespace", 'use host, or remove the key'),
    'userns_mode',
  ),
  ...supported('security_opt'),
  ...restricted(securityOptionRule, 'security_opt.[]'),
  ...supported(
    'healthcheck',
    ...['disable', 'interval', 'retries', 'test', 'timeout', 'start_period'].map(
      (key) => `healthcheck.${key}`,
    ),
  ),
  ...restricted(startIntervalRule, 'healthcheck.start_interval'),
  ...supported('logging'),
  ...restricted(logDriverRule, 'logging.driver'),
  ...restricted(logOptionsRule, 'logging.options'),
  ...restricted(
    namingBadValue(
      'runtime',
      oneOf(
        ['runc', 'crun', 'io.containerd.runc.v2', 'nvidia'],
        'containers run with runc or crun',
        'use runc or crun, or remove the key',
      ),
    ),
    'runtime',
  ),
  ...noted(
    "mounts Flotilla's socket at /var/run/docker.sock, without the registry logins",
    'use_api_socket',
  ),
];

const lifecycle: readonly KeyRow[] = [
  ...handledBy('`up` does not show the output of the service', 'attach'),
  ...restricted(buildRule, 'build'),
  ...supported('depends_on', 'depends_on.*.restart', 'depends_on.*.required', 'scale'),
  ...restricted(
    oneOf(
      ['service_started', 'service_healthy', 'service_completed_successfully'],
      'this condition is unknown',
      'use service_started, service_healthy or service_completed_successfully',
    ),
    'depends_on.*.condition',
  ),
  ...handledBy('used by `compose watch` and `up --watch`', 'develop'),
  ...handledBy('the loader adds it to `environment`', 'env_file'),
  ...handledBy('the loader adds it to `labels`', 'label_file'),
  ...handledBy('the loader applies it', 'extends', 'profiles'),
  ...restricted(pullPolicyRule, 'pull_policy'),
  ...restricted(restartRule, 'restart'),
  ...unsupported(
    'the age of an image is part of `pull_policy`',
    'use pull_policy: every_12h',
    'pull_refresh_after',
  ),
  ...hooks('pre_start', 'image', 'per_replica'),
  ...hooks('post_start'),
  ...hooks('pre_stop'),
  ...unsupported(
    'models are not supported yet',
    'remove the key and pass the endpoint with `environment`',
    'models',
  ),
  ...handledBy('`up`, `stop` and `down` run [its program](hooks.md#providers)', 'provider'),
];

/** The keys of a service, including nested ones. */
export const serviceKeys: readonly KeyRow[] = [
  ...deploy,
  ...networking,
  ...mounts,
  ...resources,
  ...process,
  ...lifecycle,
];
