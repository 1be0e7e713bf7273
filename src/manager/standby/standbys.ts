import { AppError, isAppError } from '../../base/app-error.ts';
import { Draft } from '../../cluster/decide/draft.ts';
import { allHolds, decideRelease } from '../../cluster/decide/locations/holds.ts';
import { tasksOfGroup } from '../../cluster/decide/locations/move.ts';
import { restoreObstacle } from '../../cluster/decide/locations/restoring.ts';
import { copyOf, type Standby, standbyNamed, standbysOf } from '../../cluster/decide/standby/groups.ts';
import { decideAcceptedLoss } from '../../cluster/decide/standby/last-copy.ts';
import {
  autoFailover,
  decidePromotion,
  planPromotion,
  type Promotion,
} from '../../cluster/decide/standby/promote.ts';
import { decideOutdated, obsoleteRecords } from '../../cluster/decide/standby/rounds.ts';
import { changesCollection } from '../../cluster/state/records.ts';
import { get } from '../../cluster/state/view.ts';
import { restoreRecords } from '../../model/backups/records.ts';
import type { LeftVolume } from '../../model/data/data-hold.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { ScheduleParts } from '../schedules/parts.ts';
import { repeat } from '../schedules/repeat.ts';
import type { StandbyNodes } from './parts.ts';
import { makeCopy, noteFailure, releaseCopy, removeCopies, type RoundParts } from './round.ts';

/** The leader's part in standby copies. */
export type Standbys = {
  /** Makes copies when they are due, removes obsolete ones, and fails over. */
  readonly lead: (signal: AbortSignal) => Promise<void>;
  /** Errors: CLUSTER_VOLUME_NOT_FOUND, CLUSTER_PROMOTION_REFUSED. */
  readonly plan: (name: string) => Promotion;
  /**
   * Ends the round of a volume, and starts no other until `install` has ended. That puts the copy in place, and then
   * calls `store`. Errors: those of `plan`; CLUSTER_DATA_BUSY.
   */
  readonly promoting: <T>(
    name: string,
    install: (promotion: Promotion, store: Store) => Promise<T>,
  ) => Promise<T>;
  /**
   * Ends the rounds of these volumes, marks their copies, and starts no other round until `replace` has ended. The
   * next copies are then made at once. Errors: CLUSTER_DATA_BUSY.
   */
  readonly restoring: <T>(names: readonly string[], replace: () => Promise<T>) => Promise<T>;
  /** Errors: CLUSTER_VOLUME_NOT_FOUND, CLUSTER_STANDBY_FAILED, CLUSTER_DATA_BUSY. */
  readonly acceptLoss: (name: string) => Promise<void>;
};

/** Also ends the hold. Out: the revision before the promotion, and the tasks that it has replaced. */
export type Store = (done: {
  readonly left: readonly LeftVolume[];
  readonly holdId: string | null;
  readonly isAuto: boolean;
}) => Promise<{ readonly revision: number; readonly tasks: readonly TaskObject[] }>;

type Job = { readonly end: AbortController; readonly ended: Promise<void>; readonly nodeId: string };
type Due = { readonly id: string; readonly dueMs: number; readonly nodeId: string; readonly run: Run };
type Run = (parts: RoundParts) => Promise<void>;

const roundsAtOnceMax = 4;
const retryMs = 10_000;
const checkMs = 1_000;

export function createStandbys(parts: ScheduleParts, performer: Promise<StandbyNodes>): Standbys {
  const { store } = parts;
  const jobs = new Map<string, Job>();
  const reserved = new Map<string, string>();
  const withoutRounds = async <T>(
    ids: readonly string[],
    purpose: string,
    work: () => Promise<T>,
  ): Promise<T> => {
    const [other] = ids.flatMap((id) => reserved.get(id) ?? []);
    if (other !== undefined) throw busy(other);
    for (const id of ids) reserved.set(id, purpose);
    try {
      for (const id of ids) jobs.get(id)?.end.abort();
      for (const id of ids) await jobs.get(id)?.ended;
      return await work();
    } finally {
      for (const id of ids) reserved.delete(id);
    }
  };
  return {
    lead: async (signal) => {
      const step = stepper({ ...parts, nodes: await performer, signal }, { jobs, reserved });
      const concerns: Parameters<typeof repeat>[1]['concerns'] = ({ events }) =>
        events.some(({ object }) => object.kind === 'volume' || object.kind === 'node') ||
        changesCollection(events, restoreRecords);
      await repeat(parts, { name: 'standby copies', concerns, step }, signal);
    },
    plan: (name) => planPromotion(store.view(), name),
    promoting: async (name, install) =>
      withoutRounds([planPromotion(store.view(), name).volume.id], 'promoted', () => {
        const promotion = planPromotion(store.view(), name);
        return install(promotion, (done) => storePromotion(parts, { name, promotion }, done));
      }),
    acceptLoss: (name) =>
      withoutRounds([standbyNamed(store.view(), name)?.volume.id ?? name], 'given up', () =>
        parts.records.write((view) => ({ changes: decideAcceptedLoss(view, name), result: undefined })),
      ),
    restoring: (names, replace) => {
      const ids = names.flatMap((name) => standbyNamed(store.view(), name)?.volume.id ?? []);
      return withoutRounds(ids, 'restored', async () => {
        // NOTE: even an empty write needs the feature level of records, which older managers may lack.
        if (ids.length > 0)
          await parts.records.write((view) => ({
            changes: decideOutdated(view, ids),
            result: undefined,
          }));
        return replace();
      });
    },
  };
}

/** Out: a function that starts what is due, and returns the milliseconds until its next call. */
function stepper(
  parts: RoundParts,
  {
    jobs,
    reserved,
  }: { readonly jobs: Map<string, Job>; readonly reserved: ReadonlyMap<string, string> },
): () => Promise<number | null> {
  const { store, clock, log } = parts;
  const sinceMs = clock.monotonicMs();
  /** By the key of a job: when it may run again, on the monotonic clock. */
  const notBeforeMs = new Map<string, number>();
  const start = ({ id, nodeId, run }: Due): void => {
    const end = new AbortController();
    const ended = run({ ...parts, signal: AbortSignal.any([parts.signal, end.signal]) })
      .catch((error: unknown) => {
        if (end.signal.aborted || parts.signal.aborted) return;
        log.warn('manager.standby-failed', { of: id, error: String(error) });
        notBeforeMs.set(id, clock.monotonicMs() + retryMsOf(parts, id, error));
      })
      .finally(() => jobs.delete(id));
    jobs.set(id, { end, ended, nodeId });
  };
  return () => {
    const all = dueJobs(parts, clock.nowMs() - (clock.monotonicMs() - sinceMs));
    // A round ends when its volumes have moved or gone, or their node is down.
    for (const [id, job] of jobs)
      if (job.nodeId !== '' && !all.some((one) => one.id === id && one.nodeId === job.nodeId))
        job.end.abort();
    for (const [id, timeMs] of notBeforeMs) if (timeMs <= clock.monotonicMs()) notBeforeMs.delete(id);
    for (const one of all.sort((a, b) => a.dueMs - b.dueMs)) {
      if (one.dueMs > clock.nowMs() || [jobs, reserved, notBeforeMs].some((ids) => ids.has(one.id)))
        continue;
      if (one.nodeId === '' || jobs.size < roundsAtOnceMax) start(one);
    }
    const isIdle = all.length + jobs.size === 0 && standbysOf(store.view()).length === 0;
    return Promise.resolve(
      isIdle || (all.length === 0 && store.view().tables.node.size < 2) ? null : checkMs,
    );
  };
}

/** An attempt that has paused the containers is not repeated more often than the user has asked for. */
function retryMsOf({ store }: RoundParts, id: string, error: unknown): number {
  const everyMs =
    standbysOf(store.view()).find((one) => one.volume.id === id)?.policy.everyMs ?? retryMs;
  const hasPaused =
    isAppError(error, 'ENGINE_PAUSE_EXCEEDED') || isAppError(error, 'ENGINE_VOLUME_COPY');
  return hasPaused ? everyMs : Math.min(everyMs, retryMs);
}

/** `nodeId`: for a round, the node with the volumes; otherwise ''. */
function dueJobs({ store, clock }: RoundParts, leadsSinceMs: number): Due[] {
  const view = store.view();
  const removals = obsoleteRecords(view).map((id): Due => ({
    id,
    dueMs: 0,
    nodeId: '',
    run: (parts) => removeCopies(parts, id),
  }));
  const jobOf = (standby: Standby): Due[] => {
    const { volume, group, policy } = standby;
    const auto = autoFailover(view, standby, leadsSinceMs);
    if (auto !== null && 'dueMs' in auto)
      return [
        {
          id: `failover of ${volume.id}`,
          ...auto,
          nodeId: '',
          run: (parts) => failOver(parts, standby),
        },
      ];
    if (get(view, 'node', group.nodeId)?.status !== 'ready') return [];
    if (!standby.isDeclared || view.tables.node.size < 2)
      // A backup may be older than `x-standby`. If its restore is undone, the key returns.
      return standby.record.copy === undefined || restoreObstacle(view, group) !== null
        ? []
        : [
            {
              id: volume.id,
              dueMs: 0,
              nodeId: group.nodeId,
              run: (parts) => releaseCopy(parts, standby),
            },
          ];
    const copy = copyOf(view, standby);
    // NOTE: a copy from the future means that a clock was wrong.
    const isCurrent = copy?.fromNodeId === group.nodeId && copy.timeMs <= clock.nowMs();
    const dueMs = isCurrent && copy.isBeforeRestore !== true ? copy.timeMs + policy.everyMs : 0;
    return [{ id: volume.id, dueMs, nodeId: group.nodeId, run: (parts) => makeCopy(parts, standby) }];
  };
  return [...removals, ...standbysOf(view).flatMap(jobOf)];
}

async function failOver(parts: RoundParts, { volume }: Standby): Promise<void> {
  parts.log.warn('manager.standby-failover', { volume: volume.name });
  await parts.nodes.promote(volume.name, parts.signal).catch(async (error: unknown) => {
    await noteFailure(parts, volume.id, { error });
    throw error;
  });
}

function storePromotion(
  { records }: ScheduleParts,
  { name, promotion: planned }: { readonly name: string; readonly promotion: Promotion },
  { left, holdId, isAuto }: Parameters<Store>[0],
): ReturnType<Store> {
  return records.write((view, ids) => {
    const promotion = planPromotion(view, name);
    const { group, copy } = promotion;
    const other = allHolds(view).find(
      (one) => one.id !== holdId && one.volumeIds.some((id) => group.volumeIds.includes(id)),
    );
    if (other !== undefined) throw busy(other.purpose);
    const isUp = get(view, 'node', group.nodeId)?.status === 'ready';
    const isHeld = !isAuto && allHolds(view).some((one) => one.id === holdId && one.isStopping);
    if (
      group.nodeId !== planned.group.nodeId ||
      copy.generation !== planned.copy.generation ||
      (isUp && !isHeld)
    )
      throw new AppError({
        code: 'CLUSTER_PROMOTION_REFUSED',
        message: `volume ${name} was not promoted: its node has returned, or the volume has moved`,
        hint: `flotilla volume inspect ${name}`,
      });
    const released = decideRelease(view, (one) => one.id === holdId);
    const draft = new Draft(view, view.timeMs);
    draft.apply(released);
    return {
      changes: [...released, ...decidePromotion(draft.view, { promotion, left }, ids)],
      result: { revision: view.revision, tasks: tasksOfGroup(view, group) },
    };
  });
}

function busy(purpose: string): AppError {
  return new AppError({
    code: 'CLUSTER_DATA_BUSY',
    message: `this data is being ${purpose}`,
    hint: 'try again when that command has ended',
  });
}
