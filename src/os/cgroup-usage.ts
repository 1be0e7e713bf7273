import { totalmem } from 'node:os';
import { join } from 'node:path';
import { type CgroupLayout, readIfThere } from './cgroup.ts';

/** Reads a file of the group; for cgroup v1, from the hierarchy of its controller. */
export type ReadCgroup = (controller: string, file: string) => string;

export type GroupUsage = {
  readonly cpuMs: number;
  readonly memoryBytes: number;
  readonly memoryLimitBytes: number;
  readonly disk: { readonly readBytes: number; readonly writtenBytes: number };
  readonly processes: number;
};

export type NetworkUsage = { readonly receivedBytes: number; readonly sentBytes: number };

/** What the processes of a group have used so far. Values that the kernel does not report are 0. */
export function cgroupUsage(layout: CgroupLayout, path: string): GroupUsage {
  return (layout.version === 2 ? usageOfV2 : usageOfV1)(cgroupReader(layout, path), totalmem());
}

/** The memory of a group that the kernel can't free by dropping cached files, and how much the group may have. */
export function heldMemory(
  layout: CgroupLayout,
  path: string,
): { readonly heldBytes: number; readonly limitBytes: number } {
  const read = cgroupReader(layout, path);
  const stat = read('memory', 'memory.stat');
  const [anonymous, shared, limit] =
    layout.version === 2 ? ['anon', 'shmem', 'max'] : ['total_rss', 'total_shmem', 'limit_in_bytes'];
  return {
    heldBytes: fieldOf(stat, anonymous) + fieldOf(stat, shared),
    limitBytes: limitOf(read('memory', `memory.${limit}`), totalmem()),
  };
}

export function cgroupReader(layout: CgroupLayout, path: string): ReadCgroup {
  return (controller, file) =>
    readIfThere(join(layout.root, layout.version === 2 ? '' : controller, path, file)) ?? '';
}

export function usageOfV2(read: ReadCgroup, machineBytes: number): GroupUsage {
  const io = read('io', 'io.stat');
  return {
    cpuMs: fieldOf(read('cpu', 'cpu.stat'), 'usage_usec') / 1e3,
    memoryBytes: inUse(
      Number(read('memory', 'memory.current')),
      fieldOf(read('memory', 'memory.stat'), 'inactive_file'),
    ),
    memoryLimitBytes: limitOf(read('memory', 'memory.max'), machineBytes),
    disk: { readBytes: sumOf(io, /rbytes=(\d+)/g), writtenBytes: sumOf(io, /wbytes=(\d+)/g) },
    processes: Number(read('pids', 'pids.current')),
  };
}

export function usageOfV1(read: ReadCgroup, machineBytes: number): GroupUsage {
  const io = read('blkio', 'blkio.throttle.io_service_bytes');
  return {
    cpuMs: Number(read('cpuacct', 'cpuacct.usage')) / 1e6,
    memoryBytes: inUse(
      Number(read('memory', 'memory.usage_in_bytes')),
      fieldOf(read('memory', 'memory.stat'), 'total_inactive_file'),
    ),
    memoryLimitBytes: limitOf(read('memory', 'memory.limit_in_bytes'), machineBytes),
    disk: { readBytes: sumOf(io, /Read (\d+)/g), writtenBytes: sumOf(io, /Write (\d+)/g) },
    processes: Number(read('pids', 'pids.current')),
  };
}

/** The bytes received and sent by a process's network namespace, without its loopback. */
export function networkUsage(pid: number): NetworkUsage {
  return networkUsageIn(readIfThere(`/proc/${pid}/net/dev`) ?? '');
}

/** In: the contents of /proc/net/dev. */
export function networkUsageIn(text: string): NetworkUsage {
  const links = [...text.matchAll(/^ *([^:\s]+): *(.*)$/gm)].filter(([, name]) => name !== 'lo');
  const sum = (column: number): number =>
    links.reduce((total, [, , cells = '']) => total + Number(cells.split(/\s+/)[column]), 0);
  return { receivedBytes: sum(0), sentBytes: sum(8) };
}

/** Without the cache of files that are not in use, which the kernel frees when necessary. */
function inUse(bytes: number, inactiveBytes: number): number {
  return Math.max(0, bytes - inactiveBytes);
}

/** `max`, or a number above the machine's memory, means unlimited. */
export function limitOf(text: string, machineBytes: number): number {
  const limit = Number(text);
  return limit > 0 && limit < machineBytes ? limit : machineBytes;
}

function fieldOf(text: string, name: string): number {
  return Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(text)?.[1] ?? 0);
}

function sumOf(text: string, pattern: RegExp): number {
  return [...text.matchAll(pattern)].reduce((total, [, number]) => total + Number(number), 0);
}
