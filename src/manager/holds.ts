import { AppError } from '../base/app-error.ts';
import type { Clock } from '../base/clock.ts';
import { waitUntil } from '../base/wait-until.ts';
import { Draft, patch } from '../cluster/decide/draft.ts';
import { isLeaving } from '../cluster/decide/facts.ts';
import { findVolume, groupsNamed, groupsOnNode, hasCopies } from '../cluster/decide/locations/groups.ts';
import {
  allHolds,
  busyReason,
  decideFilled,
  decideHold,
  decideLostAgain,
  decideRelease,
  decideStopping,
  decideUnmade,
  haveStopped,
  heldTasks,
  unfinishedRun,
} from '../cluster/decide/locations/holds.ts';
import { decideMove, planMove } from '../cluster/decide/locations/move.ts';
import { unmetConstraint } from '../cluster/decide/schedule/filters.ts';
import { nodesForUsers } from '../cluster/decide/schedule/schedule.ts';
import { servicesUsing } from '../cluster/decide/users.ts';
import { allOf, get, type View } from '../cluster/state/view.ts';
import type { DataGroup, DataHold, DataMove, LeftVolume } from '../model/data/data-hold.ts';
import type { NodeObject, VolumeObject } from '../model/objects.ts';
import type { TaskObject } from '../model/task-object.ts';
import type { Planner } from './planner.ts';
import { editing, type RecordTable } from './records.ts';
import { releaseHolds } from './release-holds.ts';
import type { ClusterStore } from './store/store.ts';
import {
  decideHostnames,
  hostnamesOfProject,
  hostnamesOfVolume,
} from '../cluster/decide/locations/hostnames.ts';
import { hostnameTags, type KeptHostname, type SlotHostname } from '../model/data/hostnames.ts';
import type { RestoreRecord } from '../model/backups/records.ts';

/** The store's part in moving, backing up and restoring data. Only on the leader. Errors: those of the deciders. */
export type Holds = {
  readonly volume: (name: string) => VolumeObject;
  /** Whether other nodes have their own files for it. */
  readonly hasCopies: (volume: VolumeObject) => boolean;
  /** The nodes that are ready, and whose labels permit the services of a volume. The most suitable is first. */
  readonly nodesFor: (volume: VolumeObject, preferredId?: string) => readonly NodeObject[];
  readonly groupsNamed: (name: string) => readonly DataGroup[];
  readonly groupsOnNode: (nodeId: string) => readonly DataGroup[];
  readonly planMove: (group: DataGroup, to: NodeObject | null) => DataMove;
  /** Waits a while for the one-off containers with this data. Returns one that still runs. */
  readonly awaitRuns: (group: DataGroup, signal: AbortSignal) => Promise<TaskObject | undefined>;
  readonly take: (wanted: Omit<DataHold, 'id' | 'term'>) => Promise<Hold>;
  readonly hostnames: (projectName: string) => readonly SlotHostname[];
  /** The tags with which a snapshot keeps the host names of a volume's containers. */
  readonly hostnameTags: (volumeId: string) => readonly string[];
  /** Replaces the containers that have other names. */
  readonly setHostnames: (names: readonly KeptHostname[]) => Promise<void>;
  /** This node has the files of the project from now on. */
  readonly setProjectNode: (projectName: string, nodeId: string) => Promise<void>;
  /** Lets services wait for lost data again, and removes new ones. `change` edits records in the same entry. */
  readonly undoVolumes: (
    restore: RestoreRecord & { readonly project: string },
    change: (table: RecordTable) => void,
  ) => Promise<void>;
};

/** Errors of all calls but `release`: CLUSTER_HOLD_LOST. */
export type Hold = {
  readonly id: string;
  readonly tasks: () => readonly TaskObject[];
  /** Resolves when the containers with the data have stopped. */
  readonly stop: (signal: AbortSignal) => Promise<void>;
  /** Ends the hold with the move. Returns the revision before it, as `release` does. */
  readonly move: (move: DataMove, left: readonly LeftVolume[]) => Promise<number>;
  /** A restore has brought the files, so services stop waiting for a lost volume. */
  readonly fill: () => Promise<void>;
  /** Lets the containers start again. */
  readonly release: () => Promise<number>;
};

type Parts = { readonly store: ClusterStore; readonly planner: Planner; readonly clock: Clock };

/** How long a job or an update may delay the stop. */
const busyMsMax = 30_000;
const checkMs = 500;

export function createHolds(parts: Parts): Holds {
  const { store, planner } = parts;
  return {
    volume: (name) => findVolume(store.view(), name),
    hasCopies: (volume) => hasCopies(store.view(), volume),
    nodesFor: (volume, preferredId) => {
      const users = servicesUsing(store.view(), 'volumes', volume.id);
      const suitable = nodesForUsers(store.view(), users);
      const rankOf = ({ id }: NodeObject): number =>
        (suitable.includes(id) ? 0 : 2) + Number(id !== preferredId);
      const constraints = users.flatMap(({ spec }) => spec.deploy?.placement?.constraints ?? []);
      return allOf(store.view(), 'node')
        .filter(
          (one) =>
            one.status === 'ready' &&
            one.availability === 'active' &&
            unmetConstraint(constraints, one) === undefined,
        )
        .toSorted((a, b) => rankOf(a) - rankOf(b));
    },
    groupsNamed: (name) => groupsNamed(store.view(), name),
    groupsOnNode: (nodeId) => groupsOnNode(store.view(), nodeId),
    planMove: (group, to) => planMove(store.view(), group, to),
    hostnames: (project) =>
      hostnamesOfProject(store.view(), project).map(({ serviceName, slot, name }) => ({
        serviceName,
        slot,
        name,
      })),
    hostnameTags: (id) =>
      hostnameTags(get(store.view(), 'volume', id)?.name ?? '', hostnamesOfVolume(store.view(), id)),
    setHostnames: async (names) => {
      await planner.submit((view) => ({ changes: decideHostnames(view, names), result: null }));
    },
    setProjectNode: async (projectName, nodeId) => {
      await planner.submit((view) => {
        const project = get(view, 'project', projectName);
        return {
          changes: project === undefined ? [] : [patch<'project'>(project, { nodeId })],
          result: null,
        };
      });
    },
    undoVolumes: async ({ project, lostVolumeIds = [], newVolumes = [] }, change) => {
      await planner.submit((view, idGenerator) => ({
        changes: [
          ...editing(change)(view, idGenerator).changes,
          ...decideLostAgain(view, project, lostVolumeIds),
          ...decideUnmade(view, newVolumes),
        ],
        result: null,
      }));
    },
    awaitRuns: async (group, signal) => {
      const isOver = (): boolean => signal.aborted || unfinishedRun(store.view(), group) === undefined;
      await waitUntil(isOver, store.onCommit.bind(store), { clock: parts.clock, msMax: busyMsMax });
      signal.throwIfAborted();
      return unfinishedRun(store.view(), group);
    },
    take: async (wanted) => {
      const hold = { ...wanted, id: planner.idGenerator.id(), term: store.leadership().term };
      const taken = holdOf(parts, hold);
      await planner
        .submit((view) => ({ changes: decideHold(view, hold), result: null }))
        .catch((error: unknown) => {
          // It may have been stored all the same.
          taken.release().catch(() => undefined);
          throw error;
        });
      return taken;
    },
  };
}

function holdOf({ store, planner, clock }: Parts, hold: DataHold): Hold {
  const isThis = ({ id }: DataHold): boolean => id === hold.id;
  /** NOTE: a leader in between may have started the containers. */
  const check = (view: View): void => {
    const { isLeader, term } = store.leadership();
    if (!isLeader || term !== hold.term) throw lost('the cluster has elected another leader');
    if (get(view, 'node', hold.nodeId)?.status !== 'ready' || !allHolds(view).some(isThis))
      throw lost('the node with the data is down');
  };
  const until = (isDone: (view: View) => boolean, msMax: number): Promise<void> =>
    waitUntil(() => isDone(store.view()), store.onCommit.bind(store), { clock, msMax });
  return {
    id: hold.id,
    tasks: () => heldTasks(store.view(), hold).filter((task) => !isLeaving(task)),
    stop: async (signal) => {
      await until((view) => signal.aborted || busyReason(view, hold) === null, busyMsMax);
      signal.throwIfAborted();
      await planner.submit((view) => {
        check(view);
        return { changes: decideStopping(view, hold), result: null };
      });
      // As long as their grace periods.
      while (!haveStopped(store.view(), hold)) {
        signal.throwIfAborted();
        check(store.view());
        await until((view) => haveStopped(view, hold), checkMs);
      }
    },
    move: async (move, left) => {
      const { revision } = await planner.submit((view, idGenerator) => {
        check(view);
        if (!haveStopped(view, hold)) throw lost('a container has started');
        const draft = new Draft(view, view.timeMs);
        const released = decideRelease(view, isThis);
        draft.apply(released);
        return {
          changes: [...released, ...decideMove(draft.view, { move, left }, idGenerator)],
          result: null,
        };
      });
      return revision;
    },
    fill: async () => {
      await planner.submit((view) => {
        const changes = decideFilled(view, hold);
        if (changes.length > 0) check(view);
        return { changes, result: null };
      });
    },
    release: () => releaseHolds({ store, planner, clock }, isThis),
  };
}

function lost(reason: string): AppError {
  return new AppError({
    code: 'CLUSTER_HOLD_LOST',
    message: `${reason}, so the command has ended; the data is where it was`,
    hint: 'run the command again',
  });
}
