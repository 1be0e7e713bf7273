import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { get } from '../../../src/cluster/state/view.ts';
import type { EtcdAccess } from '../../../src/manager/etcd/access.ts';
import { EtcdConnection } from '../../../src/manager/etcd/connection.ts';
import { clusterLimits } from '../../../src/manager/store/store-limits.ts';
import type { Commit, Leadership } from '../../../src/manager/store/store.ts';
import { realClock } from '../../../src/os/real-clock.ts';
import { putConfig } from '../../fakes/config-object.ts';
import { type Relay, startRelay } from './relay.ts';
import { EtcdStores, eventually, type Opened, valueIn } from './stores.ts';

const stores = new EtcdStores(1);
/** No test may pass because a lease has expired. */
const lasting = { leaseSeconds: 300 };

function idOf({ options }: Opened): string {
  return options.identity.memberId;
}

async function relayed(
  direct: EtcdAccess,
): Promise<{ readonly relay: Relay; readonly access: EtcdAccess }> {
  const relay = await startRelay(direct.endpoints[0] ?? '');
  return { relay, access: { ...direct, endpoints: [relay.endpoint] } };
}

describe('several managers', () => {
  test('write and read through any of them; only the leader has a fence', async () => {
    const first = await stores.first(lasting);
    const { store } = await stores.join(first);
    const { term } = first.store.leadership();
    expect(store.leadership()).toEqual({ isLeader: false, leaderId: idOf(first), term });
    for (let at = 0; at < 10; at += 1) {
      const [writer, reader] = at % 2 === 0 ? [store, first.store] : [first.store, store];
      const { revision } = await writer.propose([putConfig('a', `${at}`)], { requestId: `r${at}` });
      expect(get(await reader.read(), 'config', 'a')?.version).toBe(revision);
      expect(await reader.propose([putConfig('a', 'again')], { requestId: `r${at}` })).toEqual({
        kind: 'applied',
        revision,
      });
    }
    await expect(store.propose([putConfig('a', 'x')], { fence: term })).rejects.toMatchObject({
      code: 'MANAGER_NOT_LEADER',
    });
  });

  test('hand over at a transfer and at a close, with a higher term and never two leaders', async () => {
    const first = await stores.first(lasting);
    const all = [first, await stores.join(first), await stores.join(first)] as const;
    const [, second, third] = all;
    const terms = [first.store.leadership().term];
    const leaderCounts = new Set<number>();
    for (const { store } of all)
      store.onLeadership(({ isLeader, term }) => {
        if (isLeader) terms.push(term);
        leaderCounts.add(all.filter((one) => one.store.leadership().isLeader).length);
      });
    await second.store.changeMembers({ kind: 'transfer', memberId: idOf(third) });
    await eventually(() => third.store.leadership().isLeader);
    await Promise.all([third.store.close(), first.store.close()]);
    await eventually(() => second.store.status().members.filter((one) => one.isReachable).length === 1);
    await eventually(() => second.store.leadership().isLeader);
    expect(terms).toEqual([1, 2, second.store.leadership().term]);
    expect(terms[2]).toBeGreaterThan(2);
    expect(Math.max(...leaderCounts)).toBe(1);
    await expect(
      second.store.changeMembers({ kind: 'transfer', memberId: idOf(third) }),
    ).rejects.toThrow('is not running');
  });

  test('a leader can remove itself, and can never come back; the last one stays', async () => {
    const first = await stores.first(lasting);
    const second = await stores.join(first);
    expect(await first.store.changeMembers({ kind: 'remove', memberId: idOf(first) })).toEqual([
      { id: idOf(second), address: second.options.address },
    ]);
    await eventually(() => first.fatal.length > 0 && second.store.leadership().isLeader);
    expect(first.fatal).toMatchObject([{ code: 'MANAGER_REMOVED' }]);
    expect(second.store.wasRemoved(idOf(first))).toBe(true);
    await expect(stores.open(first.options)).rejects.toMatchObject({ code: 'MANAGER_REMOVED' });
    await expect(
      second.store.changeMembers({ kind: 'remove', memberId: idOf(second) }),
    ).rejects.toMatchObject({ code: 'MANAGER_QUORUM_AT_RISK' });
  });

  test('a manager that starts again takes over at once, announces its address, and ends a copy of itself', async () => {
    const former = await stores.first(lasting);
    const { store } = await stores.open({ ...former.options, address: 'moved:2377' });
    await eventually(() => store.leadership().isLeader && former.fatal.length > 0);
    expect(former.fatal[0]?.message).toContain('another process');
    expect(store.addresses()).toEqual([{ id: idOf(former), address: 'moved:2377' }]);
  });
});

describe('an interrupted connection', () => {
  test('a watch that stops without an error is replaced', async () => {
    const first = await stores.first(lasting);
    const watch = vi.spyOn(EtcdConnection.prototype, 'watch');
    onTestFinished(() => watch.mockRestore());
    // The next call of the spy is the real one again.
    watch.mockImplementationOnce(function (this: EtcdConnection, range, startRevision) {
      return this.watch(range, startRevision, () => undefined);
    });
    const { store } = await stores.join(first);
    await first.store.propose([putConfig('a', '1')]);
    expect(valueIn(store, 'a')).toBeUndefined();
    expect(get(await store.read(), 'config', 'a')?.dataBase64).toBe('1');
  });

  test('a leader that is cut off steps down before another one leads, and comes back as a follower', async () => {
    const direct = stores.options().access;
    const { relay, access } = await relayed(direct);
    const first = await stores.first({ access, leaseSeconds: 2 });
    const second = await stores.join(first, { access: direct, ...lasting });
    await eventually(() => first.store.leadership().isLeader);
    const seen: [string, Leadership][] = [];
    for (const one of [first, second]) one.store.onLeadership((now) => seen.push([idOf(one), now]));
    relay.hold('requests');
    await eventually(() => second.store.leadership().isLeader);
    expect(seen[0]).toMatchObject([idOf(first), { isLeader: false, leaderId: null }]);
    await expect(first.store.propose([putConfig('a', 'x')])).rejects.toMatchObject({
      code: 'MANAGER_NO_LEADER',
      message: expect.stringContaining('no response'),
    });
    relay.release();
    await eventually(() => first.store.leadership().leaderId === idOf(second));
    expect(valueIn(first.store, 'a')).toBeUndefined();
  });

  test('etcd refuses the fenced write of a leader that has missed the end of its term, but no other', async () => {
    const direct = stores.options().access;
    const { relay, access } = await relayed(direct);
    const first = await stores.first({ access, ...lasting });
    const second = await stores.join(first, { access: direct });
    const { term } = first.store.leadership();
    relay.hold('responses');
    await stores.etcd.ctl('del', `${direct.prefix}/head/leader`);
    await eventually(() => second.store.leadership().isLeader);
    expect(first.store.leadership()).toMatchObject({ isLeader: true, term });
    const fenced = first.store
      .propose([putConfig('fenced', 'x')], { fence: term })
      .catch((error) => error);
    const free = first.store.propose([putConfig('free', 'x')]);
    await eventually(() => first.store.metrics().proposalsQueued === 0);
    relay.release();
    expect(await fenced).toMatchObject({ code: 'MANAGER_NOT_LEADER' });
    expect((await free).kind).toBe('applied');
    expect([...(await second.store.read()).tables.config.keys()]).toEqual(['free']);
  });

  test.for(['requests', 'responses'] as const)(
    'a write whose %s are delayed is sent again, and written once',
    async (direction) => {
      const direct = stores.options().access;
      const { relay, access } = await relayed(direct);
      const { store, options } = await stores.first({
        access: { ...access, endpoints: [relay.endpoint, ...direct.endpoints] },
        ...lasting,
      });
      const before = store.view().revision;
      relay.hold(direction);
      const call = store.propose([putConfig('a', '1', 0)]);
      await eventually(() => store.metrics().proposalsQueued === 0);
      await realClock.sleep(50);
      relay.hangUp();
      expect(await call).toEqual({ kind: 'applied', revision: before + 1 });
      await store.makeSnapshot();
      relay.release();
      expect((await stores.keysOf(options)).filter((key) => key.startsWith('log/'))).toEqual([]);
      expect((await store.read()).revision).toBe(before + 1);
    },
  );

  test('a write is unknown, not refused, if its response never arrives', async () => {
    const direct = stores.options().access;
    const first = await stores.first({ access: direct, ...lasting });
    const { relay, access } = await relayed(direct);
    const { store } = await stores.join(first, {
      access,
      limits: { ...clusterLimits, proposalTimeoutMs: 500 },
    });
    relay.hold('responses');
    await expect(
      store.propose([putConfig('a', '1')], { requestId: 'r', isFirstAsk: true }),
    ).rejects.toMatchObject({ code: 'MANAGER_OUTCOME_UNKNOWN' });
    relay.release();
    await eventually(() => valueIn(store, 'a') === '1');
    expect((await store.propose([putConfig('a', '2')], { requestId: 'r' })).revision).toBe(
      get(store.view(), 'config', 'a')?.version,
    );
  });

  test.for([
    ['from the log, commit by commit', 10_000, 30],
    ['from a snapshot, in one commit', 10, 1],
  ] as const)(
    'a manager whose history was compacted catches up %s',
    async ([, snapshotEntries, commitCount]) => {
      const first = await stores.first({ ...lasting, limits: { ...clusterLimits, snapshotEntries } });
      const { relay, access } = await relayed(first.options.access);
      const { store } = await stores.join(first, { access });
      const commits: Commit[] = [];
      store.onCommit((commit) => commits.push(commit));
      relay.hold('responses');
      for (let at = 0; at < 30; at += 1) await first.store.propose([putConfig(`k${at}`, 'x')]);
      if (commitCount === 1) {
        await eventually(() => first.store.metrics().snapshotsMade > 0);
        await first.store.makeSnapshot();
        const keys = await stores.keysOf(first.options);
        expect(keys.filter((key) => /^(log|state)\//.test(key))).toEqual([
          expect.stringMatching(/\/0$/),
          expect.stringMatching(/\/1$/),
        ]);
      }
      await stores.compact();
      relay.hangUp();
      relay.release();
      expect([...(await store.read()).tables.config]).toEqual([...first.store.view().tables.config]);
      expect(commits).toHaveLength(commitCount);
      expect(commits.flatMap((one) => one.events)).toHaveLength(30);
    },
  );
});
