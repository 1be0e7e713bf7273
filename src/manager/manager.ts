import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { Random } from '../base/random.ts';
import { put, unstored } from '../cluster/decide/draft.ts';
import {
  decideShutdown,
  decideStop,
  doubtStatuses,
  type ShutdownStage,
} from '../cluster/decide/node-health.ts';
import { get } from '../cluster/state/view.ts';
import type { ClusterObject } from '../model/objects.ts';
import type { TaskImage } from '../model/task-object.ts';
import type { ManagerEnd } from '../wire/session.ts';
import { Admission } from './admission.ts';
import { watchAwaitedNodes } from './awaited-nodes.ts';
import { canaryDuty } from './canary-watch.ts';
import { createControl, type Control } from './control.ts';
import { Dispatch } from './dispatch.ts';
import type { Holds } from './holds.ts';
import { Planner } from './planner.ts';
import { createQueries, type Queries } from './queries.ts';
import { createRecords, type Records } from './records.ts';
import { releaseHolds } from './release-holds.ts';
import { createResources, type Resources } from './resources.ts';
import { type Duty, runDuties } from './runner.ts';
import { createDryRun, type DryRun } from './dry-run.ts';
import { createSchedules, type Schedules } from './schedules/schedules.ts';
import type { ClusterStore } from './store/store.ts';
import { respreadDuty } from './respread.ts';
import { backupMarksDuty } from './backup-marks.ts';

export type Manager = {
  readonly control: Control;
  readonly queries: Queries;
  readonly admission: Admission;
  readonly resources: Resources;
  readonly records: Records;
  readonly schedules: Schedules;
  /** Performs further duties whenever this manager is the leader. Out: ends that. */
  readonly runDuties: (duties: readonly Duty[]) => () => void;
  /** Loaded by its first use. */
  readonly holds: () => Promise<Holds>;
  /** For `--dry-run` and `--plan`. */
  readonly dryRun: (images: ReadonlyMap<string, TaskImage>, signal?: AbortSignal) => DryRun;
  readonly connectAgent: (end: ManagerEnd) => void;
  readonly gate: Pick<Dispatch['gate'], 'noteRefusal' | 'refusals'>;
  readonly needsHeld: Dispatch['needsHeld'];
  readonly noteHeartbeat: Dispatch['noteHeartbeat'];
  /** Gives a node whose daemon is stopping time to come back. */
  readonly noteStop: (nodeId: string) => Promise<unknown>;
  readonly noteShutdown: (nodeId: string, stage: ShutdownStage) => Promise<unknown>;
  /** Asks all nodes for their measurements; empty unless this manager leads. It takes two seconds at most. */
  readonly samples: Dispatch['samples'];
  readonly whenAppliedElsewhere: Dispatch['whenAppliedElsewhere'];
  /** Stops the manager; containers and the store are not affected. */
  readonly close: () => Promise<void>;
};

type ManagerOptions = {
  readonly store: ClusterStore;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly addressPools: ClusterObject['addressPools'];
  /** The machine that this manager runs on. */
  readonly machine?: { readonly nodeId: string; readonly bootId: string };
  /** The numbers of the nodes whose machines answer the pings of this one. */
  readonly reachedNodes?: () => readonly number[];
};

/** The manager of one member. It only works while its store is the leader. */
export function createManager(options: ManagerOptions): Manager {
  const { store, log, clock } = options;
  const planner = new Planner(options);
  const dispatch = new Dispatch({ store, planner, clock, log, reachedNodes: options.reachedNodes });
  const stopWaiting = watchAwaitedNodes({ store, planner, clock, log });
  const stopDuties = runDuties(options, [
    canaryDuty({ store, planner, clock, log, samples: dispatch.samples }),
    respreadDuty(planner, clock),
    backupMarksDuty(planner),
  ]);
  let ownTerm: number | null = null;
  /** The commands that held data have ended with the leader that ran them, or are from a backup. */
  const endHolds = (): void => {
    if (ownTerm === store.leadership().term) return;
    ownTerm = store.leadership().term;
    releaseHolds({ store, planner, clock }, () => true).catch((error: unknown) =>
      log.warn('manager.holds-not-released', { error: String(error) }),
    );
  };
  const begin = (): void => {
    planner
      .submit((view) => ({
        changes: [
          ...clusterChanges(get(view, 'cluster', clusterId), options.addressPools),
          ...(options.machine === undefined ? [] : doubtStatuses(view, options.machine)),
        ],
        result: null,
      }))
      .catch((error: unknown) => {
        log.warn('manager.pools-not-set', { error: String(error) });
      });
    endHolds();
    planner.reconsider();
  };
  const unsubscribe = store.onLeadership((leadership) => {
    if (leadership.isLeader) begin();
  });
  if (store.leadership().isLeader) begin();
  const records = createRecords(store, planner);
  const schedules = createSchedules({ store, records, samples: dispatch.samples, clock, log });
  return {
    control: createControl({ store, planner, clock, askNodes: dispatch.askNodes }),
    queries: createQueries(store),
    admission: new Admission({ store, planner, clock, random: options.random }),
    resources: createResources(planner, store.view),
    records,
    schedules,
    runDuties: (duties) => runDuties(options, duties),
    holds: async () => (await import('./holds.ts')).createHolds({ store, planner, clock }),
    dryRun: (images, signal) => createDryRun({ store, clock, images, signal }),
    connectAgent: (end) => dispatch.connect(end),
    gate: dispatch.gate,
    needsHeld: dispatch.needsHeld,
    noteHeartbeat: dispatch.noteHeartbeat,
    noteStop: (nodeId) =>
      planner.submit((view) => ({ changes: decideStop(view, nodeId, clock.nowMs()), result: null })),
    noteShutdown: (nodeId, stage) =>
      planner.submit((view) => ({
        changes: decideShutdown(view, nodeId, { ...stage, timeMs: clock.nowMs() }),
        result: null,
      })),
    samples: dispatch.samples,
    whenAppliedElsewhere: dispatch.whenAppliedElsewhere,
    close: async () => {
      unsubscribe();
      stopWaiting();
      schedules.close();
      stopDuties();
      dispatch.close();
      await planner.close();
    },
  };
}

const clusterId = 'cluster';

/** The address pools come from the daemon's configuration; existing networks keep their subnets. */
function clusterChanges(
  known: ClusterObject | undefined,
  addressPools: ClusterObject['addressPools'],
): ReturnType<typeof put>[] {
  if (known !== undefined && JSON.stringify(known.addressPools) === JSON.stringify(addressPools))
    return [];
  return [
    put(
      known === undefined
        ? { kind: 'cluster', id: clusterId, ...unstored, name: clusterId, featureLevel: 1, addressPools }
        : { ...known, addressPools },
    ),
  ];
}
