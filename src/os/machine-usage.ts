import { cpus, freemem, totalmem } from 'node:os';
import { diskSpace } from './files.ts';

type MachineUsage = {
  readonly cpuShare: number;
  readonly memoryBytes: number;
  readonly memoryFreeBytes: number;
  readonly diskPath: string;
  readonly diskBytes: number;
  readonly diskFreeBytes: number;
  readonly diskInodes: number;
  readonly diskFreeInodes: number;
};

/** Out: measures the machine, and the disk of `diskPath`. The share of the CPUs is the mean since the last call. */
export function createUsageMeter(diskPath: string): () => Promise<MachineUsage> {
  let last = { allMs: 0, idleMs: 0 };
  return async () => {
    const { sizeBytes, freeBytes, inodes, freeInodes } = await diskSpace(diskPath);
    const times = cpus().map((one) => one.times);
    const now = {
      allMs: times.reduce(
        (sum, { user, nice, sys, idle, irq }) => sum + user + nice + sys + idle + irq,
        0,
      ),
      idleMs: times.reduce((sum, { idle }) => sum + idle, 0),
    };
    const [allMs, idleMs] = [now.allMs - last.allMs, now.idleMs - last.idleMs];
    last = now;
    return {
      cpuShare: allMs > 0 ? Math.max(0, 1 - idleMs / allMs) : 0,
      memoryBytes: totalmem(),
      // NOTE: this is the kernel's MemAvailable, which counts caches as free.
      memoryFreeBytes: freemem(),
      diskPath,
      diskBytes: sizeBytes,
      diskFreeBytes: freeBytes,
      diskInodes: inodes,
      diskFreeInodes: freeInodes,
    };
  };
}

/** `freeBytes` counts caches as free. */
export function memoryNow(): { readonly totalBytes: number; readonly freeBytes: number } {
  return { totalBytes: totalmem(), freeBytes: freemem() };
}
