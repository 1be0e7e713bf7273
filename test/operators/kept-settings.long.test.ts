import { scene } from './scene.ts';
import { expect, test, vi } from 'vitest';
import { putReceiver } from '../../src/api/notifications.ts';
import { listBackupSchedules, putBackupSchedule } from '../../src/api/schedules.ts';
import { putRecord } from '../../src/cluster/state/records.ts';
import { receiverRecords } from '../../src/model/problems/notifications.ts';
import { backupRecords } from '../../src/model/schedules/schedules.ts';
import { callAs, root } from './access/users.ts';

// The check of this schedule prints a secret.
vi.mock('../../src/actions/app-backups/backup.ts', async (real) => ({
  ...(await real()),
  openFor: async () => ({}),
  backUpApplication: () => Promise.reject(new Error('it printed open-sesame')),
}));
vi.setConfig({ testTimeout: 120_000 });

async function scheduled() {
  const made = await scene();
  made.release(1, 'db');
  made.write(
    { db: { image: 'db:latest', volumes: ['data:/data'], environment: { KEY: '${KEY:-}' } } },
    { volumes: { data: {} } },
  );
  await made.run('env set app --secret KEY=open-sesame');
  await made.run('compose up -d');
  await made.run(
    "backup schedule s -p app --cron '0 1 1 1 *' --keep 30 --timezone Europe/Paris --check 'db: true' --skip-missed",
  );
  const { queries, manager } = made.cluster.leader.daemon.parts;
  const store = async (change) => {
    void manager.records.write(() => ({ result: null, changes: [change] }));
    await made.world.pass(100);
  };
  return {
    ...made,
    queries,
    store,
    plan: (name = 's') => queries.record(backupRecords, name).value.plan,
  };
}

test('a schedule keeps what a command does not name, until that is reset', async () => {
  const { run, attempt, plan } = await scheduled();
  const before = plan();
  await run("backup schedule s -p app --cron '0 2 1 1 *'");
  expect(plan()).toEqual({ ...before, cron: '0 2 1 1 *' });
  await run('backup schedule s --keep 9 --rehearse');
  expect(plan()).toEqual({ ...before, cron: '0 2 1 1 *', keep: 9 });
  expect(await run('backup ls')).toMatch(/REHEARSES[^]*with a check in db/);
  await run('backup schedule s --reset check --skip-missed=false');
  expect([plan().source['rehearsal'], plan().skipsMissed, plan().timezone]).toEqual([
    {},
    undefined,
    'Europe/Paris',
  ]);
  expect(await attempt('backup schedule s --reset zone')).toContain('there is no setting "zone"');
  expect(await attempt('backup schedule s --reset rehearse --rehearse')).toContain('both set and reset');
  await run('backup schedule s --reset all');
  const { rehearsal: _, ...source } = before.source as never;
  expect(plan()).toEqual({ cron: '0 2 1 1 *', keep: 7, source });
});

test('a request without `update` still replaces a schedule, and says what it has reset', async () => {
  const made = await scheduled();
  const source = { kind: 'application', name: 'app', repository: {} };
  const body = { plan: { cron: '0 2 1 1 *', keep: 30, source } };
  const { text } = await callAs(made, { user: root }, putBackupSchedule, { name: 's', body });
  expect(text).toContain('timezone, skip-missed, rehearse, check');
  expect(made.plan().timezone).toBeUndefined();
});

test('a schedule can take the storage of another one, which no list shows', async () => {
  const made = await scheduled();
  made.write({ db: { image: 'db:latest' } }, { name: 'blog' });
  await made.run('compose up -d');
  const plan = {
    cron: '0 2 1 1 *',
    keep: 3,
    source: { kind: 'application', name: 'blog', repository: {} },
  };
  await callAs(made, { user: root }, putBackupSchedule, {
    name: 't',
    body: { plan, storage: 's' },
  });
  expect(made.plan('t').source['repository']).toMatchObject({ RESTIC_PASSWORD: 'x' });
  expect((await callAs(made, { user: root }, listBackupSchedules)).text).not.toContain('RESTIC_');
});

test('a paused schedule stays paused when it is changed', async () => {
  const { run, store, queries } = await scheduled();
  await store(
    putRecord(backupRecords, 's', { ...queries.record(backupRecords, 's').value, pausedMs: 1 }),
  );
  expect(await run('backup schedule s --keep 9')).toContain('flotilla backup resume s');
  expect(await run('backup ls')).toContain('paused');
});

test('the result of a run has no secret variable', async () => {
  const { attempt } = await scheduled();
  const text = (await attempt('backup run s')) + (await attempt('backup history s'));
  expect(text).toContain('it printed ***');
  expect(text).not.toContain('sesame');
});

test('a receiver keeps the settings that fit its new URL', async () => {
  const made = await scene();
  const receiver = () => made.cluster.leader.daemon.parts.queries.record(receiverRecords, 'ops').value;
  await made.run(
    'notify add ops smtp://a.test --from a@a.test --to b@b.test --severity critical --releases -p app',
  );
  const before = receiver();
  await made.run('notify add ops smtp://b.test');
  expect(receiver()).toEqual({ ...before, url: 'smtp://b.test' });
  await made.run('notify add ops https://chat.test/1 --type slack --reset releases');
  await made.run('notify add ops https://chat.test/2');
  const kept = { type: 'slack', severity: 'critical', projects: ['app'], withReleases: false };
  expect(receiver()).toEqual({ ...kept, url: 'https://chat.test/2' });
  await made.run('notify add ops https://chat.test/3 --type heartbeat');
  await callAs(made, { user: root }, putReceiver, { name: 'ops', body: { url: 'https://chat.test/4' } });
  expect(receiver()).toMatchObject({ type: 'webhook', projects: [] });
});

test('a policy keeps --only-fixed, and an exception its reason', async () => {
  const { run } = await scene();
  await run("image policy set '*' --fail-on none --only-fixed");
  await run("image policy set '*' --fail-on none");
  await run('image policy allow CVE-2030-1234 --expires 1d --reason unreachable');
  await run('image policy allow CVE-2030-1234 --expires 9d');
  expect(await run('image policy ls --format json')).toMatch(/"isOnlyFixed":true.*unreachable/);
  await run("image policy set '*' --fail-on none --reset only-fixed");
  await run('image policy allow CVE-2030-1234 --expires 9d --reset reason');
  expect(await run('image policy ls --format json')).not.toMatch(/"isOnlyFixed":true|unreachable/);
});
