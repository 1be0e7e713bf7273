import type { Diagnostic } from '../../../base/diagnostic.ts';
import { refusalOf } from '../../../base/refusal.ts';
import { isDataDir } from '../../../model/data/databases.ts';
import { graphOf } from '../../../graph/graph.ts';
import { completedBefore } from '../../../graph/order.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import {
  databaseBelow,
  databaseOf,
  serverFilesIn,
  type ServiceDatabase,
  type ServiceFacts,
} from '../../../model/data/database-server.ts';
import { clusterGap } from '../../../model/node-version.ts';
import type { ServiceObject } from '../../../model/objects.ts';
import { comesBackAfterReboot, restartPolicyOf } from '../../restart.ts';
import { endCommand, isStandalone } from '../../../model/standalone.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { applyChanges } from '../../state/apply.ts';
import { isAlive } from '../../state/node-use.ts';
import { allOf, get, servicesOfProject, tasksOfService, type View } from '../../state/view.ts';
import { isAtRest, isLeaving } from '../facts.ts';
import { possibleNodes } from '../schedule/schedule.ts';
import { problem } from '../stack-objects.ts';
import { placesWritten, placeText, touches, type WrittenPlace } from './written-places.ts';
import { factsOf } from './service-facts.ts';
import { commonWrites, mostContainers } from './several-writers.ts';

/*
 * No command starts a database server on the files that the server of another service runs on, in any application.
 * Only commands are checked, so a server that runs already is still updated and restarted, also after a reboot.
 */

/** `files`: see `serverFilesIn`. */
type Server = {
  readonly service: ServiceObject;
  readonly place: WrittenPlace;
  readonly files: string;
  readonly database: ServiceDatabase;
};
type ImageCommands = PreparedDeployment['imageCommands'];

/**
 * Returns the errors and warnings for the servers that these changes start. `deployment` is absent if a command starts
 * stored services.
 */
export function checkSecondServers(
  view: View,
  changes: readonly Change[],
  deployment?: Pick<PreparedDeployment, 'imageCommands' | 'isReturn'>,
): Diagnostic[] {
  const { imageCommands, isReturn = false } = deployment ?? {};
  const ids = changedDatabaseIds(view, changes, imageCommands);
  if (ids.length === 0) return [];
  const next = applyChanges(view, { ...view, changes }).view;
  const running = allOf(view, 'service')
    .flatMap((one) => serversOf(view, one))
    .filter((one) => activeTasks(view, one.service).length > 0);
  const wanted = ids.flatMap((id) => wantedServers(next, id, imageCommands));
  const scaled = isReturn ? [] : wanted.filter((one) => isScaledUp(one, running));
  if (scaled.length > 0) return scaled.map(replicaRefusal);
  const starting = wanted.filter(
    ({ service, files }) => !running.some((one) => one.service.id === service.id && one.files === files),
  );
  return starting.flatMap((server, index) => {
    const isRival = (other: Server): boolean =>
      other.files === server.files &&
      other.service.id !== server.service.id &&
      (!server.place.isLocalPath || shareNode(next, server.service, other.service));
    const rivals = running.filter(isRival);
    const staying = rivals.find(
      (one) => !isAwaited(one, server, wantedServers(next, one.service.id, imageCommands)),
    );
    if (staying !== undefined) return refusal(view, server, staying);
    const twin = starting.slice(0, index).find(isRival);
    if (twin !== undefined) return startTogether(server, twin, isReturn || isInTurn(next, server, twin));
    return rivals.length > 0 ? olderManagerWarning(view, server) : [];
  });
}

/** The same for a command that starts stored services. Errors: CLUSTER_SEVERAL_WRITERS. */
export function refuseSecondServers(view: View, changes: readonly Change[]): void {
  const found = checkSecondServers(view, changes);
  const errors = found.filter((one) => one.severity === 'error');
  if (errors.length > 0) throw refusalOf(errors);
}

function changedDatabaseIds(
  view: View,
  changes: readonly Change[],
  imageCommands: ImageCommands,
): string[] {
  const services = changes.flatMap((change) => {
    const object = change.kind === 'put' ? change.object : null;
    if (object?.kind === 'service') return object;
    return object?.kind === 'task' ? (get(view, 'service', object.serviceId) ?? []) : [];
  });
  const servers = [...new Set(services)].filter((one) => {
    const facts = factsOf(view, one, imageCommands);
    return (databaseOf(facts) ?? databaseBelow(facts)) !== undefined;
  });
  return [...new Set(servers.map((one) => one.id))];
}

/**
 * Lists the database files that a service runs on. It skips a path with a template, which differs in each container.
 */
function serversOf(view: View, service: ServiceObject, imageCommands?: ImageCommands): Server[] {
  const facts = factsOf(view, service, imageCommands);
  const database = databaseOf(facts);
  if (database === undefined) return wrappedServersOf(view, service, facts);
  return placesWritten(view, service).flatMap((place) => {
    const files = serverFilesIn(facts, place);
    return files === null || files.includes('{{') ? [] : { service, place, files, database };
  });
}

/** Takes an unknown command on a data directory for a server, but only as the rival of the very same command. */
function wrappedServersOf(view: View, service: ServiceObject, facts: ServiceFacts): Server[] {
  const database = databaseBelow(facts);
  if (database === undefined) return [];
  const { entrypoint, cmd } = facts.imageCommand ?? {};
  // Beside another writer of its application, it may be a sidecar.
  const ofOthers = servicesOfProject(view, service.projectName).flatMap((one) =>
    one.id === service.id ? [] : placesWritten(view, one),
  );
  const dir = service.spec.environment?.[database.dirVariable?.name ?? ''];
  return placesWritten(view, service).flatMap((place) => {
    const files = JSON.stringify([place.source, dir, entrypoint, cmd]);
    const isOwn =
      isDataDir(database, place.target) && !touches(ofOthers, place) && !files.includes('{{');
    return isOwn
      ? {
          service,
          place,
          files,
          database: { ...database, isServer: true, isGuess: false, hasDirPerServer: true },
        }
      : [];
  });
}

function wantedServers(view: View, serviceId: string, imageCommands: ImageCommands): Server[] {
  const service = get(view, 'service', serviceId);
  return service?.desired === 'running' && service.replicas > 0
    ? serversOf(view, service, imageCommands)
    : [];
}

/** Whether a server gets further replicas on the same files. */
function isScaledUp(server: Server, running: readonly Server[]): boolean {
  const before = running.find(
    (one) => one.service.id === server.service.id && one.files === server.files,
  )?.service;
  const countOf = (one: ServiceObject): number =>
    commonWrites(one, () => undefined).length > 0 ? mostContainers(one) : 1;
  return (
    !mayShareDir(server) &&
    !server.database.isGuess &&
    countOf(server.service) > Math.max(1, before ? countOf(before) : 0)
  );
}

/** Whether several such servers may be harmless in one mount. A script can choose a subdirectory for each. */
function mayShareDir({ service: { spec }, files, database }: Server): boolean {
  const { isCache, hasDirPerServer, dirVariable } = database;
  const words = [...(spec.entrypoint ?? []), ...(spec.command ?? [])];
  const setsDir = dirVariable !== undefined && words.some((one) => one.includes(`${dirVariable.name}=`));
  return isCache === true || hasDirPerServer === true || setsDir || files.includes('$');
}

function replicaRefusal({ service, place }: Server): Diagnostic {
  return problem({
    code: 'CLUSTER_SEVERAL_WRITERS',
    message:
      `service ${service.name} would run ${mostContainers(service)} database servers on ${placeText(place)}; ` +
      "two servers can destroy a database's files",
    hint: 'run one container, or give each its own data with {{.Task.Slot}} in the name of the volume or in the path',
    path: `services.${service.name}.volumes`,
  });
}

/** The tasks that have a process, or are about to get one. */
function activeTasks(view: View, { id, desired }: ServiceObject): TaskObject[] {
  return tasksOfService(view, id).filter(
    (task) => isAlive(task) || (desired === 'running' && !isLeaving(task) && !isAtRest(view, task)),
  );
}

function shareNode(view: View, left: ServiceObject, right: ServiceObject): boolean {
  const nodeIdsOf = (service: ServiceObject): readonly string[] => {
    const placed = tasksOfService(view, service.id).flatMap((task) => task.nodeId ?? []);
    return placed.length > 0 ? placed : possibleNodes(view)(service);
  };
  const nodeIds = nodeIdsOf(left);
  return nodeIdsOf(right).some((id) => nodeIds.includes(id));
}

/** Whether the old server gives up the files, and the new one waits for that (handover.ts). */
function isAwaited(old: Server, { service }: Server, successors: readonly Server[]): boolean {
  return (
    old.service.projectName === service.projectName && successors.every((one) => one.files !== old.files)
  );
}

function refusal(view: View, server: Server, rival: Server): Diagnostic {
  const [{ service, place }, other] = [server, rival.service];
  const containerName = activeTasks(view, other)[0]?.containerName ?? other.name;
  const isContainer = other.run !== undefined || isStandalone(other.projectName);
  const returns = comesBackAfterReboot(restartPolicyOf(other.spec), false);
  const stop = isContainer
    ? `flotilla stop ${containerName}${returns ? ` && flotilla update --restart no ${containerName}` : ''}`
    : endCommand({ projectName: other.projectName, serviceName: other.name }, returns ? 'down' : 'stop');
  return problem({
    severity: severityOf(server, rival),
    code: 'CLUSTER_SEVERAL_WRITERS',
    message:
      `service ${service.run?.of ?? service.name} would start a second database server on ${placeText(place)}, ` +
      `where container ${containerName} runs; two servers can destroy a database's files`,
    hint: `give it data of its own, or end the other server first: ${stop}`,
    path: `services.${service.name}.volumes`,
  });
}

/** Whether one of two services has run to its end before the other starts. */
function isInTurn(view: View, { service: left }: Server, { service: right }: Server): boolean {
  const specs = servicesOfProject(view, left.projectName).map((one) => [one.name, one.spec] as const);
  const graph = graphOf({ services: Object.fromEntries(specs) });
  return (
    completedBefore(graph, left.name).includes(right.name) ||
    completedBefore(graph, right.name).includes(left.name)
  );
}

/** A guess is no reason to refuse. */
function severityOf(...servers: readonly Server[]): Diagnostic['severity'] {
  return servers.some((one) => one.database.isGuess) ? 'warning' : 'error';
}

function startTogether(server: Server, twin: Server, isAllowed: boolean): Diagnostic {
  const { service, place } = server;
  return problem({
    severity: isAllowed || mayShareDir(server) ? 'warning' : severityOf(server, twin),
    code: 'CLUSTER_SEVERAL_WRITERS',
    message:
      `services ${twin.service.name} and ${service.name} both start a database server on ${placeText(place)}; ` +
      "two servers can destroy a database's files",
    hint: 'start only one of them, or give each its own data',
    path: `services.${service.name}.volumes`,
  });
}

function olderManagerWarning(view: View, { service, place }: Server): Diagnostic[] {
  const gap = clusterGap(allOf(view, 'node'), 'departingWriters');
  if (gap === null) return [];
  return [
    problem({
      severity: 'warning',
      code: 'CLUSTER_SEVERAL_WRITERS',
      message: `service ${service.name} takes over the database in ${placeText(place)}: ${gap.message}. ${gap.until}`,
      hint: gap.hint,
      path: `services.${service.name}.volumes`,
    }),
  ];
}
