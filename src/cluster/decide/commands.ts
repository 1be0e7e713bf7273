import { AppError } from '../../base/app-error.ts';
import { looksLikeCopy } from '../../model/backups/records.ts';
import { refusalOf } from '../../base/refusal.ts';
import type { Change } from '../../model/transaction.ts';
import type { NetworkObject, ServiceObject, VolumeObject } from '../../model/objects.ts';
import type { Service } from '../../model/project.ts';
import {
  allOf,
  get,
  networksOfProject,
  revisionsOfProject,
  servicesOfProject,
  tasksOfService,
  volumesOfProject,
  type View,
} from '../state/view.ts';
import { checkSize } from './stacks/application-size.ts';
import { isTemplate } from '../lower/templates.ts';
import { requireInRange } from '../autoscale/deployment.ts';
import { hasTriggers, isJob } from '../../model/services/service-kinds.ts';
import { patch, put } from './draft.ts';
import { isCurrent, isLeaving } from './facts.ts';
import { isAlive } from '../state/node-use.ts';
import { hasOwnData } from './locations/own-data.ts';
import { canBeSetAside, type Dropping, isBeingRemoved } from './locations/set-aside.ts';
import { isGlobal } from './neighbours.ts';
import { nextRestartCount } from './replica.ts';
import { volumesSourcesOf } from '../../model/services/borrowed.ts';
import { refuseReplicas } from './replicas.ts';
import { withLastChange } from './service-change.ts';
import { volumeKeysOf } from './stack-refs.ts';
import { howToStop } from './stops.ts';
import { isPaused, isUpdateHeld } from './update.ts';
import { scaled } from './versions.ts';
import { select, withRestartedDependents } from '../../graph/selection.ts';
import { servicesUsing, userNames } from './users.ts';
import { asStarted, wake, withoutSkipped } from './wake.ts';
import { checkStart } from './stacks/start-checks.ts';
import { withClaims } from './docker-clients/claim-at-start.ts';

/**
 * The commands that change a deployed project. No `services` means all of them. Each command returns changes
 * of desired states; orchestrate.ts derives the tasks from them.
 */

export type StopOptions = {
  readonly projectName: string;
  readonly services: readonly string[];
  readonly stopGraceMs: number | null;
  /** Instead of the container's own. */
  readonly stopSignal?: string | null;
  /**
   * The services in the compose file, regardless of profiles: if one of them is not deployed, there is
   * nothing to stop. null: unknown.
   */
  readonly fileServices?: readonly string[] | null;
};

/** Stops services and keeps their containers. Services that depend on others stop first. */
export function decideStop(view: View, options: StopOptions): Change[] {
  // A second stop with a shorter grace period, such as a second Ctrl-C, speeds up the first.
  const isHastened = (one: ServiceObject): boolean =>
    one.desired === 'stopped' && options.stopGraceMs !== null && one.stopGraceMs !== options.stopGraceMs;
  return chosen(view, options, false)
    .filter((one) => one.desired === 'running' || isHastened(one))
    .map((one) => patch<'service'>(one, { desired: 'stopped', ...howToStop(one, options) }));
}

export type StartOptions = Omit<StopOptions, 'stopGraceMs'> & {
  /** Only the named services start, whatever the state of their dependencies: `start CONTAINER`. */
  readonly isAlone?: boolean;
  /** Skips the checks of owners, so that one container can't block a restore. */
  readonly isRestore?: boolean;
  /** See `withClaims`. */
  readonly takenPorts?: readonly number[];
};

/**
 * Starts the given services and their dependencies, in order. `services` in the result: those and their
 * dependencies, if anything changes.
 */
export function decideStart(
  view: View,
  options: StartOptions,
): { readonly changes: readonly Change[]; readonly services: readonly string[] } {
  const services = servicesToStart(view, options);
  checkStart(view, services, options);
  // Don't wait for a service that a failed deployment holds, or for a dependency outside the file.
  const free = services.filter((one) => !isUpdateHeld(one)).map((one) => one.name);
  const all = servicesToStart(view, { ...options, fileServices: null, services: free });
  const isWhole = free.length === services.length && all.every((one) => free.includes(one.name));
  const awaited = options.isAlone === true ? options.services : isWhole ? null : free;
  const changes = services.flatMap((service) => startOne(view, service, { ...options, awaited }));
  return { changes, services: changes.length === 0 ? [] : services.map((one) => one.name).sort() };
}

/** Errors: CLUSTER_PROJECT_NOT_FOUND, CLUSTER_SERVICE_NOT_FOUND. */
export function servicesToStart(view: View, options: StartOptions): ServiceObject[] {
  return chosen(view, options, options.isAlone !== true);
}

function startOne(
  view: View,
  service: ServiceObject,
  options: StartOptions & { readonly awaited: readonly string[] | null },
): Change[] {
  const isKept = isJob(service.spec) && !options.services.includes(service.name);
  const tasks = tasksOfService(view, service.id).filter((task) => !(isKept && task.isDone));
  const woken = wake(
    service,
    withoutSkipped(tasks, options.services).map((task) =>
      withClaims(view, { service, task }, options.takenPorts),
    ),
  );
  // A container may still wait for the dependencies of an earlier command.
  const isWaiting = tasks.some((task) => task.desired === 'prepared');
  const isAsItWas = !isWaiting && (woken.length === 0 || options.awaited === null);
  if (service.desired === 'running' && isAsItWas && service.failedDependency == null) return woken;
  const started = asStarted(service, options.awaited);
  return [patch<'service'>(service, { desired: 'running', stopGraceMs: null, ...started }), ...woken];
}

/**
 * Restarts containers in place, in dependency order, and also those that `depends_on.restart` links to them.
 * Stopped ones are started.
 */
export function decideRestart(
  view: View,
  options: StopOptions & { readonly withDependents: boolean },
): Change[] {
  const named = chosen(view, options, false);
  const asked = [...options.services, ...named.map((one) => one.name)];
  const names = options.withDependents ? withRestartedDependents(specsOf(view, options), asked) : asked;
  return servicesOfProject(view, options.projectName)
    .filter((one) => names.includes(one.name) && one.desired !== 'removed' && mayTouch(one, options))
    .flatMap((service) => {
      // The signal is for the containers that the command names.
      const stopSignal = named.includes(service) ? (options.stopSignal ?? null) : null;
      const next: ServiceObject = {
        ...service,
        desired: 'running',
        restartCount: nextRestartCount(service, tasksOfService(view, service.id)),
        ...howToStop(service, { ...options, stopSignal }),
        ...asStarted(service, names),
      };
      const tasks = withoutSkipped(tasksOfService(view, service.id), options.services);
      return [patch<'service'>(service, next), ...wake(next, tasks)];
    });
}

export type DownOptions = StopOptions &
  Pick<Dropping, 'anonymousVolumes'> & {
    /** Also removes volumes: anonymous ones, and those in `fileVolumes`. */
    readonly removeVolumes: boolean;
    /**
     * Services that are not in the file are orphans, and are kept unless requested otherwise. null:
     * there are no orphans.
     */
    readonly fileServices: readonly string[] | null;
    readonly removeOrphans: boolean;
    /**
     * The names of the volumes that the compose file declares for the application itself. Other volumes are
     * kept: they may be external now, or belong to another application with the same name. null: unknown; all
     * volumes of the application are removed.
     */
    readonly fileVolumes?: readonly string[] | null;
    /** The names of networks that the compose file declares as external. They are kept. */
    readonly externalNetworks?: readonly string[];
  };

/**
 * Removes services in reverse dependency order, then networks, volumes and the rest once nothing refers to
 * them (reap.ts). If nothing exists, nothing changes.
 */
export function decideDown(view: View, options: DownOptions): Change[] {
  const { projectName } = options;
  const all = servicesOfProject(view, projectName);
  const isWhole = options.services.length === 0;
  if (!isWhole) refuseUnknown(all, options);
  const leaving = leavingServices(all, options);
  // `app rm` keeps the files outside volumes, too. Like Docker Compose, this keeps the anonymous volumes of orphans,
  // and those of a named service's one-off containers.
  const losesVolumes = (one: ServiceObject): boolean =>
    options.removeVolumes &&
    !isOrphan(one, options) &&
    (isWhole || one.run === undefined) &&
    !(isBeingRemoved(view, projectName) && hasOwnData(view, one));
  const changes: Change[] = leaving
    .filter(
      (one) =>
        one.desired !== 'removed' ||
        one.stopGraceMs !== options.stopGraceMs ||
        one.removeVolumes !== losesVolumes(one),
    )
    .map((one) =>
      patch<'service'>(one, {
        desired: 'removed',
        stopGraceMs: options.stopGraceMs,
        removeVolumes: losesVolumes(one),
      }),
    );
  const staying = all.filter((one) => !leaving.includes(one) && one.desired !== 'removed');
  const isFree = (kind: 'networks' | 'volumes', id: string): boolean =>
    servicesUsing(view, kind, id).every((one) => leaving.includes(one));
  if (!isWhole) {
    const lenders = staying.flatMap(({ spec }) => volumesSourcesOf(spec).map((one) => one.name));
    const lent = volumesOfServices(view, { ...options, services: lenders });
    const volumes = volumesOfServices(view, options).filter(
      (one) => !lent.includes(one) && isFree('volumes', one.id),
    );
    // They are only removed if they can be set aside.
    const removed = volumes.filter((one) => one.nodeId === null || canBeSetAside(view, one));
    return [...changes, ...removed.map((one) => patch<'volume'>(one, { desired: 'removed' }))];
  }
  for (const network of ownNetworks(view, options))
    if (network.desired === 'present' && isFree('networks', network.id))
      changes.push(patch<'network'>(network, { desired: 'removed' }));
  const project = get(view, 'project', projectName);
  const isOfOriginal = project !== undefined && !looksLikeCopy(project);
  for (const volume of ownVolumes(view, options).filter((one) => one.desired === 'present'))
    if (options.removeVolumes && isFree('volumes', volume.id))
      changes.push(patch<'volume'>(volume, { desired: 'removed' }));
    else if (isOfOriginal && volume.isOfOriginal !== true)
      changes.push(patch<'volume'>(volume, { isOfOriginal }));
  if (project !== undefined && project.desired === 'present' && staying.length === 0)
    changes.push(patch<'project'>(project, { desired: 'removed' }));
  return changes;
}

function ownNetworks(view: View, { projectName, externalNetworks = [] }: DownOptions): NetworkObject[] {
  return networksOfProject(view, projectName).filter((one) => !externalNetworks.includes(one.name));
}

function ownVolumes(view: View, { projectName, fileVolumes = null }: DownOptions): VolumeObject[] {
  const all = volumesOfProject(view, projectName);
  const named = all.filter((one) => fileVolumes === null || fileVolumes.includes(one.name));
  // The volumes that were made of a template have its key.
  const keys = named.filter((one) => isTemplate(one.id)).map((one) => one.key);
  return all.filter((one) => named.includes(one) || keys.includes(one.key));
}

/** The named volumes that `down -v` asks to remove with some services. These may be down already. */
function volumesOfServices(view: View, options: DownOptions): VolumeObject[] {
  if (!options.removeVolumes) return [];
  const { services } = specsOf(view, options);
  const keys = options.services.flatMap((name) =>
    volumeKeysOf(services[name] ?? { command: null, entrypoint: null }),
  );
  return ownVolumes(view, options).filter((one) => one.desired === 'present' && keys.includes(one.key));
}

function leavingServices(all: readonly ServiceObject[], options: DownOptions): ServiceObject[] {
  const isNamed = (one: ServiceObject): boolean =>
    [one.name, one.run?.of].some((name) => options.services.includes(name ?? ''));
  return all.filter(
    (one) =>
      isNamed(one) || (isOrphan(one, options) ? options.removeOrphans : options.services.length === 0),
  );
}

/**
 * What `down` keeps because others use it. It is not removed later either, unless another `down`
 * requests it.
 */
export function heldBack(
  view: View,
  options: DownOptions,
): { readonly code: 'CLUSTER_NETWORK_IN_USE' | 'CLUSTER_VOLUME_IN_USE'; readonly message: string }[] {
  const isDown = get(view, 'project', options.projectName) === undefined;
  if (options.services.length > 0 && options.removeVolumes && isDown)
    return ownVolumes(view, options)
      .filter(({ id }) => servicesUsing(view, 'volumes', id).length === 0)
      .map(({ name }) => ({
        code: 'CLUSTER_VOLUME_IN_USE',
        message:
          `volume ${name} stays: the application is down, so it is not known which service has used it; ` +
          `to remove it: flotilla volume rm ${name}`,
      }));
  if (options.services.length > 0)
    return volumesOfServices(view, options).map(({ id, name }) => {
      const users = userNames(servicesUsing(view, 'volumes', id));
      const message =
        users === ''
          ? `volume ${name} stays, because it is used through volumes_from, or can't be set aside; ` +
            `to remove it: flotilla volume rm ${name}`
          : `volume ${name} is still in use by ${users}: it is kept`;
      return { code: 'CLUSTER_VOLUME_IN_USE', message };
    });
  const foreign = (kind: 'networks' | 'volumes', id: string): string =>
    userNames(servicesUsing(view, kind, id).filter((one) => one.projectName !== options.projectName));
  const networks = ownNetworks(view, options).map((one) => ({
    code: 'CLUSTER_NETWORK_IN_USE' as const,
    what: `network ${one.name}`,
    users: foreign('networks', one.id),
    end: 'it stays',
  }));
  const volumes = options.removeVolumes
    ? ownVolumes(view, options).map((one) => ({
        code: 'CLUSTER_VOLUME_IN_USE' as const,
        what: `volume ${one.name}`,
        users: foreign('volumes', one.id),
        end: 'it is kept',
      }))
    : [];
  const used = [...networks, ...volumes]
    .filter((one) => one.users !== '')
    .map(({ code, what, users, end }) => ({
      code,
      message: `${what} is still in use by ${users}: ${end}`,
    }));
  const others = volumesMadeByHand(view, options).map(({ name }) => ({
    code: 'CLUSTER_VOLUME_IN_USE' as const,
    message:
      `volume ${name} stays, because this application has not created it; ` +
      `to remove it: flotilla volume rm ${name}`,
  }));
  return [...used, ...others];
}

/** The volumes that `down -v` asks to remove, but that belong to no application. */
function volumesMadeByHand(view: View, { removeVolumes, fileVolumes }: DownOptions): VolumeObject[] {
  return (removeVolumes ? allOf(view, 'volume') : []).filter(
    (one) =>
      one.projectName === null && one.desired === 'present' && fileVolumes?.includes(one.name) === true,
  );
}

/** Running services that `down` keeps because they are not in the file. */
export function orphansLeft(view: View, options: DownOptions): string[] {
  if (options.services.length > 0 || options.removeOrphans) return [];
  return servicesOfProject(view, options.projectName)
    .filter((one) => one.desired !== 'removed' && isOrphan(one, options))
    .map((one) => one.name)
    .sort();
}

function isOrphan(one: ServiceObject, options: DownOptions): boolean {
  return options.fileServices !== null && !options.fileServices.includes(one.run?.of ?? one.name);
}

export function decideScale(
  view: View,
  options: { readonly projectName: string; readonly replicas: Readonly<Record<string, number>> },
): Change[] {
  const services = servicesOfProject(view, options.projectName);
  refuseUnknown(services, { projectName: options.projectName, services: Object.keys(options.replicas) });
  const tooLarge = checkSize(view, {
    projectName: options.projectName,
    services: services.map((one) => ({ ...one, replicas: options.replicas[one.name] ?? one.replicas })),
  });
  if (tooLarge.length > 0) throw refusalOf(tooLarge);
  return services.flatMap((service) => {
    const replicas = options.replicas[service.name];
    if (replicas === undefined) return [];
    // The command asks for so many running containers, so those that were stopped one by one start again.
    const stopped = tasksOfService(view, service.id).filter(
      (one) =>
        service.desired === 'running' &&
        one.slot <= replicas &&
        one.desired === 'stopped' &&
        !one.isDone,
    );
    if (replicas === service.replicas && service.isScaledByHand === true) return wake(service, stopped);
    if (isGlobal(service))
      throw new AppError({
        code: 'CLUSTER_SCALE_REFUSED',
        message: `service ${service.name} is global and can't be scaled: it has one container on each node`,
        hint: 'use mode: replicated',
      });
    const refused = refuseReplicas(service.name, service.spec, replicas);
    if (refused.length > 0) throw refusalOf(refused);
    requireInRange(service.name, service.spec, replicas);
    if (replicas > 1 && service.spec.container_name !== undefined) {
      throw new AppError({
        code: 'CLUSTER_SCALE_REFUSED',
        message:
          `The "${service.name}" service is using the custom container name "${service.spec.container_name}", ` +
          `which ${replicas} containers can't all have`,
        hint: 'remove container_name from the compose file',
      });
    }
    const started = isPaused(service) ? {} : asStarted(service, null);
    return [
      put(withLastChange(service, { ...service, ...scaled(service, replicas), ...started })),
      ...wake(service, stopped),
    ];
  });
}

/**
 * `compose rm`: removes stopped containers, or all of them with `isStopping`, and the service with them,
 * until the next `up`. Services with a running container are left alone, because their slots would be filled
 * again immediately.
 */
export function decideRemove(
  view: View,
  options: StopOptions & { readonly isStopping: boolean; readonly removeVolumes: boolean },
): { readonly changes: readonly Change[]; readonly running: readonly string[] } {
  // A job has no container between its runs.
  const services = chosen(view, options, false).filter(
    (one) => !hasTriggers(one.spec) || one.desired !== 'running' || options.isStopping,
  );
  const isBusy = (service: ServiceObject): boolean =>
    !options.isStopping &&
    tasksOfService(view, service.id).some(
      (task) => !isLeaving(task) && isCurrent(task, service) && isAlive(task),
    );
  return {
    changes: services
      .filter((one) => !isBusy(one))
      .map((one) =>
        patch<'service'>(one, {
          desired: 'removed',
          stopGraceMs: options.stopGraceMs,
          removeVolumes: options.removeVolumes,
        }),
      ),
    running: services.filter(isBusy).map((one) => one.name),
  };
}

/** Errors: CLUSTER_PROJECT_NOT_FOUND, CLUSTER_SERVICE_NOT_FOUND. */
function chosen(
  view: View,
  options: Omit<StopOptions, 'stopGraceMs'>,
  withDependencies: boolean,
): ServiceObject[] {
  const services = servicesOfProject(view, options.projectName).filter(
    (one) => one.desired !== 'removed',
  );
  if (services.length === 0 && get(view, 'project', options.projectName) === undefined) {
    throw new AppError({
      code: 'CLUSTER_PROJECT_NOT_FOUND',
      message: `no application named ${options.projectName} is deployed`,
      hint: 'flotilla compose up -d deploys it',
    });
  }
  refuseUnknown(services, options);
  const named = options.services.filter((name) => services.some((one) => one.name === name));
  if (named.length === 0 && options.services.length > 0) return [];
  const selection = select(specsOf(view, options), { services: named, withDependencies });
  // One-off containers are only included if they are named.
  const isMeant = (one: ServiceObject): boolean =>
    one.run?.of == null || options.services.includes(one.name);
  return services.filter(
    (one) => selection.all.includes(one.name) && isMeant(one) && mayTouch(one, options),
  );
}

/** Several compose files can share a project name. A command leaves the services of the others alone, unless named. */
function mayTouch(
  { name }: ServiceObject,
  { services, fileServices }: Omit<StopOptions, 'stopGraceMs'>,
): boolean {
  return services.includes(name) || fileServices?.includes(name) !== false;
}

/**
 * With the services whose containers were removed, because dependencies lead through them. The last revision may lack
 * one that the command names.
 */
function specsOf(
  view: View,
  { projectName, services }: Pick<StopOptions, 'projectName' | 'services'>,
): { readonly services: Record<string, Service> } {
  const deployed = Object.entries(revisionsOfProject(view, projectName)[0]?.services ?? {});
  const unknown: Service = { command: null, entrypoint: null };
  return {
    services: Object.fromEntries([
      ...services.map((name) => [name, unknown]),
      ...deployed.map(([name, one]) => [
        name,
        get(view, 'definition', one.definitionId)?.spec ?? unknown,
      ]),
      ...servicesOfProject(view, projectName).map((one) => [one.name, one.spec]),
    ]),
  };
}

function refuseUnknown(
  deployed: readonly ServiceObject[],
  options: Omit<StopOptions, 'stopGraceMs'>,
): void {
  const known = deployed.map((one) => one.name);
  const unknown = options.services.filter(
    (name) => !known.includes(name) && options.fileServices?.includes(name) !== true,
  );
  if (unknown.length === 0) return;
  throw new AppError({
    code: 'CLUSTER_SERVICE_NOT_FOUND',
    message: `${options.projectName} has no such service: ${unknown.join(', ')}`,
    hint: `deployed are: ${known.join(', ') || 'none'}`,
  });
}
