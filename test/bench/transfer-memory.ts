import { type BenchLine, line } from './harness.ts';

/** The largest peak of the daemons that took part in a transfer, since their start. */
export function memoryLine(name: string, peaksMb: readonly number[]): BenchLine {
  return line({
    name: `${name}: a daemon's peak memory`,
    unit: 'MB',
    ours: Math.max(...peaksMb),
    bar: '<= 200',
  });
}
