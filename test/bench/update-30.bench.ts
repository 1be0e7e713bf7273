import { openLab } from '../lab/lab.ts';
import type { Machine } from '../lab/machine.ts';
import { startSwarm } from '../lab/start-swarm.ts';
import {
  type Bench,
  type BenchContext,
  type BenchLine,
  line,
  median,
  mirror,
  program,
  secondsOf,
} from './harness.ts';

const composeFile = (version: number): string => `
services:
  web:
    image: busybox
    init: true
    command: [sh, -c, "sleep 2; exec httpd -f -h /etc"]
    environment: {VERSION: "${version}"}
    healthcheck: {test: "wget -qO- http://127.0.0.1/hostname", start_period: 30s, start_interval: 500ms}
    deploy: {replicas: 30}
`;

/** `compose up -d` replaces 30 containers on three nodes, without any `update_config`. */
async function measure({ runs }: BenchContext): Promise<BenchLine[]> {
  await using cleanup = new AsyncDisposableStack();
  const lab = cleanup.adopt(await openLab({ nodes: 3, mirror, program }), (one) => one.close());
  const [manager] = lab.machines as [Machine];
  await startSwarm(lab.machines);
  const up = (version: number): Promise<unknown> =>
    manager.ok(['compose', '-p', 'app', '-f', '-', 'up', '-d', '--wait'], {
      input: composeFile(version),
      timeoutMs: 300_000,
    });
  await up(0);
  const seconds: number[] = [];
  for (let run = 0; run < runs / 2; run += 1) seconds.push(await secondsOf(() => up(run + 1)));
  return [
    line({
      name: 'update-30: replicas that need 2 s to start',
      unit: 's',
      ours: median(seconds),
      bar: '<= 20',
    }),
  ];
}

export const benches: readonly Bench[] = [{ name: 'update-30', needsRoot: true, run: measure }];
