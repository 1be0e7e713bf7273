import { expect, test } from 'vitest';
import { laptopLimits } from '../../../src/manager/store/store-limits.ts';
import { realClock } from '../../../src/os/real-clock.ts';
import { putConfig } from '../../fakes/config-object.ts';
import { useTestStores } from './test-stores.ts';

const stores = useTestStores();
const tickMs = 5;

async function open() {
  let nowMs = 0;
  const clock = { ...realClock, monotonicMs: () => nowMs };
  const store = await stores.openLeader({ clock, limits: { ...laptopLimits, tickMs } });
  return {
    store,
    /** Writes objects of 100 kB. */
    write: async (count) => {
      for (let index = 0; index < count; index += 1)
        await store.propose([putConfig(`k${index}`, 'x'.repeat(100_000))]);
    },
    /** Returns how many entries a start would replay afterwards. */
    rest: async (ms) => {
      nowMs += ms;
      await realClock.sleep(4 * tickMs);
      return store.metrics().logEntries;
    },
  };
}

test('a long log becomes a snapshot ten seconds after its last entry, and the next start has all objects', async () => {
  const { store, write, rest } = await open();
  await write(12);
  expect(await rest(9_000)).toBeGreaterThan(0);
  await write(1);
  expect(await rest(9_000)).toBeGreaterThan(0);
  expect(await rest(1_000)).toBe(0);
  await expect.poll(() => store.metrics().snapshotsMade, { timeout: 10_000 }).toBe(1);
  await store.close();
  const metrics = (await open()).store.metrics();
  expect(metrics.objects).toBe(12);
  expect(metrics.logBytes).toBeLessThan(1_000);
});

test('an idle store keeps a log that is short, or smaller than its state', async () => {
  const { store, write, rest } = await open();
  await write(5);
  expect(await rest(60_000)).toBeGreaterThan(0);
  await write(20);
  await store.makeSnapshot();
  await write(12);
  expect(await rest(60_000)).toBe(12);
});
