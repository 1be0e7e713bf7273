import { expect, onTestFinished, test } from 'vitest';
import { AppError } from '../../src/base/app-error.ts';
import { errorFromEnvelope } from '../../src/base/error-envelope.ts';
import { isFinal, retryAfterMs } from '../../src/base/failure.ts';
import { silentLog } from '../../src/base/log.ts';
import { text } from '../../src/base/shape.ts';
import { recordsOf } from '../../src/cluster/state/records.ts';
import { Planner } from '../../src/manager/planner.ts';
import { createRecords } from '../../src/manager/records.ts';
import { runDuties } from '../../src/manager/runner.ts';
import { collection, hasRecordOf } from '../../src/model/record.ts';
import { ManualClock } from '../fakes/manual-clock.ts';
import { memoryStore } from '../fakes/memory-store.ts';
import { seededRandom } from '../fakes/seeded-random.ts';
import { fc } from '../property.ts';

const chores = collection('chores', text);
const failure = (fields = {}) =>
  new AppError({ code: 'DAEMON_NOTIFY_FAILED', message: 'no', ...fields });
const untilAborted = (_, signal: AbortSignal) =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));

/** A leader whose work is a record for each key, with its basis. `starts` has each key with its second. */
function leader({ run, ...controller }, work = {}) {
  const clock = new ManualClock();
  const store = memoryStore({ nowMs: clock.nowMs });
  const planner = new Planner({ store, clock, random: seededRandom(1), log: silentLog });
  const records = createRecords(store, planner);
  const state = { loads: 0, starts: [] as string[], signals: [] as AbortSignal[] };
  const startMs = clock.nowMs();
  const full = {
    name: 'chores',
    concerns: () => true,
    due: (view) => recordsOf(view, chores).map(({ key, value }) => ({ key, basis: value, ...work })),
    run: (one, signal) => {
      state.starts.push(`${one.key} ${(clock.nowMs() - startMs) / 1000}`);
      state.signals.push(signal);
      return run(one, signal);
    },
    ...controller,
  };
  const load = async () => ((state.loads += 1), [full]);
  onTestFinished(
    runDuties({ store, clock, log: silentLog }, [{ isNeeded: (all) => hasRecordOf(all, chores), load }]),
  );
  const pass = async (seconds: number) => {
    await clock.advance(0);
    for (let left = seconds; left > 0; left -= 1) await clock.advance(1000);
  };
  const put = async (key: string, basis: string | null = '') => {
    await records.edit((table) =>
      basis === null ? table.remove(chores, key) : table.put(chores, key, basis),
    );
    await pass(0);
  };
  return { state, store, pass, put };
}

test('a duty is loaded by its first work, and once in each term, whose end aborts the work', async () => {
  const { state, store, pass, put } = leader({ run: untilAborted });
  await pass(5);
  expect(state.loads).toBe(0);
  await put('a');
  await put('b');
  store.setLeader(false);
  await pass(5);
  expect([state.loads, state.signals.map((one) => one.aborted)]).toEqual([1, [true, true]]);
  store.setLeader(true);
  await pass(1);
  expect([state.loads, state.starts]).toEqual([2, ['a 5', 'b 5', 'a 10', 'b 10']]);
});

test('work begins at its time, and again after the pause that it returns', async () => {
  const { state, pass, put } = leader({ run: async () => 20_000 }, { atMs: 1_040_000 });
  await put('a');
  await pass(85);
  expect(state.starts).toEqual(['a 40', 'a 60', 'a 80']);
});

test('a delay only comes before the first run', async () => {
  const { state, pass, put } = leader({ run: async () => 2_000 }, { delayMs: 5_000 });
  await put('a');
  await pass(8);
  expect(state.starts).toEqual(['a 5', 'a 7']);
});

test('pauses grow up to their limit, and begin again with a new basis', async () => {
  const pauses = { firstMs: 1_000, longestMs: 4_000 };
  const { state, pass, put } = leader({ run: () => Promise.reject(new Error('no')) }, { pauses });
  await put('a');
  await pass(12);
  await put('a', 'changed');
  await pass(1);
  expect(state.starts).toEqual(['a 0', 'a 1', 'a 3', 'a 7', 'a 11', 'a 12', 'a 13']);
});

test('a pause lasts as long as a server has asked for', async () => {
  const { state, pass, put } = leader({ run: () => Promise.reject(failure({ retryAfterMs: 120_000 })) });
  await put('a');
  await pass(130);
  expect(state.starts).toEqual(['a 0', 'a 120']);
});

test('a controller learns which failures are final, and a missed deadline makes room for other work', async () => {
  const noted: string[] = [];
  const { pass, put } = leader({
    deadlineMs: 10_000,
    hasRoom: (_, running) => running.length === 0,
    run: (one, signal) => (one.key === 'slow' ? untilAborted(one, signal) : Promise.reject(failure())),
    noteFailure: ({ key }, one) => void noted.push(`${key} ${one.isFinal} ${one.error.message}`),
  });
  await put('slow');
  await put('wrong');
  await pass(9);
  expect(noted).toEqual([]);
  await pass(1);
  expect(noted).toEqual(['slow false it took more than 10 seconds', 'wrong true no']);
});

test.for([true, false])(
  'work that is no longer due is aborted if it is cancellable: %s',
  async (isCancellable) => {
    const { state, put } = leader(
      { run: untilAborted, noteFailure: expect.unreachable },
      { isCancellable },
    );
    await put('a');
    await put('a', null);
    expect(state.signals.map((one) => one.aborted)).toEqual([isCancellable]);
  },
);

test('a failure stays temporary on its way to another node', () => {
  const errors = [failure(), failure({ isTemporary: true }), failure({ code: 'CLUSTER_DATA_BUSY' })];
  const received = errors.map((error) => errorFromEnvelope(JSON.parse(JSON.stringify({ error }))));
  expect(received.map(isFinal)).toEqual([true, false, false]);
});

test('Retry-After has seconds or a date, and no text makes the pause negative or endless', async () => {
  const headers = ['120', 'Thu, 01 Jan 1970 00:01:00 GMT', 'soon', '-1', null];
  expect(headers.map((one) => retryAfterMs(one, 0))).toEqual([120_000, 60_000, 0, 0, 0]);
  await fc.assert(
    fc.property(fc.string(), (one) => retryAfterMs(one, 0) >= 0 && retryAfterMs(one, 0) < Infinity),
  );
});
