import {
  acceptBackupLoss,
  listBackupSchedules,
  listJobs,
  putBackupSchedule,
  removeBackupSchedule,
  resumeBackupSchedule,
  runBackupSchedule,
  runJob,
} from '../../api/schedules.ts';
import { type Action, managerAction } from '../action.ts';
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
    return (await context.schedules.backups()).list().map((one) => listed(context, one));
  }),
  managerAction(putBackupSchedule, async (context, { name, body, ...update }, { signal, warn }) => {
    const { abandonedBy, changedPlan, checkPlan } = await import('./backup-plans.ts');
    const backups = await context.schedules.backups();
    const warnings: string[] = [];
    const plan = changedPlan(
      { ...body, ...update, name, warn: (one) => warnings.push(one) },
      backups.list(),
    );
    await checkPlan(context, { ...body, name, plan }, signal);
    const warning = abandonedBy({ name, plan }, backups.list());
    if (warning !== null) warnings.unshift(warning);
    if (backups.list().some((one) => one.name === name && one.pausedMs !== undefined))
      warnings.push(`${name} stays paused until you run: flotilla backup resume ${name}`);
    await backups.put(name, plan);
    if (warnings.length > 0) warn(warnings.join('; '));
    return null;
  }),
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
];
