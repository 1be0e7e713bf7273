import { databaseOf } from '../../../model/data/database-server.ts';
import { isDataDir } from '../../../model/data/databases.ts';
import type { ServiceObject, ServiceVersion } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { isAlive } from '../../state/node-use.ts';
import { perProject } from '../../state/per-project.ts';
import { get, servicesOfProject, tasksOfService, type View } from '../../state/view.ts';
import { isAtRest, isLeaving, isQuiet, type ProjectGraph, wantedSlots } from '../facts.ts';
import { asVersionOf, knownVersions, versionOf } from '../versions.ts';
import { placesGivenUp, placesWritten, touches, type WrittenPlace } from './written-places.ts';
import { factsOf } from './service-facts.ts';

/*
 * Data passes from one service to another when a service is renamed, or when a mount moves in the compose file. The
 * new writer only starts once the departing one has ended.
 */

/** A container that writes to a place which its service has given up. */
export type DepartingWriter = {
  readonly task: TaskObject;
  readonly place: WrittenPlace;
  /** It is already being stopped or removed. */
  readonly isEnding: boolean;
};

/** Returns the containers of other services that have to end before this task may start. */
export function writersAwaitedBy(
  view: View,
  service: ServiceObject,
  task: TaskObject,
): DepartingWriter[] {
  const own = placesWritten(view, asVersionOf(service, task));
  if (own.length === 0) return [];
  return departingWriters(view, service.projectName).filter(
    (writer) =>
      writer.task.serviceId !== service.id &&
      touches(own, writer.place) &&
      mayStillWrite(view, writer.task, task) &&
      !hasWrittenBeside(view, { service, task }, writer),
  );
}

/** Whether a new container waits for a container of this service to end. */
export function isAwaitedWriter(view: View, { id, projectName }: ServiceObject): boolean {
  return waitsOf(view, projectName).some((one) => one.writer.task.serviceId === id);
}

/** Lists each departing container that is still to be ended, with a service that waits for that. */
export function writerWaitsOf(
  view: View,
  projectName: string,
): { heir: ServiceObject; task: TaskObject }[] {
  return waitsOf(view, projectName).flatMap(({ heir, writer }) =>
    writer.isEnding ? [] : { heir, task: writer.task },
  );
}

/**
 * Returns the service that has taken over data of a former version since `sinceMs`. A return to that version would
 * give the data two writers. `isDatabase`: the data is that of a well-known database.
 */
export function heirOf(
  { view, services }: ProjectGraph,
  service: ServiceObject,
  { former, sinceMs }: { readonly former: ServiceVersion; readonly sinceMs: number },
): { readonly name: string; readonly isDatabase: boolean } | undefined {
  const had = placesWritten(view, { ...service, ...former });
  for (const place of placesGivenUp(had, placesWritten(view, service)))
    for (const other of services.values()) {
      if (other.id === service.id || other.desired !== 'running') continue;
      const isNew =
        touches(placesWritten(view, other), place) &&
        (other.previous === null
          ? tasksOfService(view, other.id).every((one) => (one.status.startedMs ?? sinceMs) >= sinceMs)
          : !touches(placesWritten(view, { ...other, ...other.previous }), place));
      if (isNew)
        return {
          name: other.name,
          isDatabase: isDataDir(databaseOf(factsOf(view, { ...service, ...former })), place.target),
        };
    }
  return undefined;
}

const departingWriters = perProject((view, projectName): readonly DepartingWriter[] =>
  servicesOfProject(view, projectName).flatMap((service) => {
    const isGone = service.desired !== 'running' || wantedSlots(service).length === 0;
    const kept = isGone ? [] : placesWritten(view, service);
    const givenUp = new Map(
      knownVersions(service).map((one) => [
        one.specHash,
        placesGivenUp(placesWritten(view, { ...service, ...one }), kept),
      ]),
    );
    if (givenUp.values().every((places) => places.length === 0)) return [];
    return tasksOfService(view, service.id).flatMap((task) =>
      (givenUp.get(task.specHash) ?? []).map((place) => ({
        task,
        place,
        isEnding: isGone || isLeaving(task),
      })),
    );
  }),
);

/** Each departing container that holds up a start, with the service that waits for it. */
const waitsOf = perProject((view, projectName) =>
  departingWriters(view, projectName).length === 0
    ? []
    : servicesOfProject(view, projectName).flatMap((heir) =>
        tasksOfService(view, heir.id)
          .filter((task) => heir.desired === 'running' && task.desired === 'prepared')
          .flatMap((task) => writersAwaitedBy(view, heir, task))
          .map((writer) => ({ heir, writer })),
      ),
);

/**
 * Whether a departing container may still write. A node that is down may still run it, which matters on that node, and
 * on shared storage.
 */
function mayStillWrite(view: View, writer: TaskObject, waiting: TaskObject): boolean {
  if (get(view, 'node', writer.nodeId ?? '')?.status === 'down')
    return writer.isSoleWriter === true || (writer.nodeId === waiting.nodeId && isAlive(writer));
  return !isQuiet(view, writer) && !isAtRest(view, writer);
}

/** Whether a service has shared the place with the departing container all along, and so is no new writer. */
function hasWrittenBeside(
  view: View,
  { service, task }: { readonly service: ServiceObject; readonly task: TaskObject },
  { place, isEnding }: DepartingWriter,
): boolean {
  if (task.status.startedMs !== null) return !isEnding;
  const replaced = task.rollout && versionOf(service, task.rollout.from);
  return replaced != null && touches(placesWritten(view, { ...service, ...replaced }), place);
}
