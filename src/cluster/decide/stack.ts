import { isEqual } from '../../base/record.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { type Diagnostic, sortDiagnostics } from '../../base/diagnostic.ts';
import { sha256Hex } from '../../base/sha256.ts';
import { select, type Selection } from '../../graph/selection.ts';
import { autoscaleOf } from '../../model/services/autoscale.ts';
import type { Deployment, PreparedDeployment } from '../../model/deployment.ts';
import { withoutEmptyItems } from '../../model/empty-items.ts';
import type { ServiceObject, ServiceRefs, ServiceRun, ServiceVersion } from '../../model/objects.ts';
import type { Service } from '../../model/project.ts';
import { isAlone, isStandalone } from '../../model/standalone.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { Change } from '../../model/transaction.ts';
import { checkAutoscale, withAutoscaledCounts } from '../autoscale/deployment.ts';
import { refuse } from '../lower/refuse.ts';
import { abandonedSchedules, emptySuccessors } from '../schedules/backup-warnings.ts';
import { checkTriggers } from '../schedules/job-deployment.ts';
import { isAlive } from '../state/node-use.ts';
import { deployedServices, get, servicesOfProject, tasksOfService, type View } from '../state/view.ts';
import { type IdGenerator, patch, put, unstored } from './draft.ts';
import { isAtRest, isCurrent } from './facts.ts';
import { checkDataSize, checkSize } from './stacks/application-size.ts';
import { withChosenPorts } from './chosen-ports.ts';
import { versionFor } from './updates/deployed-version.ts';
import { withoutUnmetConstraints } from './stacks/laptop-constraints.ts';
import { severalWriterWarnings } from './locations/several-writers.ts';
import { checkSecondServers } from './locations/second-servers.ts';
import { checkStayingWriters } from './locations/staying-writers.ts';
import { checkPathChanges } from './locations/changed-paths.ts';
import { chooseHome } from './locations/home.ts';
import { placementWarnings } from './locations/placement-warnings.ts';
import { endedRuns } from './stacks/ended-runs.ts';
import { joinedServices } from './stacks/joined-services.ts';
import { hasLostOwner } from './stacks/gone-owners.ts';
import { resolveServiceNetworks } from './stacks/service-networks.ts';
import { isGlobal } from './neighbours.ts';
import { checkNodeVersions } from './node-versions.ts';
import { namesReplicas, refuseReplicas, replicasOf, withManualScale } from './replicas.ts';
import { checkSource, recordRevision } from './revisions.ts';
import { architectureWarnings } from './schedule/architectures.ts';
import { lentRoutesOf } from './updates/lent-routes.ts';
import { isGrowing, sparing } from './updates/spared-slots.ts';
import { stableText } from './stable-text.ts';
import { checkShared, withSharing } from './locations/shared-storage.ts';
import { checkPathStandby, withStandby } from './standby/declare.ts';
import { checkCanaries } from './stacks/stack-canaries.ts';
import { checkNetworks, checkPorts, checkPreferLocal, checkReloads } from './stack-checks.ts';
import { resolveFiles } from './stacks/stack-files.ts';
import { withStackPorts } from './stacks/stack-ports.ts';
import { checkNames, withoutTakenNames } from './stack-names.ts';
import { checkFormerData, isServiceRollback, withLastChange } from './service-change.ts';
import {
  problem,
  resolveData,
  resolveLogins,
  resolveVolumes,
  type StackContext,
} from './stack-objects.ts';
import { fileKeysOf, type Ids, imagesOf, refsOf, volumeKeysOf } from './stack-refs.ts';
import {
  adoptionWarnings,
  freshVolumeWarnings,
  orphanWarning,
  renamedVolumeWarnings,
} from './stack-warnings.ts';
import { hasTriggers, isOfStack, isOnBridge } from '../../model/services/service-kinds.ts';
import { configKeysOf, secretKeysOf } from '../../model/ingress/routes.ts';
import { checkRouteFiles } from './stacks/stack-route-files.ts';
import { checkRoutes, keptRoutePorts, removedHostWarnings } from './stacks/stack-routes.ts';
import { checkTakenPorts } from './taken-ports.ts';
import { checkTemplates, keepsTemplates } from './stacks/template-checks.ts';
import { isToRetry } from './update.ts';
import { presentVersion, withVersion } from './versions.ts';
import { ignoringOthers, staysDone, wakeByDeployment, withoutSkipped } from './wake.ts';
import { withRelease } from './releases/begin-release.ts';
import { completeWithoutRunning } from './releases/one-offs.ts';
import { withoutOverrides } from './container-update.ts';
import { keptCopies } from './docker-clients/kept-copies.ts';
import { skippedWarnings, staysSkipped } from './releases/skipped-one-offs.ts';
import { placedAfter } from './locations/placed-files.ts';
import { blameSparing, checkRemainder, compareChange, type Comparison } from './harms/compare.ts';

/** Rejected: nothing changes, and `diagnostics` has all errors. Accepted: `diagnostics` only has warnings. */
export type StackDecision = {
  readonly isRefused: boolean;
  readonly changes: readonly Change[];
  readonly diagnostics: readonly Diagnostic[];
  /** The affected services: selected ones, those that are replaced with them, and orphans that are removed. */
  readonly services: readonly string[];
};

/**
 * `compose up`: translates a deployment into store objects. Out: services and what they use; orchestrate.ts
 * creates the tasks. Services that are not selected don't change. Services that are no longer in the file are
 * reported, or removed if requested.
 */
export function decideStack(
  view: View,
  given: PreparedDeployment,
  idGenerator: IdGenerator,
): StackDecision {
  checkSource(view, given);
  const comparison = compareChange(view, given);
  const decision = decideCompared(view, comparison, idGenerator);
  const { restores, spared = [] } = comparison.deployment;
  const mayBeDueToSparing = decision.isRefused && restores !== undefined && spared.length > 0;
  if (
    !mayBeDueToSparing ||
    decideCompared(view, { deployment: given, diagnostics: [] }, idGenerator).isRefused
  )
    return decision;
  return { ...decision, diagnostics: blameSparing(comparison, decision.diagnostics) };
}

function decideCompared(view: View, comparison: Comparison, idGenerator: IdGenerator): StackDecision {
  const named = withoutTakenNames(view, comparison.deployment);
  const { deployment, warnings } = withoutUnmetConstraints(
    view,
    withChosenPorts(
      view,
      withStackPorts(view, withManualScale(view, withAutoscaledCounts(view, named.deployment))),
    ),
  );
  const { project, options } = deployment;
  const context: StackContext = { view, deployment, idGenerator };
  const selection = select(project, { services: options.services, withDependencies: !options.noDeps });
  const untouched = stackServicesBeside(view, deployment);
  const chosen = selection.all
    .filter((name) => !untouched.includes(name))
    .map((name) => [name, project.services[name]] as const)
    .filter((one): one is readonly [string, Service] => one[1] !== undefined)
    .map(
      ([name, service]) =>
        [name, withoutAbsentDependencies(withoutEmptyItems(service), project)] as const,
    );
  const tooLarge = [
    ...checkDataSize(view, deployment),
    ...checkSize(view, {
      projectName: project.name,
      services: chosen.map(([name, spec]) => ({
        name,
        spec,
        replicas: autoscaleOf(spec)?.max ?? replicasOf(name, spec, options),
      })),
      isComplete: options.removeOrphans && options.services.length === 0,
    }),
  ];
  if (tooLarge.length > 0) return { isRefused: true, changes: [], diagnostics: tooLarge, services: [] };
  const networks = resolveServiceNetworks(
    context,
    chosen.map(([, spec]) => spec),
  );
  const volumes = withStandby(
    view,
    project,
    resolveVolumes(context, new Set(chosen.flatMap(([, spec]) => volumeKeysOf(spec)))),
  );
  // A rollback restores services with the content that they had.
  const fresh = chosen.filter(([name]) => deployment.versions?.[name] === undefined);
  const secrets = resolveData(
    context,
    'secret',
    new Set(fresh.flatMap(([, spec]) => secretKeysOf(spec))),
  );
  const configs = resolveData(
    context,
    'config',
    new Set(fresh.flatMap(([, spec]) => configKeysOf(spec))),
  );
  const files = resolveFiles(context, new Set(chosen.flatMap(([, spec]) => fileKeysOf(spec))));
  const logins = resolveLogins(
    context,
    fresh.flatMap(([, spec]) => imagesOf(spec)),
  );
  const ids: Ids = {
    networks: networks.ids,
    volumes: volumes.ids,
    secrets: new Map([...secrets.ids, ...logins.ids]),
    configs: new Map([...configs.ids, ...files.ids]),
  };
  const diagnostics = [
    ...selection.unknown.map((name) =>
      problem({
        code: 'CLUSTER_SERVICE_NOT_FOUND',
        message: `no such service: ${name}`,
        hint: 'flotilla compose config --services lists them',
      }),
    ),
    ...refuse(project, selection.all),
    ...warnings,
    ...named.warnings,
    ...comparison.diagnostics,
    ...checkNodeVersions(view, project, chosen),
    ...checkNames(view, deployment, chosen),
    ...checkFormerData(view, deployment),
    ...chosen.flatMap(([name, spec]) => refuseReplicas(name, spec, replicasOf(name, spec, options))),
    ...checkNetworks(view, deployment, chosen),
    ...checkPorts(view, deployment, chosen),
    ...checkPreferLocal(chosen),
    ...checkRoutes(view, deployment, chosen),
    ...checkRouteFiles(view, { projectName: project.name, fresh, secrets, configs }),
    ...checkTemplates(project, chosen),
    ...checkTakenPorts(view, deployment, chosen, networks),
    ...checkReloads(chosen),
    ...checkAutoscale(deployment, chosen),
    ...checkTriggers(chosen),
    ...checkCanaries(chosen),
    ...checkShared(deployment.project),
    ...checkPathStandby(view, deployment),
    ...checkPathChanges(view, deployment),
    ...[networks, volumes, secrets, configs].flatMap((one) => one.diagnostics),
  ];
  const isRefused = diagnostics.some((one) => one.severity === 'error');
  if (isRefused)
    return { isRefused, changes: [], diagnostics: sortDiagnostics(diagnostics), services: [] };
  const orphans = [...orphansOf(view, deployment), ...endedRuns(view, deployment)];
  const deployed = Map.groupBy(servicesOfProject(view, project.name), (one) => one.name);
  const changes = [
    ...projectChanges(view, deployment),
    ...withSharing(view, deployment.project, volumes),
    ...[networks, secrets, configs, files, logins].flatMap((one) => one.changes),
    ...chosen.flatMap(([name, spec]) =>
      serviceChanges(context, { name, spec, existing: deployed.get(name)?.[0], ids, selection }),
    ),
    ...otherUsers(context, selection, ids),
    ...(options.removeOrphans
      ? orphans.map((one) =>
          patch<'service'>(one, {
            desired: 'removed',
            stopGraceMs: options.stopGraceMs,
            removeVolumes: false,
            ...lentRoutesOf(view, one, null),
          }),
        )
      : []),
  ];
  const harms = [
    ...checkRemainder(view, comparison, changes),
    ...checkStayingWriters(view, deployment, changes),
  ];
  if (harms.every((one) => one.severity !== 'error'))
    harms.push(...checkSecondServers(view, changes, deployment));
  if (harms.some((one) => one.severity === 'error'))
    return { isRefused: true, changes: [], diagnostics: harms, services: [] };
  const isRecorded = deployment.isReturn !== true;
  if (isRecorded)
    changes.push(
      ...recordRevision(
        view,
        deployment,
        { changes, deployed: chosen.map(([name]) => name) },
        idGenerator,
      ),
    );
  if (!options.removeOrphans && orphans.length > 0) diagnostics.push(orphanWarning(view, orphans));
  diagnostics.push(
    ...harms,
    ...adoptionWarnings(view, deployment),
    ...placementWarnings(view, deployment, changes),
    ...skippedWarnings(view, deployment, changes),
    ...freshVolumeWarnings(view, changes),
    ...renamedVolumeWarnings(view, changes),
    ...severalWriterWarnings(view, changes, options.scale),
    ...architectureWarnings(view, changes),
    ...emptySuccessors(view, changes),
    ...abandonedSchedules(view, changes),
    ...removedHostWarnings(view, changes),
  );
  return {
    isRefused,
    changes: isRecorded
      ? withRelease(view, deployment, { changes, services: selection.all, idGenerator })
      : changes,
    diagnostics: sortDiagnostics(diagnostics),
    services: [
      ...new Set([
        ...selection.all.filter((name) => !untouched.includes(name)),
        ...joinedServices(view, project.name, changes),
        ...(options.removeOrphans ? orphans.map((one) => one.name) : []),
      ]),
    ].sort(),
  };
}

/** The services of a stack, which a one-off container leaves as they are: it may come from other files. */
function stackServicesBeside(view: View, { project, run }: PreparedDeployment): string[] {
  return (run === undefined ? [] : servicesOfProject(view, project.name)).flatMap((one) =>
    isOfStack(one.spec) && one.desired !== 'removed' ? one.name : [],
  );
}

/** An optional dependency may have a profile that is not active. */
function withoutAbsentDependencies(spec: Service, { services }: Deployment['project']): Service {
  const all = Object.entries(spec.depends_on ?? {});
  const kept = all.filter(([name, { required }]) => required || Object.hasOwn(services, name));
  return kept.length === all.length ? spec : { ...spec, depends_on: Object.fromEntries(kept) };
}

function projectChanges(view: View, deployment: PreparedDeployment): Change[] {
  const { name } = deployment.project;
  if (isStandalone(name)) return [];
  const existing = get(view, 'project', name);
  const { workingDir, ownDir } = deployment;
  // A rollback and a changed service don't say where the checkout was.
  const { checkoutDir: former = '', ...kept } = existing ?? {};
  const checkoutDir =
    deployment.checkoutDir ?? (former !== '' && isWithin(former, workingDir) ? former : undefined);
  const homeNodeId = chooseHome(view, deployment.project, deployment.nodeId);
  const fields = {
    name,
    ...(homeNodeId === undefined ? {} : { homeNodeId }),
    workingDir,
    ...(checkoutDir === undefined ? {} : { checkoutDir }),
    ...(ownDir === undefined ? {} : { ownDir }),
    ...(deployment.nodeId === undefined ? {} : { nodeId: deployment.nodeId }),
    configFiles: deployment.configFiles,
    ...placedAfter(existing?.placedFiles, deployment),
    desired: 'present' as const,
  };
  if (existing !== undefined && isEqual({ ...kept, ...fields }, existing)) return [];
  return [put({ kind: 'project', id: name, ...unstored, ...kept, ...fields })];
}

function serviceChanges(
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
  const isKept = options.noRecreate && existing !== undefined && stored.length > 0;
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
    hasLostOwner(view, existing, task) &&
    !staysDone(existing, task, waking) &&
    (redeploy === undefined || !isAlive(task));
  const isAskedAnew = input.selection.named.includes(name)
    ? options.forceRecreate || options.renewAnonVolumes
    : options.alwaysRecreateDeps;
  const isForced = isAskedAnew || tasks.some(isStranded);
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
    forceCount: (existing?.forceCount ?? 0) + (isForced && !isKept && tasks.length > 0 ? 1 : 0),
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
function otherUsers(context: StackContext, selection: Selection, ids: Ids): Change[] {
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

function orphansOf(view: View, deployment: Deployment): ServiceObject[] {
  const known = new Set([
    ...Object.keys(deployment.project.services),
    ...(deployment.disabledServices ?? []),
  ]);
  const { name } = deployment.project;
  return deployedServices(view, name).filter(
    (one) => !known.has(one.name) && !isAlone(one, get(view, 'project', name)),
  );
}
