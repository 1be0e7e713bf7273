import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { type Bench, type BenchContext, type BenchLine, line, median, timed } from './harness.ts';
import { etcd, folder, noPeer, script, startTasks } from './store/bench-folder.ts';
import { containers, failover, snapshot, stall } from './store/elections.ts';
import { etcdClientVersion, installEtcdClient } from './store/etcd3-client.ts';
import { startEtcd } from './store/etcd-side.ts';
import type { LoadKind, LoadResult, LoadSetup } from './store/load.ts';
import { startOurStore } from './store/our-side.ts';
import type { StoreSide } from './store/store-side.ts';

// The replicated store, compared with etcd: same disk, fsync enabled, values of 256 bytes, a separate client
// process that connects to the leader.
async function loadOf(setup: LoadSetup): Promise<LoadResult> {
  // NOTE: load.ts writes this value.
  return JSON.parse(
    (
      await timed([
        process.execPath,
        join(import.meta.dirname, 'store', 'load.ts'),
        JSON.stringify(setup),
      ])
    ).stdout,
  ) as LoadResult;
}

/** The throughput with this many clients, a few seconds each, alternating. */
function writes(members: number): Bench {
  return {
    name: `store/writes-${members}`,
    needsRoot: false,
    run: async (context) => {
      if (etcd === null) context.note(noPeer);
      const sides: StoreSide[] = [];
      try {
        const ours = await startOurStore(folder, members);
        sides.push(ours);
        const peer = etcd === null ? null : await startEtcd(etcd, members);
        if (peer !== null) sides.push(peer);
        const lines: BenchLine[] = [];
        const clientFolder = peer === null ? null : etcdClient(context);
        for (const clients of [1, 32, 128])
          lines.push(...(await writesLines(context, { members, clients, clientFolder }, ours, peer)));
        return lines;
      } finally {
        await Promise.all(sides.map((side) => side.close()));
      }
    },
  };
}

/** The directory of etcd's Node client, or null with a note. */
function etcdClient(context: BenchContext): string | null {
  const installed = installEtcdClient(
    join(process.env['PEERS_DIR'] ?? join(homedir(), '.cache', 'flotilla-peers'), 'npm'),
    context.note,
  );
  if ('folder' in installed) return installed.folder;
  context.note(`etcd's Node client is missing, so the line of it is left out: ${installed.refusal}`);
  return null;
}

/**
 * Managers run for months, so both sides and all clients are warmed up equally: until about twenty thousand
 * events, V8 has not compiled the code, which then runs at half the speed.
 */
const settleMs = { single: 20_000, many: 5000 } as const;

type WritesSetup = {
  readonly members: number;
  readonly clients: number;
  readonly clientFolder: string | null;
};

/**
 * One row for each client of etcd, with the same target: the bare client, like ours, and the package that a
 * Node program would use.
 */
async function writesLines(
  context: BenchContext,
  what: WritesSetup,
  ours: StoreSide,
  peer: StoreSide | null,
): Promise<BenchLine[]> {
  const measured: Record<LoadKind, number[]> = { ours: [], etcd: [], etcd3: [] };
  const kinds: readonly LoadKind[] =
    peer === null ? ['ours'] : what.clientFolder === null ? ['ours', 'etcd'] : ['ours', 'etcd', 'etcd3'];
  const measure = async (kind: LoadKind, runMs: number, when: string): Promise<number> => {
    const side = kind === 'ours' || peer === null ? ours : peer;
    const result = await loadOf({
      kind,
      clientFolder: what.clientFolder ?? '',
      target: (await side.leader()).target,
      clients: what.clients,
      warmMs: 1000,
      runMs,
    });
    if (result.failed > 0) throw new Error(`${result.failed} writes of ${kind} failed`);
    context.note(
      `${kind} ${what.clients} clients${when}: ${result.perSecond.toFixed(0)}/s, ` +
        `p50 ${result.p50Us.toFixed(0)} µs, p99 ${result.p99Us.toFixed(0)} µs`,
    );
    return result.perSecond;
  };
  for (const kind of kinds)
    await measure(kind, what.clients === 1 ? settleMs.single : settleMs.many, ' at first, not counted');
  for (let run = 0; run < Math.max(1, Math.min(5, context.runs)); run += 1) {
    for (const kind of kinds) measured[kind].push(await measure(kind, 3000, ''));
  }
  const head = {
    name: `store/writes-${what.members}-clients-${what.clients}`,
    unit: '/s',
    ours: median(measured.ours),
  };
  if (peer === null) return [line(head)];
  const beside = (kind: 'etcd' | 'etcd3', client: string): BenchLine =>
    line({
      ...head,
      peer: median(measured[kind]),
      peerName: `etcd ${etcd?.version ?? ''}, ${client}`,
      bar: what.members > 1 && what.clients === 1 ? '>= 0.65' : '>= 1',
    });
  return [
    beside('etcd', 'bare client'),
    ...(measured.etcd3.length === 0 ? [] : [beside('etcd3', `Node client etcd3 ${etcdClientVersion}`)]),
  ];
}

const single: Bench = {
  name: 'store/lone-write',
  needsRoot: false,
  run: async (context) => {
    const rounds: Readonly<Record<string, number>>[] = [];
    for (let run = 0; run < Math.max(1, Math.min(5, context.runs)); run += 1) {
      const dir = mkdtempSync(join(folder, 'lone-'));
      rounds.push(await script('lone-write.ts', [dir]));
      rmSync(dir, { recursive: true, force: true });
    }
    return [
      line({
        name: 'store/lone-write',
        unit: 'us',
        ours: median(rounds.map((one) => one['oursUs'] ?? Number.NaN)),
        peer: median(rounds.map((one) => one['bareUs'] ?? Number.NaN)),
        peerName: 'write and fdatasync of a file',
        bar: '<= 5',
        goal: '<= 1.75',
      }),
    ];
  },
};

const memory: Bench = {
  name: 'store/memory',
  needsRoot: false,
  run: async () => {
    const dir = mkdtempSync(join(folder, 'memory-'));
    const found = await script('state-size.ts', ['fill', dir, '50000'], ['--expose-gc']);
    rmSync(dir, { recursive: true, force: true });
    if (found['tasks'] !== 50_000) throw new Error(`${found['tasks']} tasks are there`);
    return [
      line({
        name: 'store/memory-50000-tasks',
        unit: 'MB',
        ours: (found['heapBytes'] ?? Number.NaN) / 1e6,
        bar: '<= 156',
        goal: '<= 150',
        barOf: 'ours',
      }),
      line({
        name: 'store/memory-50000-tasks-resident',
        unit: 'MB',
        ours: (found['rssBytes'] ?? Number.NaN) / 1e6,
      }),
    ];
  },
};

const start: Bench = {
  name: 'store/start',
  needsRoot: false,
  run: async (context) => {
    const dir = join(folder, 'start');
    const { snapshotBytes = 0 } = await script('state-size.ts', [
      'prepare',
      dir,
      String(startTasks),
      '10000',
    ]);
    context.note(`a snapshot of ${(snapshotBytes / 1e6).toFixed(1)} MB`);
    const timesMs: number[] = [];
    for (let run = 0; run < Math.max(1, context.runs); run += 1)
      timesMs.push((await script('state-size.ts', ['start', dir]))['ms'] ?? Number.NaN);
    rmSync(dir, { recursive: true, force: true });
    return [
      line({
        name: 'store/start-100MB-10000-entries',
        unit: 'ms',
        ours: median(timesMs),
        bar: '<= 12000',
        goal: '<= 3000',
        barOf: 'ours',
      }),
    ];
  },
};

mkdirSync(folder, { recursive: true });

export const benches: readonly Bench[] = [
  writes(1),
  writes(3),
  single,
  failover,
  stall,
  snapshot,
  containers,
  memory,
  start,
];

export async function close(): Promise<void> {
  if (existsSync(folder)) rmSync(folder, { recursive: true, force: true });
}
