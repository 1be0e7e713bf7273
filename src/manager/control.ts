import type { Clock } from '../base/clock.ts';
import type { Diagnostic } from '../base/diagnostic.ts';
import { refusalOf } from '../base/refusal.ts';
import {
  decideRemove,
  decideRestart,
  decideScale,
  decideStart,
  decideStop,
  type DownOptions,
  heldBack,
  orphansLeft,
  type StartOptions,
  type StopOptions,
} from '../cluster/decide/commands.ts';
import { type IdGenerator, patch, put } from '../cluster/decide/draft.ts';
import {
  canBeSetAside,
  isToSetAside,
  keepsAllVolumes,
  replacedAfterDown,
  type Dropping,
  volumesSetAside,
  withAnonymousSetAside,
} from '../cluster/decide/locations/set-aside.ts';
import { isGuarded } from '../cluster/decide/harms/intent.ts';
import {
  decideRemoveNode,
  decideUpdateNode,
  type NodeUpdate,
  type RemovalOptions,
} from '../cluster/decide/nodes.ts';
import { decideContainerUpdate } from '../cluster/decide/container-update.ts';
import { refuseSecondServers } from '../cluster/decide/locations/second-servers.ts';
import { severalWriterWarnings } from '../cluster/decide/locations/several-writers.ts';
import { resultOf } from '../cluster/decide/ended-tasks.ts';
import {
  cancelRebalance,
  decideRebalance,
  type RebalanceOptions,
  type RebalanceStep,
} from '../cluster/decide/rebalance.ts';
import { decideRename } from '../cluster/decide/rename.ts';
import { refuseGoneOwners, refuseStoppedOwners } from '../cluster/decide/stacks/stopped-owners.ts';
import { decideReplica, type ReplicaCommand } from '../cluster/decide/replica.ts';
import { decideRollback, type Rollback } from '../cluster/decide/rollback.ts';
import { serviceRollback } from '../cluster/decide/service-change.ts';
import { withPut } from '../cluster/decide/docker-clients/service-put.ts';
import { decideStack, type StackDecision } from '../cluster/decide/stack.ts';
import { get, servicesOfProject, tasksOfService, type View } from '../cluster/state/view.ts';
import { keptAdvice, setAsideText } from '../model/data/data-hold.ts';
import type { DeploymentFacts } from '../model/data/harm-facts.ts';
import type { InformedDeployment, PreparedDeployment } from '../model/deployment.ts';
import { isServedFormer } from '../cluster/decide/updates/restarts.ts';
import { withSlotsHeld } from '../cluster/decide/updates/waiting-update.ts';
import type { ContainerUpdate } from '../model/services/updated-spec.ts';
import type { Change } from '../model/transaction.ts';
import type { ChangeEvent } from '../model/progress.ts';
import { type GoalScope, obstaclesOf } from '../cluster/decide/goals.ts';
import type { Planner } from './planner.ts';
import { followProgress } from './progress.ts';
import type { AskNodes } from './responses.ts';
import type { ClusterStore } from './store/store.ts';
import { refuseLostPorts } from '../cluster/decide/docker-clients/claim-at-start.ts';
import { decideLeaveSlot, decideTakeSlot, withCopies } from '../cluster/decide/docker-clients/copies.ts';
import { maintenanceAfterDown } from '../cluster/decide/stacks/stack-maintenance.ts';
import { decideDownWithGuests, decideUp } from '../cluster/decide/docker-clients/take-over.ts';
import { failRelease } from '../cluster/decide/releases/fail-release.ts';
import { releaseOf } from '../cluster/decide/releases/release-outcome.ts';
import { applyChanges } from '../cluster/state/apply.ts';
import type { Scope } from './progress-reporter.ts';

/**
 * Returned by calls that change something, as soon as the change is durable. Follow it with `progress`,
 * starting at `revision`.
 */
export type ControlResponse = {
  readonly revision: number;
  /** The affected services. */
  readonly services: readonly string[];
  /** Only this container of the service is affected. */
  readonly slot?: number;
  /** The release that an atomic deployment has begun. */
  readonly releaseId?: string | undefined;
  /** The revision whose deployment has begun. */
  readonly revisionId?: string | undefined;
  /** The services that a rollback has left as they were. */
  readonly spared?: readonly string[];
  readonly warnings: readonly Warning[];
};

/** A decision, and the state that it is based on. */
export type CheckedDeployment = { readonly view: View; readonly decision: StackDecision };

export type Warning = { readonly code: string; readonly message: string };

/**
 * The API calls that change something. Errors: those of the decisions (CLUSTER_*) and of the store
 * (MANAGER_*).
 */
export type Control = {
  /** Throws all errors that `deploy` would throw, and changes nothing. */
  readonly check: (deployment: PreparedDeployment) => Promise<CheckedDeployment>;
  /** `checked`: the result of `check` for the same deployment; it is used if nothing has changed since. */
  readonly deploy: (
    deployment: InformedDeployment,
    checked?: CheckedDeployment,
    anonymousVolumes?: Dropping['anonymousVolumes'],
  ) => Promise<ControlResponse>;
  /** Restores a revision of the application; null for the one before the current. `restored`: its number. */
  readonly rollback: (
    options: Rollback & DeploymentFacts,
  ) => Promise<ControlResponse & { readonly restored: number }>;
  /** Makes a release fail, if it is still open. */
  readonly cancelRelease: (projectName: string, releaseId: string) => Promise<void>;
  /** Restores the definition that a service had before its last update. */
  readonly rollbackService: (
    of: DeploymentFacts & {
      readonly projectName: string;
      readonly serviceName: string;
    },
  ) => Promise<ControlResponse>;
  readonly stop: (options: StopOptions) => Promise<ControlResponse>;
  readonly start: (options: StartOptions) => Promise<ControlResponse>;
  readonly restart: (
    options: StopOptions & { readonly withDependents: boolean },
  ) => Promise<ControlResponse>;
  /** Starts, stops or restarts one of several containers of a service. */
  readonly changeReplica: (command: ReplicaCommand) => Promise<ControlResponse>;
  readonly down: (options: DownOptions) => Promise<ControlResponse>;
  readonly scale: (options: {
    readonly projectName: string;
    readonly replicas: Readonly<Record<string, number>>;
  }) => Promise<ControlResponse>;
  readonly remove: (
    options: StopOptions & Dropping & { readonly isStopping: boolean; readonly removeVolumes: boolean },
  ) => Promise<ControlResponse>;
  /**
   * Removes one container; if its service still needs it, another one replaces it. A stopped service is
   * removed with its last container.
   */
  readonly removeTask: (
    taskId: string,
    options: Pick<Dropping, 'anonymousVolumes'> & {
      readonly volumes: boolean;
      readonly stopGraceMs: number | null;
    },
  ) => Promise<void>;
  /** Errors: those of cluster/decide/nodes.ts. */
  readonly updateNode: (reference: string, update: NodeUpdate) => Promise<void>;
  readonly removeNode: (reference: string, options: RemovalOptions) => Promise<void>;
  /** Begins to move one container to an emptier node. */
  readonly rebalance: (options: RebalanceOptions) => Promise<RebalanceStep>;
  readonly cancelRebalance: (taskId: string) => Promise<void>;
  /** Errors: those of `decideRename`. */
  readonly rename: (containerId: string, to: string) => Promise<void>;
  /** Makes a container of an application a standalone one, and leaves its slot vacant. */
  readonly releaseContainer: (containerId: string) => Promise<void>;
  /** On a single node: lets a tool's copy take its slot in its service. Errors: those of `decideTakeSlot`. */
  readonly takeSlot: (containerId: string) => Promise<void>;
  /** Errors: those of `decideContainerUpdate`. */
  readonly updateContainer: (containerId: string, update: ContainerUpdate) => Promise<void>;
  /** What a goal is still waiting for: one phrase per container. */
  readonly obstacles: (scope: GoalScope) => readonly string[];
  /**
   * Yields the progress of a change until the goal is reached. Throws the first failures; ends early when
   * aborted.
   */
  readonly progress: (options: Omit<Scope, 'updating'>) => AsyncIterable<ChangeEvent>;
};

type Decision = {
  readonly changes: readonly Change[];
  readonly services: readonly string[];
  readonly warnings?: readonly Warning[];
};

export function createControl(options: {
  readonly store: Pick<ClusterStore, 'view' | 'watch'>;
  readonly planner: Pick<Planner, 'submit' | 'idGenerator'>;
  readonly clock: Clock;
  readonly askNodes: AskNodes;
}): Control {
  const { store, planner } = options;
  const change = async (
    decide: (view: View, idGenerator: IdGenerator) => Decision,
  ): Promise<ControlResponse> => {
    const { result, revision } = await planner.submit((view, idGenerator) => {
      const { changes, services, warnings = [] } = decide(view, idGenerator);
      return {
        changes,
        result: {
          services,
          warnings,
          ...begunRelease(view, changes),
          ...begunDeployment(changes),
          ...sparedServices(changes),
        },
      };
    });
    return { revision, ...result };
  };
  const changeServices = (
    selection: Parameters<typeof withCopies>[1],
    decide: (view: View) => Decision,
  ): Promise<ControlResponse> => change((view) => withCopies(view, selection, decide));
  return {
    check: async (deployment) => {
      const view = store.view();
      const decision = refuseIfAny(decideUp(view, deployment, planner.idGenerator));
      refuseGoneOwners(view, decision.changes, { mayCreate: true });
      refuseStoppedOwners(view, decision.changes);
      return { view, decision };
    },
    deploy: (deployment, checked, anonymousVolumes = []) =>
      change((view, idGenerator) => {
        const { changes, ...rest } = accepted(
          checked?.view === view ? checked.decision : decideUp(view, deployment, idGenerator),
        );
        const decision = { ...rest, changes: withPut(view, deployment, changes, options.clock.nowMs()) };
        const dropping = {
          projectName: deployment.project.name,
          anonymousVolumes,
          areAllKept: isGuarded(deployment),
        };
        return anonymousVolumes.length === 0
          ? decision
          : keeping(view, { ...dropping, decision }, idGenerator);
      }),
    rollback: async (one) => {
      const { result, revision } = await planner.submit((view, idGenerator) => {
        const decision = decideRollback(view, one, idGenerator);
        const { changes, ...rest } = accepted(decision);
        return {
          changes,
          result: { ...rest, ...begunDeployment(changes), restored: decision.revision.number },
        };
      });
      return { revision, ...result };
    },
    cancelRelease: async (projectName, releaseId) => {
      await change((view, idGenerator) => {
        const error = {
          code: 'CLUSTER_RELEASE_CANCELLED',
          message: 'the deployment was cancelled',
          hint: null,
        };
        const failing = { error, idGenerator, nowMs: options.clock.nowMs() };
        const isMeant = releaseOf(view, projectName)?.id === releaseId;
        return withServices(isMeant ? failRelease(view, projectName, failing) : []);
      });
    },
    rollbackService: ({ projectName, serviceName, ...facts }) =>
      change((view, idGenerator) => {
        const deployment = { ...serviceRollback(view, { projectName, serviceName }), ...facts };
        return accepted(decideStack(view, deployment, idGenerator));
      }),
    stop: (one) => changeServices(one, (view) => withServices(decideStop(view, one))),
    start: (one) =>
      changeServices(one, (view) => {
        const decision = decideStart(view, one);
        return one.isRestore === true ? decision : starting(view, decision);
      }),
    restart: (one) =>
      changeServices(one, (view) => starting(view, withServices(decideRestart(view, one)))),
    changeReplica: (one) => change((view) => starting(view, withServices(decideReplica(view, one)))),
    down: (one) => change((view) => decideDownWithWarnings(view, one, planner.idGenerator)),
    scale: (one) =>
      changeServices({ ...one, services: Object.keys(one.replicas) }, (view) => {
        const changes = decideScale(view, one);
        refuseSecondServers(view, changes);
        const warnings = severalWriterWarnings(view, changes, one.replicas).map(warningOf);
        return { changes, services: Object.keys(one.replicas).sort(), warnings };
      }),
    remove: (one) =>
      changeServices(one, (view) => {
        const { changes, running } = decideRemove(view, one);
        const decision = { ...withServices(changes), warnings: running.map(keptWarning) };
        return keeping(view, { ...one, decision }, planner.idGenerator);
      }),
    removeTask: async (taskId, one) => {
      await planner.submit((view, idGenerator) => {
        const decision = withServices(decideRemoveTask(view, taskId, one, idGenerator));
        const projectName = get(view, 'task', taskId)?.projectName ?? '';
        return {
          changes: keeping(view, { ...one, projectName, decision }, idGenerator).changes,
          result: null,
        };
      });
    },
    updateNode: async (reference, update) => {
      await planner.submit((view, idGenerator) => ({
        changes: decideUpdateNode(view, reference, update, idGenerator.id()),
        result: null,
      }));
    },
    removeNode: async (reference, options) => {
      await change((view) => withServices(decideRemoveNode(view, reference, options)));
    },
    rebalance: async (one) => (await planner.submit((view) => decideRebalance(view, one))).result,
    cancelRebalance: async (taskId) => {
      await planner.submit((view) => ({ changes: cancelRebalance(view, taskId), result: null }));
    },
    rename: async (containerId, to) => {
      await planner.submit((view) => ({ changes: decideRename(view, containerId, to), result: null }));
    },
    releaseContainer: async (containerId) => {
      await change((view, idGenerator) => withServices(decideLeaveSlot(view, containerId, idGenerator)));
    },
    takeSlot: async (containerId) => {
      await change((view, idGenerator) => withServices(decideTakeSlot(view, containerId, idGenerator)));
    },
    updateContainer: async (containerId, update) => {
      await planner.submit((view) => ({
        changes: decideContainerUpdate(view, containerId, update),
        result: null,
      }));
    },
    obstacles: (scope) => obstaclesOf(store.view(), scope),
    progress: (one) => followProgress(options, one),
  };
}

/** For the commands that start existing containers. */
function starting(view: View, decision: Decision): Decision {
  refuseGoneOwners(view, decision.changes);
  refuseStoppedOwners(view, decision.changes);
  refuseSecondServers(view, decision.changes);
  refuseLostPorts(view, decision.changes);
  return decision;
}

function begunRelease(view: View, changes: readonly Change[]): Pick<ControlResponse, 'releaseId'> {
  for (const change of changes) {
    if (change.kind !== 'put' || change.object.kind !== 'project') continue;
    const { name, release } = change.object;
    if (release !== undefined && release.id !== releaseOf(view, name)?.id)
      return { releaseId: release.id };
  }
  return {};
}

function begunDeployment(changes: readonly Change[]): Pick<ControlResponse, 'revisionId'> {
  for (const change of changes)
    if (change.kind === 'put' && change.object.kind === 'revision' && change.object.deployment?.awaited)
      return { revisionId: change.object.id };
  return {};
}

function sparedServices(changes: readonly Change[]): Pick<ControlResponse, 'spared'> {
  for (const change of changes) {
    if (change.kind !== 'put' || change.object.kind !== 'revision') continue;
    const { services, deployment: { restores, spared: parts = [] } = {} } = change.object;
    const spared = Object.keys(services).filter((name) => parts.includes(`services.${name}`));
    if (restores !== undefined && spared.length > 0) return { spared };
  }
  return {};
}

function decideDownWithWarnings(view: View, options: DownOptions, ids: IdGenerator): Decision {
  const orphans = orphansLeft(view, options);
  const left = orphans.length === 0 ? [] : [orphansWarning(orphans)];
  const areAllKept =
    options.removeVolumes && keepsAllVolumes(view, options.projectName, options.services);
  const removal = { ...options, areAllKept, changes: decideDownWithGuests(view, options) };
  const { changes, kept: anonymous } = withAnonymousSetAside(view, removal, ids);
  const after = applyChanges(view, { ...view, changes }).view;
  const maintenance = maintenanceAfterDown(after, options);
  const kept = [
    ...volumesSetAside(view, changes, ids, areAllKept ? canBeSetAside : isToSetAside),
    ...anonymous,
  ];
  const replaced = replacedAfterDown(view, options);
  const warnings: Warning[] = [
    ...left,
    ...heldBack(after, options),
    ...maintenance.warnings,
    ...kept.map(setAsideWarning),
    ...replaced.left.map((name): Warning => ({
      code: 'CLUSTER_VOLUME_KEPT',
      message: `volume ${name} has former files, and stays. ${keptAdvice(name)}`,
    })),
  ];
  const { projectName } = options;
  const isEmpty = changes.length === 0 && servicesOfProject(view, projectName).length === 0;
  return {
    ...withServices([...changes, ...maintenance.changes, ...replaced.changes, ...kept.map(put)]),
    warnings: isEmpty && warnings.length === 0 ? [nothingToRemoveWarning(projectName)] : warnings,
  };
}

/** The decision, with the protected anonymous volumes that it drops set aside. */
function keeping(
  view: View,
  { decision, ...dropping }: Dropping & { readonly decision: Decision },
  ids: IdGenerator,
): Decision {
  const { changes, kept } = withAnonymousSetAside(view, { ...dropping, changes: decision.changes }, ids);
  const warnings = [...(decision.warnings ?? []), ...kept.map(setAsideWarning)];
  return { ...decision, changes: [...changes, ...kept.map(put)], warnings };
}

function setAsideWarning(kept: Parameters<typeof setAsideText>[0]): Warning {
  return { code: 'CLUSTER_VOLUME_KEPT', message: setAsideText(kept) };
}

function orphansWarning(names: readonly string[]): Warning {
  return {
    code: 'CLUSTER_ORPHANS',
    message:
      `found orphan containers and kept them: ${names.join(', ')} (to remove them too: ` +
      '--remove-orphans)',
  };
}

function nothingToRemoveWarning(projectName: string): Warning {
  return {
    code: 'CLUSTER_NOTHING_TO_REMOVE',
    message: `No resource found to remove for project "${projectName}".`,
  };
}

function keptWarning(serviceName: string): Warning {
  return {
    code: 'CLUSTER_SERVICE_RUNNING',
    message: `service ${serviceName} has running containers and was kept: stop it first, or use --stop`,
  };
}

/** The removal of a container by `rm`. */
export function decideRemoveTask(
  view: View,
  taskId: string,
  { volumes, stopGraceMs }: Parameters<Control['removeTask']>[1],
  idGenerator: IdGenerator,
): Change[] {
  const task = get(view, 'task', taskId);
  if (task === undefined || task.desired === 'removed') return [];
  const removal = patch<'task'>(task, {
    desired: 'removed',
    removeVolumes: volumes,
    stopGraceMs: stopGraceMs ?? task.stopGraceMs,
  });
  const service = get(view, 'service', task.serviceId);
  // A stopped service without containers is removed: otherwise, it would get a new, stopped one. One of `run` has a
  // second task while its node is down, which waits for a node.
  const isLast =
    service?.run !== undefined ||
    (service?.desired === 'stopped' &&
      tasksOfService(view, service.id).every((one) => one.id === taskId));
  if (service === undefined) return [removal, ...resultOf(view, task, idGenerator)];
  if (isLast) return [removal, patch<'service'>(service, { desired: 'removed' })];
  // If the new version can't start, the successor gets the version that has served.
  const isHeld = service.desired === 'running' && isServedFormer(service, task);
  const update = withSlotsHeld(view, service, isHeld ? [task] : []);
  const holding = update === null ? [] : [patch<'service'>(service, { update })];
  return [removal, ...holding, ...resultOf(view, task, idGenerator)];
}

function withServices(changes: readonly Change[]): Decision {
  return { changes, services: servicesOf(changes) };
}

/** The services that a list of changes affects, directly or through their tasks. */
function servicesOf(changes: readonly Change[]): string[] {
  const names = new Set<string>();
  for (const change of changes) {
    if (change.kind !== 'put') continue;
    if (change.object.kind === 'service') names.add(change.object.name);
    if (change.object.kind === 'task') names.add(change.object.serviceName);
  }
  return [...names].sort();
}

/** The decision and its warnings. Throws its errors. */
function accepted(decision: StackDecision): Required<Decision> {
  const { changes, services, diagnostics } = refuseIfAny(decision);
  return { changes, services, warnings: diagnostics.map(warningOf) };
}

function refuseIfAny(decision: StackDecision): StackDecision {
  if (!decision.isRefused) return decision;
  throw refusalOf(decision.diagnostics.filter((one) => one.severity === 'error'));
}

function warningOf(one: Diagnostic): Warning {
  return {
    code: one.code,
    message: one.hint === undefined ? one.message : `${one.message} (${one.hint})`,
  };
}
