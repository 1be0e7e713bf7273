import { eventually } from '../e2e/product/world.ts';
import { type Lab, openLab } from '../lab/lab.ts';
import { healthcheck, startPosts, statusOn, writeSite } from '../lab/ordinary-site.ts';
import { loadText } from '../lab/start-load.ts';
import { startSwarm } from '../lab/start-swarm.ts';
import { type Bench, line, mirror } from './harness.ts';

let opened: Promise<Lab> | null = null;

async function openCluster(): Promise<Lab> {
  const lab = await openLab({ nodes: 3, mirror });
  opened = Promise.resolve(lab);
  await startSwarm(lab.machines);
  return lab;
}

/** With the usual number of runs: 50 updates, 10 rollbacks and 200,000 requests. */
function lossless(name: string, more: Record<string, unknown>): Bench {
  return {
    name,
    needsRoot: true,
    run: async ({ runs, note }) => {
      const { machines } = await (opened ?? openCluster());
      const manager = machines[0]!;
      const patient = { timeoutMs: 300_000 };
      const compose = writeSite(manager, 0, more);
      await manager.ok([...compose, 'up', '-d', '--wait'], patient);
      await eventually(
        async () => machines.map((one) => statusOn(one)),
        (all) => all.every((status) => status === '200'),
      );
      const [updates, least] = [10 * runs, 40_000 * runs];
      const load = startPosts(machines, { clients: 18, least });
      const beganMs = performance.now();
      for (let version = 1; version <= updates; version += 1) {
        await manager.ok([...writeSite(manager, version, more), 'up', '-d'], patient);
        if (version % 5 === 0) await manager.ok([...compose, 'rollback'], patient);
      }
      const seconds = Math.round((performance.now() - beganMs) / 1000);
      const results = await load.end();
      await manager.ok([...compose, 'down'], patient);
      const failures = results.flatMap((one) => one.failures).sort();
      const versions = new Set(results.flatMap((one) => one.answers)).size;
      note(`${updates} updates and ${updates / 5} rollbacks in ${seconds} s: ${loadText(results)}`);
      for (const failure of failures.slice(0, 10)) note(`  ${failure}`);
      const requests = results.reduce((sum, one) => sum + one.requests, 0);
      return [
        line({ name, unit: 'requests failed', ours: failures.length, bar: '<= 0' }),
        line({ name: `${name}/requests`, unit: 'requests', ours: requests, bar: `>= ${least}` }),
        line({
          name: `${name}/versions`,
          unit: 'versions that answered',
          ours: versions,
          bar: `>= ${updates}`,
        }),
      ];
    },
  };
}

export const benches: readonly Bench[] = [
  lossless('lossless-unchecked', {}),
  lossless('lossless-checked', { healthcheck }),
];

export async function close(): Promise<void> {
  await (await opened)?.close();
}
