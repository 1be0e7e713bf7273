import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { AppError } from '../../src/base/app-error.ts';
import { silentLog } from '../../src/base/log.ts';
import { HealthWatch } from '../../src/ingress/health-watch.ts';
import { routed, server } from './routed.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function started() {
  const world = { isSilent: false, isReachable: true, replaced: 0, told: '' };
  const after = (ms: number, run: () => void) => {
    const timer = setTimeout(run, ms);
    return () => clearTimeout(timer);
  };
  const watch = new HealthWatch({
    clock: { nowMs: Date.now, monotonicMs: Date.now, after } as never,
    log: silentLog,
    services: () => [routed('web', [{ host: 'shop.test' }], [server('a', 80)])],
    cluster: {
      otherManagers: () => [],
      surroundings: () => ({
        nodeId: 'n3',
        objects: { nodes: [1, 2, 3], tasks: [] } as never,
        hasLeader: true,
        reachedCount: 1,
        isReachable: () => world.isReachable,
      }),
    },
    tell: async (commands) => {
      if (world.isSilent) throw new AppError({ code: 'INGRESS_PROXY_FAILED', message: 'silent' });
      return (world.told = commands.join());
    },
    onSilent: () => void (world.replaced += 1),
  });
  watch.start();
  return { watch, world };
}

test('a planned stop of the daemon leaves a longer lease', async () => {
  const { watch, world } = started();
  await vi.advanceTimersByTimeAsync(3_000);
  expect(world.told).toMatch(/lease \d+:10,/);
  await watch.close();
  await vi.advanceTimersByTimeAsync(3_000);
  expect(world.told).toMatch(/lease \d+:30,/);
});

test('a node stays while the leader may be about to notice that another one has died', async () => {
  const { world } = started();
  world.isReachable = false;
  await vi.advanceTimersByTimeAsync(6_000);
  expect(world.told).toContain('cut-off 0');
  await vi.advanceTimersByTimeAsync(2_000);
  expect(world.told).toContain('cut-off 1');
  world.isReachable = true;
  await vi.advanceTimersByTimeAsync(1_000);
  expect(world.told).toContain('cut-off 0');
});

test('a silent proxy is replaced, but not while it loads its files', async () => {
  const { watch, world } = started();
  await watch.around(async () => {
    world.isSilent = true;
    await vi.advanceTimersByTimeAsync(25_000);
  });
  await vi.advanceTimersByTimeAsync(10_000);
  expect(world.replaced).toBe(0);
  await vi.advanceTimersByTimeAsync(5_000);
  expect(world.replaced).toBe(1);
});
