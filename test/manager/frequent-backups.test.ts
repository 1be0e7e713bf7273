import { expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../src/base/log.ts';
import { failingBackups } from '../../src/cluster/problems/runs.ts';
import { frequencyOf, isMigrationRunning } from '../../src/cluster/schedules/frequent-runs.ts';
import { Planner } from '../../src/manager/planner.ts';
import { createRecords } from '../../src/manager/records.ts';
import { runDuties } from '../../src/manager/runner.ts';
import { createBackups } from '../../src/manager/schedules/backups.ts';
import { nextTime } from '../../src/manager/schedules/next-time.ts';
import { frequencyMistake, frequencyText } from '../../src/model/schedules/frequency.ts';
import { deployment, service, World } from '../cluster/world.ts';
import { ManualClock } from '../fakes/manual-clock.ts';
import { memoryStore } from '../fakes/memory-store.ts';
import { seededRandom } from '../fakes/seeded-random.ts';

const source = { kind: 'application', name: 'shop', repository: {} };
const plan = { cron: '0 0 29 2 *', keep: 7, everyMs: 300_000, source };

/** The application `shop`, whose service `first` runs, and is awaited with this condition. */
function worldWithFirstService(condition) {
  const world = new World();
  world.up(
    deployment({
      first: service(),
      web: service({ depends_on: { first: { condition, required: true } } }),
    }),
  );
  world.settle();
  return world;
}

/** A leader with the schedule `shop`. `minutes`: when its frequent runs have begun. */
async function lead(work, world = new World()) {
  const clock = new ManualClock();
  const store = memoryStore({ nowMs: clock.nowMs, view: world.view });
  const planner = new Planner({ store, clock, random: seededRandom(1), log: silentLog });
  const parts = { store, clock, log: silentLog, records: createRecords(store, planner) };
  const backups = createBackups(parts);
  const [beganMs, minutes] = [clock.nowMs(), []];
  const controllers = backups.controllers(async ({ name, trigger, onSaved }) => {
    if (trigger === 'interval') minutes.push(Math.floor((clock.nowMs() - beganMs) / 60_000));
    const startedMs = clock.nowMs();
    await work({ name, trigger, clock, count: minutes.length });
    onSaved?.(clock.nowMs() - startedMs);
    return 'saved';
  });
  onTestFinished(runDuties(parts, [{ isNeeded: () => true, load: async () => controllers }]));
  onTestFinished(() => planner.close());
  await backups.put('shop', plan);
  return {
    backups,
    minutes,
    pass: async (count: number) => {
      for (let step = 0; step < count * 12; step += 1) await clock.advance(5_000);
    },
    frequency: () => frequencyText(frequencyOf(store.view(), 'shop')),
    problems: () =>
      [...failingBackups({ view: store.view(), nowMs: clock.nowMs(), nextTime })].map((one) => one.kind),
  };
}

test('frequent runs wait neither for another schedule nor for their own rehearsal, and end with --reset every', async () => {
  const { backups, minutes, pass } = await lead(
    ({ trigger, clock }) => trigger === 'manual' && clock.sleep(1e8),
  );
  const { everyMs: _, ...nightly } = plan;
  await backups.put('other', nightly);
  for (const name of ['other', 'shop']) await backups.run(name);
  await pass(17);
  await backups.put('shop', nightly);
  await pass(10);
  expect(minutes).toEqual([0, 5, 10, 15]);
});

test('the history outlasts --reset every, without the run that this cancels', async () => {
  const { backups, pass } = await lead(({ clock, count }) => count === 3 && clock.sleep(1e8));
  await pass(11);
  const { everyMs: _, ...nightly } = plan;
  await backups.put('shop', nightly);
  await pass(1);
  expect(backups.list()[0].runs.map((one) => one.state)).toEqual(['succeeded', 'succeeded']);
});

test.for([
  ['service_completed_successfully', 'succeeded'],
  ['service_started', 'waiting'],
])(
  'only a run that waits for a migration lets other schedules go ahead: %s',
  async ([condition, state]) => {
    const { backups, pass } = await lead(
      ({ name, clock }) => name === 'shop' && clock.sleep(1e8),
      worldWithFirstService(condition),
    );
    await backups.put('other', { cron: plan.cron, keep: 7, source: { ...source, name: 'blog' } });
    for (const name of ['shop', 'other']) await backups.run(name);
    await pass(1);
    expect(backups.list().find((one) => one.name === 'other').runs[0].state).toBe(state);
  },
);

test('slow runs stretch the interval until a run is quick again', async () => {
  const { minutes, pass, frequency } = await lead(
    ({ clock, count }) => count <= 3 && clock.sleep(110_000),
  );
  await pass(20);
  expect(frequency()).toBe('every 10 minutes instead of 5, because its runs take long');
  await pass(12);
  expect([minutes, frequency()]).toEqual([[0, 5, 15, 25, 30], 'every 5 minutes']);
});

test('the second failure in a row is a problem, and so is a run that hangs', async () => {
  const { pass, problems } = await lead(({ clock, count }) =>
    count <= 2 ? Promise.reject(new Error('full')) : count > 3 && clock.sleep(1e8),
  );
  const seen = [];
  for (const minutes of [2, 5, 5, 45]) {
    await pass(minutes);
    seen.push(problems());
  }
  expect(seen).toEqual([[], ['backup-failed'], [], ['backup-overdue']]);
});

test('a failed rehearsal stays a problem while frequent runs succeed', async () => {
  const { backups, pass, problems } = await lead(
    ({ trigger }) => trigger === 'manual' && Promise.reject(new Error('no rows')),
  );
  await backups.run('shop');
  await pass(12);
  expect(problems()).toEqual(['backup-failed']);
});

test.for([
  ['service_completed_successfully', true],
  ['service_started', false],
])('a running service that another awaits with %s is a migration: %s', ([condition, expected]) => {
  expect(isMigrationRunning(worldWithFirstService(condition).view, 'shop')).toBe(expected);
});

test.for([
  [{ everyMs: 0 }, 'from 1m to 1h'],
  [{ everyMs: 90_000 }, 'whole minutes'],
  [{ everyMs: 3_660_000 }, 'from 1m to 1h'],
  [{ cron: '0 */2 * * *' }, 'several times a day'],
  [{ source: { ...source, isToStop: true } }, 'never stops a container'],
  [{ source: { ...source, kind: 'volume' } }, 'of an application'],
])('%o is refused', ([change, message]) => {
  expect(frequencyMistake({ ...plan, ...change }).message).toContain(message);
});
