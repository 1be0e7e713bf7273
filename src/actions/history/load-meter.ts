import type { UsageSample } from '../../api/usage-samples.ts';
import { createPacer } from '../../base/pacer.ts';
import type { ContainerUsage } from '../../model/container.ts';
import type { NodeUsage } from '../../model/problems/node-report.ts';
import type { NodeParts } from '../context.ts';
import { ownerOf } from './own-history.ts';
import type { Reading, Sample } from './tables.ts';
import { Tally } from './tally.ts';

export type LoadParts = Pick<NodeParts, 'engine' | 'assigned' | 'facts' | 'clock'> & {
  readonly machineUsage: () => Promise<NodeUsage>;
};
type Load = { readonly readings: readonly Reading[]; readonly samples: readonly Sample[] };
type Counters = { readonly cpuMs: number; readonly ioBytes: number };

/** Out: measures what the node and its services have used since the last call. `startMs`: that of the daemon. */
export function createLoadMeter(parts: LoadParts, startMs: number): () => Promise<Load> {
  const { engine, clock, facts } = parts;
  let known = new Map<string, Counters>();
  let lastMs: number | null = null;
  return async () => {
    const [machine, pace, tally] = [await parts.machineUsage(), createPacer(clock), new Tally()];
    const [nowMs, spanMs] = [clock.nowMs(), lastMs === null ? null : clock.monotonicMs() - lastMs];
    lastMs = clock.monotonicMs();
    // The middle of the time that was measured.
    const timeMs = nowMs - (spanMs ?? 0) / 2;
    tally.add(
      { project: '', name: '', timeMs },
      {
        ...(spanMs !== null && { cpuMs: machine.cpuShare * facts.cpuCount * spanMs }),
        memoryBytes: machine.memoryBytes - machine.memoryFreeBytes,
        diskBytes: machine.diskBytes - machine.diskFreeBytes,
      },
    );
    const owners = new Map(parts.assigned().tasks.map((one) => [one.task.containerId, ownerOf(one)]));
    const [next, samples]: [typeof known, Sample[]] = [new Map(), []];
    for (const { id, startedMs } of engine.containers.list()) {
      const usage = await pace(() => engine.containers.usage(id));
      if (usage === null) continue;
      samples.push({ containerId: id, ...sampleOf(usage, nowMs) });
      const [run, owner] = [`${id} ${startedMs}`, owners.get(id)];
      const now = {
        cpuMs: Math.round(usage.cpuMs),
        ioBytes: usage.disk.readBytes + usage.disk.writtenBytes,
      };
      // A container that is older than the daemon may have been counting for weeks.
      const before = known.get(run) ?? ((startedMs ?? 0) < startMs ? now : null);
      const grown = (key: keyof Counters): number => Math.max(0, now[key] - (before?.[key] ?? 0));
      next.set(run, now);
      if (owner != null)
        tally.add(
          { ...owner, timeMs },
          {
            cpuMs: grown('cpuMs'),
            memoryBytes: usage.memoryBytes,
            // With cgroup v1, the kernel may count nothing on a disk that has no limit.
            ...(now.ioBytes > 0 && { ioBytes: grown('ioBytes') }),
          },
        );
    }
    known = next;
    return { readings: tally.readings(), samples };
  };
}

export function sampleOf({ cpuMs, memoryBytes, network }: ContainerUsage, timeMs: number): UsageSample {
  return { timeMs, cpuMs, memoryBytes, ...network };
}
