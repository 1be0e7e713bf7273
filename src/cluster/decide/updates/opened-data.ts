import { writesBorrowedVolumes } from '../../../model/services/borrowed.ts';
import type { FormerVersion, ServiceObject, ServiceVersion } from '../../../model/objects.ts';
import type { Mount, Service } from '../../../model/project.ts';
import { type TaskImage, type TaskObject, untouchedHoldMs } from '../../../model/task-object.ts';
import { get, revisionsOfProject, type View } from '../../state/view.ts';
import { isDeployedMount } from '../../lower/project-files.ts';
import { mayHaveRun, type ProjectGraph } from '../facts.ts';
import { hasAnonymousVolumes } from '../locations/mounts.ts';
import { isWrittenData, pathOf } from '../../../model/data/mount-kinds.ts';
import { hasFailed, versionsOf } from '../revisions.ts';

/** Which data a new version has opened. It may have converted that data, which an older version then can't read. */

/** The data that a container writes to, for people; null if there is none. */
export function writtenData(spec: Service, image: TaskImage | undefined): string | null {
  const mount = spec.volumes?.find(isWrittenData);
  if (mount !== undefined) return `the data in ${mount.target ?? ''}`;
  if (writesBorrowedVolumes(spec)) return 'the volumes of another container';
  return hasAnonymousVolumes(spec, image) ? 'the volume that its image declares' : null;
}

/** Stopping it could interrupt a migration. */
export function mayBeConverting(spec: Service, { status }: TaskObject): boolean {
  const hasProcess = status.state === 'running' || status.state === 'starting';
  return hasProcess && writtenData(spec, status.image) !== null;
}

/** The data that containers of the service's current version have opened; null if there is none. */
function openedData({ spec, specHash }: ServiceObject, tasks: readonly TaskObject[]): string | null {
  const [data = null] = tasks
    .filter((task) => task.specHash === specHash && mayHaveRun(task))
    .flatMap((task) => writtenData(spec, task.status.image) ?? []);
  return data;
}

/** The tasks of a service, without those whose node has proven that they have changed no data. */
export function possibleWriters(
  { view, tasks }: ProjectGraph,
  { name, update }: ServiceObject,
): TaskObject[] {
  return (tasks.get(name) ?? []).filter(
    ({ status, desired, updatedMs, rollout, specHash, former = [] }) => {
      const staysDown = status.state === 'exited' || view.timeMs - updatedMs < untouchedHoldMs / 2;
      // The proof says nothing about an earlier container of the same version.
      const isFirst =
        rollout?.from.specHash !== specHash &&
        former.filter((one) => one.endedMs >= (update?.startedMs ?? 0)).length <= 1;
      const isToStart = desired === 'running' && status.desired !== 'running';
      return status.isDataUntouched !== true || !staysDown || !isFirst || isToStart;
    },
  );
}

/** For the error of a service that stays on its new version because of its data. */
export const rollbackKeysText: string =
  'for plain files such as uploads, `failure_action: rollback` in `deploy.update_config` lets a service return; ' +
  'never set that for a database';

/** Notes in the former versions that the current one has opened their data, because its containers may not stay. */
export function withSuperseded(service: ServiceObject, tasks: readonly TaskObject[]): ServiceObject {
  if (openedData(service, tasks) === null) return service;
  const { previous, versions } = service;
  const superseded = (one: FormerVersion): FormerVersion => ({ ...one, isSuperseded: true });
  return {
    ...service,
    previous: previous === null ? null : superseded(previous),
    ...(versions === undefined ? {} : { versions: versions.map(superseded) }),
  };
}

/** Why a service must not return to a former version unless the user asks for it; null if it may. */
export function reasonAgainstRollback(
  project: ProjectGraph,
  service: ServiceObject,
  former: FormerVersion | null,
): string | null {
  const own = openedData(service, possibleWriters(project, service));
  if (own !== null) return `the new version has opened ${own}`;
  if (former === null) return null;
  if (former.isSuperseded === true) return 'an earlier update has opened its data';
  return sharedDataOpened(project, service, former);
}

/** The same for the data that a former version shares with other services. */
export function sharedDataOpened(
  project: ProjectGraph,
  service: Pick<ServiceObject, 'name' | 'projectName'>,
  former: ServiceVersion,
): string | null {
  const hashBeside = hashesBeside(project, service, former);
  // A container that has run beside the former version is no new one.
  const hasOpened = (one: ServiceObject): boolean => {
    const oldHash = hashBeside(one);
    const isOver = [one.previous, ...(one.versions ?? [])].some(
      (version) => version?.specHash === oldHash && version?.isSuperseded === true,
    );
    return possibleWriters(project, one).some(
      (task) => mayHaveRun(task) && (isOver || task.specHash !== oldHash),
    );
  };
  const other = newWriters(project, service, former).find(hasOpened);
  return other === undefined ? null : `a new version of ${other.name} has opened data that they share`;
}

/**
 * Returns a function for the version that another service had when a former version was last deployed. A job may have
 * been deployed on its own before, so it gets the one from when that version was first deployed.
 */
function hashesBeside(
  { view, tasks }: ProjectGraph,
  service: Pick<ServiceObject, 'name' | 'projectName'>,
  former: ServiceVersion,
): (other: ServiceObject) => string | undefined {
  const deployed = revisionsOfProject(view, service.projectName)
    .filter((one) => !hasFailed(one))
    .map((one) => versionsOf(view, one))
    .filter((versions) => versions[service.name]?.specHash === former.specHash);
  return ({ name }) => {
    const isDone = tasks.get(name)?.some((task) => task.isDone) === true;
    return deployed.at(isDone ? -1 : 0)?.[name]?.specHash;
  };
}

/** The services that write to what a former version mounts, and have changed since it was deployed. */
export function newWriters(
  project: ProjectGraph,
  service: Pick<ServiceObject, 'name' | 'projectName'>,
  former: ServiceVersion,
): ServiceObject[] {
  const { view, services } = project;
  const hashBeside = hashesBeside(project, service, former);
  const mounted = placesOf(view, former, () => true);
  return [...services.values()].filter((other) => {
    if (other.name === service.name || other.run !== undefined) return false;
    if (hashBeside(other) === other.specHash) return false;
    return placesOf(view, other, isWrittenData).some((one) =>
      mounted.some((two) => one.startsWith(two) || two.startsWith(one)),
    );
  });
}

/** The names of volumes and the paths on the host. Each ends with a slash, so that a prefix is a parent directory. */
function placesOf(
  view: View,
  { spec, refs }: ServiceVersion,
  isMeant: (mount: Mount) => boolean,
): string[] {
  return (spec.volumes ?? []).filter(isMeant).flatMap((mount) => {
    const path = pathOf(mount);
    if (path !== null) return isDeployedMount(refs, mount) ? [] : [path.replace(/\/?$/, '/')];
    const volume = get(view, 'volume', refs.volumes[mount.source ?? ''] ?? '');
    return volume === undefined ? [] : [`${volume.name}/`];
  });
}
