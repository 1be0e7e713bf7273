import { recordsOfCollection } from '../../cluster/state/view.ts';
import { autoscaleKey } from '../../model/autoscale.ts';
import type { ServiceObject, StoredObject } from '../../model/objects.ts';
import { backupRecords, jobRecords } from '../../model/schedules.ts';
import { hasTriggers, isJobRun } from '../../model/service-kinds.ts';
import { whileLeading } from '../while-leading.ts';
import type { Autoscaler } from './autoscaler.ts';
import type { Backups } from './backups.ts';
import type { Jobs } from './jobs.ts';
import type { PerformBackup, ScheduleParts } from './parts.ts';

/** What the leader does as time passes. The code of each part is loaded once the store has work for it. */
export type Schedules = {
  readonly jobs: () => Promise<Jobs>;
  readonly backups: () => Promise<Backups>;
  /** The lines of `why` for an autoscaled service or a job; none for others. */
  readonly explain: (service: ServiceObject) => Promise<readonly string[]>;
  /** Backups wait until the daemon can make them. */
  readonly performBackupsWith: (perform: PerformBackup) => void;
  readonly close: () => void;
};

export function createSchedules(parts: ScheduleParts): Schedules {
  const { store, log } = parts;
  const performer = Promise.withResolvers<PerformBackup>();
  const autoscaler = once(async (): Promise<Autoscaler> =>
    (await import('./autoscaler.ts')).createAutoscaler(parts),
  );
  const jobs = once(async () => (await import('./jobs.ts')).createJobs(parts));
  const backups = once(async () =>
    (await import('./backups.ts')).createBackups(parts, performer.promise),
  );
  const partOf = (object: StoredObject): typeof autoscaler | typeof jobs | typeof backups | null => {
    if (object.kind === 'record')
      return object.collection === jobRecords.name
        ? jobs
        : object.collection === backupRecords.name
          ? backups
          : null;
    if (object.kind !== 'service') return null;
    if (hasTriggers(object.spec) || isJobRun(object)) return jobs;
    return object.spec[autoscaleKey] === undefined ? null : autoscaler;
  };
  const close = whileLeading(store, (signal) => {
    const started = new Set<unknown>();
    const notice = (object: StoredObject): void => {
      const load = partOf(object);
      if (load === null || started.has(load)) return;
      started.add(load);
      load()
        .then((part) => part.lead(signal))
        .catch((error: unknown) => log.warn('manager.schedules-failed', { error: String(error) }));
    };
    const view = store.view();
    for (const service of view.tables.service.values()) notice(service);
    for (const { name } of [jobRecords, backupRecords]) recordsOfCollection(view, name).forEach(notice);
    const unsubscribe = store.onCommit(({ events }) => events.forEach(({ object }) => notice(object)));
    signal.addEventListener('abort', unsubscribe);
  });
  return {
    jobs,
    backups,
    explain: async (service) => {
      if (service.run !== undefined) return [];
      if (hasTriggers(service.spec)) return (await jobs()).explain(service);
      return service.spec[autoscaleKey] === undefined ? [] : (await autoscaler()).explain(service);
    },
    performBackupsWith: performer.resolve,
    close,
  };
}

function once<T>(load: () => Promise<T>): () => Promise<T> {
  let loaded: Promise<T> | null = null;
  return () => (loaded ??= load());
}
