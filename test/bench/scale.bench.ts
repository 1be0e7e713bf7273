import { setTimeout as sleep } from 'node:timers/promises';
import { listNodes } from '../../src/api/nodes.ts';
import { listTasks } from '../../src/api/tasks.ts';
import { admit } from '../lab/admit.ts';
import {
  type Bench,
  type BenchContext,
  type BenchLine,
  type Limits,
  line,
  median,
  peakMb,
  processCpuMs,
} from './harness.ts';
import {
  deployAll,
  type LargeCluster,
  openLargeCluster,
  type RealManager,
  type Rolling,
  rollOut,
  runningCount,
  type Size,
  tasksOf,
} from './scale/large-cluster.ts';

// Real managers with simulated agents (scale/simulated-agent.ts). Each benchmark runs once, whatever RUNS says.
// SCALE=0.1 makes `scale/large` and the update a tenth as large.
const factor = Number(process.env['SCALE'] ?? 1);
const large: Size = { nodes: 1000 * factor, applications: 500 * factor, replicas: 20 };
const tenth: Size = { nodes: 100, applications: 20, replicas: 20 };

/** Seconds since the first request, and the manager's CPU time, when something was reached. */
type Mark = { readonly seconds: number; readonly cpuSeconds: number };

function stopwatch({ pid }: RealManager): () => Mark {
  const [beganMs, cpuMs] = [performance.now(), processCpuMs(pid)];
  return () => ({
    seconds: (performance.now() - beganMs) / 1000,
    cpuSeconds: (processCpuMs(pid) - cpuMs) / 1000,
  });
}

async function fill(
  cluster: LargeCluster,
  size: Size,
): Promise<Record<'joined' | 'placed' | 'assigned' | 'running', Mark>> {
  const [manager] = cluster.managers;
  const count = tasksOf(size);
  const sinceJoin = stopwatch(manager);
  await cluster.joinAgents();
  const joined = sinceJoin();
  const sinceDeploy = stopwatch(manager);
  await deployAll(manager, size);
  const placed = sinceDeploy();
  await cluster.until('all agents had their tasks', () => cluster.counts().tasks >= count);
  const assigned = sinceDeploy();
  await cluster.until('all agents started their tasks', () => cluster.counts().running >= count);
  await cluster.until('all tasks were running', async () => {
    if ((await runningCount(manager)) === count) return true;
    return sleep(400, false);
  });
  const { tasks, mismatches, ended } = cluster.counts();
  if (tasks !== count || mismatches + ended > 0)
    throw new Error(`the agents got wrong assignments: ${JSON.stringify(cluster.counts())}`);
  return { joined, placed, assigned, running: sinceDeploy() };
}

function timeLines(name: string, { seconds, cpuSeconds }: Mark, limits: Limits = {}): BenchLine[] {
  return [
    line({ name, unit: 's', ours: seconds, ...limits }),
    line({ name: `${name}-cpu`, unit: 's', ours: cpuSeconds }),
  ];
}

async function idleLine(manager: RealManager): Promise<BenchLine> {
  await sleep(5_000);
  const since = stopwatch(manager);
  await sleep(10_000);
  const { seconds, cpuSeconds } = since();
  return line({ name: 'scale/idle-cpu', unit: '% of a core', ours: (100 * cpuSeconds) / seconds });
}

async function commandLines({ machine }: RealManager): Promise<BenchLine[]> {
  const input = 'services: {web: {image: busybox, scale: 20}}';
  const commands = {
    'node-ls': 'node ls',
    'service-ls': 'service ls',
    'compose-ps': 'compose -p app0 ps',
    'compose-up': 'compose -p one-more -f - up -d',
  };
  const lines: BenchLine[] = [];
  for (const [name, command] of Object.entries(commands)) {
    const beganMs = performance.now();
    await machine.ok(command.split(' '), { input, timeoutMs: 120_000 });
    lines.push(line({ name: `scale/${name}`, unit: 's', ours: (performance.now() - beganMs) / 1000 }));
  }
  return lines;
}

async function placements({ client }: RealManager, size: Size): Promise<Set<string>> {
  const found = new Set((await client.call(listTasks, {})).map((one) => `${one.id} ${one.nodeId}`));
  if (found.size < tasksOf(size)) throw new Error(`only ${found.size} tasks are listed`);
  return found;
}

type Election = {
  readonly name: string;
  readonly size: Size;
  readonly limits: { readonly back: Limits; readonly memory?: Limits };
};

/** Two more managers join, and the daemon of the first one is killed. */
async function leaderLines(
  cluster: LargeCluster,
  { name, size, limits }: Election,
  { note }: BenchContext,
): Promise<BenchLine[]> {
  const [first, ...others] = cluster.managers;
  const [second = first] = others;
  for (const { machine } of others) {
    await admit(first.machine, machine, 'manager');
    await first.machine.ok(['node', 'update', '--availability', 'drain', machine.name]);
  }
  await cluster.until('the managers caught up', async () => {
    const nodes = await first.client.call(listNodes, {});
    const isComplete =
      nodes.filter((one) => one.status === 'ready' && one.managerStatus !== null).length === 3;
    return sleep(1_000, isComplete);
  });
  await sleep(5_000);
  const before = await placements(first, size);
  const versions = new Map((await first.client.call(listNodes, {})).map((one) => [one.id, one.version]));
  const { term, receivedBytes } = cluster.counts();
  const watches = others.map(stopwatch);
  first.machine.signalDaemon('SIGKILL');
  await cluster.until(
    'all agents were back',
    () => cluster.counts().term > term && cluster.counts().inTerm === size.nodes,
  );
  const [back = { seconds: NaN, cpuSeconds: NaN }] = watches
    .map((since) => since())
    .sort((a, b) => b.cpuSeconds - a.cpuSeconds);
  const sentMb = (cluster.counts().receivedBytes - receivedBytes) / 1e6;
  const peak = Math.max(...others.map((one) => peakMb(one.pid)));
  await sleep(10_000);
  // A node that was down for a moment has another version.
  const down = (await second.client.call(listNodes, {})).filter(
    (one) => one.role === 'worker' && (one.status !== 'ready' || one.version !== versions.get(one.id)),
  );
  const moved = before.symmetricDifference(await placements(second, size)).size + cluster.counts().ended;
  note(`the agents at the end: ${JSON.stringify(cluster.counts())}`);
  return [
    ...timeLines(`${name}-agents-back`, back, limits.back),
    line({ name: `${name}-sent`, unit: 'MB', ours: sentMb }),
    line({ name: `${name}-memory`, unit: 'MB', ours: peak, ...limits.memory }),
    line({ name: `${name}-nodes-down`, unit: 'nodes', ours: down.length, bar: '<= 0' }),
    line({ name: `${name}-tasks-moved`, unit: 'tasks', ours: moved, bar: '<= 0' }),
  ];
}

const largeCluster: Bench = {
  name: 'scale/large',
  needsRoot: true,
  run: async (context) => {
    const cluster = await openLargeCluster(large, 3);
    try {
      const [manager] = cluster.managers;
      const marks = await fill(cluster, large);
      context.note(`${JSON.stringify(marks)}, ${peakMb(manager.pid).toFixed(0)} MB`);
      const limits = { back: {}, memory: { bar: '<= 1100' } };
      const rate = tasksOf(large) / marks.placed.seconds;
      return [
        line({ name: 'scale/placements', unit: '/s', ours: rate, bar: '>= 220' }),
        ...Object.entries(marks).flatMap(([name, mark]) => timeLines(`scale/${name}`, mark)),
        line({ name: 'scale/sent', unit: 'MB', ours: cluster.counts().receivedBytes / 1e6 }),
        await idleLine(manager),
        ...(await commandLines(manager)),
        line({
          name: 'scale/memory',
          unit: 'MB',
          ours: peakMb(manager.pid),
          bar: '<= 1100',
        }),
        ...(await leaderLines(cluster, { name: 'scale/leader', size: large, limits }, context)),
      ];
    } finally {
      await cluster.close();
    }
  },
};

/** From the first request until all tasks are running. `mb`: what nodes and tasks add to the manager's peak. */
type Cost = Mark & { readonly joinSeconds: number; readonly mb: number };

async function costOf(size: Size): Promise<Cost> {
  const cluster = await openLargeCluster(size, 1);
  try {
    const [manager] = cluster.managers;
    const emptyMb = peakMb(manager.pid);
    const { joined, running } = await fill(cluster, size);
    return { ...running, joinSeconds: joined.seconds, mb: peakMb(manager.pid) - emptyMb };
  } finally {
    await cluster.close();
  }
}

let costOfTenth: Promise<Cost> | null = null;

function tenTimes(axis: string, size: Size): Bench {
  const name = `scale/ten-times-${axis}`;
  return {
    name,
    needsRoot: true,
    run: async () => {
      const small = await (costOfTenth ??= costOf(tenth));
      const cost = await costOf(size);
      const compared = (
        what: string,
        unit: string,
        key: keyof Cost,
        limits: Limits = { bar: '<= 12' },
      ): BenchLine =>
        line({
          name: `${name}-${what}`,
          unit,
          ours: cost[key],
          peer: small[key],
          peerName: 'a tenth',
          ...limits,
        });
      const joins =
        size.nodes === tenth.nodes ? [] : [compared('join', 's', 'joinSeconds', { bar: '<= 15' })];
      return [
        ...joins,
        compared('time', 's', 'seconds'),
        compared('cpu', 's', 'cpuSeconds'),
        compared('memory', 'MB', 'mb'),
      ];
    },
  };
}

/** Ten times the cluster that Flotilla is made for. */
const threeHundred: Bench = {
  name: 'scale/300-nodes',
  needsRoot: true,
  run: async (context) => {
    const { name } = threeHundred;
    const small = await costOf({ nodes: 30, applications: 15, replicas: 20 });
    const size: Size = { nodes: 300, applications: 150, replicas: 20 };
    const cluster = await openLargeCluster(size, 3);
    try {
      const marks = await fill(cluster, size);
      context.note(JSON.stringify(marks));
      const compared = (what: string, key: keyof Mark, limits: Limits = {}): BenchLine =>
        line({
          name: `${name}-${what}`,
          unit: 's',
          ours: marks.running[key],
          peer: small[key],
          peerName: 'a tenth',
          ...limits,
        });
      const limits = { back: { bar: '<= 12' } };
      return [
        compared('deploy', 'seconds', { bar: '<= 15' }),
        compared('deploy-cpu', 'cpuSeconds'),
        line({ name: `${name}-sent`, unit: 'MB', ours: cluster.counts().receivedBytes / 1e6 }),
        ...(await leaderLines(cluster, { name: `${name}-leader`, size, limits }, context)),
      ];
    } finally {
      await cluster.close();
    }
  },
};

/** Of a rolling update of one service, on simulated nodes. */
async function updateCost(rolling: Rolling, nodes: number = tenth.nodes): Promise<Mark> {
  const { replicas } = rolling;
  const cluster = await openLargeCluster({ nodes, applications: 1, replicas }, 1);
  try {
    const [manager] = cluster.managers;
    await cluster.joinAgents();
    await rollOut(manager, rolling, 1);
    const since = stopwatch(manager);
    await rollOut(manager, rolling, 2);
    const cost = since();
    await cluster.until('all containers were replaced', () => cluster.counts().running === 2 * replicas);
    return cost;
  } finally {
    await cluster.close();
  }
}

const rollingUpdate: Bench = {
  name: 'scale/ten-times-update',
  needsRoot: true,
  run: async () => {
    const [small, cost] = [
      await updateCost({ replicas: 500 * factor }),
      await updateCost({ replicas: 5_000 * factor }),
    ];
    const compared = (what: string, key: keyof Mark): BenchLine =>
      line({
        name: `${rollingUpdate.name}-${what}`,
        unit: 's',
        ours: cost[key],
        peer: small[key],
        peerName: 'a tenth',
        bar: '<= 13',
      });
    return [compared('time', 'seconds'), compared('cpu', 'cpuSeconds')];
  },
};

/** On the largest cluster that Flotilla is made for. */
const routedUpdate: Bench = {
  name: 'scale/routed-update',
  needsRoot: true,
  run: async () => {
    // The small update takes less than two seconds, which vary by a third.
    const small: Mark[] = [];
    while (small.length < 3) small.push(await updateCost({ replicas: 100, hasRoute: true }, 30));
    const cost = await updateCost({ replicas: 1_000, hasRoute: true }, 30);
    return (['seconds', 'cpuSeconds'] as const).map((key) =>
      line({
        name: `${routedUpdate.name}: 1,000 replicas, ${key === 'seconds' ? 'time' : "the leader's CPU"}`,
        unit: 's',
        ours: cost[key],
        peer: median(small.map((one) => one[key])),
        peerName: '100 replicas',
        bar: '<= 12',
      }),
    );
  },
};

export const benches: readonly Bench[] = [
  largeCluster,
  threeHundred,
  tenTimes('nodes', { ...tenth, nodes: 10 * tenth.nodes }),
  tenTimes('services', { ...tenth, applications: 10 * tenth.applications }),
  tenTimes('tasks', { ...tenth, replicas: 10 * tenth.replicas }),
  rollingUpdate,
  routedUpdate,
];
