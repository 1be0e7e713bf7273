import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Random, randomBelow } from '../../src/base/random.ts';
import { makeStoreKey } from '../../src/manager/etcd/records.ts';
import { seededRandom } from '../fakes/seeded-random.ts';
import { type LabEtcd, startEtcd } from '../lab/etcd.ts';
import { Clients, findLeader } from './clients.ts';
import { ChaosCluster, Manager } from './cluster.ts';

/** Those without `member` strike managers. */
export const etcdFaults = [
  'kill',
  'kill-leader',
  'kill-all',
  'stop-leader',
  'cut-leader',
  'one-way',
  'kill-member',
  'kill-all-members',
  'stop-member',
  'cut-member',
  'compact',
] as const;

export type EtcdFault = (typeof etcdFaults)[number];

export type EtcdChaosOptions = {
  /** The history is checked after each round of faults. */
  readonly rounds: readonly (readonly EtcdFault[])[];
  readonly managerCount: number;
  readonly seed: number;
};

export type EtcdChaosReport = {
  readonly acknowledged: number;
  readonly failures: readonly { readonly round: number; readonly verdict: string }[];
};

type Stage = {
  readonly managers: readonly Manager[];
  readonly etcd: LabEtcd;
  /** The network namespaces of etcd's members. */
  readonly hosts: readonly Manager[];
  readonly random: Random;
};

/** Managers and three members of etcd, each in its own network namespace, fail while clients use them. Needs root. */
export async function runEtcdChaos({
  rounds,
  managerCount,
  seed,
}: EtcdChaosOptions): Promise<EtcdChaosReport> {
  const cluster = new ChaosCluster(`/tmp/flotilla-chaos-${process.pid}`, true);
  const hosts: Manager[] = [];
  let etcd: LabEtcd | null = null;
  try {
    for (const number of [101, 102, 103]) hosts.push(new Manager(cluster, number, true));
    etcd = await startEtcd({
      dir: join(cluster.root, 'etcd'),
      members: hosts.map(({ host, netns }) => ({
        host,
        clientPort: 2379,
        peerPort: 2380,
        spawn: (file, args, options) => spawn('ip', ['netns', 'exec', netns, file, ...args], options),
      })),
    });
    cluster.etcd = { endpoints: etcd.access.endpoints, files: etcd.files, key: makeStoreKey().reveal() };
    await cluster.grow(managerCount);
    const stage = { managers: cluster.managers, etcd, hosts, random: seededRandom(seed) };
    const clients = new Clients(cluster.managers, stage.random);
    const failures: { round: number; verdict: string }[] = [];
    for (const [round, faults] of rounds.entries()) {
      const verdict = await clients.runRound(async () => {
        for (const fault of faults) {
          await strike(stage, fault);
          // Otherwise, the next fault would often strike a cluster that does nothing.
          await clients.untilWritten();
        }
      });
      if (verdict !== null) failures.push({ round, verdict });
    }
    return { acknowledged: clients.acknowledged, failures };
  } finally {
    await etcd?.stop();
    for (const host of hosts) host.destroy();
    cluster.destroy();
  }
}

async function strike({ managers, etcd, hosts, random }: Stage, fault: EtcdFault): Promise<void> {
  const at = randomBelow(random, hosts.length);
  const [member, host] = [etcd.members[at], hosts[at]];
  const any = managers[randomBelow(random, managers.length)];
  const manager = fault.endsWith('leader') ? ((await findLeader(managers)) ?? any) : any;
  if (member === undefined || host === undefined || manager === undefined) return;
  // About half of the pauses are longer than a lease.
  const pause = (): Promise<void> => sleep(300 + random.float() * 3500);
  const restart = async (all: readonly Pick<Manager, 'kill' | 'start'>[]): Promise<void> => {
    await Promise.all(all.map((one) => one.kill()));
    if (all.length === 1) await pause();
    await Promise.all(all.map((one) => one.start()));
  };
  const stop = async (one: Pick<Manager, 'signal'>): Promise<void> => {
    one.signal('SIGSTOP');
    await pause();
    one.signal('SIGCONT');
  };
  const cut = async (one: Manager): Promise<void> => {
    one.cutFrom(
      hosts.filter((other) => other !== one),
      fault === 'one-way',
    );
    await pause();
    one.heal();
  };
  const strikes: Readonly<Record<EtcdFault, () => Promise<unknown>>> = {
    kill: () => restart([manager]),
    'kill-leader': () => restart([manager]),
    'kill-all': () => restart(managers),
    'stop-leader': () => stop(manager),
    'cut-leader': () => cut(manager),
    'one-way': () => cut(manager),
    'kill-member': () => restart([member]),
    'kill-all-members': () => restart(etcd.members),
    'stop-member': () => stop(member),
    'cut-member': () => cut(host),
    compact: async () => {
      const { header } = JSON.parse(await etcd.ctl('put', '/other', 'x', '-w', 'json'));
      await etcd.ctl('compact', String(header.revision));
    },
  };
  await strikes[fault]();
  if (fault.includes('member')) await etcd.untilHealthy();
}
