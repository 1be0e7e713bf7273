import { SimFailure } from '../oracles.ts';
import { SimWorld } from '../world.ts';
import { type Scenario, three, told } from './scenario.ts';

/** An append carries about five of these writes. So the first sizes end the log at each place of three appends. */
const logSizes = [...Array.from({ length: 16 }, (_, at) => at), 40, 95, 105, 300];

function use(world: SimWorld, writes: number): void {
  for (let at = 0; at < writes; at += 1)
    if (world.write(world.leader().id, `k${at % 20}`, 'x'.repeat(600)) === null)
      throw new SimFailure('a write failed');
}

function restartAt(world: SimWorld, id: string, address: string): void {
  world.get(id).crash('for a new address');
  world.get(id).address = address;
  world.start(id);
  world.run(300);
}

function invite(world: SimWorld, id: string): void {
  const { id: leaderId, featureLevel } = world.leader();
  world.call(leaderId, { kind: 'join', memberId: id, address: id, featureLevel });
  world.start(id, featureLevel);
}

/** Whether the member gets a vote, and a write through it succeeds. */
function takesPart(world: SimWorld, id: string): boolean {
  const hasVote = (): boolean => world.get(id).node?.state.conf.voters.includes(id) === true;
  for (let waitedMs = 0; waitedMs < 10_000 && !hasVote(); waitedMs += 100) world.run(100);
  return hasVote() && world.write(id, 'from', id) !== null;
}

/** What a server has done before it is used and grows. Each returns the ID of that server. */
const pasts: Readonly<Record<string, (world: SimWorld) => string>> = {
  'had no address': (world) => {
    world.get('m1').featureLevel = 2;
    restartAt(world, 'm1', '');
    // The first variable or backup raises the level, which records the member with an empty address.
    world.call('m1', { kind: 'update', memberId: 'm1', address: '', featureLevel: 2 });
    return 'm1';
  },
  'had another address': (world) => {
    restartAt(world, 'm1', 'earlier');
    return 'm1';
  },
  'is left of an earlier cluster': (world) => {
    restartAt(world, 'm1', 'today');
    invite(world, 'heir');
    if (!takesPart(world, 'heir')) throw new SimFailure('the earlier cluster did not grow');
    world.call('heir', { kind: 'remove', memberId: 'm1' });
    world.run(1000);
    world.get('m1').leave();
    return 'heir';
  },
};

type Snapshot = 'no snapshot' | 'an old snapshot' | 'a new snapshot';
const snapshots: readonly Snapshot[] = ['no snapshot', 'an old snapshot', 'a new snapshot'];

function grows(
  world: SimWorld,
  id: string,
  { size, snapshot }: { size: number; snapshot: Snapshot },
): boolean {
  const compact = (): void => {
    // The log is kept back to the snapshot before the last one.
    for (let round = 0; round < 2; round += 1) {
      use(world, 1);
      world.get(id).act((node) => node.snapshots.request(() => undefined));
      world.run(500);
    }
  };
  if (snapshot === 'an old snapshot') {
    // After a restart, the log begins with its oldest file, so the first one has to be full.
    use(world, 110);
    compact();
  }
  use(world, size);
  restartAt(world, id, 'today');
  if (snapshot === 'a new snapshot') compact();
  for (const one of ['m2', 'm3']) invite(world, one);
  // One of them restarts with a part of the log.
  world.run(100 + size);
  restartAt(world, 'm3', 'm3');
  if (!takesPart(world, 'm2') || !takesPart(world, 'm3')) return false;
  if (snapshot !== 'no snapshot' && world.get('m2').node?.metrics.snapshotsInstalled === 0)
    throw new SimFailure('the new member has got no snapshot');
  world.get(id).crash('for good');
  return world.write(world.leader().id, 'k', 'without the first') !== null;
}

export const growth: readonly Scenario[] = [
  ...Object.entries(pasts).flatMap(([past, play]) =>
    snapshots.map((snapshot) =>
      told(
        `a server that ${past} grows to three voters from logs of all sizes, with ${snapshot}`,
        (options) => {
          const failed = logSizes.filter((size) => {
            const world = new SimWorld(['m1'], options, { trailingEntries: 0 }, false, size);
            // The invitation has to be enough, because the leader may have an older version.
            world.network.hasOldSenders = true;
            return !grows(world, play(world), { size, snapshot });
          });
          return failed.length === 0 ? null : `not after ${failed.join(', ')} writes`;
        },
      ),
    ),
  ),
  told(
    'a learner that is heard, but has not acknowledged its own admission, gets no vote',
    (options) => {
      for (const acknowledgedMax of [0, 10]) {
        const world = new SimWorld(['m1'], options);
        use(world, 30);
        world.network.isLost = ({ message }) =>
          message.kind === 'raft' &&
          message.message.kind === 'append-response' &&
          !message.message.isReject &&
          message.message.index > acknowledgedMax;
        invite(world, 'm2');
        world.run(5000);
        if (world.call('m1', { kind: 'promote', memberId: 'm2' })?.kind !== 'refused')
          return 'it has a vote';
        use(world, 1);
        world.network.isLost = null;
        if (!takesPart(world, 'm2')) return 'it gets no vote when it has caught up';
      }
      return null;
    },
  ),
  told('a member catches up with a leader that has joined while it was off', (options) => {
    const world = new SimWorld(three, options);
    world.get('m3').crash('for a while');
    invite(world, 'm4');
    if (!takesPart(world, 'm4')) return 'the cluster did not grow';
    world.call('m4', { kind: 'transfer', memberId: 'm4' });
    world.run(1000);
    world.start('m3');
    world.run(1000);
    return takesPart(world, 'm3') ? null : 'it stays behind';
  }),
];
