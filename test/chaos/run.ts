import { randomBelow } from '../../src/base/random.ts';
import { seededRandom } from '../fakes/seeded-random.ts';
import { Clients, findLeader } from './clients.ts';
import { ChaosCluster } from './cluster.ts';
import { printTotals } from '../totals.ts';

/**
 * `node test/chaos/run.ts EPISODES [MANAGERS] [SEED]`: real processes with kill -9, SIGSTOP, partitions, full
 * disks and sync errors, while clients read, write and compare-and-set. From time to time, all faults end,
 * every key is read, and the history is checked. Last line: `N passed, N failed` (episodes).
 */
const episodes = Number(process.argv[2] ?? '50');
const count = Number(process.argv[3] ?? '3');
const seed = Number(process.argv[4] ?? '1');
const random = seededRandom(seed);
const episodesPerRound = 25;

const cluster = new ChaosCluster(`/tmp/flotilla-chaos-${process.pid}`, true);
const tally: Record<string, number> = {};
const clients = new Clients(cluster.managers, random);

let failed = 0;
let done = 0;
try {
  await cluster.grow(count);
  console.log(`${count} managers are voters; ${episodes} episodes, SEED=${seed}`);
  while (done < episodes) {
    const size = Math.min(episodesPerRound, episodes - done);
    const verdict = await clients.runRound(async () => {
      for (let episode = 0; episode < size; episode += 1) await strike();
    });
    done += size;
    if (verdict !== null) {
      failed += size;
      console.log(`round ${clients.round}: ${verdict}`);
    }
    if (clients.round % 4 === 0)
      console.log(
        `… ${done} episodes, ${clients.acknowledged} acknowledged writes, ${JSON.stringify(tally)}`,
      );
  }
} catch (error) {
  failed += episodes - done;
  console.log(error instanceof Error ? error.stack : error);
} finally {
  cluster.destroy();
}
console.log(`${JSON.stringify(tally)}, ${clients.acknowledged} acknowledged writes`);
process.exit(printTotals(episodes - failed, failed));

async function strike(): Promise<void> {
  const faults = [
    'kill',
    'kill',
    'kill',
    'kill-leader',
    'kill-leader',
    'kill-all',
    'stop',
    'stop-leader',
    'cut',
    'cut-leader',
    'one-way',
    'full-disk',
    'disk-error',
  ] as const;
  const fault = faults[randomBelow(random, faults.length)] ?? 'kill';
  tally[fault] = (tally[fault] ?? 0) + 1;
  const { managers } = cluster;
  const any = managers[randomBelow(random, managers.length)];
  const leader = await findLeader(managers);
  const target = fault.endsWith('leader') ? (leader ?? any) : any;
  if (target === undefined) return;
  switch (fault) {
    case 'kill':
    case 'kill-leader':
      await target.kill();
      await sleep(random.float() * 500);
      await target.start();
      break;
    case 'kill-all':
      await Promise.all(managers.map((manager) => manager.kill()));
      await Promise.all(managers.map((manager) => manager.start()));
      break;
    case 'stop':
    case 'stop-leader':
      target.signal('SIGSTOP');
      await sleep(100 + random.float() * 2500);
      target.signal('SIGCONT');
      break;
    case 'cut':
    case 'cut-leader':
    case 'one-way': {
      const others = managers.filter(
        (manager) => manager !== target && (fault === 'cut-leader' || random.float() < 0.7),
      );
      target.cutFrom(others, fault === 'one-way');
      await sleep(200 + random.float() * 2000);
      target.heal();
      break;
    }
    case 'full-disk':
      target.fillDisk();
      await sleep(300 + random.float() * 700);
      if (random.float() < 0.3) {
        await target.kill();
        target.freeDisk();
        await target.start();
      }
      target.freeDisk();
      break;
    case 'disk-error':
      target.breakDisk();
      await sleep(200 + random.float() * 500);
      await target.kill();
      target.remount();
      await target.start();
      break;
  }
  await sleep(random.float() * 300);
}

function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
