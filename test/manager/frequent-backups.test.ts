import { expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../src/base/log.ts';
import { Draft, patch } from '../../src/cluster/decide/draft.ts';
import { failingBackups } from '../../src/cluster/problems/runs.ts';
import { frequencyOf, runningMigration } from '../../src/cluster/schedules/frequent-runs.ts';
import { revisionsOfProject } from '../../src/cluster/state/view.ts';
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
async function lead(work, world = new World(), laterMs = 0) {
  const clock = new ManualClock();
  await clock.advance(laterMs);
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
    view: () => store.view(),
    details: () =>
      [...failingBackups({ view: store.view(), nowMs: clock.nowMs(), nextTime })].map(
        (one) => one.detail,
      ),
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
  ['service_completed_successfully', 'running', 'shop-first-1'],
  ['service_completed_successfully', 'succeeded', undefined],
  ['service_started', 'running', undefined],
])('with %s, in a deployment that is %s, a backup waits for %s', ([condition, result, expected]) => {
  const world = worldWithFirstService(condition);
  const [revision] = revisionsOfProject(world.view, 'shop');
  const draft = new Draft(world.view, 0);
  draft.apply([patch(revision, { deployment: { result } })]);
  expect(runningMigration(draft.view, 'shop', 0)).toBe(expected);
});

test('an overdue run says what it waits for', async () => {
  const { backups, pass, details } = await lead(({ clock, count }) => count > 1 && clock.sleep(1e8));
  await pass(6);
  await backups.noteWait({ name: 'shop', trigger: 'interval' }, 'waiting: shop is being restored');
  await pass(40);
  expect(details()).toEqual(['waiting: shop is being restored']);
});

test('a new leader ends an interrupted run at once', async () => {
  const former = await lead(({ clock }) => clock.sleep(1e8));
  await former.pass(1);
  const { backups, pass } = await lead(() => undefined, { view: former.view() }, 60_000);
  await pass(1);
  expect(backups.list()[0].runs.map((one) => one.state)).toEqual(['failed']);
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
