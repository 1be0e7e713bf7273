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
  managerAction(listBackupSchedules, async ({ schedules }) =>
    (await schedules.backups()).list().map((await import('./backup-plans.ts')).listed),
  ),
  managerAction(putBackupSchedule, async (context, { name, body }, { signal, warn }) => {
    const { abandonedBy, checkPlan, withRepository } = await import('./backup-plans.ts');
    const backups = await context.schedules.backups();
    const plan = withRepository({ name, plan: body.plan }, backups.list());
    await checkPlan(context, { ...body, name, plan }, signal);
    const warning = abandonedBy({ name, plan }, backups.list());
    await backups.put(name, plan);
    if (warning !== null) warn(warning);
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
