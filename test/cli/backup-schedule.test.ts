import { expect, test } from 'vitest';
import { putBackupSchedule } from '../../src/api/schedules.ts';
import { scheduleCommand } from '../../src/cli/commands/backups/schedule.ts';

/** The plan that the command sends for a new schedule. */
async function planOf(flags: string) {
  let plan;
  const call = async (operation, { body }) => {
    if (operation === putBackupSchedule) plan = body.plan;
    return [];
  };
  const out = { write: () => undefined, columns: () => 80 };
  const context = { env: {}, cwd: '/', out, err: out, daemon: async () => ({ call }) };
  await scheduleCommand.run(['nightly', ...flags.split(' ')], context);
  return plan;
}

const application = { kind: 'application', name: 'shop', repository: {} };
const volume = { kind: 'volume', name: 'db', repository: {} };

test.for([
  ['-p shop', { source: application }],
  ['-p shop --rehearse --all-images', { source: { ...application, rehearsal: {}, hasAllImages: true } }],
  [
    '-p shop --check db:true',
    { source: { ...application, rehearsal: { check: { service: 'db', command: 'true' } } } },
  ],
  ['--volume db --stop --max-pause 2s', { source: { ...volume, isToStop: true, maxPauseMs: 2000 } }],
  ['--volume db --dump ls --container a', { source: { ...volume, command: 'ls', container: 'a' } }],
  [
    '--store-snapshot --skip-weekly --skip-read-back',
    { skipsWeekly: true, skipsReadBack: true, source: { kind: 'store-snapshot', repository: {} } },
  ],
  [
    '--store /b --timezone UTC --skip-missed',
    { timezone: 'UTC', skipsMissed: true, source: { kind: 'store', dir: '/b' } },
  ],
])('the plan has the settings of %s', async ([flags, settings]) => {
  expect(await planOf(flags)).toStrictEqual({ cron: '0 3 * * *', keep: 7, ...settings });
});

test.for([
  ['-p shop --dump ls', 'x-backup'],
  ['--volume db --rehearse', '--rehearse does not apply to --volume'],
  ['--store-snapshot --stop', '--stop does not apply to --store-snapshot'],
  ['--store /b --skip-read-back', '--skip-read-back does not apply to --store'],
  ['--store /b --init', '--init does not apply to --store'],
  ['--volume db --dump=', '--dump is empty'],
])('%s is refused', async ([flags, message]) => {
  await expect(planOf(flags)).rejects.toThrow(message);
});
