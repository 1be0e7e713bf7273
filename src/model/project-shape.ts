import type {
  BindOptions,
  BlkioConfig,
  Build,
  ConfigSource,
  CredentialSpec,
  Dependency,
  Deploy,
  Develop,
  DeviceMapping,
  DeviceRequest,
  EnvFile,
  FileReference,
  GenericResource,
  Healthcheck,
  Hook,
  Ipam,
  IpamPool,
  Logging,
  Model,
  Mount,
  Network,
  Placement,
  Port,
  PreStartHook,
  Project,
  Provider,
  Resource,
  Resources,
  RestartPolicy,
  Schedule,
  Service,
  ServiceModel,
  ServiceNetwork,
  ThrottleDevice,
  TmpfsOptions,
  Triggers,
  Ulimit,
  UpdateConfig,
  Volume,
  VolumeOptions,
  WatchRule,
  WeightDevice,
} from './project.ts';
import {
  either,
  flag,
  listOf,
  mapOf,
  named,
  nullable,
  number,
  oneOf,
  optional,
  partial,
  type Shape,
  struct,
  text,
  textLike,
  integer,
  integerFrom,
} from '../base/shape.ts';

/**
 * The shape of the canonical project when it arrives over a connection. It only guarantees the types;
 * model/support decides which values are supported.
 */

/** Names as Compose permits them, for objects that have a name in the kernel or on disk. */
export const nameShape: Shape<string> = textLike(
  'a name of letters, digits, ".", "_" and "-"',
  /^[a-zA-Z0-9._-]{1,255}$/,
);

const texts = listOf(text);
const texts2 = mapOf(text);
const environment = mapOf(nullable(text));
/** Decimal digits, which are converted to a number later. */
const bytes: Shape<string> = textLike('a number of bytes in digits', /^-?\d{1,19}$/);
const portNumber = integerFrom(1, 65_535);
const published: Shape<string> = textLike('a port or a range of ports', /^(?:|\d{1,5}(?:-\d{1,5})?)$/);

const ulimit: Shape<Ulimit> = either<number, Exclude<Ulimit, number>>(
  (value) => typeof value === 'number',
  integer,
  partial<Exclude<Ulimit, number>>({ soft: integer, hard: integer }),
);
const ulimits = mapOf(ulimit);
const fileReference: Shape<FileReference> = partial<FileReference>({
  source: text,
  target: text,
  uid: text,
  gid: text,
  mode: text,
});
const deviceRequest: Shape<DeviceRequest> = partial<DeviceRequest>({
  capabilities: texts,
  driver: text,
  count: integer,
  device_ids: texts,
  options: texts2,
});

const build: Shape<Build> = partial<Build>({
  context: text,
  dockerfile: text,
  dockerfile_inline: text,
  entitlements: texts,
  args: environment,
  provenance: text,
  sbom: text,
  ssh: texts,
  labels: texts2,
  cache_from: texts,
  cache_to: texts,
  no_cache: flag,
  no_cache_filter: texts,
  additional_contexts: texts2,
  pull: flag,
  extra_hosts: texts,
  isolation: text,
  network: text,
  target: text,
  secrets: listOf(fileReference),
  shm_size: bytes,
  tags: texts,
  ulimits,
  platforms: texts,
  privileged: flag,
});

const hookFields = {
  command: nullable(texts),
  user: optional(text),
  privileged: optional(flag),
  working_dir: optional(text),
  environment: optional(environment),
};
/** NOTE: the loader uses one table for all hooks, so each may have the keys of the others. */
const anyHook: Shape<PreStartHook> = struct<PreStartHook>({
  ...hookFields,
  image: optional(text),
  per_replica: optional(flag),
});
const hook: Shape<Hook> = anyHook;
const watchRule: Shape<WatchRule> = struct<WatchRule>({
  path: text,
  action: oneOf('sync', 'rebuild', 'restart', 'sync+restart', 'sync+exec'),
  target: optional(text),
  exec: optional(hook),
  include: optional(texts),
  ignore: optional(texts),
  initial_sync: optional(flag),
});
const develop: Shape<Develop> = partial<Develop>({ watch: listOf(watchRule) });

const throttle = listOf(struct<ThrottleDevice>({ path: text, rate: bytes }));
const blkio: Shape<BlkioConfig> = partial<BlkioConfig>({
  weight: integer,
  weight_device: listOf(struct<WeightDevice>({ path: text, weight: integer })),
  device_read_bps: throttle,
  device_read_iops: throttle,
  device_write_bps: throttle,
  device_write_iops: throttle,
});

const genericResource: Shape<GenericResource> = partial<GenericResource>({
  discrete_resource_spec: struct<NonNullable<GenericResource['discrete_resource_spec']>>({
    kind: text,
    value: number,
  }),
});
const resource: Shape<Resource> = partial<Resource>({
  cpus: number,
  memory: bytes,
  pids: integer,
  devices: listOf(deviceRequest),
  generic_resources: listOf(genericResource),
});
const updateConfig: Shape<UpdateConfig> = partial<UpdateConfig>({
  parallelism: integer,
  delay: text,
  failure_action: text,
  monitor: text,
  max_failure_ratio: number,
  order: text,
});
const deploy: Shape<Deploy> = struct<Deploy>({
  mode: optional(text),
  replicas: optional(number),
  labels: optional(texts2),
  update_config: optional(updateConfig),
  rollback_config: optional(updateConfig),
  resources: partial<Resources>({ limits: resource, reservations: resource }),
  restart_policy: optional(
    partial<RestartPolicy>({ condition: text, delay: text, max_attempts: integer, window: text }),
  ),
  placement: partial<Placement>({
    constraints: texts,
    preferences: listOf(partial<NonNullable<Placement['preferences']>[number]>({ spread: text })),
    max_replicas_per_node: integer,
  }),
  endpoint_mode: optional(text),
});

const serviceNetwork: Shape<ServiceNetwork> = partial<ServiceNetwork>({
  aliases: texts,
  driver_opts: texts2,
  gw_priority: integer,
  interface_name: text,
  ipv4_address: text,
  ipv6_address: text,
  link_local_ips: texts,
  mac_address: text,
  priority: integer,
});
const port: Shape<Port> = struct<Port>({
  name: optional(text),
  mode: optional(text),
  host_ip: optional(text),
  target: portNumber,
  published: optional(published),
  protocol: optional(text),
  app_protocol: optional(text),
});

const mount: Shape<Mount> = struct<Mount>({
  type: oneOf('bind', 'volume', 'tmpfs', 'cluster', 'npipe', 'image'),
  source: optional(text),
  target: optional(text),
  read_only: optional(flag),
  consistency: optional(text),
  bind: optional(
    partial<BindOptions>({ selinux: text, propagation: text, create_host_path: flag, recursive: text }),
  ),
  volume: optional(partial<VolumeOptions>({ labels: texts2, nocopy: flag, subpath: text })),
  tmpfs: optional(partial<TmpfsOptions>({ size: bytes, mode: integer })),
  image: optional(partial<NonNullable<Mount['image']>>({ subpath: text })),
});

const healthcheck: Shape<Healthcheck> = partial<Healthcheck>({
  test: texts,
  timeout: text,
  interval: text,
  retries: integer,
  start_period: text,
  start_interval: text,
  disable: flag,
});
const dependency: Shape<Dependency> = struct<Dependency>({
  condition: oneOf('service_started', 'service_healthy', 'service_completed_successfully'),
  restart: optional(flag),
  required: flag,
});
const envFile: Shape<EnvFile> = struct<EnvFile>({
  path: text,
  required: optional(flag),
  format: optional(text),
});

export const serviceShape: Shape<Service> = named(
  'Service',
  'A service of an application: the keys of the Compose Specification, in their canonical form.',
  struct<Service>({
    profiles: optional(texts),
    annotations: optional(texts2),
    attach: optional(flag),
    build: optional(build),
    develop: optional(develop),
    blkio_config: optional(blkio),
    cap_add: optional(texts),
    cap_drop: optional(texts),
    cgroup_parent: optional(text),
    cgroup: optional(text),
    cpu_count: optional(integer),
    cpu_percent: optional(number),
    cpu_period: optional(integer),
    cpu_quota: optional(integer),
    cpu_rt_period: optional(integer),
    cpu_rt_runtime: optional(integer),
    cpus: optional(number),
    cpuset: optional(text),
    cpu_shares: optional(integer),
    command: nullable(texts),
    configs: optional(listOf(fileReference)),
    container_name: optional(text),
    credential_spec: optional(partial<CredentialSpec>({ config: text, file: text, registry: text })),
    depends_on: optional(mapOf(dependency, nameShape)),
    deploy: optional(deploy),
    device_cgroup_rules: optional(texts),
    devices: optional(listOf(partial<DeviceMapping>({ source: text, target: text, permissions: text }))),
    dns: optional(texts),
    dns_opt: optional(texts),
    dns_search: optional(texts),
    domainname: optional(text),
    entrypoint: nullable(texts),
    provider: optional(partial<Provider>({ type: text, options: mapOf(texts) })),
    environment: optional(environment),
    env_file: optional(listOf(envFile)),
    expose: optional(texts),
    extends: optional(partial<NonNullable<Service['extends']>>({ file: text, service: text })),
    external_links: optional(texts),
    extra_hosts: optional(texts),
    group_add: optional(texts),
    gpus: optional(listOf(deviceRequest)),
    hostname: optional(text),
    healthcheck: optional(healthcheck),
    image: optional(text),
    init: optional(flag),
    ipc: optional(text),
    isolation: optional(text),
    labels: optional(texts2),
    label_file: optional(texts),
    links: optional(texts),
    logging: optional(partial<Logging>({ driver: text, options: texts2 })),
    mem_limit: optional(bytes),
    mem_reservation: optional(bytes),
    memswap_limit: optional(bytes),
    mem_swappiness: optional(bytes),
    mac_address: optional(text),
    models: optional(
      mapOf(nullable(partial<ServiceModel>({ endpoint_var: text, model_var: text })), nameShape),
    ),
    network_mode: optional(text),
    networks: optional(mapOf(nullable(serviceNetwork), nameShape)),
    oom_kill_disable: optional(flag),
    oom_score_adj: optional(integer),
    pid: optional(text),
    pids_limit: optional(integer),
    platform: optional(text),
    ports: optional(listOf(port)),
    privileged: optional(flag),
    pull_policy: optional(text),
    read_only: optional(flag),
    restart: optional(text),
    runtime: optional(text),
    scale: optional(number),
    secrets: optional(listOf(fileReference)),
    security_opt: optional(texts),
    shm_size: optional(bytes),
    stdin_open: optional(flag),
    stop_grace_period: optional(text),
    stop_signal: optional(text),
    storage_opt: optional(texts2),
    sysctls: optional(texts2),
    tmpfs: optional(texts),
    tty: optional(flag),
    ulimits: optional(ulimits),
    use_api_socket: optional(flag),
    user: optional(text),
    userns_mode: optional(text),
    uts: optional(text),
    volumes: optional(listOf(mount)),
    volumes_from: optional(texts),
    working_dir: optional(text),
    pre_start: optional(listOf(anyHook)),
    post_start: optional(listOf(hook)),
    pre_stop: optional(listOf(hook)),
    triggers: optional(
      partial<Triggers>({
        manual: flag,
        schedule: listOf(
          partial<Schedule>({
            cron: text,
            timezone: text,
            concurrency: oneOf('forbid', 'queue'),
            missed_fires: oneOf('one', 'skip'),
          }),
        ),
      }),
    ),
  }),
);

const ipam: Shape<Ipam> = partial<Ipam>({
  driver: text,
  config: listOf(
    partial<IpamPool>({ subnet: text, gateway: text, ip_range: text, aux_addresses: texts2 }),
  ),
  options: texts2,
});
export const networkShape: Shape<Network> = struct<Network>({
  name: optional(text),
  driver: optional(text),
  driver_opts: optional(texts2),
  ipam,
  external: optional(flag),
  internal: optional(flag),
  attachable: optional(flag),
  labels: optional(texts2),
  enable_ipv4: optional(flag),
  enable_ipv6: optional(flag),
});
export const volumeShape: Shape<Volume> = partial<Volume>({
  name: text,
  driver: text,
  driver_opts: texts2,
  external: flag,
  labels: texts2,
});
/** NOTE: the loader uses one table for secrets and configs. */
const dataSource: Shape<ConfigSource> = partial<ConfigSource>({
  name: text,
  file: text,
  environment: text,
  external: flag,
  labels: texts2,
  driver: text,
  driver_opts: texts2,
  template_driver: text,
  content: text,
});

export const projectShape: Shape<Project> = named(
  'Project',
  'The canonical application, as `flotilla compose config --format json` prints it.',
  struct<Project>({
    name: textLike(
      'a project name of lowercase letters, digits, "_" and "-"',
      /^[a-z0-9][a-z0-9_-]{0,254}$/,
    ),
    services: mapOf(serviceShape, nameShape),
    networks: optional(mapOf(networkShape, nameShape)),
    volumes: optional(mapOf(volumeShape, nameShape)),
    secrets: optional(mapOf(dataSource, nameShape)),
    configs: optional(mapOf(dataSource, nameShape)),
    models: optional(
      mapOf(
        partial<Model>({ name: text, model: text, context_size: integer, runtime_flags: texts }),
        nameShape,
      ),
    ),
  }),
);
