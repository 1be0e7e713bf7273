import { isEqual } from '../../base/record.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { type Diagnostic, sortDiagnostics } from '../../base/diagnostic.ts';
import { select } from '../../graph/selection.ts';
import { autoscaleOf } from '../../model/services/autoscale.ts';
import type { Deployment, PreparedDeployment } from '../../model/deployment.ts';
import { withoutEmptyItems } from '../../model/empty-items.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { Service } from '../../model/project.ts';
import { isAlone, isStandalone } from '../../model/standalone.ts';
import type { Change } from '../../model/transaction.ts';
import { checkAutoscale, withAutoscaledCounts } from '../autoscale/deployment.ts';
import { refuse } from '../lower/refuse.ts';
import { abandonedSchedules, emptySuccessors } from '../schedules/backup-warnings.ts';
import { checkTriggers } from '../schedules/job-deployment.ts';
import { deployedServices, get, servicesOfProject, type View } from '../state/view.ts';
import { type IdGenerator, patch, put, unstored } from './draft.ts';
import { checkDataSize, checkSize } from './stacks/application-size.ts';
import { withChosenPorts } from './chosen-ports.ts';
import { withoutUnmetConstraints } from './stacks/laptop-constraints.ts';
import { severalWriterWarnings } from './locations/several-writers.ts';
import { checkSecondServers } from './locations/second-servers.ts';
import { checkStayingWriters } from './locations/staying-writers.ts';
import { checkPathChanges } from './locations/changed-paths.ts';
import { chooseHome } from './locations/home.ts';
import { placementWarnings } from './locations/placement-warnings.ts';
import { endedRuns } from './stacks/ended-runs.ts';
import { joinedServices } from './stacks/joined-services.ts';
import { resolveServiceNetworks } from './stacks/service-networks.ts';
import { checkNodeVersions } from './node-versions.ts';
import { refuseReplicas, replicasOf, withManualScale } from './replicas.ts';
import { checkSource, recordRevision } from './revisions.ts';
import { architectureWarnings } from './schedule/architectures.ts';
import { lentRoutesOf } from './updates/lent-routes.ts';
import { checkShared, withSharing } from './locations/shared-storage.ts';
import { checkPathStandby, withStandby } from './standby/declare.ts';
import { checkCanaries } from './stacks/stack-canaries.ts';
import { checkNetworks, checkPorts, checkPreferLocal, checkReloads } from './stack-checks.ts';
import { resolveFiles } from './stacks/stack-files.ts';
import { withStackPorts } from './stacks/stack-ports.ts';
import { checkNames, withoutTakenNames } from './stack-names.ts';
import { checkFormerData } from './service-change.ts';
import {
  problem,
  resolveData,
  resolveLogins,
  resolveVolumes,
  type StackContext,
} from './stack-objects.ts';
import { fileKeysOf, type Ids, imagesOf, volumeKeysOf } from './stack-refs.ts';
import {
  adoptionWarnings,
  inactiveWarnings,
  namesakeWarnings,
  freshVolumeWarnings,
  orphanWarning,
  renamedVolumeWarnings,
} from './stack-warnings.ts';
import { isOfStack } from '../../model/services/service-kinds.ts';
import { configKeysOf, secretKeysOf } from '../../model/ingress/routes.ts';
import { checkRouteFiles } from './stacks/stack-route-files.ts';
import { checkRoutes, removedHostWarnings } from './stacks/stack-routes.ts';
import { checkTakenPorts } from './taken-ports.ts';
import { checkTemplates } from './stacks/template-checks.ts';
import { withRelease } from './releases/begin-release.ts';
import { skippedWarnings } from './releases/skipped-one-offs.ts';
import { placedAfter } from './locations/placed-files.ts';
import { blameSparing, checkRemainder, compareChange, type Comparison } from './harms/compare.ts';
import { otherUsers, serviceChanges } from './stacks/stack-services.ts';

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
  const orphans = [
    ...orphansOf(view, deployment).filter((one) => !untouched.includes(one.name)),
    ...endedRuns(view, deployment),
  ];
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
    ...inactiveWarnings(view, deployment),
    ...adoptionWarnings(view, deployment),
    ...namesakeWarnings(view, deployment, chosen),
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
