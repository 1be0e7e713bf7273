import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { rawClient } from '../../raw-client.ts';
import { type Bench, line, median } from '../harness.ts';
import { startOurs } from '../ours.ts';
import { etcd, folder, noPeer, script, startTasks } from './bench-folder.ts';
import { startEtcd } from './etcd-side.ts';
import { openClient, pause } from './load.ts';
import { type OurMember, type OurSide, startOurStore, statusOf } from './our-side.ts';
import type { StoreSide } from './store-side.ts';

// How long the store has no leader, and what must not cause an election.
const failoverTrials = 20;
const containersMax = 100;

/** The time between kill -9 of the leader and the first write that another member acknowledges. */
async function failoverMs(side: StoreSide): Promise<number> {
  const leader = await side.leader();
  const others = side.members.filter((member) => member !== leader);
  const connections = await Promise.all(others.map((member) => openClient(side.kind, member.target)));
  const began = performance.now();
  const killed = leader.kill();
  let tookMs: number | null = null;
  for (let count = 0; tookMs === null && performance.now() - began < 30_000; count += 1) {
    // NOTE: a write to the killed leader may hang, so new writes are sent continuously, and the first
    // response counts.
    for (const connection of connections) {
      connection.put(`failover-${count}`, 'v'.repeat(256), (error) => {
        if (error === null) tookMs ??= performance.now() - began;
      });
      connection.flush();
    }
    await pause(10);
  }
  await killed;
  for (const connection of connections) connection.close();
  if (tookMs === null) throw new Error(`${side.kind} accepted nothing within 30 s`);
  await leader.restart();
  await side.leader();
  // The restarted member catches up before the next one is killed.
  await pause(1500);
  return tookMs;
}

export const failover: Bench = {
  name: 'store/failover',
  needsRoot: false,
  run: async (context) => {
    if (etcd === null) context.note(noPeer);
    const ours = await startOurStore(folder, 3);
    const peer = etcd === null ? null : await startEtcd(etcd, 3);
    const measured: Record<'ours' | 'etcd', number[]> = { ours: [], etcd: [] };
    try {
      for (let trial = 0; trial < failoverTrials; trial += 1) {
        measured.ours.push(await failoverMs(ours));
        if (peer !== null && trial < 5) measured.etcd.push(await failoverMs(peer));
      }
    } finally {
      await Promise.all([ours.close(), peer?.close()]);
    }
    const rounded = (times: readonly number[]): string => times.map((ms) => ms.toFixed(0)).join(' ');
    context.note(`ours ${rounded(measured.ours)}; etcd ${rounded(measured.etcd)}`);
    const beside = (pick: (values: readonly number[]) => number): object =>
      peer === null
        ? {}
        : { peer: pick(measured.etcd), peerName: `etcd ${etcd?.version ?? ''}, 5 trials` };
    return [
      line({
        name: 'store/failover-median',
        unit: 'ms',
        ours: median(measured.ours),
        ...beside(median),
        bar: '<= 1500',
        barOf: 'ours',
      }),
      line({
        name: 'store/failover-worst',
        unit: 'ms',
        ours: Math.max(...measured.ours),
        ...beside((values) => Math.max(...values)),
        bar: '<= 3000',
        barOf: 'ours',
      }),
    ];
  },
};

/** The number of elections among three members during `work`, by the number of terms. */
async function elections(ours: OurSide, work: (leader: OurMember) => Promise<void>): Promise<number> {
  const leader = await ours.leader();
  const termOf = async (member: OurMember): Promise<number> =>
    Number(Reflect.get(Object((await statusOf(member)).leadership), 'term'));
  const before = await termOf(leader);
  await work(leader);
  await pause(3000);
  return (await termOf(await ours.leader())) - before;
}

export const stall: Bench = {
  name: 'store/stall',
  needsRoot: false,
  run: async (context) => {
    const ours = await startOurStore(folder, 3);
    try {
      const trials = Math.max(1, context.runs);
      let onLeader = 0;
      let onFollower = 0;
      for (let trial = 0; trial < trials; trial += 1) {
        onLeader += await elections(
          ours,
          async (leader) => void (await leader.api('POST', '/v1/stall/1500')),
        );
        onFollower += await elections(
          ours,
          async (leader) =>
            void (await ours.members.find((one) => one !== leader)?.api('POST', '/v1/stall/1500')),
        );
      }
      context.note(`${trials} stalls of 1.5 s each`);
      return [
        line({
          name: 'store/elections-follower-stalls',
          unit: '',
          ours: onFollower,
          bar: '<= 0',
          barOf: 'ours',
        }),
        line({
          name: 'store/elections-leader-stalls',
          unit: '',
          ours: onLeader,
          bar: '<= 0',
          barOf: 'ours',
        }),
      ];
    } finally {
      await ours.close();
    }
  },
};

/**
 * A third member joins two with a state of 100 MB, while a client writes: the snapshot must not cause an
 * election.
 */
export const snapshot: Bench = {
  name: 'store/snapshot',
  needsRoot: false,
  run: async (context) => {
    const ours = await startOurStore(folder, 2, async (dir) => {
      const { snapshotBytes = 0 } = await script('state-size.ts', [
        'prepare',
        dir,
        String(startTasks),
        '100',
      ]);
      context.note(`a snapshot of ${(snapshotBytes / 1e6).toFixed(1)} MB`);
      if (snapshotBytes < 100e6) throw new Error('the snapshot is smaller than 100 MB');
    });
    try {
      let tookMs = 0;
      let slowestMs = 0;
      const held = await elections(ours, async (leader) => {
        const writing = writeUntil(leader);
        const began = performance.now();
        await ours.join();
        tookMs = performance.now() - began;
        const done = await writing.end();
        slowestMs = done.slowestMs;
        context.note(`${done.count} writes meanwhile, the slowest ${slowestMs.toFixed(0)} ms`);
      });
      return [
        line({
          name: 'store/elections-100MB-snapshot-sent',
          unit: '',
          ours: held,
          bar: '<= 0',
          barOf: 'ours',
        }),
        line({ name: 'store/join-100MB-until-it-votes', unit: 'ms', ours: tookMs }),
        line({ name: 'store/slowest-write-while-100MB-are-sent', unit: 'ms', ours: slowestMs }),
      ];
    } finally {
      await ours.close();
    }
  },
};

/**
 * Many containers start on the machine of three managers, and of a daemon with a single voter: there must not
 * be an election.
 */
export const containers: Bench = {
  name: 'store/containers',
  needsRoot: true,
  run: async (context) => {
    const daemon = await startOurs({ image: 'busybox' });
    const managers = await startOurStore(folder, 3).catch(async (error: unknown) => {
      await daemon.close();
      throw error;
    });
    try {
      mkdirSync(daemon.folder('hundred'), { recursive: true });
      writeFileSync(
        join(daemon.folder('hundred'), 'compose.yaml'),
        'services: {s: {image: busybox, command: [sleep, "100000"], stop_signal: KILL}}\n',
      );
      const daemonTerm = async (): Promise<number> =>
        Number(
          Reflect.get(
            Object(
              Reflect.get(
                Object(
                  await rawClient(daemon.folder('run/flotilla.sock')).call('GET', '/v1/store/status'),
                ),
                'leadership',
              ),
            ),
            'term',
          ),
        );
      const before = await daemonTerm();
      let [held, started] = [0, 0];
      for (let round = 0; round < Math.max(1, Math.min(3, context.runs)); round += 1) {
        held += await elections(managers, async (leader) => {
          const writing = writeUntil(leader);
          const up = await daemon.compose('hundred', ['up', '-d', '--scale', `s=${containersMax}`]);
          const { count } = await writing.end();
          context.note(
            `${containersMax} containers in ${(up.wallMs / 1000).toFixed(1)} s, ` +
              `${count} writes of the managers meanwhile`,
          );
          started += containersMax;
        });
        await daemon.compose('hundred', ['down', '-t', '0']);
      }
      return [
        line({
          name: 'store/elections-100-containers',
          unit: '',
          ours: held,
          bar: '<= 0',
          barOf: 'ours',
        }),
        line({
          name: 'store/elections-100-containers-daemon',
          unit: '',
          ours: (await daemonTerm()) - before,
          bar: '<= 0',
          barOf: 'ours',
        }),
        line({ name: 'store/containers-started', unit: '', ours: started }),
      ];
    } finally {
      await Promise.all([daemon.close(), managers.close()]);
    }
  },
};
/** One write after the other, after a warm-up. */
function writeUntil(leader: OurMember): {
  readonly end: () => Promise<{ readonly count: number; readonly slowestMs: number }>;
} {
  let [isOver, count, slowestMs] = [false, 0, 0];
  const work = (async () => {
    const connection = await openClient('ours', leader.target);
    while (!isOver) {
      const began = performance.now();
      await new Promise<void>((resolve, reject) => {
        connection.put('during', 'v'.repeat(256), (error) =>
          error === null ? resolve() : reject(new Error(`a write meanwhile failed: ${error}`)),
        );
        connection.flush();
      });
      slowestMs = Math.max(slowestMs, performance.now() - began);
      count += 1;
      await pause(10);
    }
    connection.close();
  })();
  // NOTE: `end` reports a failed write.
  work.catch(() => undefined);
  return {
    end: async () => {
      isOver = true;
      await work;
      return { count, slowestMs };
    },
  };
}
