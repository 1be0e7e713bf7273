import { isWithin } from '../../base/absolute-path.ts';
import { limitRefusal } from '../../agent/lowering.ts';
import type { WantedImage } from '../../api/images.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { problemAt, refusalOf } from '../../base/refusal.ts';
import { replicasOf } from '../../cluster/decide/replicas.ts';
import { selectedServices } from '../../graph/selection.ts';
import { pathsOf } from '../../model/data/mount-kinds.ts';
import { builtImageId, furtherImagesOf } from '../../model/services/borrowed.ts';
import type { Deployment } from '../../model/deployment.ts';
import { isDockersSocket, usualSockets } from '../../model/services/docker-socket.ts';
import type { ChangeEvent } from '../../model/progress.ts';
import type { Service } from '../../model/project.ts';
import { isScaledToZero } from '../../model/services/service-kinds.ts';
import { isPullDue, pullPolicyOf } from '../../model/services/pull-policy.ts';
import { existing } from '../../os/doctor-disk.ts';
import { findProgram } from '../../os/machine.ts';
import { oomScoreAdj } from '../../os/oom-score.ts';
import { hardLimit } from '../../os/rootless/user-namespace.ts';
import { isWritable } from '../../os/sync-files.ts';
import { secretCertificateProblems } from '../certificates.ts';
import { tooManyCpus } from '../containers/cpu-limits.ts';
import { missingContainers } from '../containers/joined-containers.ts';
import type { Context } from '../context.ts';
import { credentialsOf } from '../images/image-transfers.ts';
import { pullAll } from '../images/images.ts';
import { refuseProxyConflicts } from '../ingress/in-deployments.ts';
import { type CheckOptions, checkOnNodes } from './check-on-nodes.ts';
import { heldPorts, hostNeeds, hostProblems } from './needs.ts';
import { unsharedMounts } from './shared-dirs.ts';
import { isStandalone } from '../../model/standalone.ts';

/**
 * Runs before anything is changed: checks CPU limits, joined containers, host paths, ports and images. A single node
 * pulls the images; in a cluster, the nodes only say whether they could. Errors: those of `refusalOf`, each with its
 * path in the model.
 */
export async function* preflight(
  on: Pick<
    Context,
    | 'engine'
    | 'net'
    | 'queries'
    | 'node'
    | 'nodeId'
    | 'clock'
    | 'log'
    | 'isSocketOfDocker'
    | 'sharedDirs'
  >,
  deployment: Deployment,
  options: CheckOptions,
): AsyncGenerator<ChangeEvent, void, undefined> {
  const { queries, sharedDirs } = on;
  // A standalone container only needs its ports when it starts.
  const isOnlyCreated = deployment.options.noStart && isStandalone(deployment.project.name);
  // A service that is scaled to 0 needs nothing yet.
  const services = startedServices(deployment)
    .filter((one) => isToRun(one, deployment))
    .map(([name, one]): Named => [name, isOnlyCreated ? { ...one, ports: [] } : one]);
  await refuseProxyConflicts(on, { deployment, services }, options.signal);
  const isCluster = queries.all('node').length > 1;
  const held = heldPorts(queries, deployment.project);
  const found = [
    ...tooManyCpus(queries, services),
    ...(await secretCertificateProblems(deployment.project, options.checked, on.clock)),
    ...services.flatMap((one) => socketsOfDocker(on, one)),
    ...services.flatMap(filesOfDocker),
    ...(isCluster ? [] : services.flatMap((one) => missingController(on.engine, one))),
    ...(isCluster || sharedDirs === undefined
      ? []
      : services.flatMap((one) => unsharedMounts(sharedDirs, deployment, one))),
    ...(await withoutRoot(on, deployment, services)),
    ...missingContainers(queries, deployment.project.name, services, { isOnlyCreated }),
    ...(isCluster
      ? await checkOnNodes(on, deployment, services, options)
      : await hostProblems(
          on.net,
          services.flatMap(([name, service]) => hostNeeds(name, service, held)),
        )),
  ];
  if (!isCluster) found.push(...services.flatMap((one) => missingRuntime(on.engine, one)));
  const errors = found.filter((one) => one.severity === 'error');
  if (errors.length > 0) throw refusalOf(errors);
  for (const { code, message } of found) yield { kind: 'warning', code, message };
  if (isCluster || options.isDryRun === true) return;
  const due = new Set(
    services.flatMap(([, spec]) => (isPullDue(spec, deployment.options, on) ? (spec.image ?? []) : [])),
  );
  const images = new Map(
    wantedImages(deployment)
      .filter((one) => options.settled?.has(one.reference) !== true)
      .map((one) =>
        options.moved?.has(one.reference) === true || due.has(one.reference)
          ? { ...one, policy: 'always' as const }
          : one,
      )
      .map((one) => [one.reference, one]),
  );
  const failures: Diagnostic[] = [];
  yield* pullAll(on.engine, [...images.values()], {
    signal: options.signal,
    credentials: credentialsOf(options.logins ?? []),
    onFailure: (reference, error) => {
      failures.push(problemAt(images.get(reference)?.path ?? 'services', error));
      return { isReportedLater: true };
    },
  });
  if (failures.length > 0) throw refusalOf(failures);
}

/** The images that a deployment needs, without duplicates. */
export function wantedImages(
  deployment: Deployment,
): readonly (WantedImage & { readonly path: string; readonly isBuilt: boolean })[] {
  const images = new Map<string, WantedImage & { readonly path: string; readonly isBuilt: boolean }>();
  // As in Docker, a service that is scaled to 0 pulls its images, but doesn't need them if it may not pull.
  const services = startedServices(deployment).filter(
    (one) => isToRun(one, deployment) || pullPolicyOf(one[1], deployment.options) !== 'never',
  );
  for (const [name, service] of services) {
    if (service.image === undefined) continue;
    const policy = pullPolicyOf(service, deployment.options);
    const wanted = {
      reference: service.image,
      platform: service.platform,
      policy: policy === 'build' ? 'never' : policy,
      path: `services.${name}.image`,
      isBuilt: policy === 'build',
    };
    const known = images.get(service.image);
    if (known === undefined || wanted.policy === 'always') images.set(service.image, wanted);
  }
  for (const [name, service] of services)
    for (const { key, reference } of furtherImagesOf(service)) {
      if (images.has(reference) || builtImageId(service, reference) !== null) continue;
      const wanted = pullPolicyOf(service, deployment.options);
      const policy = wanted === 'build' ? 'missing' : wanted;
      images.set(reference, { reference, policy, path: `services.${name}.${key}`, isBuilt: false });
    }
  return [...images.values()];
}

type Named = readonly [name: string, service: Service];

/** The services that a deployment starts: the named ones and their dependencies, or all. */
export function startedServices({ project, options }: Deployment): readonly Named[] {
  return selectedServices(project, {
    services: options.services,
    withDependencies: !options.noDeps,
  });
}

function isToRun([name, spec]: Named, { options }: Deployment): boolean {
  return !isScaledToZero({ spec, replicas: replicasOf(name, spec, options) });
}

/** A proxy that reads Docker's socket would not see its neighbours. */
function socketsOfDocker(
  { isSocketOfDocker }: Pick<Context, 'isSocketOfDocker'>,
  [name, service]: Named,
): Diagnostic[] {
  return pathsOf(service)
    .filter((source) => isDockersSocket(source) && isSocketOfDocker?.(source))
    .map((source) => ({
      severity: 'warning',
      code: 'DOCKER_OTHER_ENGINE',
      line: 0,
      column: 0,
      message:
        `${name} mounts ${source}, which is Docker's on this host, so it does not see the containers of Flotilla. ` +
        `For those, mount ${usualSockets.full} instead, or set "dockerSocket": "flotilla" in /etc/flotilla/config.json`,
    }));
}

/** Collectors of logs and metrics read these files, and would find nothing without any error. */
function filesOfDocker([name, service]: Named): Diagnostic[] {
  return pathsOf(service)
    .filter((source) => isWithin('/var/lib/docker', source))
    .map((source) => ({
      severity: 'warning',
      code: 'DOCKER_OTHER_ENGINE',
      line: 0,
      column: 0,
      message:
        `${name} mounts ${source}, which has no logs, layers or volumes of Flotilla's containers. ` +
        'To collect logs or metrics, see "Collectors" in docs/logs.md',
    }));
}

async function withoutRoot(
  { engine, queries }: Pick<Context, 'engine' | 'queries'>,
  { project }: Deployment,
  services: readonly Named[],
): Promise<Diagnostic[]> {
  const { rootless } = engine.info();
  if (rootless === undefined) return [];
  const { needsOfRoot } = await import('./without-root.ts');
  const driverOf = (name: string): string | undefined =>
    queries.all('network').find((one) => one.name === name)?.driver;
  const isReachable = (path: string): boolean => existing(path) === path || isWritable(existing(path));
  const own = { ...rootless, hardLimit, oomScoreAdj: oomScoreAdj(), driverOf, isReachable };
  return services.flatMap((one) => needsOfRoot(project, one, own));
}

function missingRuntime(engine: Context['engine'], [name, { runtime = '' }]: Named): Diagnostic[] {
  if (!['runc', 'crun'].includes(runtime) || findProgram([runtime]) !== null) return [];
  const message = `service ${name}: ${runtime} is not installed, so it runs with ${engine.info().runtime}`;
  return [{ severity: 'warning', code: 'CLUSTER_KEY_UNHEEDED', message, line: 0, column: 0 }];
}

function missingController(engine: Context['engine'], [name, service]: Named): Diagnostic[] {
  const error = limitRefusal(engine, service);
  return error === null ? [] : [problemAt(`services.${name}`, error)];
}
