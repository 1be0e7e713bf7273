import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { eventually } from '../../e2e/product/world.ts';
import type { Lab } from '../lab.ts';
import type { Machine } from '../machine.ts';
import { shopPort } from './shop.ts';

export type Visitor = ReturnType<typeof startVisitor>;

/** Writes rows through every machine from outside, also through one that is cut off from the others. */
export function startVisitor(lab: Lab, url = `http://shop:${shopPort}`) {
  const confirmed: { address: string; id: string; timeMs: number }[] = [];
  const script = [join(import.meta.dirname, 'write-rows.ts'), url];
  const addresses = lab.machines.map((one) => one.address);
  const child = spawn(
    'nsenter',
    [`--net=${lab.outsideNetPath}`, process.execPath, ...script, ...addresses],
    {
      stdio: ['pipe', 'pipe', 'inherit'],
    },
  );
  createInterface({ input: child.stdout }).on('line', (line) => {
    const [address = '', id = ''] = line.split(' ');
    confirmed.push({ address, id, timeMs: Date.now() });
  });
  const timesOf = (machines: readonly Machine[], sinceMs: number): number[] =>
    confirmed
      .filter((one) => one.timeMs > sinceMs && machines.some(({ address }) => address === one.address))
      .map((one) => one.timeMs);
  return {
    ids: () => confirmed.map((one) => one.id),
    /** The longest time since then in which none of these machines has confirmed a row. */
    longestGapMs(machines: readonly Machine[], sinceMs: number): number {
      const times = [sinceMs, ...timesOf(machines, sinceMs), Date.now()];
      return Math.max(...times.slice(1).map((timeMs, index) => timeMs - times[index]));
    },
    /** Waits until each of these machines has confirmed several more rows. */
    async untilWriting(machines: readonly Machine[]): Promise<void> {
      const nowMs = Date.now();
      const counts = async () => machines.map((one) => timesOf([one], nowMs).length);
      await eventually(counts, (all) => all.every((count) => count >= 6), 300_000);
    },
    stop: () => void child.stdin.end(),
  };
}
