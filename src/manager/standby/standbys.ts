import { AppError, isAppError } from '../../base/app-error.ts';
import { Draft } from '../../cluster/decide/draft.ts';
import { allHolds, decideRelease } from '../../cluster/decide/locations/holds.ts';
import { tasksOfGroup } from '../../cluster/decide/locations/move.ts';
import { restoreObstacle } from '../../cluster/decide/locations/restoring.ts';
import { nextCopiesOf, type NextCopy } from '../../cluster/decide/standby/companions.ts';
import {
  type EarlierPromotion,
  earlierPromotionOf,
} from '../../cluster/decide/standby/earlier-promotion.ts';
import {
  copyOf,
  leaversOf,
  type Standby,
  standbyNamed,
  standbysOf,
  uncopiedVolumes,
} from '../../cluster/decide/standby/groups.ts';
import { decideAcceptedLoss } from '../../cluster/decide/standby/last-copy.ts';
import {
  autoFailover,
  decidePromotion,
  planPromotion,
  type Promotion,
} from '../../cluster/decide/standby/promote.ts';
import { decideOutdated, obsoleteRecords } from '../../cluster/decide/standby/rounds.ts';
import { changesCollection } from '../../cluster/state/records.ts';
import { allOf, get, type View } from '../../cluster/state/view.ts';
import { restoreRecords } from '../../model/backups/records.ts';
import type { LeftVolume } from '../../model/data/data-hold.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { type Claim, lockData, obstacleOf } from '../data-lock.ts';
import type { Controller, Due } from '../runner.ts';
import type { ScheduleParts } from '../schedules/parts.ts';
import type { StandbyNodes } from './parts.ts';
import { makeCopy, noteFailure, releaseCopy, removeCopies, type RoundParts } from './round.ts';
import { standbyKey } from '../../model/standby/policy.ts';
import { isHandedOver, stoppedForShutdownMs } from '../../cluster/decide/standby/handover.ts';

/** The leader's part in standby copies. */
export type Standbys = {
  /** Makes copies when they are due, removes obsolete ones, and fails over. */
  readonly controller: (nodes: StandbyNodes) => Controller;
  /** Errors: CLUSTER_VOLUME_NOT_FOUND, CLUSTER_PROMOTION_REFUSED. */
  readonly plan: (name: string) => Promotion;
  /** See `earlierPromotionOf`. */
  readonly earlierPromotion: (name: string) => EarlierPromotion | null;
  /** Like `earlierPromotion`, but it waits for a companion's promotion, and notes the command. */
  readonly takeEarlierPromotion: (name: string) => Promise<EarlierPromotion | null>;
  /** `install` puts the copy in place, and then calls `store`. Errors: those of `plan`; CLUSTER_DATA_BUSY. */
  readonly promoting: <T>(
    name: string,
    install: (promotion: Promotion, store: Store) => Promise<T>,
  ) => Promise<T>;
  /** For a restore that has the lock of these volumes. Their next copies are made as soon as it has ended. */
  readonly markOutdated: (names: readonly string[]) => Promise<void>;
  /** Errors: CLUSTER_VOLUME_NOT_FOUND, CLUSTER_STANDBY_FAILED, CLUSTER_DATA_BUSY. */
  readonly acceptLoss: (name: string) => Promise<void>;
};

/** Also ends the hold. Out: the revision before the promotion, and the tasks that it has replaced. */
export type Store = (done: {
  readonly left: readonly LeftVolume[];
  readonly holdId: string | null;
  readonly isAuto: boolean;
}) => Promise<{ readonly revision: number; readonly tasks: readonly TaskObject[] }>;

/** `nodeId`: for a round, the node with the volumes; otherwise ''. */
type DueJob = {
  readonly id: string;
  readonly dueMs: number;
  readonly nodeId: string;
  readonly run: Run;
  /** A shutdown waits for this round, so it skips the pause after a failed one. */
  readonly isLast?: boolean;
  /** Absent for a failover, whose promotion takes the lock. */
  readonly claim?: Claim;
};
type Run = (parts: RoundParts) => Promise<void>;

const roundsAtOnceMax = 4;
const retryMs = 10_000;
const checkMs = 1_000;

export function createStandbys(parts: ScheduleParts): Standbys {
  const { store, records, clock } = parts;
  /** The ends of the promotions under way, by the names of the companions that they take along. */
  const ends = new Map<string, Promise<void>>();
  const earlierPromotion: Standbys['earlierPromotion'] = (name) =>
    earlierPromotionOf(store.view(), name, clock.nowMs());
  return {
    earlierPromotion,
    takeEarlierPromotion: async (name) => {
      await ends.get(name);
      if (earlierPromotion(name) === null) return null;
      return records.write((view) => {
        const result = earlierPromotionOf(view, name, clock.nowMs());
        return { changes: result?.changes ?? [], result };
      });
    },
    controller: (nodes) => controllerOf({ ...parts, nodes }),
    plan: (name) => planPromotion(store.view(), name),
    promoting: async (name, install) => {
      const { group, companions } = planPromotion(store.view(), name);
      const end = Promise.withResolvers<void>();
      using announced = new DisposableStack();
      announced.defer(end.resolve);
      for (const one of companions.filter((other) => !ends.has(other))) {
        ends.set(one, end.promise);
        announced.defer(() => void ends.delete(one));
      }
      using _lock = await lockData(parts, { operation: 'promotion', group });
      const promotion = planPromotion(store.view(), name);
      return await install(promotion, (done) => storePromotion(parts, { name, promotion }, done));
    },
    acceptLoss: async (name) => {
      using _lock = await lockData(parts, { operation: 'copy', volumes: [name] });
      await records.write((view) => ({ changes: decideAcceptedLoss(view, name), result: undefined }));
    },
    markOutdated: async (names) => {
      const ids = names.flatMap((name) => standbyNamed(store.view(), name)?.volume.id ?? []);
      // NOTE: even an empty write needs the feature level of records, which older managers may lack.
      if (ids.length > 0)
        await records.write((view) => ({ changes: decideOutdated(view, ids), result: undefined }));
    },
  };
}

function controllerOf(parts: Omit<RoundParts, 'signal'>): Controller<Due & { readonly job?: DueJob }> {
  const { clock, log } = parts;
  const sinceMs = clock.monotonicMs();
  return {
    name: 'standby copies',
    concerns: ({ events }) =>
      events.some(
        ({ object }) =>
          ['volume', 'node'].includes(object.kind) ||
          (object.kind === 'service' && standbyKey in object.spec),
      ) || changesCollection(events, restoreRecords),
    due: (view) => {
      const all = dueJobs(view, {
        nowMs: clock.nowMs(),
        leadsSinceMs: clock.nowMs() - (clock.monotonicMs() - sinceMs),
      });
      if (all.length === 0 && (view.tables.node.size < 2 || standbysOf(view).length === 0)) return [];
      // A round ends when its volumes have moved or gone, or their node is down.
      const work = all
        .sort((a, b) => a.dueMs - b.dueMs)
        .map((job) => ({
          key: `${job.id} ${job.nodeId}`,
          atMs: job.dueMs,
          ...(job.isLast === true && { basis: 'shutdown' }),
          isCancellable: job.nodeId !== '',
          job,
        }));
      // What is due also depends on tasks and on locks, so it is checked regularly.
      return [...work, { key: 'check' }];
    },
    hasRoom: ({ job }, running) =>
      job?.claim === undefined ||
      (!running.some((one) => one.job?.id === job.id) &&
        obstacleOf(parts, job.claim) === undefined &&
        (job.nodeId === '' || running.filter((one) => one.job).length < roundsAtOnceMax)),
    run: async ({ job }, given) => {
      if (job === undefined) return checkMs;
      using lock = job.claim && (await lockData(parts, job.claim, { signal: given }));
      const signal = AbortSignal.any([given, lock?.cancelled ?? given]);
      try {
        await job.run({ ...parts, signal });
        return checkMs;
      } catch (error) {
        if (signal.aborted) return checkMs;
        log.warn('manager.standby-failed', { of: job.id, error: String(error) });
        return retryMsOf(parts, job.id, error);
      }
    },
  };
}

/** An attempt that has paused the containers is not repeated more often than the user has asked for. */
function retryMsOf({ store }: ScheduleParts, id: string, error: unknown): number {
  const everyMs =
    standbysOf(store.view()).find((one) => one.volume.id === id)?.policy.everyMs ?? retryMs;
  const hasPaused =
    isAppError(error, 'ENGINE_PAUSE_EXCEEDED') || isAppError(error, 'ENGINE_VOLUME_COPY');
  return hasPaused ? everyMs : Math.min(everyMs, retryMs);
}

function dueJobs(
  view: View,
  { nowMs, leadsSinceMs }: { nowMs: number; leadsSinceMs: number },
): DueJob[] {
  const isNeeded = (id: string): boolean => leaversOf(view, id).length > 0;
  const obsolete = obsoleteRecords(view).filter((id) => !isNeeded(id));
  const removals = obsolete.map((id): DueJob => ({
    id,
    dueMs: 0,
    nodeId: '',
    run: (parts) => removeCopies(parts, id),
    claim: { operation: 'copy', group: { volumeIds: [id], slots: [] } },
  }));
  const jobOf = (standby: NextCopy): DueJob[] => {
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
    const round = { id: volume.id, nodeId: group.nodeId, claim: { operation: 'copy', group } } as const;
    if (!standby.isDeclared || view.tables.node.size < 2)
      // A backup may be older than `x-standby`. If its restore is undone, the key returns.
      return standby.record.copy === undefined ||
        isNeeded(volume.id) ||
        restoreObstacle(view, group) !== null
        ? []
        : [{ ...round, dueMs: 0, run: (parts) => releaseCopy(parts, standby) }];
    // A round would fail while the second node is still joining.
    if (allOf(view, 'node').every((one) => one.id === group.nodeId || one.status === 'unknown'))
      return [];
    // The next copy would lack those that have left the group, so each gets one attempt at its own copy first.
    const isWaiting = (one: Standby): boolean =>
      !standby.joining.includes(one) && one.record.failure === undefined;
    if (leaversOf(view, volume.id).some(isWaiting)) return [];
    if (stoppedForShutdownMs(view, standby) !== undefined && !isHandedOver(view, standby))
      return [{ ...round, dueMs: 0, isLast: true, run: (parts) => makeCopy(parts, standby) }];
    const copy = copyOf(view, standby);
    // NOTE: a copy from the future means that a clock was wrong.
    const isCurrent = copy?.fromNodeId === group.nodeId && copy.timeMs <= nowMs;
    const isComplete = uncopiedVolumes(view, standby).length === 0;
    const dueMs =
      isCurrent && isComplete && copy.isBeforeRestore !== true ? copy.timeMs + policy.everyMs : 0;
    return [{ ...round, dueMs, run: (parts) => makeCopy(parts, standby) }];
  };
  return [...removals, ...nextCopiesOf(view, nowMs).flatMap(jobOf)];
}

async function failOver(parts: RoundParts, { volume }: Standby): Promise<void> {
  parts.log.warn('manager.standby-failover', { volume: volume.name });
  await parts.nodes.promote(volume.name, parts.signal).catch(async (error: unknown) => {
    await noteFailure(parts, volume.id, { error });
    throw error;
  });
}

function storePromotion(
  { records, clock }: ScheduleParts,
  { name, promotion: planned }: { readonly name: string; readonly promotion: Promotion },
  { left, holdId, isAuto }: Parameters<Store>[0],
): ReturnType<Store> {
  return records.write((view, ids) => {
    const promotion = planPromotion(view, name);
    const { group, copy } = promotion;
    const isUp = get(view, 'node', group.nodeId)?.status === 'ready';
    const isHeld = !isAuto && allHolds(view).some((one) => one.id === holdId && one.isStopping);
    if (
      group.nodeId !== planned.group.nodeId ||
      // Only the planned volumes were installed.
      promotion.names.some((one) => !planned.names.includes(one)) ||
      copy.generation !== planned.copy.generation ||
      promotion.writesUntilMs > clock.nowMs() ||
      (isUp && !isHeld)
    )
      throw new AppError({
        code: 'CLUSTER_PROMOTION_REFUSED',
        message: `volume ${name} was not promoted: its node has returned or was lost, or the volume has moved`,
        hint: `flotilla volume inspect ${name}`,
      });
    const installed = { promotion, left, isAuto, nowMs: clock.nowMs() };
    const released = decideRelease(view, (one) => one.id === holdId);
    const draft = new Draft(view, view.timeMs);
    draft.apply(released);
    return {
      changes: [...released, ...decidePromotion(draft.view, installed, ids)],
      result: { revision: view.revision, tasks: tasksOfGroup(view, group) },
    };
  });
}
