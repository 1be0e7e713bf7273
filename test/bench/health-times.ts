import { setTimeout as wait } from 'node:timers/promises';
import { admit } from '../lab/admit.ts';
import { openLab } from '../lab/lab.ts';
import type { Machine } from '../lab/machine.ts';
import { mirror } from './harness.ts';

const file = `
services:
  web:
    image: busybox
    init: true
    command: sh -c "touch /tmp/ok; exec httpd -f -p 80 -h /tmp"
    healthcheck: {test: [CMD, test, -e, /tmp/ok], interval: 500ms, retries: 1, start_period: 30s, start_interval: 200ms}
    ports: ["8080:80"]
    deploy: {mode: global}
`;

/**
 * How long it takes from the result of a health check until the tables of all nodes match it.
 * Out: milliseconds, one for each change.
 */
export async function healthTimes(nodes: number, changes: number): Promise<readonly number[]> {
  const lab = await openLab({ nodes, mirror });
  try {
    const [first, ...others] = lab.machines;
    const last = others.at(-1);
    if (first === undefined || last === undefined) throw new Error('the lab is too small');
    await first.ok(['swarm', 'init']);
    for (const one of others) await admit(first, one, 'worker');
    await first.ok(['compose', '-p', 'shop', '-f', '-', 'up', '-d', '--wait'], {
      input: file,
      timeoutMs: 120_000,
    });
    const changedAt = lab.machines.map(watchTables);
    const name = (await last.ok(['ps', '--format', '{{.Names}}'])).trim();
    const times: number[] = [];
    for (let change = 0; change < changes; change += 1) {
      const isHealthy = change % 2 === 1;
      const beganMs = Date.now();
      await last.ok(['exec', name, isHealthy ? 'touch' : 'rm', '/tmp/ok']);
      const checkedMs = await whenChecked(last, name, { isHealthy, afterMs: beganMs });
      while (changedAt.some((at) => at() < beganMs)) await wait(10);
      times.push(Math.max(...changedAt.map((at) => at())) - checkedMs);
    }
    return times;
  } finally {
    await lab.close();
  }
}

/** Returns a function that tells when the elements of a machine's nftables last changed. */
function watchTables(machine: Machine): () => number {
  let lastMs = 0;
  machine
    .start(['stdbuf', '-oL', 'nft', 'monitor', 'elements'])
    .stdout?.on('data', () => (lastMs = Date.now()));
  return () => lastMs;
}

/** When the first health check with this result ended. */
async function whenChecked(
  machine: Machine,
  name: string,
  { isHealthy, afterMs }: { readonly isHealthy: boolean; readonly afterMs: number },
): Promise<number> {
  for (;;) {
    const text = await machine.ok(['inspect', '--format', '{{json .State.Health.Log}}', name]);
    const log: readonly { readonly End: string; readonly ExitCode: number }[] = JSON.parse(text);
    const found = log.find(
      (one) => Date.parse(one.End) >= afterMs && (one.ExitCode === 0) === isHealthy,
    );
    if (found !== undefined) return Date.parse(found.End);
    await wait(50);
  }
}
