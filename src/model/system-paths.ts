/** The paths below /proc and /sys that a container can't read, and those that it can't write, by Docker's names. */
export const defaultSystemPaths: Readonly<Record<SystemPathList, readonly string[]>> = {
  MaskedPaths: [
    '/proc/acpi',
    '/proc/asound',
    '/proc/interrupts',
    '/proc/kcore',
    '/proc/keys',
    '/proc/latency_stats',
    '/proc/sched_debug',
    '/proc/scsi',
    '/proc/timer_list',
    '/proc/timer_stats',
    '/sys/devices/virtual/powercap',
    '/sys/firmware',
  ],
  // NOTE: /sys/fs/cgroup must not be in this list: the runtime would bind-mount it on itself, and the
  // hierarchies below would be writable again.
  ReadonlyPaths: ['/proc/bus', '/proc/fs', '/proc/irq', '/proc/sys', '/proc/sysrq-trigger'],
};

export const systemPathLists = ['MaskedPaths', 'ReadonlyPaths'] as const;
export type SystemPathList = (typeof systemPathLists)[number];

/** Each replaces a default list, with one path in each line. Deployers can't set annotations without a permit. */
export const systemPathAnnotations: Readonly<Record<SystemPathList, string>> = {
  MaskedPaths: 'flotilla.systempaths.masked',
  ReadonlyPaths: 'flotilla.systempaths.readonly',
};

/** The list that replaces the default one; null if there is none. */
export function ownSystemPaths(
  annotations: Readonly<Record<string, string>>,
  list: SystemPathList,
): readonly string[] | null {
  return annotations[systemPathAnnotations[list]]?.split('\n').filter((path) => path !== '') ?? null;
}
