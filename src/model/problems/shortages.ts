import { lackOf, spaceAt } from '../free-space.ts';
import type { NodeUsage } from './node-report.ts';
import type { Severity } from './problem.ts';

export type DiskShortage = { readonly severity: Severity; readonly of: 'bytes' | 'inodes' };

export function diskShortageOf(usage: NodeUsage): DiskShortage | null {
  const { diskBytes, diskFreeBytes, diskInodes = 0, diskFreeInodes = 0 } = usage;
  const disk = {
    sizeBytes: diskBytes,
    freeBytes: diskFreeBytes,
    inodes: diskInodes,
    freeInodes: diskFreeInodes,
  };
  for (const severity of ['critical', 'warning'] as const) {
    const of = lackOf(disk, spaceAt(severity, disk));
    if (of !== null) return { severity, of };
  }
  return null;
}

/** What all containers of a node hold together, and the limit of their common control group or else of the machine. */
export type ContainerMemory = { readonly heldBytes: number; readonly limitBytes: number };

const memoryLevel = { freeShare: 0.1, freeBytes: 250e6 };
/** If containers hold less, the machine is mainly used for something else, and no change to them would help. */
const heldShareMin = 0.25;

export function memoryLeftOf(
  memoryFreeBytes: number,
  { heldBytes, limitBytes }: ContainerMemory,
): number {
  return Math.max(0, Math.min(memoryFreeBytes, limitBytes - heldBytes));
}

/** The memory that is left for containers, if that is little. */
export function memoryShortageOf(
  { memoryFreeBytes }: NodeUsage,
  { heldBytes, limitBytes }: ContainerMemory,
): { readonly freeBytes: number; readonly totalBytes: number } | null {
  const freeBytes = memoryLeftOf(memoryFreeBytes, { heldBytes, limitBytes });
  const isLow = freeBytes < Math.min(memoryLevel.freeShare * limitBytes, memoryLevel.freeBytes);
  return isLow && heldBytes >= heldShareMin * limitBytes ? { freeBytes, totalBytes: limitBytes } : null;
}
