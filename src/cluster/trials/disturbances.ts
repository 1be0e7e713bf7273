import type { RevisionObject, ServiceObject } from '../../model/objects.ts';
import type { ProblemKind } from '../../model/problems/kinds.ts';
import type { ClusterProblem } from '../../model/problems/problem.ts';
import { hasTriggers } from '../../model/services/service-kinds.ts';
import { usedServices } from '../../model/services/used-services.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { isLeaving } from '../decide/facts.ts';
import { changedSince } from '../decide/releases/begin-release.ts';
import type { RunningTrial } from '../decide/releases/running-trial.ts';
import { isOneOff } from '../decide/run-once.ts';
import { writtenData } from '../decide/updates/opened-data.ts';
import { dependenciesOf } from '../problems/causes.ts';
import { outagesOf } from '../problems/outages.ts';
import { allOf, deployedServices, get, tasksOfService, type View } from '../state/view.ts';
import { routedServiceOf, routedServices } from '../view/ingress.ts';
import { isReliable, stateOf } from '../view/remote-tasks.ts';
import { beginningOf } from '../../model/revisions/trial.ts';
import { databaseOf } from '../../model/data/database-server.ts';
import { isRouted } from '../../model/ingress/routes.ts';
import { keepsProgramSince } from '../decide/releases/same-program.ts';
import { factsOf } from '../decide/locations/service-facts.ts';

/** How long an application gets to recover from a disturbance. What fails until then is no evidence. */
export const recoveryMs = 30_000;

/** While one of these is critical, good versions fail, too. */
const ofCluster: readonly string[] = ['no-quorum', 'network-silent'] satisfies ProblemKind[];

/** The last time since the release at which something other than the version was wrong; undefined if nothing was. */
export function disturbedMsOf(
  view: View,
  running: RunningTrial,
  { problems, nowMs }: { readonly problems: readonly ClusterProblem[]; readonly nowMs: number },
): number | undefined {
  const { release, revision, trial } = running;
  const { projectName } = revision;
  const supporting = supportingServices(view, running);
  const own = serversOf(view, projectName).filter((one) => release.services.includes(one.name));
  const hostnames = [...own, ...supporting]
    .flatMap((one) => containersOf(view, one))
    .map((one) => get(view, 'node', one.nodeId ?? '')?.hostname);
  const isFelt = ({ kind, subject }: ClusterProblem): boolean =>
    kind === 'disk-filling' ? hostnames.includes(subject.name) : ofCluster.includes(kind);
  const isDisturbed =
    problems.some((one) => one.severity === 'critical' && isFelt(one)) ||
    isInMaintenance(view, projectName) ||
    own.some((one) => isInterrupted(view, one)) ||
    supporting.some((one) => !isServing(view, one));
  const lastMs = Math.max(
    isDisturbed ? nowMs : (trial.disturbedMs ?? 0),
    ...outagesOf(view, projectName, false).map(({ beganMs, endedMs }) => endedMs ?? beganMs),
    ...problems.flatMap((one) => (one.kind === 'network-mtu' ? one.sinceMs : [])),
    // A database may have been restarted between two looks. The release itself may have started it before.
    ...supporting
      .flatMap((one) => containersOf(view, one))
      .map((one) => one.status.startedMs ?? 0)
      .filter((ms) => ms > beginningOf(trial)),
  );
  return lastMs > release.startedMs ? Math.min(lastMs, nowMs) : undefined;
}

/**
 * Lists the databases and unchanged services that the changed services may need. Code can name a host that no compose
 * file shows, so a service counts unless it needs a changed one itself, or was broken before. A service of another
 * application counts if a changed one names it.
 */
export function supportingServices(
  view: View,
  { release, previous, trial }: RunningTrial,
): ServiceObject[] {
  const changedNames = changedSince(view, previous);
  const isOver = ({ isDone, updatedMs }: TaskObject): boolean =>
    isDone && updatedMs <= beginningOf(trial);
  // A service that had completed when the trial began is no server.
  const all = serversOf(view, previous.projectName).filter(
    (one) => !containersOf(view, one).some(isOver),
  );
  const changed = all.filter(
    (one) => changedNames.includes(one.name) && !isDatabase(view, one, previous),
  );
  const named = new Set(changed.flatMap((one) => usedServices(one.spec)));
  const dependents = new Set(changed);
  for (const needed of dependents)
    for (const one of all) if (dependenciesOf(view, one).includes(needed)) dependents.add(one);
  const networks = new Set(changed.flatMap((one) => Object.values(one.refs.networks)));
  const isNeighbour = ({ projectName, name, id, refs }: ServiceObject): boolean =>
    projectName !== previous.projectName &&
    Object.values(refs.networks).some((one) => networks.has(one)) &&
    (named.has(name) || tasksOfService(view, id).some((one) => named.has(one.containerName)));
  const isNeeded = (one: ServiceObject): boolean =>
    named.has(one.name) ||
    (changedNames.includes(one.name) && isDatabase(view, one, previous)) ||
    (!dependents.has(one) && release.services.includes(one.name));
  return [
    ...all.filter((one) => !changed.includes(one) && isNeeded(one)),
    ...allOf(view, 'service').filter(isNeighbour),
  ];
}

/** The servers with a route that a release has changed, and that worked before it. */
export function routedOnTrial(view: View, { revision, previous }: RunningTrial): ServiceObject[] {
  const changed = changedSince(view, previous);
  const { failingBefore = [] } = revision.deployment ?? {};
  return serversOf(view, revision.projectName).filter(
    (one) => isRouted(one) && changed.includes(one.name) && !failingBefore.includes(one.name),
  );
}

/** Whether a service only keeps the data of the others. New settings don't put such a service on trial. */
function isDatabase(view: View, service: ServiceObject, previous: RevisionObject): boolean {
  if (isRouted(service)) return false;
  if (databaseOf(factsOf(view, service)) !== undefined) return true;
  return hasData(view, service) && keepsProgramSince(view, previous, service.name);
}

function hasData(view: View, service: ServiceObject): boolean {
  return writtenData(service.spec, containersOf(view, service)[0]?.status.image) !== null;
}

/** Whether a service may rely on something whose faults don't show here, such as a locked table or an outside API. */
export function mayFailFromOutside(view: View, service: ServiceObject): boolean {
  return (
    usedServices(service.spec).some((host) => !/^(?:localhost|127\.0\.0\.1|0\.0\.0\.0)$/.test(host)) ||
    Object.keys(service.refs.secrets).length > 0 ||
    serversOf(view, service.projectName).some((one) => one !== service && hasData(view, one))
  );
}

export function containersOf(view: View, { id }: ServiceObject): TaskObject[] {
  return tasksOfService(view, id).filter((one) => !isLeaving(one));
}

/** The services of an application that are meant to keep running. */
function serversOf(view: View, projectName: string): ServiceObject[] {
  return deployedServices(view, projectName).filter(
    (one) => !hasTriggers(one.spec) && !isOneOff(view, one),
  );
}

/** Whether a command, a backup or the loss of a node keeps one of its containers from running. */
function isInterrupted(view: View, service: ServiceObject): boolean {
  const isHeld = ({ desired, nodeId, isDone }: TaskObject): boolean =>
    !isDone && (desired === 'stopped' || !isReliable(get(view, 'node', nodeId ?? '')));
  return service.desired !== 'running' || containersOf(view, service).some(isHeld);
}

function isServing(view: View, service: ServiceObject): boolean {
  const containers = containersOf(view, service);
  if (containers.length === 0) return service.spec.deploy?.replicas === 0 || service.spec.scale === 0;
  return containers.every((one) => stateOf(view, one) === 'serving');
}

function isInMaintenance(view: View, projectName: string): boolean {
  return routedServices(view).some(
    (one) => one.projectName === projectName && routedServiceOf(view, one).maintenance !== undefined,
  );
}
