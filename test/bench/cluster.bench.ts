import { cutPower, type Lab, openLab } from '../lab/lab.ts';
import type { Machine } from '../lab/machine.ts';
import { startLoad } from '../lab/start-load.ts';
import { eventually } from '../e2e/product/world.ts';
import { type Bench, type BenchLine, line, median, mirror, secondsOf } from './harness.ts';

// A cluster of five machines on this one: three managers and two workers; a sixth is a client. Each time includes the
// command, which takes about 0.1 s. swarm.bench.ts has the comparison with Docker Swarm.
let opened: Promise<Lab> | null = null;

async function startCluster(joins: number[]): Promise<Lab> {
  const lab = await openLab({ nodes: 6, mirror });
  const [first, ...others] = lab.machines.slice(0, 5);
  await first?.ok(['swarm', 'init']);
  for (const [index, machine] of others.entries()) {
    const role = index < 2 ? 'manager' : 'worker';
    const token = (await first?.ok(['swarm', 'join-token', '-q', role]))?.trim() ?? '';
    joins.push(
      await secondsOf(async () => {
        await machine.ok(['swarm', 'join', '--token', token, `${first?.address}`]);
        await eventually(
          () => nodesSeenBy(first, '{{.Hostname}} {{.Status}}'),
          (rows) => rows.includes(`${machine.name} Ready`),
        );
      }),
    );
  }
  return lab;
}

const joins: number[] = [];
const cluster = (): Promise<Lab> => (opened ??= startCluster(joins));

export async function close(): Promise<void> {
  await (await opened)?.close();
}

async function nodesSeenBy(machine: Machine | undefined, format: string): Promise<readonly string[]> {
  const ran = await machine?.run(['node', 'ls', '--format', format]);
  return ran?.stdout.trimEnd().split('\n') ?? [];
}

async function scale(machine: Machine | undefined, replicas: number): Promise<void> {
  const one = {
    image: 'busybox',
    network_mode: 'none',
    command: ['sleep', '9999'],
    stop_grace_period: '0s',
    deploy: { replicas },
  };
  await machine?.ok(['compose', '-p', 'bench', '-f', '-', 'up', '-d'], {
    input: JSON.stringify({ services: { one } }),
    timeoutMs: 120_000,
  });
}

/** The leader, and another manager. */
async function leaderOf(lab: Lab): Promise<readonly [leader: Machine, other: Machine]> {
  const rows = await eventually(
    () => nodesSeenBy(lab.machines[0], '{{.Hostname}} {{.ManagerStatus}}'),
    (now) => now.filter((row) => /Leader|Reachable/.test(row)).length === 3,
    30_000,
  );
  const name = rows.find((row) => row.endsWith('Leader'))?.split(' ')[0];
  const [leader] = lab.machines.filter((one) => one.name === name);
  const [other] = lab.machines.slice(0, 3).filter((one) => one.name !== name);
  if (leader === undefined || other === undefined) throw new Error('the cluster has no leader');
  return [leader, other];
}

let writes = 0;
async function write(machine: Machine): Promise<void> {
  writes += 1;
  await machine.ok(['node', 'update', '--label-add', `write=${writes}`, machine.name], {
    timeoutMs: 30_000,
  });
}

/** Until a write is accepted, in seconds. */
async function withoutLeader(
  runs: number,
  fault: (lab: Lab, leader: Machine) => void,
  repair: (lab: Lab, leader: Machine) => Promise<unknown>,
): Promise<readonly number[]> {
  const lab = await cluster();
  const times: number[] = [];
  for (let run = 0; run < runs; run += 1) {
    const [leader, other] = await leaderOf(lab);
    await write(other);
    fault(lab, leader);
    times.push(await secondsOf(() => write(other)));
    await repair(lab, leader);
  }
  return times;
}

function figure(name: string, ours: number, bar: string, goal?: string): BenchLine {
  return line({ name: `cluster/${name}`, unit: 's', ours, bar, goal });
}

const join: Bench = {
  name: 'cluster/join',
  needsRoot: true,
  run: async () => {
    await cluster();
    return [figure('join', Math.max(...joins), '<= 5')];
  },
};

const scaled: Bench = {
  name: 'cluster/scale',
  needsRoot: true,
  run: async ({ runs }) => {
    const [first] = (await cluster()).machines;
    const times: number[] = [];
    for (let run = 0; run < runs; run += 1) {
      await scale(first, 10);
      times.push(await secondsOf(() => scale(first, 50)));
    }
    await scale(first, 10);
    return [figure('scale-10-to-50', median(times), '<= 2.26')];
  },
};

const deploy: Bench = {
  name: 'cluster/deploy',
  needsRoot: true,
  run: async ({ runs }) => {
    const [first] = (await cluster()).machines;
    const one = {
      image: 'busybox',
      network_mode: 'none',
      command: ['sleep', '9999'],
      stop_grace_period: '0s',
      deploy: {
        replicas: 3,
        placement: { constraints: ['node.hostname!=node4', 'node.hostname!=node5'] },
      },
    };
    const services = { a: one, b: one, c: one, d: one };
    const times: number[] = [];
    for (let run = 0; run < runs; run += 1) {
      times.push(
        await secondsOf(async () =>
          first?.ok(['stack', 'deploy', '-d=false', '-c', '-', 'twelve'], {
            input: JSON.stringify({ services }),
          }),
        ),
      );
      await first?.ok(['stack', 'rm', 'twelve']);
    }
    return [figure('deploy-12-on-3-nodes', median(times), '<= 3')];
  },
};

/** Ten updates of ten copies, while a client sends requests through every node. */
const updates: Bench = {
  name: 'cluster/updates',
  needsRoot: true,
  run: async () => {
    const { machines } = await cluster();
    const [nodes, client] = [machines.slice(0, 5), machines[5]];
    if (client === undefined) throw new Error('the lab has no client');
    const update = async (page: number): Promise<void> => {
      const web = {
        image: 'busybox',
        init: true,
        command: ['sh', '-c', `echo ${page} >/tmp/index.html; exec httpd -f -p 80 -h /tmp`],
        healthcheck: { test: ['CMD', 'wget', '-qO-', 'http://127.0.0.1/'], interval: '500ms' },
        ports: ['8080:80'],
        deploy: { replicas: 10, update_config: { parallelism: 5 } },
      };
      const networks = { default: { driver_opts: { encrypted: 'false' } } };
      await nodes[0]?.ok(['compose', '-p', 'pages', '-f', '-', 'up', '-d', '--wait'], {
        input: JSON.stringify({ services: { web }, networks }),
        timeoutMs: 120_000,
      });
    };
    await update(0);
    const began = performance.now();
    const load = startLoad(
      client,
      nodes.map(({ address }) => `http://${address}:8080/`),
    );
    for (let page = 1; page <= 10; page += 1) await update(page);
    const results = await load.end();
    const seconds = (performance.now() - began) / 1000;
    await nodes[0]?.ok(['compose', '-p', 'pages', 'down', '-t', '0']);
    const failed = results.reduce((sum, one) => sum + one.failures.length, 0);
    const perNode = nodes.map(({ address }) =>
      results
        .filter((one) => one.url.includes(`//${address}:`))
        .reduce((sum, one) => sum + one.requests / seconds, 0),
    );
    return [
      line({ name: 'cluster/updates-failed', unit: 'requests', ours: failed, bar: '<= 0' }),
      line({
        name: 'cluster/updates-load',
        unit: '1/s',
        ours: Math.min(...perNode),
        bar: '>= 55',
        goal: '>= 200',
      }),
      line({ name: 'cluster/updates', unit: 's', ours: seconds / 10 }),
    ];
  },
};

const leader: Bench = {
  name: 'cluster/leader',
  needsRoot: true,
  run: async ({ runs }) => {
    const killed = await withoutLeader(
      runs,
      (_, machine) => machine.signalDaemon('SIGKILL'),
      (_, machine) => machine.ok(['info']),
    );
    const cut = await withoutLeader(
      runs,
      (lab, machine) => lab.isolate(machine.name),
      async (lab) => lab.heal(),
    );
    return [
      figure('leader-killed', median(killed), '<= 0.4'),
      figure('leader-killed-worst', Math.max(...killed), '<= 1.6'),
      figure('leader-cut-off', median(cut), '<= 2.5', '<= 2.1'),
      figure('leader-cut-off-worst', Math.max(...cut), '<= 3.1'),
    ];
  },
};

const node: Bench = {
  name: 'cluster/node-lost',
  needsRoot: true,
  run: async ({ runs }) => {
    const running = await cluster();
    const [first, worker] = [running.machines[0], running.machines[4]];
    const runningElsewhere = async (): Promise<number> => {
      const format = '{{.Node}} {{.CurrentState}}';
      const rows = (await first?.ok(['stack', 'ps', 'bench', '--format', format]))?.split('\n') ?? [];
      return rows.filter((row) => row.includes(' Running') && !row.startsWith(`${worker?.name} `))
        .length;
    };
    const times: number[] = [];
    // The last leader may be new: nodes have 6 s to connect to it, in which none counts as down.
    await new Promise((resolve) => setTimeout(resolve, 7_000));
    for (let run = 0; run < runs; run += 1) {
      await scale(first, 10);
      times.push(
        await secondsOf(async () => {
          await cutPower(running, worker);
          await eventually(runningElsewhere, (count) => count === 10, 60_000);
        }),
      );
      running.heal();
      await worker?.powerOn();
      await worker?.ok(['info']);
    }
    return [figure('node-lost', Math.max(...times), '<= 5')];
  },
};

export const benches: readonly Bench[] = [join, scaled, deploy, updates, leader, node];
