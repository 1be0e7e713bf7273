import {
  listBackupSchedules,
  listJobs,
  putBackupSchedule,
  removeBackupSchedule,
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
  managerAction(putBackupSchedule, async (context, { name, body }, { signal }) => {
    await (await import('./backup-plans.ts')).checkPlan(context, { name, ...body }, signal);
    await (await context.schedules.backups()).put(name, body.plan);
    return null;
  }),
  managerAction(removeBackupSchedule, async ({ schedules }, { name }) => {
    await (await schedules.backups()).remove(name);
    return null;
  }),
  managerAction(runBackupSchedule, async ({ schedules }, { name }) =>
    (await schedules.backups()).run(name),
  ),
];
