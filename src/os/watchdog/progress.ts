/** The daemon's main thread at one moment. */
export type Sample = {
  /** Its event loop counts this up. */
  readonly turns: number;
  /** As in proc(5): `R` runs or waits for a CPU, `D` waits for a disk. */
  readonly state: string;
  readonly cpuMs: number;
};

/** A single turn of the event loop that has computed for this long is an endless loop. */
const turnCpuMsMax = 5 * 60_000;

/** Returns a function that says for each sample whether the thread has been working since the sample before. */
export function createProgressJudge(): (sample: Sample) => boolean {
  let last: Sample | null = null;
  let turnBeganCpuMs = 0;
  return (sample) => {
    const hasTurned = sample.turns !== last?.turns;
    const hasComputed = sample.cpuMs !== last?.cpuMs;
    last = sample;
    if (hasTurned) turnBeganCpuMs = sample.cpuMs;
    if (sample.cpuMs - turnBeganCpuMs > turnCpuMsMax) return false;
    // A new daemon would wait for the same disk, or the same CPU.
    return hasTurned || hasComputed || sample.state === 'D' || sample.state === 'R';
  };
}

/** In: /proc/PID/task/TID/stat, whose times are in hundredths of a second. */
export function parseThreadStat(text: string): Omit<Sample, 'turns'> {
  const fields = text.slice(text.lastIndexOf(')') + 2).split(' ');
  return { state: fields[0] ?? '', cpuMs: 10 * (Number(fields[11]) + Number(fields[12])) };
}
