import { compareText } from '../base/compare-text.ts';
import { servicesToStart, type StartOptions } from '../cluster/decide/commands.ts';
import { type DataKind, dataOf, findData } from '../cluster/decide/data.ts';
import { runningImage } from '../cluster/decide/docker-clients/kept-copies.ts';
import { put } from '../cluster/decide/draft.ts';
import { pathChanges } from '../cluster/decide/locations/changed-paths.ts';
import { lostDataOf } from '../cluster/decide/locations/lost-data.ts';
import { type ReadOnlyPath, readOnlyPathsOf } from '../cluster/decide/locations/read-only-paths.ts';
import { pathsInPlace, unlistedPaths } from '../cluster/lower/project-files.ts';
import { claimsAfter, type ServiceClaims } from '../cluster/decide/locations/claims.ts';
import { currentData, dataOnNode } from '../cluster/decide/locations/node-data.ts';
import { mountRowsOf } from '../cluster/decide/locations/mount-rows.ts';
import { contestedData } from '../cluster/decide/locations/staying-writers.ts';
import type { ContestedData } from '../model/data/data-record.ts';
import { nodeOfRun } from '../cluster/decide/locations/run-node.ts';
import { isToSetAside, slotsToSetAside } from '../cluster/decide/locations/set-aside.ts';
import { nodeBindingOf } from '../cluster/decide/node-bindings.ts';
import { heartbeatMsOf } from '../cluster/decide/node-health.ts';
import { hostnamesOfProject } from '../cluster/decide/locations/hostnames.ts';
import { isKeptVolume, ownerOfAnonymous } from '../cluster/decide/locations/kept-volumes.ts';
import { commonWrites } from '../cluster/decide/locations/several-writers.ts';
import { applicationData } from '../cluster/decide/locations/application-data.ts';
import {
  applicationScheduleOf,
  awaitsItsData,
  scheduledRepositoryOf,
  type Rescue,
  rescuesOf,
} from '../cluster/decide/locations/rescue.ts';
import { findNode, removalCommand, returnedNode } from '../cluster/decide/nodes.ts';
import { standbyStatuses } from '../cluster/decide/standby/status.ts';
import { awaitsRestore } from '../model/data/data-hold.ts';
import type { StandbyStatus } from '../model/standby/standby.ts';
import { applyChanges } from '../cluster/state/apply.ts';
import { servicesUsing, userNames } from '../cluster/decide/users.ts';
import { specWithReplicas } from '../cluster/decide/replicas.ts';
import { type MoveState, moveStateOf } from '../cluster/decide/rebalance.ts';
import {
  asRollback,
  type RollbackTarget,
  rollbackTarget,
} from '../cluster/decide/revisions/code-rollback.ts';
import { undoAction } from '../cluster/decide/revisions/code-and-settings.ts';
import { neededImages } from '../cluster/decide/revisions.ts';
import { type HeldImage, unneededImages } from '../cluster/decide/unneeded-images.ts';
import {
  chosenRevision,
  deploymentDetails,
  type DeploymentDetails,
  revisionProject,
  type RevisionSummary,
  type Rollback,
  rollbackDeployment,
  summarizeRevisions,
} from '../cluster/decide/rollback.ts';
import { possibleNodes } from '../cluster/decide/schedule/schedule.ts';
import { versionOf } from '../cluster/decide/versions.ts';
import { rollbackVersion, serviceRollback } from '../cluster/decide/service-change.ts';
import { type ServicePut, servicePut } from '../cluster/decide/docker-clients/service-put.ts';
import { explainService } from '../cluster/decide/why.ts';
import {
  allOf,
  emptyView,
  get,
  servicesOfProject,
  taskOfContainer,
  tasksOfService,
  type View,
} from '../cluster/state/view.ts';
import { imagesOfNode } from '../cluster/view/assignment.ts';
import { allRouted } from '../cluster/view/ingress.ts';
import type { NodeObjects } from '../model/assignment.ts';
import type { NodeData, NodeVolume, PathChange } from '../model/data/data-record.ts';
import type { PreparedDeployment } from '../model/deployment.ts';
import type { RoutedService } from '../model/ingress/ingress.ts';
import type {
  ConfigObject,
  NodeObject,
  ObjectOfKind,
  PinnedImage,
  SecretObject,
  ServiceObject,
  VolumeObject,
} from '../model/objects.ts';
import type { TaskObject } from '../model/task-object.ts';
import type { ObjectKind } from '../model/object-base.ts';
import type { Change, StoreEvent } from '../model/transaction.ts';
import type { CheckedDeployment } from './control.ts';
import type { ClusterStore } from './store/store.ts';
import { derived } from '../base/derived.ts';
import { guestsOf } from '../cluster/decide/docker-clients/guests.ts';
import { recordOf, recordsOf } from '../cluster/state/records.ts';
import type { Collection, RecordObject } from '../model/record.ts';
import { sourcesLeftRunning, storedRevision } from '../cluster/decide/revisions/stored-revision.ts';
import { changedSince, workingRevision } from '../cluster/decide/releases/begin-release.ts';
import { runningMigrations } from '../cluster/decide/releases/release-outcome.ts';
import type { RevisionObject } from '../model/objects.ts';
import { isVacated } from '../model/node-availability.ts';
import { type Remaining, remainingOn } from '../cluster/decide/departures/remaining.ts';
import { ingressCertificates } from '../cluster/view/ingress-certificates.ts';
import { reasonOfWait } from '../cluster/decide/updates/waiting-update.ts';
import {
  type MemberVolume,
  memberVolumes,
  inUseHint,
} from '../cluster/decide/members/member-volumes.ts';
import { type UnkeptFiles, unkeptFiles } from '../cluster/decide/revisions/rollback-files.ts';

/**
 * Queries on the local state. The daemon may not import the functions of the room `cluster`, so it calls them
 * here. Returns plain, sorted objects.
 */
export type Queries = {
  /** null if it does not exist. */
  readonly get: <Kind extends ObjectKind>(kind: Kind, id: string) => ObjectOfKind<Kind> | null;
  /** All objects of a kind, sorted by ID. */
  readonly all: <Kind extends ObjectKind>(kind: Kind) => readonly ObjectOfKind<Kind>[];
  /** A worker has no records. */
  readonly record: <Value>(of: Collection<Value>, key: string) => RecordObject<Value> | null;
  readonly records: <Value>(of: Collection<Value>) => readonly RecordObject<Value>[];
  readonly services: (projectName: string) => readonly ServiceObject[];
  /** The named services and their dependencies. Errors: those of `servicesToStart`. */
  readonly servicesToStart: (options: StartOptions) => readonly ServiceObject[];
  /** The tasks of one project, or all (null). Sorted by project, service and slot. */
  readonly tasks: (projectName: string | null) => readonly TaskObject[];
  /** The tasks of a project, and those of its guests (model/services/compose-labels.ts) as if they were its own. */
  readonly tasksWithGuests: (projectName: string) => readonly TaskObject[];
  /** null: the store does not know the container. */
  readonly taskOfContainer: (containerId: string) => TaskObject | null;
  /** Whether a task stays on a node that is drained or down, because its data is only there. */
  readonly isBound: (task: TaskObject) => boolean;
  /** The data that only this node has. */
  readonly dataOnNode: (node: NodeObject) => readonly NodeData[];
  /** The same without old copies. */
  readonly currentData: (node: NodeObject) => readonly NodeData[];
  readonly mountRows: (projectName: string) => ReturnType<typeof mountRowsOf>;
  readonly isKeptVolume: (volume: NodeVolume) => boolean;
  readonly isToSetAside: (volume: VolumeObject) => boolean;
  /** The names of the services whose containers have had data, also before a `down`. */
  readonly servicesWithFormerData: (projectName: string) => string[];
  readonly slotsToSetAside: (projectName: string) => ReturnType<typeof slotsToSetAside>;
  readonly ownerOfAnonymous: (volume: NodeVolume) => string | null;
  readonly commonWrites: (service: ServiceObject) => readonly string[];
  readonly scheduledRepositoryOf: (volumeName: string) => ReturnType<typeof scheduledRepositoryOf>;
  readonly applicationScheduleOf: (projectName: string) => ReturnType<typeof applicationScheduleOf>;
  readonly awaitsItsData: (projectName: string) => boolean;
  /** Whether a service waits for data that was lost with its node. */
  readonly awaitsRestore: (service: ServiceObject) => boolean;
  readonly readOnlyPaths: (projectName: string) => readonly ReadOnlyPath[];
  /** Errors: those of `applicationData`. */
  readonly applicationData: (projectName: string) => ReturnType<typeof applicationData>;
  /** For each replica of a service, its volume with this key of the compose file. */
  readonly memberVolumes: (service: ServiceObject, key: string) => readonly MemberVolume[];
  readonly inUseHint: (volumeName: string) => string;
  /** The volumes that get standby copies. */
  readonly standbys: (nowMs: number) => readonly StandbyStatus[];
  readonly rescues: (node: NodeObject) => readonly Rescue[];
  /** Where a container of `run` finds its data; `ownId` if that node will do. */
  readonly nodeOfRun: (run: Parameters<typeof nodeOfRun>[1], ownId: string) => string;
  /** The mounts that a deployment would give another path than the one with their data. */
  readonly pathChanges: (deployment: PreparedDeployment) => readonly PathChange[];
  readonly contestedData: (deployment: PreparedDeployment) => readonly ContestedData[];
  /** The paths that the services of an application mount where they are, and not as copies. */
  readonly pathsInPlace: (projectName: string) => readonly string[];
  /** Those of `pathsInPlace` for which a service has no list of files. */
  readonly unlistedPaths: (projectName: string) => readonly string[];
  /** Service name → the nodes that could get its containers after a deployment. */
  readonly possibleNodes: (
    checked: CheckedDeployment,
    projectName: string,
  ) => (name: string) => string[];
  readonly claimsAfter: (checked: CheckedDeployment, projectName: string) => readonly ServiceClaims[];
  /** By id, host name or the beginning of an id. Errors: CLUSTER_NODE_NOT_FOUND. */
  readonly node: (reference: string) => NodeObject;
  /** The heartbeat period of the cluster. */
  readonly heartbeatMs: () => number;
  /** The node that has joined with the name of this one since it was lost; null if there is none. */
  readonly heirOf: (node: NodeObject) => NodeObject | null;
  /** The command that gives up a node that is down. */
  readonly removalCommand: (node: NodeObject) => string;
  /** Services that use a network or a volume, or will use it: `app (web, db)`; '' for none. */
  readonly users: (kind: 'networks' | 'volumes', id: string) => string;
  /** Secrets or configs, sorted by name. */
  readonly data: (kind: DataKind) => readonly (SecretObject | ConfigObject)[];
  /** By id, name or the beginning of an id. Errors: those of `findData`. */
  readonly oneOfData: (kind: DataKind, reference: string) => SecretObject | ConfigObject;
  /** The definition of a service, or of its previous version, with the present number of containers. */
  readonly specOf: typeof specWithReplicas;
  /** The definition that a container was created with; null if it is not stored any more. */
  readonly versionOf: typeof versionOf;
  readonly runningImage: (service: ServiceObject) => ReturnType<typeof runningImage>;
  readonly rollbackVersion: typeof rollbackVersion;
  readonly rollbackDeployment: (rollback: Rollback) => PreparedDeployment | null;
  readonly serviceRollback: (name: Parameters<typeof serviceRollback>[1]) => PreparedDeployment;
  /** Errors: those of `servicePut`. */
  readonly servicePut: (wanted: ServicePut) => PreparedDeployment;
  /** Errors: CLUSTER_PROJECT_NOT_FOUND, CLUSTER_REVISION_NOT_FOUND. */
  readonly deploymentDetails: (projectName: string, number: number) => DeploymentDetails;
  /** See cluster/decide/revisions/code-rollback.ts for these two. */
  readonly rollbackTarget: (projectName: string, number: number | null) => RollbackTarget;
  readonly unkeptFiles: (projectName: string, number: number) => UnkeptFiles;
  readonly asRollback: <Given extends PreparedDeployment>(deployment: Given) => Given;
  /** The command that undoes what was deployed after this revision. */
  readonly undoCommand: (projectName: string, number: number) => string;
  /** The newest first. */
  readonly revisions: (
    projectName: string,
    reader?: { readonly isViewer: boolean },
  ) => readonly RevisionSummary[];
  /** Errors: those of `revisionProject`. */
  readonly revisionProject: (projectName: string, number: number) => ReturnType<typeof revisionProject>;
  /** null for `number`: the one that runs. */
  readonly storedRevision: (
    projectName: string,
    number: number | null,
  ) => ReturnType<typeof storedRevision>;
  readonly sourcesLeftRunning: (projectName: string) => ReturnType<typeof sourcesLeftRunning>;
  /** Why the open update of a service can't go on; null if it can. */
  readonly reasonOfWait: (service: ServiceObject) => string | null;
  /** Sentences; none where there is no such service. */
  readonly explain: (of: Parameters<typeof explainService>[1]) => readonly string[];
  /** Images that the containers assigned to a node were deployed with, by id. */
  readonly assignedImages: (nodeId: string) => ReadonlyMap<string, PinnedImage>;
  /** Images that a rollback may need, or a container on any node, by id. */
  readonly keptImages: () => ReadonlySet<string>;
  readonly unneededImages: (images: readonly HeldImage[]) => readonly string[];
  /** See cluster/decide/releases for these three. */
  readonly workingRevision: (projectName: string) => RevisionObject | null;
  readonly changedSince: (revision: RevisionObject) => readonly string[];
  readonly runningMigrations: (projectName: string) => readonly string[];
  readonly remainingOn: (nodeId: string) => readonly Remaining[];
  /** How far a move by `service rebalance` is. */
  readonly moveState: (serviceId: string, move: Parameters<typeof moveStateOf>[2]) => MoveState;
  /** The services with routes, as the proxies are told. */
  readonly routed: () => readonly RoutedService[];
  readonly certificates: () => ReturnType<typeof ingressCertificates>;
  /** The listener gets what has changed. */
  readonly onCommit: (listener: (changes: readonly StoreEvent[]) => void) => () => void;
};

/** The same queries for the assignment of one node: a worker has no store. */
export function queriesOf(objects: () => NodeObjects): Queries {
  const changesOf = ({ tasks, networks, volumes }: NodeObjects): Change[] =>
    [...tasks.map((one) => one.task), ...networks, ...volumes].map(put);
  const viewOf = derived(
    (now: NodeObjects): View =>
      applyChanges(emptyView(), { revision: 0, timeMs: 0, changes: changesOf(now) }).view,
  );
  return createQueries({ view: () => viewOf(objects()), onCommit: () => () => undefined });
}

export function createQueries(store: Pick<ClusterStore, 'view' | 'onCommit'>): Queries {
  const queries: Queries = {
    get: (kind, id) => get(store.view(), kind, id) ?? null,
    all: (kind) => allOf(store.view(), kind),
    record: (of, key) => recordOf(store.view(), of, key),
    records: (of) => recordsOf(store.view(), of),
    services: (projectName) => servicesOfProject(store.view(), projectName),
    servicesToStart: (options) => servicesToStart(store.view(), options),
    tasks: (projectName) => {
      const view = store.view();
      const tasks =
        projectName === null
          ? allOf(view, 'task')
          : servicesOfProject(view, projectName).flatMap((service) => tasksOfService(view, service.id));
      return [...tasks].sort(
        (a, b) =>
          compareText(a.projectName, b.projectName) ||
          compareText(a.serviceName, b.serviceName) ||
          a.slot - b.slot ||
          a.createdMs - b.createdMs,
      );
    },
    tasksWithGuests: (projectName) =>
      [
        ...queries.tasks(projectName),
        ...guestsOf(store.view(), projectName).flatMap(({ service, ...guest }) =>
          tasksOfService(store.view(), service.id).map((task) => ({ ...task, ...guest })),
        ),
      ].sort((a, b) => compareText(a.serviceName, b.serviceName) || a.slot - b.slot),
    taskOfContainer: (containerId) => taskOfContainer(store.view(), containerId),
    possibleNodes: ({ view, decision }, projectName) => {
      const next = applyChanges(view, { ...view, changes: decision.changes }).view;
      const services = new Map(servicesOfProject(next, projectName).map((one) => [one.name, one]));
      const nodesFor = possibleNodes(next);
      return (name) => {
        const service = services.get(name);
        return service === undefined ? [] : nodesFor(service);
      };
    },
    claimsAfter: ({ view, decision }, projectName) => claimsAfter(view, decision.changes, projectName),
    isBound: (task) => {
      const view = store.view();
      const node = get(view, 'node', task.nodeId ?? '');
      const service = get(view, 'service', task.serviceId);
      return isVacated(node) && service !== undefined && nodeBindingOf(view, service, task) !== null;
    },
    dataOnNode: (node) => dataOnNode(store.view(), node),
    currentData: (node) => currentData(store.view(), node),
    mountRows: (projectName) => mountRowsOf(store.view(), projectName),
    isKeptVolume: (volume) => isKeptVolume(store.view(), volume),
    isToSetAside: (volume) => isToSetAside(store.view(), volume),
    servicesWithFormerData: (projectName) =>
      hostnamesOfProject(store.view(), projectName).map((one) => one.serviceName),
    slotsToSetAside: (projectName) => slotsToSetAside(store.view(), projectName),
    ownerOfAnonymous: (volume) => ownerOfAnonymous(store.view(), volume),
    commonWrites: (service) => commonWrites(service, (id) => get(store.view(), 'volume', id)?.name),
    scheduledRepositoryOf: (volumeName) => scheduledRepositoryOf(store.view(), volumeName),
    applicationScheduleOf: (projectName) => applicationScheduleOf(store.view(), projectName),
    awaitsItsData: (projectName) => awaitsItsData(store.view(), projectName),
    awaitsRestore: (service) =>
      lostDataOf(store.view(), service).length > 0 ||
      Object.values(service.refs.volumes).some((id) => awaitsRestore(get(store.view(), 'volume', id))),
    readOnlyPaths: (projectName) => readOnlyPathsOf(store.view(), projectName),
    applicationData: (projectName) => applicationData(store.view(), projectName),
    memberVolumes: (service, key) => memberVolumes(store.view(), service, key),
    inUseHint: (name) => inUseHint(store.view(), name),
    standbys: (nowMs) => standbyStatuses(store.view(), nowMs),
    rescues: (node) => rescuesOf(store.view(), node),
    nodeOfRun: (run, ownId) => nodeOfRun(store.view(), run, ownId),
    pathChanges: (deployment) => pathChanges(store.view(), deployment),
    contestedData: (deployment) => contestedData(store.view(), deployment),
    pathsInPlace: (name) => [...new Set(servicesOfProject(store.view(), name).flatMap(pathsInPlace))],
    unlistedPaths: (name) => [...new Set(servicesOfProject(store.view(), name).flatMap(unlistedPaths))],
    node: (reference) => findNode(store.view(), reference),
    heartbeatMs: () => heartbeatMsOf(store.view()),
    heirOf: (node) => returnedNode(store.view(), node),
    removalCommand: (node) => removalCommand(store.view(), node).text,
    users: (kind, id) => userNames(servicesUsing(store.view(), kind, id)),
    data: (kind) => dataOf(store.view(), kind),
    oneOfData: (kind, reference) => findData(store.view(), kind, reference),
    specOf: specWithReplicas,
    versionOf,
    runningImage: (service) => runningImage(store.view(), service),
    rollbackVersion,
    rollbackDeployment: (rollback) => rollbackDeployment(store.view(), rollback),
    serviceRollback: (name) => serviceRollback(store.view(), name),
    servicePut: (wanted) => servicePut(store.view(), wanted),
    deploymentDetails: (projectName, number) => deploymentDetails(store.view(), projectName, number),
    revisions: (projectName, reader) => summarizeRevisions(store.view(), projectName, reader),
    rollbackTarget: (projectName, number) => rollbackTarget(store.view(), projectName, number),
    undoCommand: (projectName, number) => undoAction(store.view(), projectName, number).command,
    unkeptFiles: (name, number) => unkeptFiles(store.view(), chosenRevision(store.view(), name, number)),
    asRollback: (deployment) => asRollback(store.view(), deployment),
    revisionProject: (projectName, number) => revisionProject(store.view(), projectName, number),
    storedRevision: (projectName, number) => storedRevision(store.view(), projectName, number),
    sourcesLeftRunning: (projectName) => sourcesLeftRunning(store.view(), projectName),
    reasonOfWait: (service) => reasonOfWait(store.view(), service),
    explain: (of) => explainService(store.view(), of),
    assignedImages: (nodeId) => imagesOfNode(store.view(), nodeId),
    workingRevision: (projectName) => workingRevision(store.view(), projectName),
    changedSince: (revision) => changedSince(store.view(), revision),
    runningMigrations: (projectName) => runningMigrations(store.view(), projectName),
    unneededImages: (images) => unneededImages(store.view(), images),
    remainingOn: (nodeId) => remainingOn(store.view(), nodeId),
    moveState: (serviceId, move) => moveStateOf(store.view(), serviceId, move),
    routed: () => allRouted(store.view()),
    certificates: () => ingressCertificates(store.view()),
    keptImages: () => neededImages(store.view()),
    onCommit: (listener) => store.onCommit(({ events }) => listener(events)),
  };
  return queries;
}
