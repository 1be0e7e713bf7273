import {
  acceptBackupLoss,
  listBackupSchedules,
  listBackupStorages,
  listJobs,
  putBackupSchedule,
  putBackupStorage,
  removeBackupSchedule,
  removeBackupStorage,
  resumeBackupSchedule,
  runBackupSchedule,
  runJob,
  testBackupStorage,
} from '../../api/schedules.ts';
import { type Action, managerAction } from '../action.ts';
import { defaultRepository, storagesOf, withStorage } from '../data-steps/named-storage.ts';
import { admitStart } from '../policy/admit.ts';

/** Jobs and scheduled backups. Their code is loaded by the first call. */
export const scheduleActions: readonly Action[] = [
  managerAction(listJobs, async ({ schedules }, { project }) =>
    (await schedules.jobs()).list(project ?? null),
  ),
  managerAction(runJob, async (context, { project, job }, caller) => {
    await admitStart(context, caller, { projectName: project, services: [job] });
    return (await context.schedules.jobs()).run({ projectName: project, name: job });
  }),
  managerAction(listBackupSchedules, async (context) => {
    const { listed } = await import('./backup-plans.ts');
    const backups = await context.schedules.backups();
    const storages = storagesOf(context.queries);
    return backups.list().map((one) => listed(context, one, storages));
  }),
  managerAction(
    putBackupSchedule,
    async (context, { name, body, ...update }, { signal, warn, user }) => {
      const { abandonedBy, changedPlan, checkPlan } = await import('./backup-plans.ts');
      const backups = await context.schedules.backups();
      const warnings: string[] = [];
      const { storage, plan: given } = body;
      const repository = 'repository' in given.source ? given.source.repository : undefined;
      const stored =
        storage === undefined
          ? undefined
          : withStorage(context.queries, { storage, repository }, user).repository;
      const byDefault = defaultRepository(context.queries, user);
      const plan = changedPlan(
        { ...update, name, plan: given, stored, byDefault, warn: (one) => warnings.push(one) },
        backups.list(),
      );
      await checkPlan(context, { ...body, name, plan }, signal);
      const warning = abandonedBy({ name, plan }, backups.list());
      if (warning !== null) warnings.unshift(warning);
      if (backups.list().some((one) => one.name === name && one.pausedMs !== undefined))
        warnings.push(`${name} stays paused until you run: flotilla backup resume ${name}`);
      await backups.put(name, plan);
      if (plan.everyMs !== undefined) await backups.noteUpkeep(name, { dailyMs: undefined });
      if (warnings.length > 0) warn(warnings.join('; '));
      return null;
    },
  ),
  managerAction(removeBackupSchedule, async ({ schedules }, { name }) => {
    await (await schedules.backups()).remove(name);
    return null;
  }),
  managerAction(resumeBackupSchedule, async ({ schedules }, { name }) => {
    await (await schedules.backups()).resume(name);
    return null;
  }),
  managerAction(acceptBackupLoss, async ({ schedules }, { name }) => {
    await (await schedules.backups()).acceptLoss(name);
    return null;
  }),
  managerAction(runBackupSchedule, async ({ schedules }, { name }) =>
    (await schedules.backups()).run(name),
  ),
  managerAction(listBackupStorages, async (context) =>
    (await import('./storages.ts')).listStorages(context),
  ),
  managerAction(putBackupStorage, async (context, { name, body }, caller) => {
    await (await import('./storages.ts')).putStorage(context, { name, ...body }, caller);
    return null;
  }),
  managerAction(testBackupStorage, async (context, { name }, caller) => {
    await (await import('./storages.ts')).testStorage(context, name, caller);
    return null;
  }),
  managerAction(removeBackupStorage, async (context, { name }) => {
    await (await import('./storages.ts')).removeStorage(context, name);
    return null;
  }),
];
