import { randomBelow } from '../../src/base/random.ts';
import { seededRandom } from '../fakes/seeded-random.ts';
import { type EtcdFault, etcdFaults, runEtcdChaos } from './etcd-chaos.ts';
import { printTotals } from '../totals.ts';

/** `node test/chaos/run-etcd.ts EPISODES [MANAGERS] [SEED]`: like run.ts, with the store in etcd. */
const episodes = Number(process.argv[2] ?? '50');
const managerCount = Number(process.argv[3] ?? '3');
const seed = Number(process.argv[4] ?? '1');
const random = seededRandom(seed);

/** Each round has every fault once. */
const rounds: EtcdFault[][] = [];
for (let left = episodes; left > 0; left -= etcdFaults.length) {
  const faults: EtcdFault[] = [];
  for (const fault of etcdFaults) faults.splice(randomBelow(random, faults.length + 1), 0, fault);
  rounds.push(faults.slice(0, left));
}

console.log(`${managerCount} managers on 3 members of etcd; ${episodes} episodes, SEED=${seed}`);
const { acknowledged, failures } = await runEtcdChaos({ rounds, managerCount, seed });
for (const { round, verdict } of failures) console.log(`round ${round + 1}: ${verdict}`);
const failed = failures.reduce((sum, { round }) => sum + (rounds[round]?.length ?? 0), 0);
console.log(`${acknowledged} acknowledged writes`);
process.exit(printTotals(episodes - failed, failed));
