import type { PreviousLog } from '../../model/container.ts';
import { bytesAbove, type Disk } from '../../model/free-space.ts';

export type KeptLog = Omit<PreviousLog, 'lines'> & { readonly sizeBytes: number };

const ageMsMax = 14 * 24 * 60 * 60_000;
const countMax = 1_000;
const bytesMax = 2e9;
const diskShareMax = 0.05;
/** Even on a full disk, the output of a version that has just failed is worth this. */
const bytesMin = 10e6;

export function serviceKeyOf({ projectName, serviceName }: KeptLog): string {
  return `${projectName},${serviceName}`;
}

/**
 * Chooses the logs of replaced containers that are beyond the limits. The service that has the most loses its oldest
 * log first, so a noisy service does not displace the others. In: the oldest first.
 */
export function logsToRemove<Log extends KeptLog>(
  logs: readonly Log[],
  { nowMs, disk }: { readonly nowMs: number; readonly disk: Disk },
): Log[] {
  const spareBytes = bytesOf(logs) + bytesAbove('low', disk);
  const roomBytes = Math.max(bytesMin, Math.min(bytesMax, diskShareMax * disk.sizeBytes, spareBytes));
  const services = [
    ...Map.groupBy(
      logs.filter((one) => nowMs - one.removedMs < ageMsMax),
      serviceKeyOf,
    ).values(),
  ];
  const limit = (amountOf: (some: readonly Log[]) => number, max: number): void => {
    while (services.reduce((sum, one) => sum + amountOf(one), 0) > max)
      services.reduce((most, one) => (amountOf(one) > amountOf(most) ? one : most)).shift();
  };
  limit((some) => some.length, countMax);
  limit(bytesOf, roomBytes);
  const kept = new Set(services.flat());
  return logs.filter((one) => !kept.has(one));
}

function bytesOf(logs: readonly KeptLog[]): number {
  return logs.reduce((sum, one) => sum + one.sizeBytes, 0);
}
