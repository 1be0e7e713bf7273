import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { openLab } from '../lab/lab.ts';
import { startSwarm } from '../lab/start-swarm.ts';
import { cpuGroupOf, usedMsOf } from './cpu-group.ts';
import { type Bench, type BenchLine, line, median, mirror, program } from './harness.ts';
import type { Side } from './measured-side.ts';
import { image, type Pair, startPair } from './pair.ts';
import {
  anonymousBytes,
  childrenOf,
  describeMemory,
  exclusivePssBytes,
  programOf,
} from './process-set.ts';

// What a node needs for itself while its containers run and nothing happens.

/** Both V8 and Go return memory some time after their last work. */
const settleMs = 60_000;
const intervalSeconds = 5;
const roundMs = 4 * intervalSeconds * 1000;
const sleeper = { image, command: ['sleep', '100000'], stop_grace_period: '0s' };

/** Ten services, of which two publish a port. */
function tenServices(prefix: string, more: object = {}): Record<string, object> {
  return Object.fromEntries(
    Array.from({ length: 10 }, (_, index) => [
      `${prefix}${index}`,
      { ...sleeper, ...(index < 2 ? { ports: ['80'] } : {}), ...more },
    ]),
  );
}

/** Measures new daemons, on which only these services have ever run. */
async function withServices(
  services: object,
  measure: (pair: Pair) => Promise<readonly BenchLine[]>,
): Promise<readonly BenchLine[]> {
  const pair = await startPair();
  const sides = [pair.ours, pair.peer];
  try {
    for (const side of sides) {
      mkdirSync(side.folder('app'), { recursive: true });
      writeFileSync(join(side.folder('app'), 'compose.yaml'), JSON.stringify({ services }));
      await side.compose('app', ['up', '-d', '--wait']);
    }
    return await measure(pair);
  } finally {
    await pair.peer.compose('app', ['down', '-t', '0']).catch(() => undefined);
    for (const side of sides) await side.close();
  }
}

const single: Bench = {
  name: 'footprint/single',
  needsRoot: true,
  run: ({ note }) =>
    withServices(tenServices('s'), async ({ ours, peer }) => {
      await sleep(settleMs);
      for (const side of [ours, peer]) note(describeMemory(side.group.pids()));
      return [
        line({
          name: 'footprint/single',
          unit: 'MB',
          ours: exclusivePssBytes(ours.group.pids()) / 1e6,
          peer: exclusivePssBytes(peer.group.pids()) / 1e6,
          peerName: 'dockerd, containerd, shims and proxies',
          bar: '<= 0.9',
          goal: '<= 0.7',
        }),
        line({
          name: 'footprint/single-anonymous',
          unit: 'MB',
          ours: anonymousBytes(ours.group.pids()) / 1e6,
          peer: anonymousBytes(peer.group.pids()) / 1e6,
          peerName: 'the same',
        }),
      ];
    }),
};

/** A manager and a worker with ten containers each, on one encrypted network. */
const cluster: Bench = {
  name: 'footprint/cluster',
  needsRoot: true,
  run: async ({ note }) => {
    const lab = await openLab({ nodes: 2, mirror, program });
    try {
      await startSwarm(lab.machines);
      const roles = ['manager', 'worker'];
      const services = roles.flatMap((role) =>
        Object.entries(
          tenServices(role, { deploy: { placement: { constraints: [`node.role == ${role}`] } } }),
        ),
      );
      await lab.machines[0]?.ok(['compose', '-p', 'app', '-f', '-', 'up', '-d', '--wait'], {
        input: JSON.stringify({ services: Object.fromEntries(services) }),
        timeoutMs: 120_000,
      });
      await sleep(settleMs);
      return lab.machines.map((machine, index) => {
        // `cat` keeps the simulated machine running.
        const pids = machine.processes().filter((pid) => programOf(pid) !== 'cat');
        note(`${roles[index]}: ${describeMemory(pids)}`);
        return line({
          name: `footprint/${roles[index]}`,
          unit: 'MB',
          ours: exclusivePssBytes(pids) / 1e6,
          ...(roles[index] === 'worker' ? { bar: '<= 144' } : { bar: '<= 171' }),
        });
      });
    } finally {
      await lab.close();
    }
  },
};

const checkedCount = 30;
const checked = {
  ...sleeper,
  healthcheck: { test: ['CMD-SHELL', 'true'], interval: `${intervalSeconds}s` },
  deploy: { replicas: checkedCount },
};

/** The CPU time of daemons, monitors, runtimes and the checks themselves, on both sides at once. */
const health: Bench = {
  name: 'footprint/health',
  needsRoot: true,
  run: ({ runs, note }) =>
    withServices({ checked }, async ({ ours, peer }) => {
      const groups = [cpuGroupsOf(ours), cpuGroupsOf(peer)];
      const read = (): number[] =>
        groups.map((dirs) => dirs.reduce((sum, one) => sum + usedMsOf(one), 0));
      const rounds: number[][] = [];
      await sleep(roundMs);
      for (let run = 0; run < runs; run += 1) {
        const before = read();
        await sleep(roundMs);
        rounds.push(read().map((ms, side) => ((ms - (before[side] ?? 0)) / roundMs) * 100));
      }
      for (const side of [ours, peer]) await requireHealthy(side);
      note(
        `each round, ours and the peer's: ${rounds.map((one) => one.map((share) => share.toFixed(2))).join(' ')}`,
      );
      const of = (side: number): number => median(rounds.map((one) => one[side] ?? Number.NaN));
      return [
        line({
          name: 'footprint/health',
          unit: '% of a core',
          ours: of(0),
          peer: of(1),
          peerName: peer.name,
          bar: '<= 0.5',
        }),
      ];
    }),
};

/** The group of the daemons, and those of the containers, which a check joins. */
function cpuGroupsOf({ group, name }: Side): readonly string[] {
  const family = group.pids().flatMap((pid) => unlessExited(() => [pid, ...childrenOf(pid)]));
  const dirs = new Set(family.flatMap((pid) => unlessExited(() => [cpuGroupOf(pid)])));
  if (dirs.size !== checkedCount + 1)
    throw new Error(`${name} has these control groups: ${[...dirs].join(' ')}`);
  return [...dirs];
}

/** The processes of checks come and go. */
function unlessExited<T>(read: () => readonly T[]): readonly T[] {
  try {
    return read();
  } catch {
    return [];
  }
}

async function requireHealthy(side: Side): Promise<void> {
  const { stdout } = await side.compose('app', ['ps']);
  if (stdout.match(/\(healthy\)/g)?.length !== checkedCount)
    throw new Error(`not all containers of ${side.name} are healthy:\n${stdout}`);
}

export const benches: readonly Bench[] = [single, cluster, health];
