import { isEqual } from '../../../base/record.ts';
import { sha256Hex } from '../../../base/sha256.ts';
import type { Selection } from '../../../graph/selection.ts';
import { autoscaleOf } from '../../../model/services/autoscale.ts';
import type { ServiceObject, ServiceRefs, ServiceRun, ServiceVersion } from '../../../model/objects.ts';
import type { Service } from '../../../model/project.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { isAlive } from '../../state/node-use.ts';
import { get, servicesOfProject, tasksOfService, type View } from '../../state/view.ts';
import { patch, put, unstored } from '../draft.ts';
import { isAtRest, isCurrent, neverRan } from '../facts.ts';
import { versionFor } from '../updates/deployed-version.ts';
import { isDisconnected } from '../connect.ts';
import { hasLostOwner } from './gone-owners.ts';
import { isGlobal } from '../neighbours.ts';
import { namesReplicas, replicasOf } from '../replicas.ts';
import { lentRoutesOf } from '../updates/lent-routes.ts';
import { isGrowing, sparing } from '../updates/spared-slots.ts';
import { stableText } from '../stable-text.ts';
import { isServiceRollback, withLastChange } from '../service-change.ts';
import type { StackContext } from '../stack-objects.ts';
import { type Ids, refsOf } from '../stack-refs.ts';
import { hasTriggers, isOnBridge } from '../../../model/services/service-kinds.ts';
import { keptRoutePorts } from './stack-routes.ts';
import { keepsTemplates } from './template-checks.ts';
import { writtenData } from '../updates/opened-data.ts';
import { isToRetry } from '../update.ts';
import { presentVersion, withVersion } from '../versions.ts';
import { ignoringOthers, staysDone, wakeByDeployment, withoutSkipped } from '../wake.ts';
import { completeWithoutRunning } from '../releases/one-offs.ts';
import { withoutOverrides } from '../container-update.ts';
import { keptCopies } from '../docker-clients/kept-copies.ts';
import { staysSkipped } from '../releases/skipped-one-offs.ts';

/** What a deployment changes in one of its services, and in the containers that this service has. */
export function serviceChanges(
  context: StackContext,
  input: {
    readonly name: string;
    readonly spec: Service;
    readonly existing: ServiceObject | undefined;
    readonly ids: Ids;
    readonly selection: Selection;
  },
): Change[] {
  const {
    view,
    deployment: { project, options, run, versions, redeploy, restores },
    idGenerator,
  } = context;
  const { name, spec, existing } = input;
  const stored = existing === undefined ? [] : tasksOfService(view, existing.id);
  // A container that could not be started gets the new definition, unless it has data:
  // `--no-recreate` skips the checks that protect data.
  const isToKeep = (task: TaskObject, former: Service): boolean =>
    !neverRan(task) || writtenData(former, task.status.image) !== null;
  const isKept =
    options.noRecreate && existing !== undefined && stored.some((one) => isToKeep(one, existing.spec));
  const tasks = isKept ? stored : stored.map(withoutOverrides);
  const isExtended = isKept && isGrowing(existing, tasks, replicasOf(name, spec, options));
  const version =
    isKept && !isExtended
      ? presentVersion(existing)
      : versionFor(context.deployment, {
          name,
          spec,
          refs: refsOf(spec, input.ids),
          existing,
          tasks,
        });
  const wasDown = existing !== undefined && existing.desired !== 'running';
  const isLeftAlone = redeploy !== undefined && !wasDown && !options.services.includes(name);
  const waking = isLeftAlone ? { ...options, noRerun: true } : options;
  // A redeployment only replaces a stranded container that it has to start.
  const isStranded = (task: TaskObject): boolean =>
    existing !== undefined &&
    isCurrent(task, existing) &&
    (hasLostOwner(view, existing, task) || isDisconnected(existing, task)) &&
    !staysDone(existing, task, waking) &&
    (redeploy === undefined || !isAlive(task));
  const isAskedAnew = input.selection.named.includes(name)
    ? options.forceRecreate || options.renewAnonVolumes
    : options.alwaysRecreateDeps;
  const isForced = isAskedAnew || tasks.some(isStranded);
  // A forced update is a change that `service rollback` undoes, even if the service is scaled to 0.
  const countsForce = tasks.length > 0 || existing?.replicas === 0;
  const places = isGlobal({ spec }) ? existing?.places : undefined;
  const isScaledByHand = versions?.[name]?.isScaledByHand ?? existing?.isScaledByHand;
  const composeHash =
    isKept && !isExtended ? existing.composeHash : context.deployment.serviceHashes[name];
  const defined: ServiceObject = {
    kind: 'service',
    ...unstored,
    id: existing?.id ?? idGenerator.id(),
    projectName: project.name,
    name,
    ...(existing === undefined
      ? { image: null, ...version, previous: null }
      : withVersion(existing, tasks, version)),
    // The number of containers of a global service depends on the nodes: see global.ts.
    replicas: places?.length ?? replicasOf(name, spec, options),
    ...(isScaledByHand === true && !namesReplicas(spec) ? { isScaledByHand } : {}),
    ...((versions?.[name] ?? restores) !== undefined && spec['x-canary'] !== undefined
      ? { isRestored: true }
      : {}),
    ...(isServiceRollback(context.deployment) ? { isRolledBackByHand: true } : {}),
    ...(places === undefined ? {} : { places }),
    ...withFiles(context.deployment.nodesWithFiles?.get(name) ?? existing?.nodesWithFiles),
    ...keptRoutePorts(view, existing, version),
    ...lentRoutesOf(view, existing, version.spec),
    ...(existing?.scalings === undefined || autoscaleOf(spec) === null
      ? {}
      : { scalings: existing.scalings }),
    ...(composeHash === undefined ? {} : { composeHash }),
    desired:
      options.noStart && (existing === undefined || isDown(view, existing)) ? 'stopped' : 'running',
    restartCount: existing?.restartCount ?? 0,
    stopGraceMs: options.stopGraceMs,
    removeVolumes: options.renewAnonVolumes && isAskedAnew,
    forceCount: (existing?.forceCount ?? 0) + (isForced && !isKept && countsForce ? 1 : 0),
    ...(existing?.addresses === undefined ? {} : { addresses: existing.addresses }),
    // An update that was paused by a failure starts again, and one that has spared slots is not complete.
    ...(existing?.update == null ||
    isToRetry(existing.update) ||
    existing.spared !== undefined ||
    isUndone(existing, version)
      ? {}
      : { update: existing.update }),
    ...(isExtended || (isKept && existing.spared !== undefined) ? sparing(tasks, version.specHash) : {}),
    ...(options.noDeps ? ignoringOthers(spec, input.selection.all) : {}),
    ...(keepsTemplates(context, { name, spec, existing }) ? { keepsTemplates: true } : {}),
    ...(run?.service === name ? { run: withoutName(run) } : {}),
  };
  const copies = existing === undefined || isKept ? [] : keptCopies(view, existing, defined);
  const service = withLastChange(existing, { ...defined, ...sparing(copies, version.specHash) });
  const changes =
    existing !== undefined &&
    isEqual(
      {
        ...service,
        version: existing.version,
        createdMs: existing.createdMs,
        updatedMs: existing.updatedMs,
      },
      existing,
    )
      ? []
      : [put(service)];
  changes.push(...tasks.filter((one, index) => one !== stored[index]).map(put));
  if (service.desired !== 'running')
    return options.noStart ? [...changes, ...wakeByDeployment(service, tasks, options)] : changes;
  const isSkipped =
    context.deployment.completed?.includes(name) === true ||
    (existing !== undefined && staysSkipped(view, context.deployment, { existing, next: service }));
  if (isSkipped) return [...changes, ...completeWithoutRunning(service, tasks, idGenerator)];
  // Only files that are deployed can have news for an unchanged one-off, as in a directory that it mounts.
  const due =
    redeploy === undefined && run === undefined ? tasks : withoutSkipped(tasks, options.services);
  return [...changes, ...wakeByDeployment(service, due, waking)];
}

/**
 * Whether nothing of a service runs, or is due to. A migration is due as long as a running service needs it. A first
 * container that a failed deployment has left waiting doesn't count.
 */
function isDown(view: View, service: ServiceObject): boolean {
  if (service.desired !== 'running') return true;
  const isInUse = (task: TaskObject): boolean =>
    !isAtRest(view, task) && (task.status.startedMs !== null || task.rollout !== undefined);
  const runs = ({ id, desired, spec }: ServiceObject): boolean =>
    desired === 'running' && (hasTriggers(spec) || tasksOfService(view, id).some(isInUse));
  const needsIt = (one: ServiceObject): boolean =>
    one.spec.depends_on?.[service.name]?.condition === 'service_completed_successfully' && runs(one);
  return !runs(service) && !servicesOfProject(view, service.projectName).some(needsIt);
}

/** An update to this version has begun before, and was undone before it replaced a container. */
function isUndone({ update, specHash }: ServiceObject, next: ServiceVersion): boolean {
  return next.specHash !== specHash && update?.to.specHash === next.specHash && update.endedMs !== null;
}

function withFiles(nodesWithFiles: readonly string[] = []): Pick<ServiceObject, 'nodesWithFiles'> {
  return nodesWithFiles.length === 0 ? {} : { nodesWithFiles };
}

function withoutName({ of, isAutoRemoved, hasInputOnce }: ServiceRun): ServiceRun {
  return { of, isAutoRemoved, hasInputOnce };
}

/** If a network is recreated, so are all services on it, selected or not, as in Compose. */
export function otherUsers(context: StackContext, selection: Selection, ids: Ids): Change[] {
  const { view, deployment } = context;
  // If a key names another network now, the former one stays for the services that were not named.
  const isRenamed = (key: string, id: string): boolean => {
    const name = deployment.project.networks?.[key]?.name;
    return name !== undefined && name !== (get(view, 'network', id)?.name ?? name);
  };
  const changes: Change[] = [];
  for (const service of servicesOfProject(view, deployment.project.name)) {
    if (selection.all.includes(service.name) || service.desired === 'removed') continue;
    if (isOnBridge(service.spec)) continue;
    const moved = Object.entries(service.refs.networks).filter(
      ([key, id]) => ids.networks.has(key) && ids.networks.get(key) !== id && !isRenamed(key, id),
    );
    if (moved.length === 0) continue;
    const refs: ServiceRefs = {
      ...service.refs,
      networks: {
        ...service.refs.networks,
        ...Object.fromEntries(moved.map(([key]) => [key, ids.networks.get(key) ?? ''])),
      },
    };
    const version: ServiceVersion = {
      ...presentVersion(service),
      refs,
      specHash: sha256Hex(stableText([service.specHash, refs])),
    };
    changes.push(
      patch<'service'>(service, withVersion(service, tasksOfService(view, service.id), version)),
    );
  }
  return changes;
}
