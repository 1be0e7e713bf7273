import type { NodeUsage } from './node-report.ts';
import type { Severity } from './problem.ts';

export type DiskShortage = { readonly severity: Severity; readonly of: 'bytes' | 'inodes' };

/** A share alone would raise the alarm on a large disk with hundreds of gigabytes left. */
const diskLevels = [
  { severity: 'critical', freeShare: 0.05, freeBytes: 2e9, freeInodes: 10_000 },
  { severity: 'warning', freeShare: 0.1, freeBytes: 20e9, freeInodes: 100_000 },
] as const;

/** A file system without a fixed number of inodes, such as Btrfs, reports 0 of them. */
export function diskShortageOf(usage: NodeUsage): DiskShortage | null {
  const { diskBytes, diskFreeBytes, diskInodes = 0, diskFreeInodes = 0 } = usage;
  for (const { severity, freeShare, freeBytes, freeInodes } of diskLevels) {
    if (diskFreeBytes < Math.min(freeShare * diskBytes, freeBytes)) return { severity, of: 'bytes' };
    if (diskFreeInodes < Math.min(freeShare * diskInodes, freeInodes)) return { severity, of: 'inodes' };
  }
  return null;
}

/** What all containers of a node hold together, and the limit of their common control group or else of the machine. */
export type ContainerMemory = { readonly heldBytes: number; readonly limitBytes: number };

const memoryLevel = { freeShare: 0.1, freeBytes: 250e6 };
/** If containers hold less, the machine is mainly used for something else, and no change to them would help. */
const heldShareMin = 0.25;

/** The memory that is left for containers, if that is little. */
export function memoryShortageOf(
  { memoryFreeBytes }: NodeUsage,
  { heldBytes, limitBytes }: ContainerMemory,
): { readonly freeBytes: number; readonly totalBytes: number } | null {
  const freeBytes = Math.max(0, Math.min(memoryFreeBytes, limitBytes - heldBytes));
  const isLow = freeBytes < Math.min(memoryLevel.freeShare * limitBytes, memoryLevel.freeBytes);
  return isLow && heldBytes >= heldShareMin * limitBytes ? { freeBytes, totalBytes: limitBytes } : null;
}
