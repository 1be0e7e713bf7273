import type { Log } from '../../base/log.ts';
import { type ContainerSpec, unconfinedAnnotation } from '../../model/container-spec.ts';
import { isAppArmorEnabled, loadAppArmorProfile } from '../../os/isolation/apparmor.ts';

const name = 'flotilla-default';
/**
 * This profile, alone or stacked with that of the runtime. The kernel sorts a stack by name: `crun//&flotilla-default`.
 */
const peers = `{,*//&}${name}{,//&*}`;

/**
 * A process without a profile gets the one that the host has for the path it executes, also in a container. `file`
 * makes programs inherit this one. Capabilities and the seccomp filter decide who may mount. Source: apparmor.d(5).
 */
const profile = `abi <abi/3.0>,
profile ${name} flags=(attach_disconnected,mediate_deleted) {
  file,
  capability,
  network,
  unix,
  mount,
  umount,
  pivot_root,
  signal (receive),
  signal (send) peer=${peers},
  ptrace (readby, tracedby),
  ptrace (read, trace) peer=${peers},
  deny /proc/{kcore,sysrq-trigger} rwklx,
  deny /proc/sys/{vm,debug,dev}/** w,
  deny /proc/sys/kernel/{core_pattern,modprobe,hotplug,poweroff_cmd} w,
  deny /sys/{block,bus,class,dev,devices,kernel,module,power}/** wklx,
  deny /sys/{firmware,kernel/security,devices/virtual/powercap}/** rwklx,
}
`;

/** Loads the profile for containers where AppArmor is enabled. Returns whether they can use it. */
export async function loadDefaultProfile(log: Log): Promise<boolean> {
  if (!isAppArmorEnabled()) return false;
  const error = await loadAppArmorProfile(profile);
  if (error !== null) log.warn('engine.apparmor-unavailable', { error });
  return error === null;
}

/** For the runtime's description of each process of a container. */
export function appArmorOf(
  spec: Pick<ContainerSpec, 'privileged' | 'annotations'>,
  hasProfile: boolean,
): { readonly apparmorProfile?: string } {
  const isConfined = hasProfile && !spec.privileged && spec.annotations[unconfinedAnnotation] !== 'true';
  return isConfined ? { apparmorProfile: name } : {};
}
