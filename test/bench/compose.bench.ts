import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  availableBytes,
  type Bench,
  type BenchContext,
  type BenchLine,
  type Limits,
  line,
  median,
} from './harness.ts';
import type { Side, Spent } from './measured-side.ts';
import { image, type Pair, startPair } from './pair.ts';

/** The most time that a command may take, as a share of Docker's in the same run. */
const budgets = {
  up: { bar: '<= 0.32', goal: '<= 0.25' },
  run: { bar: '<= 0.4', goal: '<= 0.35' },
  ps: { bar: '<= 0.8' },
  noop: { bar: '<= 0.9' },
};

const settleMs = 3_000;
const idleMs = 10_000;

let pair: Promise<Pair> | null = null;

async function startProjects(): Promise<Pair> {
  const { ours, peer } = await startPair();
  for (const side of [ours, peer]) {
    writeProject(
      side,
      'ten',
      Array.from({ length: 10 }, (_, index) => `s${index}`),
    );
    writeProject(side, 'many', ['s']);
    // The one-time costs of the first application are not measured.
    await side.compose('ten', ['up', '-d']);
    await side.compose('ten', ['down', '-t', '0']);
  }
  return { ours, peer };
}

function writeProject(side: Side, name: string, services: readonly string[]): void {
  const folder = side.folder(name);
  mkdirSync(folder, { recursive: true });
  const entries = services.map(
    (service) => `  ${service}:\n    image: ${image}\n    command: [sleep, "100000"]\n`,
  );
  writeFileSync(join(folder, 'compose.yaml'), `services:\n${entries.join('')}`);
}

type Verb = 'up' | 'noop' | 'ps' | 'down';
const verbs: readonly Verb[] = ['up', 'noop', 'ps', 'down'];
const argsOf: Readonly<Record<Verb, readonly string[]>> = {
  up: ['up', '-d'],
  noop: ['up', '-d'],
  ps: ['ps'],
  down: ['down', '-t', '0'],
};
type Cycles = Readonly<Record<Verb, readonly Spent[]>>;
let cycles: Promise<{ readonly ours: Cycles; readonly peer: Cycles }> | null = null;

/**
 * Starts ten services, runs `up` again, lists and removes them, alternating between both sides: all four
 * figures come from the same rounds.
 */
async function runCycles(
  context: BenchContext,
): Promise<{ readonly ours: Cycles; readonly peer: Cycles }> {
  const { ours, peer } = await (pair ??= startProjects());
  const collected = { ours: empty(), peer: empty() };
  for (let run = 0; run < context.runs; run += 1) {
    for (const verb of verbs) {
      collected.ours[verb].push(await ours.compose('ten', argsOf[verb]));
      collected.peer[verb].push(await peer.compose('ten', argsOf[verb]));
    }
  }
  return collected;
}

function empty(): Record<Verb, Spent[]> {
  return { up: [], noop: [], ps: [], down: [] };
}

function cycleBench(name: string, verb: Verb, limits: Limits = {}): Bench {
  return {
    name,
    needsRoot: true,
    run: async (context) => {
      const { ours, peer } = await (cycles ??= runCycles(context));
      const peerName = (await startedPair()).peer.name;
      return [lineOf(context, name, { ours: ours[verb], peer: peer[verb] }, { peerName, ...limits })];
    },
  };
}

/** The median durations. The CPU times are only noted: they are steadier on a busy machine. */
function lineOf(
  { note }: BenchContext,
  name: string,
  { ours, peer }: { readonly ours: readonly Spent[]; readonly peer: readonly Spent[] },
  { peerName, ...limits }: Limits & { readonly peerName: string },
): BenchLine {
  const of = (spent: readonly Spent[], key: keyof Spent): number => median(spent.map((one) => one[key]));
  note(
    `CPU time of ${name}: ${of(ours, 'cpuMs').toFixed(0)} ms, ${peerName} ${of(peer, 'cpuMs').toFixed(0)} ms`,
  );
  return line({
    name,
    unit: 'ms',
    ours: of(ours, 'wallMs'),
    peer: of(peer, 'wallMs'),
    peerName,
    ...limits,
  });
}

function startedPair(): Promise<Pair> {
  return (pair ??= startProjects());
}

/** A hundred containers of one service, and the resources that they need while idle. */
const hundred: Bench = {
  name: 'hundred',
  needsRoot: true,
  run: async (context) => {
    const { ours, peer } = await startedPair();
    const rounds = Math.max(1, Math.round(context.runs / 5));
    const measured: Record<
      'ours' | 'peer',
      { readonly up: Spent; readonly down: Spent; readonly bytes: number }[]
    > = { ours: [], peer: [] };
    for (let round = 0; round < rounds; round += 1) {
      measured.ours.push(await hundredOf(ours));
      measured.peer.push(await hundredOf(peer));
    }
    const megabytes = (side: 'ours' | 'peer'): number =>
      median(measured[side].map((one) => one.bytes)) / 100 / 1e6;
    return [
      ...(['up', 'down'] as const).map((verb) =>
        lineOf(
          context,
          `${verb}100`,
          { ours: measured.ours.map((one) => one[verb]), peer: measured.peer.map((one) => one[verb]) },
          { peerName: peer.name },
        ),
      ),
      line({
        name: 'memory',
        unit: 'MB a container',
        ours: megabytes('ours'),
        peer: megabytes('peer'),
        peerName: peer.name,
        bar: '<= 0.3334',
      }),
    ];
  },
};

async function hundredOf(
  side: Side,
): Promise<{ readonly up: Spent; readonly down: Spent; readonly bytes: number }> {
  await settle(settleMs);
  const before = availableBytes();
  const up = await side.compose('many', ['up', '-d', '--scale', 's=100']);
  await settle(settleMs);
  const bytes = before - availableBytes();
  const down = await side.compose('many', ['down', '-t', '0']);
  return { up, down, bytes };
}

/** The memory of a daemon without containers, after `work`. It keeps the code that V8 has compiled for that. */
function idle(name: string, limits: Limits, work?: (context: BenchContext) => Promise<unknown>): Bench {
  return {
    name,
    needsRoot: true,
    run: async (context) => {
      const { ours, peer } = await startedPair();
      await work?.(context);
      await settle(idleMs);
      return [
        line({
          name,
          unit: 'MB',
          ours: ours.residentBytes() / 1e6,
          peer: peer.residentBytes() / 1e6,
          peerName: 'dockerd and containerd',
          ...limits,
          barOf: 'ours',
        }),
      ];
    },
  };
}

/** A container that exits immediately: from the start of the command to the prompt, without leftovers. */
const runOnce: Bench = {
  name: 'compose/run',
  needsRoot: true,
  run: async (context) => {
    const { ours, peer } = await startedPair();
    const spent: Record<'ours' | 'peer', Spent[]> = { ours: [], peer: [] };
    const args = ['run', '--rm', image, 'true'];
    for (let run = 0; run < context.runs; run += 1) {
      spent.ours.push(await ours.command('ten', args));
      spent.peer.push(await peer.command('ten', args));
    }
    return [lineOf(context, 'compose/run', spent, { peerName: peer.name, ...budgets.run })];
  },
};

/** The kernel releases resources a moment later. */
function settle(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** `ONLY=compose` selects `up10`, `run` and `ps`. They all share one daemon, so `idle` has to be the first. */
export const benches: readonly Bench[] = [
  idle('idle', { bar: '<= 124', goal: '<= 120' }),
  cycleBench('compose/up10', 'up', budgets.up),
  runOnce,
  cycleBench('compose/ps', 'ps', budgets.ps),
  cycleBench('noop', 'noop', budgets.noop),
  cycleBench('down10', 'down'),
  idle('idle-after-work', { bar: '<= 142' }, (context) => (cycles ??= runCycles(context))),
  hundred,
];

export async function close(): Promise<void> {
  if (pair === null) return;
  const { ours, peer } = await pair.catch(() => ({ ours: null, peer: null }));
  await ours?.close();
  await peer?.close();
}
