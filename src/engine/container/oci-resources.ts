import { AppError } from '../../base/app-error.ts';
import type { ContainerSpec } from '../../model/container-spec.ts';
import { limitNames } from '../../model/support/values.ts';
import type { Controller } from '../../os/isolation/cgroup-controllers.ts';
import type { OciDevice, OciDeviceRule, OciResources, OciRlimit } from './oci-types.ts';
import { unenforceableLimit } from './unenforceable-limit.ts';

/** A device with its numbers on the host. */
export type ResolvedDevice = OciDevice & { readonly permissions: string };

const defaultPidsMin = 4096;
const pingGidMax = 2_147_483_647;
const cpuPeriodUs = 100_000;
const memoryBytesMin = 6 * 1024 * 1024;

/**
 * null, zero, full, random, urandom, tty, ptmx, terminals and tun, which needs NET_ADMIN to be of use. The nodes of all
 * other devices can be created, but not opened.
 */
const allowedDevices: readonly OciDeviceRule[] = [
  { allow: false, access: 'rwm' },
  { allow: true, type: 'c', access: 'm' },
  { allow: true, type: 'b', access: 'm' },
  { allow: true, type: 'c', major: 1, minor: 3, access: 'rwm' },
  { allow: true, type: 'c', major: 1, minor: 5, access: 'rwm' },
  { allow: true, type: 'c', major: 1, minor: 7, access: 'rwm' },
  { allow: true, type: 'c', major: 1, minor: 8, access: 'rwm' },
  { allow: true, type: 'c', major: 1, minor: 9, access: 'rwm' },
  { allow: true, type: 'c', major: 5, minor: 0, access: 'rwm' },
  { allow: true, type: 'c', major: 5, minor: 2, access: 'rwm' },
  { allow: true, type: 'c', major: 136, access: 'rwm' },
  { allow: true, type: 'c', major: 10, minor: 200, access: 'rwm' },
];

export function resources(
  spec: ContainerSpec,
  devices: readonly ResolvedDevice[],
  {
    missingControllers: missing,
    threadsMax,
  }: { readonly missingControllers: readonly Controller[]; readonly threadsMax: number },
): OciResources {
  const refusal = unenforceableLimit(spec.resources, missing);
  if (refusal !== null) throw refusal;
  const {
    memoryBytes,
    memorySwapBytes,
    memoryReservationBytes,
    cpuShares,
    cpusetCpus,
    cpusetMems,
    pidsMax,
  } = spec.resources;
  if (memoryBytes !== null && memoryBytes < memoryBytesMin)
    refuse(spec, `a memory limit of ${memoryBytes} bytes is below the minimum of 6 MiB`);
  if (
    memorySwapBytes !== null &&
    memorySwapBytes !== -1 &&
    memoryBytes !== null &&
    memorySwapBytes < memoryBytes
  )
    refuse(spec, 'the memory and swap limit is below the memory limit');
  const memory = {
    ...(memoryBytes === null ? {} : { limit: memoryBytes }),
    // NOTE: as in Docker, a memory limit without a swap limit permits the same amount of swap; without a
    // memory limit, a swap limit has no effect.
    ...(memoryBytes === null || missing.includes('swap')
      ? {}
      : { swap: memorySwapBytes ?? memoryBytes * 2 }),
    ...(memoryReservationBytes === null ? {} : { reservation: memoryReservationBytes }),
    ...(spec.oomKillDisable ? { disableOOMKiller: true } : {}),
  };
  const cpu = {
    ...(cpuShares === null ? {} : { shares: cpuShares }),
    ...cpuQuota(spec),
    ...(cpusetCpus === null ? {} : { cpus: cpusetCpus }),
    ...(cpusetMems === null ? {} : { mems: cpusetMems }),
  };
  // Docker has no default limit, but a fork bomb in one container must leave threads for the node (CIS 5.29).
  const defaultLimit =
    spec.privileged || missing.includes('pids')
      ? null
      : Math.max(defaultPidsMin, Math.floor(threadsMax / 2));
  // NOTE: no limit is the kernel's default; crun 1.8 fails if it should set one of -1.
  const limit = pidsMax !== null && pidsMax <= 0 ? null : (pidsMax ?? defaultLimit);
  return {
    devices: deviceRules(spec, devices),
    ...(Object.keys(memory).length === 0 ? {} : { memory }),
    ...(Object.keys(cpu).length === 0 ? {} : { cpu }),
    ...(limit === null ? {} : { pids: { limit } }),
  };
}

function cpuQuota(spec: ContainerSpec): { readonly quota?: number; readonly period?: number } {
  const { nanoCpus, cpuQuotaUs, cpuPeriodUs: period } = spec.resources;
  if (nanoCpus !== null && (cpuQuotaUs !== null || period !== null))
    refuse(spec, '`cpus` and `cpu_quota`/`cpu_period` are both set');
  // The kernel's minimum quota is one millisecond.
  if (nanoCpus !== null)
    return nanoCpus <= 0
      ? {}
      : { quota: Math.max(1000, Math.round((nanoCpus / 1e9) * cpuPeriodUs)), period: cpuPeriodUs };
  return {
    ...(cpuQuotaUs === null ? {} : { quota: cpuQuotaUs }),
    ...(period === null ? {} : { period }),
  };
}

function deviceRules(spec: ContainerSpec, devices: readonly ResolvedDevice[]): OciDeviceRule[] {
  if (spec.privileged) return [{ allow: true, access: 'rwm' }];
  const named = devices.flatMap((device) =>
    device.type === 'p'
      ? []
      : [
          {
            allow: true,
            type: device.type,
            major: device.major,
            minor: device.minor,
            access: device.permissions,
          },
        ],
  );
  return [...allowedDevices, ...named, ...spec.deviceCgroupRules.map((rule) => deviceRule(spec, rule))];
}

/** `c 1:3 rwm`, `b 8:* r`, `a *:* rwm`. */
function deviceRule(spec: ContainerSpec, rule: string): OciDeviceRule {
  const match = /^([abc]) (\d+|\*):(\d+|\*) ([rwm]{1,3})$/.exec(rule);
  const [, type, major, minor, access] = match ?? [];
  if (
    (type !== 'a' && type !== 'b' && type !== 'c') ||
    major === undefined ||
    minor === undefined ||
    access === undefined
  )
    return refuse(spec, `${JSON.stringify(rule)} is not a valid device rule`);
  return {
    allow: true,
    type,
    ...(major === '*' ? {} : { major: Number(major) }),
    ...(minor === '*' ? {} : { minor: Number(minor) }),
    access,
  };
}

/** NOTE: -1 means unlimited, which is a number that JavaScript can't represent: `encodeOci` writes it. */
const unlimited = Number.MAX_SAFE_INTEGER;
/** RLIM_INFINITY. Programs such as Elasticsearch compare their limits with it. */
const infinity = '18446744073709551615';

/** A document for the runtime. Quotes in strings are escaped, so only the limits match. */
export function encodeOci(document: unknown): string {
  return JSON.stringify(document).replace(
    new RegExp(`("(?:soft|hard)":)${unlimited}\\b`, 'g'),
    `$1${infinity}`,
  );
}

export function rlimits(spec: ContainerSpec): OciRlimit[] {
  return spec.ulimits.map(({ name, soft, hard }) => {
    if (!limitNames.includes(name))
      refuse(spec, `${JSON.stringify(name)} is not a valid ulimit (${limitNames.join(', ')})`);
    const [low, high] = [soft < 0 ? unlimited : soft, hard < 0 ? unlimited : hard];
    if (low > high)
      refuse(spec, `ulimit ${name}: the soft limit ${soft} exceeds the hard limit ${hard}`);
    return { type: `RLIMIT_${name.toUpperCase()}`, soft: low, hard: high };
  });
}

/** Kernel parameters that belong to the container's own namespaces; all others would change the host. */
export function sysctls(
  spec: ContainerSpec,
  rootless?: { readonly gidMax: number },
): Readonly<Record<string, string>> {
  const gidMax = rootless?.gidMax ?? pingGidMax;
  const { network, ipc, uts } = spec.namespaces;
  const ownNetwork = network.kind === 'path';
  for (const name of Object.keys(spec.sysctls)) {
    const isNetwork = name.startsWith('net.') || name.startsWith('net/');
    const isIpc =
      /^kernel\.(msgmax|msgmnb|msgmni|sem|shmall|shmmax|shmmni|shm_rmid_forced)$/.test(name) ||
      name.startsWith('fs.mqueue.');
    const isUts = name === 'kernel.domainname';
    if ((isNetwork && ownNetwork) || (isIpc && ipc.kind === 'private') || (isUts && uts === 'private'))
      continue;
    const why = isNetwork
      ? 'requires a private network namespace'
      : isIpc
        ? 'requires a private IPC namespace'
        : 'is a setting of the whole host';
    refuse(spec, `sysctl ${name} ${why}`);
  }
  // As in Docker, so that ping and low ports need no capabilities.
  const defaults = ownNetwork
    ? { 'net.ipv4.ip_unprivileged_port_start': '0', 'net.ipv4.ping_group_range': `0 ${gidMax}` }
    : {};
  // NOTE: runc before 1.2 ignores the field `domainname`. Only root may write this sysctl.
  const domainname = uts === 'private' && rootless === undefined ? spec.domainname : null;
  return {
    ...defaults,
    ...(domainname === null ? {} : { 'kernel.domainname': domainname }),
    ...spec.sysctls,
  };
}

function refuse(spec: ContainerSpec, why: string): never {
  throw new AppError({ code: 'ENGINE_CONTAINER_SPEC', message: `container ${spec.name}: ${why}` });
}
