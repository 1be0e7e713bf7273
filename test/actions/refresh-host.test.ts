import { describe, expect, test } from 'vitest';
import type { Clock } from '../../src/base/clock.ts';
import type { StoreEvent } from '../../src/model/transaction.ts';
import { hostRefresher } from '../../src/actions/projects/refresh-host.ts';

function setup(
  known: readonly string[],
  now: readonly string[],
): {
  readonly refresh: () => Promise<void>;
  readonly reads: () => number;
  readonly ended: () => boolean;
  readonly commit: (subnets: readonly string[]) => Promise<void>;
  readonly late: () => Promise<void>;
  readonly listeners: () => number;
} {
  const listeners = new Set<(changes: readonly StoreEvent[]) => void>();
  const timers: (() => void)[] = [];
  let [subnets, isEnded] = [known, false];
  const clock: Clock = {
    nowMs: () => 0,
    monotonicMs: () => 0,
    sleep: async () => undefined,
    after: (_ms, fn) => (timers.push(fn), () => undefined),
  };
  const queries = {
    // NOTE: only these fields of a node are used.
    get: () => ({ hostSubnets: subnets }) as never,
    onCommit: (listener: (changes: readonly StoreEvent[]) => void) => (
      listeners.add(listener),
      () => void listeners.delete(listener)
    ),
  };
  const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  let reads = 0;
  const agent = Promise.resolve({ refreshHost: async () => ((reads += 1), now) });
  const refresh = hostRefresher({ agent, queries, clock, nodeId: 'n' });
  void refresh().then(() => (isEnded = true));
  return {
    refresh,
    reads: () => reads,
    ended: () => isEnded,
    listeners: () => listeners.size,
    commit: async (next) => {
      await turn();
      subnets = next;
      for (const listener of [...listeners]) listener([]);
      await turn();
    },
    late: async () => {
      await turn();
      for (const timer of timers) timer();
      await turn();
    },
  };
}

describe('before a deployment', () => {
  test('does not wait if nothing has changed', async () => {
    const one = setup(['10.0.0.0/8'], ['10.0.0.0/8']);
    await new Promise((resolve) => setImmediate(resolve));
    expect([one.ended(), one.listeners()]).toEqual([true, 0]);
  });

  test('each deployment asks the agent again', async () => {
    const one = setup([], []);
    await one.refresh();
    expect(one.reads()).toBe(2);
  });

  test('waits until the new subnets are committed, and ignores other commits', async () => {
    const one = setup([], ['10.8.0.0/24']);
    await one.commit([]);
    expect(one.ended()).toBe(false);
    await one.commit(['10.8.0.0/24']);
    expect([one.ended(), one.listeners()]).toEqual([true, 0]);
  });

  test("stops waiting after a timeout if the manager can't write", async () => {
    const one = setup([], ['10.8.0.0/24']);
    await one.late();
    expect([one.ended(), one.listeners()]).toEqual([true, 0]);
  });
});
