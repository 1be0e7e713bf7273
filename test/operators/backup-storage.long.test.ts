import { scene } from './scene.ts';
import { expect, test, vi } from 'vitest';
import { listProjectBackups } from '../../src/api/app-backups.ts';
import { listBackupStorages, putBackupSchedule, putBackupStorage } from '../../src/api/schedules.ts';
import { AppError } from '../../src/base/app-error.ts';
import { storageCommand } from '../../src/cli/commands/backups/storage.ts';
import { answered } from '../cli/answered.ts';
import { backupRecords } from '../../src/model/schedules/schedules.ts';
import { callAs, deployerOf, root } from './access/users.ts';

const opened = vi.hoisted((): string[] => []);
vi.mock('../../src/actions/data-steps/repository.ts', async (real) => {
  const module = await real<typeof import('../../src/actions/data-steps/repository.ts')>();
  const repositoryOn = (_, variables): never => {
    opened.push(variables.RESTIC_REPOSITORY);
    throw backupFailure('restic has run');
  };
  const { backupFailure } = await import('../../src/actions/data-steps/container-command.ts');
  return { ...module, repositoryOn };
});
vi.mock('../../src/actions/app-backups/store.ts', async (real) => ({
  ...(await real()),
  openForStore: async (_, { repository }) =>
    (await import('../../src/actions/data-steps/repository.ts')).checkInput({ repository }),
}));
vi.setConfig({ testTimeout: 120_000 });

const schedule = "backup schedule state --cron '0 1 1 1 *' --store-snapshot";

async function withStorage() {
  const made = await scene();
  const said = await made.run(`${schedule} --storage far --repo s3:s3.test/b --init`);
  const variables = (name: string) =>
    made.cluster.leader.daemon.parts.queries.record(backupRecords, name).value.plan.source['repository'];
  return { ...made, said, variables };
}

test('one command names a storage and schedules with it, and says what to keep', async () => {
  const { said, run, variables } = await withStorage();
  expect(said).toContain('Keep the password, the keys and the address s3:s3.test/b outside');
  expect(said).toContain('flotilla backup run state');
  await run("backup schedule second --cron '0 2 1 1 *' --store-snapshot --storage far");
  expect(variables('second')).toEqual({ RESTIC_REPOSITORY: 's3:s3.test/b', RESTIC_PASSWORD: 'x' });
  expect(await run('backup storage ls')).toMatch(/far +s3:s3.test\/b +second, state/);
});

test('new keys reach the schedules, keep the password, and are never listed', async () => {
  const made = await withStorage();
  const put = (repository: object) =>
    callAs(made, { user: root }, putBackupStorage, { name: 'far', body: { repository } });
  await put({ AWS_SECRET_ACCESS_KEY: 'sesame', AWS_SESSION_TOKEN: 'old' });
  await put({ AWS_SESSION_TOKEN: '' });
  expect(made.variables('state')).toEqual({
    RESTIC_REPOSITORY: 's3:s3.test/b',
    RESTIC_PASSWORD: 'x',
    AWS_SECRET_ACCESS_KEY: 'sesame',
  });
  expect((await callAs(made, { user: root }, listBackupStorages)).text).not.toContain('sesame');
});

test('the repository of a former schedule is a storage, and can get a name', async () => {
  const { run } = await scene();
  await run(schedule);
  expect(await run('backup storage ls')).toMatch(/state +rest:https:\/\/backups.test +state/);
  await run('backup storage add far');
  expect(await run('backup storage ls')).toMatch(/SCHEDULES\s+far +rest:\S+ +state\s*$/);
});

test('schedules with one local path and different passwords keep their passwords', async () => {
  const made = await withStorage();
  const call = (operation, input: object) => callAs(made, { user: root }, operation, input);
  for (const name of ['one', 'two']) {
    const repository = { RESTIC_REPOSITORY: '/backups', RESTIC_PASSWORD: name };
    const plan = { cron: '0 1 1 1 *', keep: 3, source: { kind: 'store-snapshot', repository } };
    await call(putBackupSchedule, { name, body: { plan } });
  }
  await call(putBackupStorage, { name: 'one', body: { repository: { RESTIC_PASSWORD: 'new' } } });
  expect(['one', 'two'].map((name) => made.variables(name).RESTIC_PASSWORD)).toEqual(['new', 'two']);
});

test('commands take the storage instead of the variables, but only from an admin', async () => {
  const made = await withStorage();
  for (const line of ['compose -p app backups', 'compose -p app restore']) {
    opened.length = 0;
    await made.attempt(`${line} --storage far`);
    expect(opened, line).toEqual(['s3:s3.test/b']);
  }
  const input = { project: 'app', body: { storage: 'far' } };
  const { code } = await callAs(made, { user: deployerOf('app') }, listProjectBackups, input);
  expect(code).toBe('DAEMON_NOT_PERMITTED');
});

test('mistakes are refused with their fix', async () => {
  const { attempt } = await withStorage();
  for (const [line, expected] of [
    ['volume backup data --storage fra', 'no such backup storage: fra'],
    ['volume restore data --storage fra', 'no such backup storage: fra'],
    ['compose -p app backup --storage fra', 'no such backup storage: fra'],
    ['backup storage add far --repo /other', 'storage far is s3:s3.test/b'],
    ['backup storage add twin --repo s3:s3.test/b/', 'already the storage far'],
    ['backup storage add web --repo http://s3.test/bucket', 'does not say which kind'],
    ['backup storage rm -f far', 'these schedules write to storage far: state'],
  ])
    expect(await attempt(line), line).toContain(expected);
});

test('a generated password is printed before the daemon gets it, whatever the answer is', async () => {
  const printed: string[] = [];
  let atCall = '';
  const answer = (target: string) => {
    if (!target.includes('offsite')) return [];
    atCall = printed.join('');
    throw new AppError({ code: 'ENGINE_VOLUME_BACKUP', message: 'restic cat: Access Denied' });
  };
  const args = 'add offsite --repo s3:s3.test/b --init'.split(' ');
  await expect(answered(storageCommand, answer, args, printed)).rejects.toThrow('Access Denied');
  expect(atCall).toMatch(/not shown again: [0-9a-f]{36}\n/);
});
