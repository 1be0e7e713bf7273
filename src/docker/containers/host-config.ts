import type { ContainerUpdate } from '../../model/services/updated-spec.ts';
import type { DeviceRequest, Service } from '../../model/project.ts';
import { badRequest } from '../errors.ts';
import type { Settings } from '../settings.ts';
import { type Loose, withValues } from './loose.ts';
import { checkLimits } from './check-create.ts';
import { readSystemPaths } from './system-paths.ts';

/** HostConfig, except for mounts, networks and ports. */
export function readHostConfig(host: Settings): Loose<Service> {
  host.refuse('Cgroup', 'StorageOpt', 'Capabilities', 'LxcConf');
  host.refuseUnless('Isolation', ['default']);
  const { restart, ...limits } = readLimits(host);
  const logging = host.object('LogConfig');
  const shmBytes = host.integer('ShmSize');
  return {
    ...limits,
    restart: restart === 'no' ? undefined : restart,
    // NOTE: clients only read the logs of drivers that they know.
    logging: withValues({
      driver: logging.text('Type') ?? 'json-file',
      options: logging.textMap('Config'),
    }),
    ...readSystemPaths(host),
    cap_add: host.words('CapAdd'),
    cap_drop: host.words('CapDrop'),
    group_add: host.texts('GroupAdd'),
    privileged: host.flag('Privileged'),
    read_only: host.flag('ReadonlyRootfs'),
    sysctls: host.textMap('Sysctls'),
    init: host.flag('Init'),
    runtime: host.text('Runtime'),
    cgroup: host.text('CgroupnsMode'),
    ipc: host.text('IpcMode'),
    pid: host.text('PidMode'),
    uts: host.text('UTSMode'),
    userns_mode: host.text('UsernsMode'),
    oom_score_adj: host.integer('OomScoreAdj') || undefined,
    shm_size: shmBytes ? String(shmBytes) : undefined,
    ...readDevices(host),
    ulimits: Object.fromEntries(
      host
        .objects('Ulimits')
        .map((one) => [
          one.text('Name'),
          { soft: one.integer('Soft') ?? 0, hard: one.integer('Hard') ?? 0 },
        ]),
    ),
  };
}

const unsupportedLimits = [
  'BlkioDeviceReadBps',
  'BlkioDeviceReadIOps',
  'BlkioDeviceWriteBps',
  'BlkioDeviceWriteIOps',
  'BlkioWeight',
  'BlkioWeightDevice',
  'CpuCount',
  'CpuPercent',
  'CpuRealtimePeriod',
  'CpuRealtimeRuntime',
  'CpusetMems',
  'DiskQuota',
  'IOMaximumBandwidth',
  'IOMaximumIOps',
];

/** The body of `POST /containers/{id}/update`. Here, a `PidsLimit` of 0 removes the limit. */
export function readUpdate(host: Settings): ContainerUpdate {
  host.refuse('Devices', 'DeviceCgroupRules', 'DeviceRequests', 'Ulimits');
  return { ...readLimits(host), ...((host.integer('PidsLimit') ?? 1) > 0 ? {} : { pids_limit: -1 }) };
}

/** The limits and the restart policy, which can also change later. 0 means no value. */
function readLimits(host: Settings): ContainerUpdate {
  checkLimits(host);
  host.refuse(...unsupportedLimits);
  // buildx names this parent for its builder, and works in any other.
  host.refuseUnless('CgroupParent', ['/docker/buildx']);
  host.discard('KernelMemory', 'KernelMemoryTCP', 'MemorySwappiness', 'OomKillDisable');
  const number = (key: string): number | undefined => host.integer(key) || undefined;
  const bytes = (key: string): string | undefined => number(key)?.toString();
  const nanoCpus = number('NanoCpus');
  return withValues({
    cpu_period: number('CpuPeriod'),
    cpu_quota: number('CpuQuota'),
    cpu_shares: number('CpuShares'),
    cpus: nanoCpus && nanoCpus / 1e9,
    cpuset: host.text('CpusetCpus'),
    mem_limit: bytes('Memory'),
    mem_reservation: bytes('MemoryReservation'),
    memswap_limit: bytes('MemorySwap'),
    pids_limit: number('PidsLimit'),
    restart: readRestart(host.object('RestartPolicy')),
  });
}

function readRestart(policy: Settings): string | undefined {
  const [name, count = 0] = [policy.text('Name'), policy.integer('MaximumRetryCount')];
  if (count === 0) return name;
  if (name === 'on-failure' && count > 0) return `${name}:${count}`;
  const reason = count < 0 ? 'cannot be negative' : "can only be used with 'on-failure'";
  throw badRequest(`invalid restart policy: maximum retry count ${reason}`);
}

function readDevices(host: Settings): Loose<Service> {
  return {
    device_cgroup_rules: host.texts('DeviceCgroupRules'),
    devices: host.objects('Devices').map((one) => {
      const source = one.text('PathOnHost') ?? '';
      const target = one.text('PathInContainer') ?? source;
      return { source, target, permissions: one.text('CgroupPermissions') ?? 'rwm' };
    }),
    gpus: host.objects('DeviceRequests').map((one) =>
      withValues<DeviceRequest>({
        driver: one.text('Driver'),
        count: one.integer('Count') || undefined,
        device_ids: one.texts('DeviceIDs'),
        capabilities: [one.value('Capabilities') ?? []].flat(2).map(String),
        options: one.textMap('Options'),
      }),
    ),
  };
}
