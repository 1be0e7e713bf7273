import { availableParallelism, loadavg } from 'node:os';
import { setTimeout } from 'node:timers/promises';
import { allPids, readOfProcess } from '../../processes.ts';

export type Cost = { readonly wallMs: number; readonly processorMs: number };

/** Makes a time longer on a busy machine. It is for the waits that no state can end, such as one for silence. */
export function stretched(ms: number): number {
  return ms * Math.min(Math.max(loadavg()[0] / availableParallelism(), 1), 3);
}

/** Pauses between two looks. Most waits are short, and a long one must not keep a processor busy. */
export function pauseSince(beganMs: number): Promise<void> {
  return setTimeout(Math.min(150 + (performance.now() - beganMs) / 3, 1000));
}

/** Counts all processes of the PID namespace, and so the daemons, the clients and the containers of one job. */
export async function measured<T>(work: () => Promise<T>): Promise<{ result: T; cost: Cost }> {
  const [beganMs, usedMs] = [performance.now(), processorMs()];
  const result = await work();
  return { result, cost: { wallMs: performance.now() - beganMs, processorMs: processorMs() - usedMs } };
}

/** Waits for a time in which `isQuiet` holds, and the other processes hardly work, as they would for a build. */
export async function untilIdle(ms: number, isQuiet: (sinceMs: number) => boolean): Promise<void> {
  const ofOthers = (): number =>
    processorMs() - (process.cpuUsage().user + process.cpuUsage().system) / 1000;
  for (let tries = 0; tries < 6; tries += 1) {
    const [beganMs, usedMs] = [performance.now(), ofOthers()];
    await setTimeout(stretched(ms));
    if (isQuiet(beganMs) && ofOthers() - usedMs < stretched(ms) / 12) return;
  }
}

/** Source: proc_pid_stat(5), the fields from `utime` to `cstime`, in hundredths of a second. */
function processorMs(): number {
  return allPids()
    .flatMap((pid) => readOfProcess(pid, 'stat').replace(/.*\) /s, '').split(' ').slice(11, 15))
    .reduce((sum, ticks) => sum + 10 * Number(ticks), 0);
}
