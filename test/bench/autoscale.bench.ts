import { mkdirSync, writeFileSync } from 'node:fs';
import { get } from 'node:http';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { type Bench, line } from './harness.ts';
import type { Side } from './measured-side.ts';
import { copyPrograms, node } from './node-programs.ts';
import { startOurs } from './ours.ts';
import { image } from './pair.ts';

const port = 28_490;
const host = 'autoscale.localhost';
const folder = 'autoscale';
/** At 5 ms each, these are 65% of two containers with 0.1 CPUs. Five times as many need nine, within the tolerance. */
const requestsPerSecond = 26;
const enough = 9;

/** Sends requests at a rate that doesn't depend on the responses, and notes when each container first answers. */
function startLoad(): {
  rate: number;
  answered: number;
  readonly firstMs: Map<string, number>;
  readonly end: () => void;
} {
  let [owed, lastMs] = [0, performance.now()];
  const timer = setInterval(() => {
    owed += (load.rate * (performance.now() - lastMs)) / 1000;
    lastMs = performance.now();
    for (; owed >= 1; owed -= 1)
      get({ host: '127.0.0.1', port, headers: { host }, agent: false }, (response) =>
        response.on('data', (name: Buffer) => {
          load.answered += 1;
          if (response.statusCode === 200 && !load.firstMs.has(name.toString()))
            load.firstMs.set(name.toString(), performance.now());
        }),
      ).on('error', () => undefined);
  }, 5);
  const load = {
    rate: requestsPerSecond,
    answered: 0,
    firstMs: new Map<string, number>(),
    end: () => clearInterval(timer),
  };
  return load;
}

async function deploy(ours: Side, fields: object): Promise<void> {
  mkdirSync(ours.folder(folder), { recursive: true });
  copyPrograms(join(ours.folder(folder), 'srv'), ['autoscale-server.ts']);
  const web = {
    image,
    command: [...node, '/srv/autoscale-server.ts'],
    volumes: ['./srv:/srv:ro'],
    stop_signal: 'SIGKILL',
    healthcheck: {
      test: ['CMD', 'wget', '-qO-', 'http://127.0.0.1/ready'],
      start_period: '30s',
      start_interval: '250ms',
    },
    ...fields,
  };
  writeFileSync(join(ours.folder(folder), 'compose.yaml'), JSON.stringify({ services: { web } }));
  await ours.compose(folder, ['up', '-d', '--wait']);
}

const proxy = {
  FLOTILLA_INGRESS_ADDRESS: '127.0.0.1',
  FLOTILLA_INGRESS_HTTP_PORT: `${port}`,
  FLOTILLA_INGRESS_HTTPS_PORT: `${port + 1}`,
};

/** With the usual number of runs, the load stays for six minutes: longer than `scale_down_after`. */
function fivefold(name: string, fields: object, bar = '<= 20'): Bench {
  return {
    name,
    needsRoot: true,
    run: async ({ runs, note }) => {
      const ours = await startOurs({ image, env: proxy });
      let load: ReturnType<typeof startLoad> | null = null;
      try {
        await deploy(ours, fields);
        load = startLoad();
        await setTimeout(10_000);
        const before = load.firstMs.size;
        const risenMs = performance.now();
        load.rate *= 5;
        await setTimeout(runs * 72_000);
        note(`${(load.answered / (runs * 72 + 10)).toFixed(0)} responses a second on average`);
        const { stdout } = await ours.compose(folder, ['why']);
        note(
          `${before} containers before the rise\n${stdout
            .split('\n')
            .filter((one) => one.includes('scaled'))
            .join('\n')}`,
        );
        const directions = [...stdout.matchAll(/was scaled from (\d+) to (\d+)/g)].map(
          ([, from, to]) => Number(to) > Number(from),
        );
        const enoughMs = [...load.firstMs.values()][enough - 1] ?? Infinity;
        return [
          line({ name, unit: 's', ours: (enoughMs - risenMs) / 1000, bar, goal: '<= 20' }),
          line({
            name: `${name}/flaps`,
            unit: 'increases after a decrease',
            ours: directions.filter((isUp, index) => isUp && directions[index - 1] === false).length,
            bar: '<= 0',
          }),
          line({ name: `${name}/peak`, unit: 'containers', ours: load.firstMs.size }),
        ];
      } finally {
        load?.end();
        await ours.close();
      }
    },
  };
}

const byCpu = { ports: [`127.0.0.1:${port}:80`], 'x-autoscale': { min: 2, max: 20, cpu: 70 } };

export const benches: readonly Bench[] = [
  fivefold('autoscale-requests', {
    'x-ingress': [{ host, port: 80, tls: 'off' }],
    'x-autoscale': { min: 2, max: 20, requests_per_second: 14 },
  }),
  fivefold('autoscale-reserved', { ...byCpu, deploy: { resources: { reservations: { cpus: '0.1' } } } }),
  // The containers can't show more than 100%, so it takes several steps.
  fivefold('autoscale-limited', { ...byCpu, cpus: 0.1 }, '<= 30'),
];
