import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Lab, openLab } from '../lab/lab.ts';
import type { Machine } from '../lab/machine.ts';
import { type SmallMachine, startSmallMachine } from '../lab/small-machine.ts';
import { loadText, startLoad } from '../lab/start-load.ts';
import { startSwarm } from '../lab/start-swarm.ts';
import { type Bench, type BenchContext, type BenchLine, line, mirror } from './harness.ts';
import { home } from './ours.ts';

// examples/fullstack on machines with 512 MB and one CPU: from the first pull, through updates under load to the
// second version and back. Daemon, containers and `compose up` share the limits; the client is another machine.
const memoryBytes = 512 * 1024 * 1024;
const fullstack = { cwd: join(home, 'examples', 'fullstack'), timeoutMs: 600_000 };
const versions = [
  { files: ['-f', 'compose.yaml', '-f', 'second.yaml'], isSecond: true },
  { files: [], isSecond: false },
] as const;
const sampleMs = 100;

function smallNodes(name: string, count: number): Bench {
  return {
    name,
    needsRoot: true,
    run: async (context) => {
      const lab = await openLab({ nodes: count + 1, mirror });
      try {
        return await measure(name, lab, context);
      } finally {
        await lab.close();
      }
    },
  };
}

async function measure(
  name: string,
  { machines }: Lab,
  { runs, note }: BenchContext,
): Promise<BenchLine[]> {
  const [nodes, client] = [machines.slice(0, -1), machines.at(-1)];
  const killsBefore = oomKills();
  const small = await Promise.all(nodes.map((one) => startSmallMachine(one, memoryBytes)));
  const [first] = small;
  if (first === undefined || client === undefined) throw new Error('the lab is too small');
  if (nodes.length > 1) await startSwarm(nodes);
  let peaks = small.map(() => 0);
  const sampling = setInterval(() => {
    peaks = small.map((one, index) => Math.max(one.usedBytes(), peaks[index] ?? 0));
  }, sampleMs);
  try {
    await first.ok(['compose', 'up', '-d', '--wait'], fullstack);
    const load = startLoad(
      client,
      nodes.map(({ address }) => `http://${address}:8080/api/notes`),
    );
    try {
      for (let run = 0; run < runs; run += 1)
        await updateTwice(first, { client, address: nodes[0]?.address ?? '' });
    } finally {
      const results = await load.end();
      note([loadText(results), ...results.flatMap((one) => one.failures).slice(0, 3)].join('\n'));
    }
  } finally {
    clearInterval(sampling);
  }
  note(
    `the most memory of each node, without cached files: ${peaks.map((one) => Math.round(one / 1e6)).join(', ')} MB`,
  );
  const downs = small.flatMap((one) => one.daemonLog().match(/"manager\.nodes-down"/g) ?? []).length;
  return [
    line({ name: `${name}/oom`, unit: 'kills', ours: oomKills() - killsBefore, bar: '<= 0' }),
    ...(nodes.length > 1
      ? [line({ name: `${name}/down`, unit: 'times', ours: downs, bar: '<= 0' })]
      : []),
    line({ name: `${name}/peak`, unit: 'MB', ours: Math.max(...peaks) / 1e6 }),
  ];
}

async function updateTwice(
  manager: SmallMachine,
  { client, address }: { readonly client: Machine; readonly address: string },
): Promise<void> {
  for (const { files, isSecond } of versions) {
    await manager.ok(['compose', ...files, 'up', '-d', '--wait'], fullstack);
    const answer = client.shell(`curl -fsS -m 30 http://${address}:8080/api/notes`);
    if (answer.includes('second version') !== isSecond)
      throw new Error(`the wrong version answers: ${answer}`);
  }
}

/** On the whole host, because the counter of a container's group disappears with it. */
function oomKills(): number {
  return Number(/^oom_kill (\d+)$/m.exec(readFileSync('/proc/vmstat', 'utf8'))?.[1]);
}

/** The cluster has a manager and two workers. */
export const benches: readonly Bench[] = [smallNodes('small/single', 1), smallNodes('small/cluster', 3)];
