import { spawn } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Bench, type BenchContext, type BenchLine, line, median } from './harness.ts';
import type { Side } from './measured-side.ts';
import { copyPrograms, node } from './node-programs.ts';
import { image, type Pair, startPair } from './pair.ts';
import type { Load } from './update-load.ts';

const port = 28_480;
const folder = 'update';
const programs = ['update-server.ts', 'update-load.ts'];

let pair: Promise<Pair> | null = null;

async function startSites(): Promise<Pair> {
  const { ours, peer } = await startPair();
  for (const side of [ours, peer]) copyPrograms(join(side.folder(folder), 'srv'), programs);
  return { ours, peer };
}

type Site = {
  readonly copies: number;
  readonly order?: 'start-first' | 'stop-first';
  readonly isAbrupt?: boolean;
};

function write(side: Side, site: Site, version: number): void {
  const command = [...node, '/srv/update-server.ts', `${version}`, ...(site.isAbrupt ? ['abrupt'] : [])];
  const update = site.order === undefined ? {} : { deploy: { update_config: { order: site.order } } };
  const services = {
    web: {
      image,
      command,
      scale: site.copies,
      volumes: ['./srv:/srv:ro'],
      ports: [`${port}:80`],
      healthcheck: {
        test: ['CMD', 'wget', '-qO-', 'http://127.0.0.1/'],
        interval: '5s',
        start_period: '30s',
        start_interval: '100ms',
      },
      ...update,
    },
    client: {
      image,
      command: ['sleep', '100000'],
      volumes: ['./srv:/srv:ro', './out:/out'],
      init: true,
    },
  };
  writeFileSync(join(side.folder(folder), 'compose.yaml'), JSON.stringify({ services }));
}

/** Updates a site under load: over IPv4, IPv6 and a name of this host, and from another container. */
async function updateUnderLoad(
  side: Side,
  site: Site,
  times: { readonly updates: number; readonly rollbacks: number },
): Promise<Load> {
  const out = join(side.folder(folder), 'out');
  mkdirSync(out, { recursive: true });
  // NOTE: a container of a benchmark that failed may have it mounted, so the directory itself stays.
  for (const name of readdirSync(out)) rmSync(join(out, name));
  write(side, site, 0);
  await side.compose(folder, ['up', '-d', '--wait']);
  const urls = ['127.0.0.1', '[::1]', 'localhost'].map((host) => `http://${host}:${port}/`);
  const load = join(import.meta.dirname, 'update-load.ts');
  const outside = run([...side.network, process.execPath, load, out, 'outside', ...urls]);
  const program = [...node, '/srv/update-load.ts', '/out', 'inside', 'http://web/'];
  const inside = side.compose(folder, ['exec', '-T', 'client', ...program]);
  try {
    for (let version = 1; version <= times.updates; version += 1) {
      write(side, site, version);
      await side.compose(folder, ['up', '-d']);
    }
    for (let count = 0; count < times.rollbacks; count += 1)
      await goBack(side, site, times.updates - count);
  } finally {
    writeFileSync(join(out, 'stop'), '');
    await Promise.all([outside, inside]);
  }
  await side.compose(folder, ['down', '-t', '1']);
  return sum(['outside', 'inside'].map((name) => JSON.parse(readFileSync(join(out, name), 'utf8'))));
}

/** Docker Compose has no rollback: it deploys the older file. */
async function goBack(side: Side, site: Site, version: number): Promise<void> {
  if (side.name === 'flotilla') return void (await side.compose(folder, ['rollback']));
  write(side, site, version - 1);
  await side.compose(folder, ['up', '-d']);
}

function run(argv: readonly string[]): Promise<void> {
  const child = spawn(argv[0] ?? '', argv.slice(1), { stdio: ['ignore', 'ignore', 'inherit'] });
  return new Promise((resolve, reject) => {
    child.on('error', reject);
    child.on('close', (code) =>
      code === 0 ? resolve() : reject(new Error(`${argv.join(' ')} ended with ${code}`)),
    );
  });
}

function sum(loads: readonly Load[]): Load {
  const total = (key: 'requests' | 'failed' | 'refused'): number =>
    loads.reduce((count, one) => count + one[key], 0);
  return {
    requests: total('requests'),
    failed: total('failed'),
    refused: total('refused'),
    longestMs: Math.max(...loads.map((one) => one.longestMs)),
    errors: loads.flatMap((one) => one.errors),
  };
}

function report(context: BenchContext, name: string, load: Load): void {
  context.note(
    `${name}: ${load.requests} requests, ${load.failed} failed, ${load.refused} of them refused, ` +
      `the longest took ${Math.round(load.longestMs)} ms`,
  );
  for (const error of load.errors.slice(0, 3)) context.note(`  ${error}`);
}

/** With the usual number of runs: 20 updates and 5 rollbacks. */
function lossless(name: string, site: Site, isJudged: boolean): Bench {
  return {
    name,
    needsRoot: true,
    run: async (context) => {
      const { ours, peer } = await (pair ??= startSites());
      const own = await updateUnderLoad(ours, site, {
        updates: 4 * context.runs,
        rollbacks: context.runs,
      });
      report(context, ours.name, own);
      // Docker Compose can't publish a port for several containers.
      const one = { ...site, copies: 1 };
      const other = await updateUnderLoad(peer, one, { updates: context.runs, rollbacks: 0 });
      report(context, peer.name, other);
      return [
        line({
          name,
          unit: 'of 1000 requests failed',
          ours: (1000 * own.failed) / own.requests,
          peer: (1000 * other.failed) / other.requests,
          peerName: peer.name,
          ...(isJudged ? { bar: '<= 0', barOf: 'ours' } : {}),
        }),
      ];
    },
  };
}

const stopFirst: Bench = {
  name: 'update-stop-first',
  needsRoot: true,
  run: async (context) => {
    const { ours } = await (pair ??= startSites());
    const site: Site = { copies: 1, order: 'stop-first' };
    const load = await updateUnderLoad(ours, site, { updates: context.runs, rollbacks: 0 });
    report(context, ours.name, load);
    return [
      line({ name: 'update-stop-first', unit: 'refused', ours: load.refused, bar: '<= 0' }),
      line({ name: 'update-stop-first/longest', unit: 'ms', ours: load.longestMs }),
    ];
  },
};

/** Ten copies, two at a time, each ready after 200 ms, against five times the start of one. */
const ten: Bench = {
  name: 'update10',
  needsRoot: true,
  run: async (context): Promise<BenchLine[]> => {
    const { ours } = await (pair ??= startSites());
    const readyMs = 200;
    const writeTen = (version: number): void =>
      writeFileSync(
        join(ours.folder(folder), 'compose.yaml'),
        JSON.stringify({
          services: {
            web: {
              image,
              command: [
                'sh',
                '-c',
                `sleep ${readyMs / 1000}; echo ${version} > /tmp/ready; exec sleep 100000`,
              ],
              scale: 10,
              stop_signal: 'SIGKILL',
              healthcheck: {
                test: ['CMD', 'test', '-e', '/tmp/ready'],
                interval: '5s',
                start_period: '30s',
                start_interval: '20ms',
              },
              // NOTE: 0 means the default, as in Swarm.
              deploy: { update_config: { parallelism: 2, monitor: '1ms' } },
            },
            one: { image, command: ['sleep', '100000'], stop_signal: 'SIGKILL' },
          },
        }),
      );
    writeTen(0);
    await ours.compose(folder, ['up', '-d', '--wait']);
    const starts: number[] = [];
    const updates: number[] = [];
    for (let version = 1; version <= context.runs; version += 1) {
      await ours.compose(folder, ['stop', 'one']);
      starts.push((await ours.compose(folder, ['start', 'one'])).wallMs);
      writeTen(version);
      updates.push((await ours.compose(folder, ['up', '-d'])).wallMs);
    }
    await ours.compose(folder, ['down', '-t', '0']);
    const startMs = median(starts);
    context.note(`the start of one container takes ${Math.round(startMs)} ms`);
    return [
      line({ name: 'update10', unit: 'ms', ours: median(updates) }),
      line({
        name: 'update10/starts',
        unit: 'times 5 starts',
        ours: median(updates) / (5 * (startMs + readyMs)),
        bar: '<= 1.3',
      }),
    ];
  },
};

export const benches: readonly Bench[] = [
  lossless('update-two-copies', { copies: 2 }, true),
  lossless('update-one-copy', { copies: 1 }, true),
  lossless('update-abrupt-server', { copies: 2, isAbrupt: true }, false),
  stopFirst,
  ten,
];

export async function close(): Promise<void> {
  if (pair === null) return;
  const { ours, peer } = await pair.catch(() => ({ ours: null, peer: null }));
  await ours?.close();
  await peer?.close();
}
