import { autoscaleKey } from '../../model/services/autoscale.ts';
import type { ServiceObject } from '../../model/objects.ts';
import { jobRecords } from '../../model/schedules/schedules.ts';
import { hasTriggers, isJobRun } from '../../model/services/service-kinds.ts';
import { hasRecordOf } from '../../model/record.ts';
import { runDuties } from '../runner.ts';
import type { Standbys } from '../standby/standbys.ts';
import type { Autoscaler } from './autoscaler.ts';
import type { Backups } from './backups.ts';
import type { Jobs } from './jobs.ts';
import type { ScheduleParts } from './parts.ts';

/**
 * What the leader does as time passes. The code of each part is loaded once it is needed.
 * actions/duties.ts runs backups and standby copies, which need actions.
 */
export type Schedules = {
  readonly jobs: () => Promise<Jobs>;
  readonly backups: () => Promise<Backups>;
  readonly standbys: () => Promise<Standbys>;
  /** The lines of `why` for an autoscaled service or a job; none for others. */
  readonly explain: (service: ServiceObject) => Promise<readonly string[]>;
  readonly close: () => void;
};

export function createSchedules(parts: ScheduleParts): Schedules {
  const autoscaler = once(async (): Promise<Autoscaler> =>
    (await import('./autoscaler.ts')).createAutoscaler(parts),
  );
  const jobs = once(async () => (await import('./jobs.ts')).createJobs(parts));
  const backups = once(async () => (await import('./backups.ts')).createBackups(parts));
  const standbys = once(async () => (await import('../standby/standbys.ts')).createStandbys(parts));
  const close = runDuties(parts, [
    {
      isNeeded: (objects) =>
        objects.some((one) => one.kind === 'service' && one.spec[autoscaleKey] !== undefined),
      load: async () => [(await autoscaler()).controller()],
    },
    {
      isNeeded: (objects) =>
        hasRecordOf(objects, jobRecords) ||
        objects.some((one) => one.kind === 'service' && (hasTriggers(one.spec) || isJobRun(one))),
      load: async () => [(await jobs()).controller],
    },
  ]);
  return {
    jobs,
    backups,
    standbys,
    explain: async (service) => {
      if (service.run !== undefined) return [];
      if (hasTriggers(service.spec)) return (await jobs()).explain(service);
      return service.spec[autoscaleKey] === undefined ? [] : (await autoscaler()).explain(service);
    },
    close,
  };
}

function once<T>(load: () => Promise<T>): () => Promise<T> {
  let loaded: Promise<T> | null = null;
  return () => (loaded ??= load());
}
