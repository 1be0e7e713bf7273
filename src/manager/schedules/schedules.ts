import { recordsOfCollection } from '../../cluster/state/view.ts';
import { autoscaleKey } from '../../model/services/autoscale.ts';
import type { ServiceObject, StoredObject } from '../../model/objects.ts';
import { jobRecords } from '../../model/schedules/schedules.ts';
import { hasTriggers, isJobRun } from '../../model/services/service-kinds.ts';
import { standbyLabel } from '../../model/standby/policy.ts';
import { standbyRecords } from '../../model/standby/standby.ts';
import { hasRecordOf } from '../../model/record.ts';
import { runDuties } from '../runner.ts';
import type { StandbyNodes } from '../standby/parts.ts';
import type { Standbys } from '../standby/standbys.ts';
import { whileLeading } from '../while-leading.ts';
import type { Autoscaler } from './autoscaler.ts';
import type { Backups } from './backups.ts';
import type { Jobs } from './jobs.ts';
import type { ScheduleParts } from './parts.ts';

/** What the leader does as time passes. The code of each part is loaded once the store has work for it. */
export type Schedules = {
  readonly jobs: () => Promise<Jobs>;
  readonly backups: () => Promise<Backups>;
  readonly standbys: () => Promise<Standbys>;
  /** The lines of `why` for an autoscaled service or a job; none for others. */
  readonly explain: (service: ServiceObject) => Promise<readonly string[]>;
  /** Standby copies wait until the daemon can make them. */
  readonly reachStandbysWith: (nodes: StandbyNodes) => void;
  readonly close: () => void;
};

type Leading = { readonly lead: (signal: AbortSignal) => Promise<void> };

export function createSchedules(parts: ScheduleParts): Schedules {
  const { store, log } = parts;
  const autoscaler = once(async (): Promise<Autoscaler> =>
    (await import('./autoscaler.ts')).createAutoscaler(parts),
  );
  const jobs = once(async () => (await import('./jobs.ts')).createJobs(parts));
  const backups = once(async () => (await import('./backups.ts')).createBackups(parts));
  const nodes = Promise.withResolvers<StandbyNodes>();
  const standbys = once(async () =>
    (await import('../standby/standbys.ts')).createStandbys(parts, nodes.promise),
  );
  const partOf = (object: StoredObject): (() => Promise<Leading>) | null => {
    if (object.kind === 'volume') return standbyLabel in object.labels ? standbys : null;
    if (object.kind === 'record' && object.collection === standbyRecords.name) return standbys;
    return null;
  };
  const stop = runDuties(parts, [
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
    for (const volume of view.tables.volume.values()) notice(volume);
    for (const { name } of [standbyRecords]) recordsOfCollection(view, name).forEach(notice);
    const unsubscribe = store.onCommit(({ events }) => events.forEach(({ object }) => notice(object)));
    signal.addEventListener('abort', unsubscribe);
  });
  return {
    jobs,
    backups,
    standbys,
    explain: async (service) => {
      if (service.run !== undefined) return [];
      if (hasTriggers(service.spec)) return (await jobs()).explain(service);
      return service.spec[autoscaleKey] === undefined ? [] : (await autoscaler()).explain(service);
    },
    reachStandbysWith: nodes.resolve,
    close: () => {
      stop();
      close();
    },
  };
}

function once<T>(load: () => Promise<T>): () => Promise<T> {
  let loaded: Promise<T> | null = null;
  return () => (loaded ??= load());
}
