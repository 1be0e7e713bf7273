import { isWithin, withParents } from '../../../base/absolute-path.ts';
import { derived } from '../../../base/derived.ts';
import { databaseOf, serverFilesIn } from '../../../model/data/database-server.ts';
import { isDataDir } from '../../../model/data/databases.ts';
import type { RevisionObject, ServiceObject } from '../../../model/objects.ts';
import { fillKey, hasFilesOf } from '../../../model/data/file-keys.ts';
import { allOf, get, revisionsOfProject, tasksOfService, type View } from '../../state/view.ts';
import { isOverlapping } from '../locations/mounts.ts';
import { factsOf, nextCommandOf } from '../locations/service-facts.ts';
import {
  placesGivenUp,
  placesWritten,
  placesWrittenInFile,
  touches,
  type WrittenPlace,
} from '../locations/written-places.ts';
import { versionsOf } from '../revisions.ts';
import { isReady } from '../updates/readiness.ts';
import type { ComparedChange } from './change.ts';
import { mountPathOf } from './sparing.ts';

/** A service would give up the place that it writes to, for a former one or for none. */
export type DataSwitch = {
  readonly service: ServiceObject;
  readonly from: WrittenPlace;
  /** When a revision first had `from`. */
  readonly sinceMs: number;
  /** A restore has brought the data in `from`, so the times of its files say nothing. */
  readonly isRestored: boolean;
  /** A restore has left `to`, and no code has been deployed since. So nobody has asked for this switch. */
  readonly undoesRestore: boolean;
  /** The running revision has kept the mount of `from` instead of taking `to`. */
  readonly isDeclined: boolean;
  /** The former place, and the service that would get it. null: the service is removed. */
  readonly to: (WrittenPlace & { readonly serviceName: string }) | null;
  /** The revision to restore in order to switch anyway. */
  readonly formerNumber: number;
};

/** Lists the switches that hide data if something has been written. Moving to a new place doesn't count. */
export function dataSwitchesOf(change: ComparedChange): DataSwitch[] {
  return change.present.flatMap((service) =>
    placesLeftBy(change, service)
      .filter((from) => codePlacedMsOf(change.view, service, from) === null)
      .flatMap((from) => switchOf(change, service, from) ?? []),
  );
}

/** Lists the places that a service would stop writing to. A tmpfs has no lasting data, so it doesn't count. */
export function placesLeftBy(
  { view, deployment, next }: ComparedChange,
  service: ServiceObject,
): WrittenPlace[] {
  const { project, disabledServices = [] } = deployment;
  const { name } = service;
  if (!next.has(name) && (Object.hasOwn(project.services, name) || disabledServices.includes(name)))
    return [];
  const kept = placesWrittenInFile(view, project, name);
  const isInMemory = ({ source }: WrittenPlace): boolean =>
    allOf(view, 'volume').some((one) => one.options['type'] === 'tmpfs' && isWithin(one.name, source));
  return placesWritten(view, service).filter((place) => !touches(kept, place) && !isInMemory(place));
}

/** When the project has last put its own files into a place, which makes it code. null: the place only has data. */
export function codePlacedMsOf(view: View, service: ServiceObject, place: WrittenPlace): number | null {
  const { refs, projectName } = service;
  if (![place.source, fillKey(place.source)].some((key) => hasFilesOf(refs, key))) return null;
  if (serverFilesIn(factsOf(view, service), place) !== null) return null;
  const placed = get(view, 'project', projectName)?.placedFiles?.paths.find(
    (one) => one.path === place.source,
  );
  const last = placed?.lists.at(-1);
  if (placed === undefined || last === undefined) return Infinity;
  // The list of a restore or of version 0.5 has the time 0. The next round of placing shows whether it has files.
  const isKnown = placed.error === undefined && (last.placedMs > 0 || placed.round > 0);
  return isKnown && placed.hasFiles !== true ? null : last.placedMs;
}

export function switchOf(
  change: ComparedChange,
  service: ServiceObject,
  from: WrittenPlace,
): DataSwitch | null {
  const { view, deployment, history, spared, isRollbackOf } = change;
  const to = successorOf(change, service, from);
  if (to === null && !isRollbackOf(`services.${service.name}`)) return null;
  const having = (place: WrittenPlace) => (revision: RevisionObject) =>
    isWrittenIn(view, revision, { service, place });
  const hasWorked =
    history.some(having(from)) ||
    tasksOfService(view, service.id).some((task) => isReady(task, service));
  const isRemoved = !change.next.has(service.name) && isAbandoned(change, from);
  if (!hasWorked || (to === null && !isRemoved)) return null;
  const left = to === null ? undefined : history.find(having(to));
  const isDeclined =
    spared.includes(mountPathOf(service, from.target)) &&
    history[0]?.deployment?.declinedPlaces?.includes(to?.source ?? '') === true;
  if (left === undefined && !isDeclined && !isRollbackOf(`services.${service.name}`)) return null;
  const formerNumber =
    deployment.restores ?? (left ?? history.find((one) => !having(from)(one)))?.number ?? 0;
  const withData = revisionsOfProject(view, service.projectName).filter(having(from));
  return {
    service,
    from,
    sinceMs: withData.at(-1)?.createdMs ?? service.createdMs,
    isRestored: withData.some(
      (one) => one.number > (left?.number ?? 0) && one.deployment?.restoredFrom !== undefined,
    ),
    undoesRestore: left !== undefined && isLeftByRestore(change, left),
    isDeclined,
    to,
    formerNumber,
  };
}

/** Whether a restore has replaced a revision, and no code has been deployed since. */
export function isLeftByRestore({ history }: ComparedChange, revision: RevisionObject): boolean {
  const since = history.filter((one) => one.number > revision.number);
  return (
    since.at(-1)?.deployment?.restoredFrom !== undefined &&
    since.every((one) => one.deployment?.run === undefined)
  );
}

/** Finds the place that takes the role of `from`. For a database that was renamed, an added service has it. */
export function successorOf(
  change: ComparedChange,
  service: ServiceObject,
  from: WrittenPlace,
): DataSwitch['to'] {
  const { view, deployment, present, next } = change;
  const database = databaseOf(factsOf(view, service));
  const isSameRole = ({ target }: WrittenPlace): boolean =>
    isOverlapping(target, from.target) ||
    (isDataDir(database, target) && isDataDir(database, from.target));
  const isHeir = (name: string): boolean => {
    const spec = next.get(name);
    if (next.has(service.name) || spec === undefined) return name === service.name;
    const imageCommand = nextCommandOf(deployment, name);
    const family = databaseOf({ projectName: service.projectName, spec, imageCommand })?.family;
    return (
      family !== undefined && family === database?.family && present.every((one) => one.name !== name)
    );
  };
  const places = [...next.keys()]
    .filter(isHeir)
    .flatMap((serviceName) =>
      placesWrittenInFile(view, deployment.project, serviceName).map((one) => ({ ...one, serviceName })),
    );
  if (touches(places, from)) return null;
  const gained = placesGivenUp(places, placesWritten(view, service));
  return places.find((one) => gained.includes(one) && isSameRole(one)) ?? null;
}

/** Whether the change leaves nobody who writes to this place. */
export function isAbandoned(change: ComparedChange, { source }: WrittenPlace): boolean {
  const { written, above } = sourcesAfter(change);
  return !above.has(source) && !withParents(source).some((one) => written.has(one));
}

/** The places that any service would write to, and the same with all their parents. */
const sourcesAfter = derived(({ view, deployment: { project } }: ComparedChange) => {
  const sources = Object.keys(project.services)
    .flatMap((name) => placesWrittenInFile(view, project, name))
    .map((one) => one.source);
  return { written: new Set(sources), above: new Set(sources.flatMap(withParents)) };
});

/** Whether a service has written to a place in a revision. If it had another name then, all services count. */
export function isWrittenIn(
  view: View,
  revision: RevisionObject,
  { service, place }: { readonly service: ServiceObject; readonly place: WrittenPlace },
): boolean {
  const versions = versionsOf(view, revision);
  return Object.entries(versions)
    .filter(([name]) => name === service.name || !Object.hasOwn(versions, service.name))
    .some(([name, version]) => touches(placesWritten(view, { ...service, ...version, name }), place));
}
