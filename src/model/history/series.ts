import { listOf, named, nullable, number, object, text, type ValueOf } from '../../base/shape.ts';

export const minuteMs = 60_000;
export const historyMs: number = 14 * 24 * 60 * minuteMs;
/** A request that takes this long is slow. */
export const slowMs = 1_000;

export const measures = [
  'cpuMs',
  'memoryBytes',
  'diskBytes',
  'ioBytes',
  'requests',
  'failed',
  'slow',
  'durationMs',
  'slowestMs',
] as const;
export type Measure = (typeof measures)[number];
export type Figures = Partial<Record<Measure, number>>;

/** Over time, these keep their highest value. The others are added up. */
export const peakMeasures: readonly Measure[] = ['memoryBytes', 'diskBytes', 'slowestMs'];

export type Values = readonly (number | null)[];
export type Series = ValueOf<typeof seriesShape>;
export const seriesShape = named(
  'Series',
  'One measure of a service or node, with a value for each step; null if nothing was measured. `cpuMs`, `ioBytes`, ' +
    '`requests`, `failed`, `slow` and `durationMs` are sums. `memoryBytes`, `diskBytes` and `slowestMs` are peaks.',
  object({ name: text, measure: text, values: listOf(nullable(number)) }),
);

/** The first step begins at `startMs`. The last one contains `untilMs`. */
export type Axis = { readonly startMs: number; readonly untilMs: number; readonly stepMs: number };

const stepsMax = 250;

export function axisOf(sinceMs: number, untilMs: number): Axis {
  const minutes = [1, 2, 3, 5, 10, 30, 60].find((one) => untilMs - sinceMs <= one * minuteMs * stepsMax);
  const stepMs = (minutes ?? 120) * minuteMs;
  return { startMs: Math.floor(sinceMs / stepMs) * stepMs, untilMs, stepMs };
}

/** When each step begins. */
export function timesOf({ startMs, untilMs, stepMs }: Axis): number[] {
  return Array.from(
    { length: Math.ceil((untilMs - startMs) / stepMs) },
    (_, index) => startMs + index * stepMs,
  );
}

/** Combines what several containers, services or nodes have at the same time. */
export function combined(measure: string, a: number, b: number): number {
  return measure === 'slowestMs' ? Math.max(a, b) : a + b;
}

/** One measure of all these series together. Empty if none has it. */
export function totalOf(series: readonly Series[], measure: string): Values {
  const total: (number | null)[] = [];
  for (const { values } of series.filter((one) => one.measure === measure))
    values.forEach((value, index) => {
      const before = total[index] ?? null;
      total[index] = value === null ? before : combined(measure, before ?? 0, value);
    });
  return total;
}

/** Turns sums into amounts per `unitMs`. The present step is not over, and says little in its first seconds. */
export function ratesPer(
  unitMs: number,
  values: Values,
  { startMs, stepMs, nowMs }: Axis & { readonly nowMs: number },
): Values {
  return values.map((value, index) => {
    const spanMs = Math.min(stepMs, nowMs - startMs - index * stepMs);
    return value === null || spanMs < 5_000 ? null : (value / spanMs) * unitMs;
  });
}

export function sumOf(values: Values): number {
  return values.reduce<number>((sum, one) => sum + (one ?? 0), 0);
}

export function peakOf(values: Values): number {
  return Math.max(0, ...values.map((one) => one ?? 0));
}
