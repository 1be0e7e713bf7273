import { timeout } from '../../base/clock.ts';
import { derived } from '../../base/derived.ts';
import { neededImages } from '../../cluster/decide/revisions.ts';
import type { DiskUser, NodeReport, NodeUsage, UnusedData } from '../../model/problems/node-report.ts';
import { diskShortageOf, memoryShortageOf } from '../../model/problems/shortages.ts';
import type { Context } from '../context.ts';

type Parts = Pick<Context, 'engine' | 'clock' | 'log' | 'queries'>;
type Measurement = { users: readonly (DiskUser | UnusedData)[]; nextMs: number };

/** A measurement reads the entry of every file, so it is cut short, and takes a twentieth of the time at most. */
const measureMsMax = 30_000;
const pauseFactor = 20;
const pauseMsMin = 30_000;
/** A report does not wait longer. A later one has the result. */
const waitMsMax = 1_000;
/** Removing a smaller user would not help. */
const usedShareMin = 0.1;

const measurementOf = derived<object, Measurement>(() => ({ users: [], nextMs: -Infinity }));

/** What uses the most of this node's disk and memory. Each is only measured while it is running out. */
export async function largestUsers(
  parts: Parts,
  usage: NodeUsage,
): Promise<Pick<NodeReport, 'diskUser' | 'unusedData' | 'lowMemory'>> {
  const user = await diskUserOf(parts, usage);
  const lowMemory = lowMemoryOf(parts, usage);
  return {
    ...(user && ('name' in user ? { diskUser: user } : { unusedData: user })),
    ...(lowMemory && { lowMemory }),
  };
}

function lowMemoryOf({ engine: { containers } }: Parts, usage: NodeUsage): NodeReport['lowMemory'] {
  const shortage = memoryShortageOf(usage, containers.memory());
  if (shortage === null) return undefined;
  const [largest] = containers
    .list()
    .map(({ id, name }) => ({ containerName: name, usedBytes: containers.usage(id)?.memoryBytes ?? 0 }))
    .sort((a, b) => b.usedBytes - a.usedBytes);
  return largest && { ...shortage, ...largest };
}

async function diskUserOf(parts: Parts, usage: NodeUsage): Promise<DiskUser | UnusedData | undefined> {
  const { engine, clock } = parts;
  const [shortage, measurement] = [diskShortageOf(usage), measurementOf(engine)];
  if (shortage === null) {
    measurement.users = [];
    return undefined;
  }
  if (clock.monotonicMs() >= measurement.nextMs)
    await Promise.race([measure(parts, measurement), clock.sleep(waitMsMax)]);
  const { diskBytes, diskFreeBytes, diskInodes = 0, diskFreeInodes = 0 } = usage;
  const [key, used] =
    shortage.of === 'bytes'
      ? (['sizeBytes', diskBytes - diskFreeBytes] as const)
      : (['fileCount', diskInodes - diskFreeInodes] as const);
  const [largest] = measurement.users.toSorted((a, b) => b[key] - a[key]);
  return largest !== undefined && largest[key] >= usedShareMin * used ? largest : undefined;
}

async function measure({ engine, clock, log, queries }: Parts, measurement: Measurement): Promise<void> {
  const beganMs = clock.monotonicMs();
  measurement.nextMs = Infinity;
  using late = timeout(clock, measureMsMax);
  measurement.users = await engine
    .diskUsers(neededImages(queries.view()), late)
    .catch((error: unknown) => {
      log.warn('daemon.disk-not-measured', { error: String(error) });
      return [];
    });
  const endedMs = clock.monotonicMs();
  measurement.nextMs = endedMs + Math.max(pauseMsMin, pauseFactor * (endedMs - beganMs));
}
