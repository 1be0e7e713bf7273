import type { ImageConfig } from '../../model/container.ts';
import {
  consoleSizeAnnotation,
  type ContainerSpec,
  systemPathsAnnotation,
  noShmAnnotation,
} from '../../model/container-spec.ts';
import { defaultSystemPaths, ownSystemPaths } from '../../model/system-paths.ts';
import type { Controller } from '../../os/isolation/cgroup-controllers.ts';
import type { Rootless } from '../../os/rootless/user-namespace.ts';
import { appArmorOf } from './apparmor-profile.ts';
import { resolveCapabilities } from './capabilities.ts';
import { baseMounts, canBeReadOnlyBelow, userMounts } from './oci-mounts.ts';
import type { ResolvedMount } from './oci-mounts.ts';
import { resources, rlimits, sysctls } from './oci-resources.ts';
import type { ResolvedDevice } from './oci-resources.ts';
import type { OciConfig, OciLinux, OciMount, OciNamespace, OciSeccomp } from './oci-types.ts';
import { commandLineToRun, environment, workingDir } from './process.ts';
import { defaultProfile } from './seccomp/default-profile.ts';
import { parseSeccompProfile } from './seccomp/docker-profile.ts';
import { compileSeccomp } from './seccomp/profile.ts';
import type { KernelVersion, SeccompArch } from './seccomp/profile.ts';
import { unmappedId } from './unmapped-id.ts';
import type { ResolvedUser } from './user.ts';

/** What the spec of one container depends on besides its input. */
export type OciFacts = {
  readonly id: string;
  readonly rootfs: string;
  readonly cgroupsPath: string;
  readonly user: ResolvedUser;
  readonly mounts: readonly ResolvedMount[];
  readonly devices: readonly ResolvedDevice[];
  /** The paths of namespaces to join. */
  readonly joined: { readonly pid?: string; readonly ipc?: string };
  /** The directory that becomes /dev/shm, if it is shared. */
  readonly sharedMemory?: string | null;
  readonly machine: MachineFacts;
};

export type MachineFacts = {
  readonly arch: SeccompArch;
  readonly kernel: KernelVersion;
  readonly lastCapability: number;
  /** The default for containers: 0, or higher if root may not lower it on this machine. */
  readonly oomScoreAdj: number;
  readonly grantable: bigint;
  /** Existing paths below /sys that reveal or control the hardware. */
  readonly hardwarePaths: readonly string[];
  readonly missingControllers: readonly Controller[];
  /** How many threads the kernel allows in all. */
  readonly threadsMax: number;
  /** Whether the kernel has our profile. */
  readonly hasAppArmor: boolean;
  readonly rootless?: Rootless;
};

/** Where the small init process is mounted, if a container requests one. */
export const initTarget = '/sbin/docker-init';
export const defaultShmBytes: number = 64 * 1024 * 1024;

/**
 * Creates the runtime's configuration. Pure: the same input gives the same text.
 * Errors: ENGINE_CONTAINER_SPEC, ENGINE_SECCOMP_PROFILE.
 * Source: OCI runtime-spec 1.0.2, config.md and config-linux.md.
 */
export function buildOciConfig(spec: ContainerSpec, image: ImageConfig, facts: OciFacts): OciConfig {
  const unmapped = unmappedId(facts.user, facts.machine.rootless ?? null);
  if (unmapped !== null) throw unmapped;
  const argv = commandLineToRun(spec, image);
  const capabilities = resolveCapabilities({
    add: spec.capAdd,
    drop: spec.capDrop,
    privileged: spec.privileged,
    lastCapability: facts.machine.lastCapability,
    grantable: facts.machine.grantable,
  });
  const hostname = containerHostname(spec, facts.id);
  return {
    ociVersion: '1.0.2',
    process: {
      terminal: spec.tty,
      ...consoleSizeOf(spec),
      user: { uid: facts.user.uid, gid: facts.user.gid, additionalGids: facts.user.additionalGids },
      args: spec.init ? [initTarget, '--', ...argv] : argv,
      env: environment(spec, image, { hostname, home: facts.user.home }),
      cwd: workingDir(spec.workingDir, image),
      capabilities: capabilitySets(capabilities),
      rlimits: rlimits(spec),
      noNewPrivileges: spec.noNewPrivileges,
      ...appArmorOf(spec, facts.machine.hasAppArmor),
      // NOTE: always set, because the container would otherwise inherit the daemon's value, which protects it
      // from the OOM killer.
      oomScoreAdj: oomScoreOf(spec, facts.machine),
    },
    root: { path: facts.rootfs, readonly: spec.readOnlyRootfs },
    ...(spec.namespaces.uts === 'private' ? { hostname } : {}),
    ...(spec.namespaces.uts === 'private' && spec.domainname !== null
      ? { domainname: spec.domainname }
      : {}),
    mounts: mounts(spec, facts),
    annotations: annotations(spec),
    linux: linux(spec, facts, capabilities),
  };
}

/** Without root, a score can't be lowered. */
function oomScoreOf(spec: ContainerSpec, { oomScoreAdj, rootless }: MachineFacts): number {
  const wanted = spec.oomScoreAdj ?? oomScoreAdj;
  return rootless === undefined ? wanted : Math.max(wanted, oomScoreAdj);
}

/** The hostname in the container: by default, the first twelve characters of its ID. */
export function containerHostname(spec: Pick<ContainerSpec, 'hostname'>, id: string): string {
  return spec.hostname ?? id.slice(0, 12);
}

/**
 * A user other than root loses the permitted and effective capabilities when the program is executed, except for
 * those of its file: with `no-new-privileges`, it could not gain them. None are inheritable (CVE-2022-27650).
 */
export function capabilitySets(all: readonly string[]): OciConfig['process']['capabilities'] {
  return { bounding: all, effective: all, permitted: all, inheritable: [], ambient: [] };
}

/** The seccomp filter of the container's processes, including those that enter it later. */
function seccompFor(
  spec: Pick<ContainerSpec, 'seccomp' | 'privileged'>,
  capabilities: readonly string[],
  machine: MachineFacts,
): OciSeccomp | null {
  if (spec.privileged && spec.seccomp.kind === 'default') return null;
  switch (spec.seccomp.kind) {
    case 'unconfined':
      return null;
    case 'default':
      return defaultFilter(capabilities, machine);
    case 'profile':
      return compileSeccomp(parseSeccompProfile(spec.seccomp.json), {
        capabilities,
        arch: machine.arch,
        kernel: machine.kernel,
      });
  }
}

/** Cached per set of capabilities, because few different ones are in use. */
function defaultFilter(capabilities: readonly string[], { arch, kernel }: MachineFacts): OciSeccomp {
  const key = [arch, kernel.major, kernel.minor, ...capabilities].join(' ');
  const filter =
    defaultFilters.get(key) ?? compileSeccomp(defaultProfile, { capabilities, arch, kernel });
  if (defaultFilters.size >= defaultFiltersMax) defaultFilters.clear();
  defaultFilters.set(key, filter);
  return filter;
}

const defaultFilters = new Map<string, OciSeccomp>();
const defaultFiltersMax = 64;

function mounts(spec: ContainerSpec, facts: OciFacts): OciMount[] {
  const { ipc, network, pid } = spec.namespaces;
  const users = userMounts(facts.mounts, canBeReadOnlyBelow(facts.machine.kernel));
  const replaced = new Set(users.map((one) => one.destination));
  if (spec.annotations[noShmAnnotation] === 'true') replaced.add('/dev/shm');
  const base = baseMounts({
    shmSizeBytes: spec.shmSizeBytes ?? defaultShmBytes,
    privileged: spec.privileged,
    sharedMemory: ipc.kind === 'host' ? '/dev/shm' : (facts.sharedMemory ?? null),
    hostNetwork: network.kind === 'host',
    hostPid: pid.kind === 'host',
  });
  // NOTE: /dev never comes from the image or the user, because old runtimes create device nodes through it.
  return [
    ...base.filter(
      (one) =>
        !replaced.has(one.destination) || one.destination === '/dev' || one.destination === '/proc',
    ),
    ...users,
  ];
}

function linux(spec: ContainerSpec, facts: OciFacts, capabilities: readonly string[]): OciLinux {
  const seccomp = seccompFor(spec, capabilities, facts.machine);
  const isUnmasked = spec.privileged || spec.annotations[systemPathsAnnotation] === 'true';
  return {
    namespaces: namespaces(spec, facts),
    cgroupsPath: facts.cgroupsPath,
    resources: resources(spec, facts.devices, facts.machine),
    devices: facts.devices.map(({ path, type, major, minor, fileMode, uid, gid }) => ({
      path,
      type,
      major,
      minor,
      fileMode,
      uid,
      gid,
    })),
    sysctl: sysctls(spec, facts.machine.rootless),
    ...(seccomp === null ? {} : { seccomp }),
    maskedPaths:
      ownSystemPaths(spec.annotations, 'MaskedPaths') ??
      (isUnmasked ? [] : [...defaultSystemPaths.MaskedPaths, ...facts.machine.hardwarePaths]),
    readonlyPaths:
      ownSystemPaths(spec.annotations, 'ReadonlyPaths') ??
      (isUnmasked ? [] : defaultSystemPaths.ReadonlyPaths),
    ...rootPropagation(facts.mounts),
  };
}

/** Mount propagation requires a root that permits it. */
function rootPropagation(resolved: readonly ResolvedMount[]): { readonly rootfsPropagation?: string } {
  const wanted = resolved.flatMap((one) => (one.kind === 'bind' ? [one.propagation] : []));
  if (wanted.some((one) => one === 'shared' || one === 'rshared'))
    return { rootfsPropagation: 'shared' };
  return wanted.some((one) => one === 'slave' || one === 'rslave') ? { rootfsPropagation: 'slave' } : {};
}

function namespaces(spec: ContainerSpec, facts: OciFacts): OciNamespace[] {
  const { network, pid, ipc, uts, cgroup } = spec.namespaces;
  const own: OciNamespace[] = [{ type: 'mount' }];
  if (network.kind === 'path') own.push({ type: 'network', path: network.path });
  if (pid.kind === 'private') own.push({ type: 'pid' });
  else if (facts.joined.pid !== undefined) own.push({ type: 'pid', path: facts.joined.pid });
  if (ipc.kind === 'private') own.push({ type: 'ipc' });
  else if (facts.joined.ipc !== undefined) own.push({ type: 'ipc', path: facts.joined.ipc });
  if (uts === 'private') own.push({ type: 'uts' });
  if (cgroup === 'private') own.push({ type: 'cgroup' });
  return own;
}

function consoleSizeOf({ annotations }: ContainerSpec): {
  readonly consoleSize?: { height: number; width: number };
} {
  const [height = 0, width = 0] = (annotations[consoleSizeAnnotation] ?? '').split(' ').map(Number);
  const isValid = [height, width].every((one) => Number.isInteger(one) && one > 0 && one < 2 ** 16);
  return isValid ? { consoleSize: { height, width } } : {};
}

/** Annotations that control the runtime are removed: neither an image nor a compose file may set them. */
function annotations(spec: ContainerSpec): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(spec.annotations).filter(
      ([name]) => !/^(?:run\.oci\.|io\.katacontainers|krun|module\.wasm|org\.criu)/.test(name),
    ),
  );
}
