import { isEqual } from '../../base/record.ts';
import { derived } from '../../base/derived.ts';
import type { Service } from '../../model/project.ts';
import { type ContainerUpdate, updatedSpec } from '../../model/services/updated-spec.ts';
import { sha256Hex } from '../../base/sha256.ts';
import type { Change } from '../../model/transaction.ts';
import type { FormerVersion, ServiceObject, ServiceRefs, ServiceVersion } from '../../model/objects.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { patch } from './draft.ts';
import { isSettled } from './facts.ts';
import { isGlobal } from './neighbours.ts';
import { withSuperseded } from './updates/opened-data.ts';
import { stableText } from './stable-text.ts';

/** The version of the service that a task was created from, with its overrides; null if it is no longer stored. */
export function versionOf(
  service: ServiceObject,
  { specHash, overrides }: Pick<TaskObject, 'specHash' | 'overrides'>,
): FormerVersion | null {
  const version = knownVersions(service).find((one) => one.specHash === specHash) ?? null;
  if (version === null || overrides === undefined) return version;
  return { ...version, spec: overridden(overrides)(version.spec) };
}

/** NOTE: assignments are compared by identity, so the same input has to give the same object. */
const overridden = derived((overrides: ContainerUpdate) =>
  derived((spec: Service) => updatedSpec(spec, overrides)),
);

/**
 * The service as it was when the task's version was the current one; unchanged if that version is no longer
 * stored.
 */
export function asVersionOf(service: ServiceObject, task: TaskObject): ServiceObject {
  if (task.specHash === service.specHash && task.overrides === undefined) return service;
  const version = versionOf(service, task);
  return version === null ? service : { ...service, ...definitionOf(version) };
}

/** The current version first. */
export function knownVersions(service: ServiceObject): FormerVersion[] {
  const { previous, versions = [] } = service;
  return [presentVersion(service), ...(previous === null ? [] : [previous]), ...versions];
}

export function presentVersion(service: ServiceObject): FormerVersion {
  const { spec, refs, image = null, specHash, replicas, isScaledByHand = false } = service;
  return { spec, refs, image, specHash, replicas, isScaledByHand };
}

function definitionOf({ spec, refs, image = null, specHash }: ServiceVersion): Required<ServiceVersion> {
  return { spec, refs, image, specHash };
}

type Versions = Pick<ServiceObject, 'spec' | 'refs' | 'image' | 'specHash' | 'previous' | 'versions'>;

/**
 * Makes `next` the current version. Every version that a container still uses is kept, because it includes
 * the restart policy and the mounts. A version that never reached all containers can't be rolled back to.
 */
export function withVersion(
  before: ServiceObject,
  tasks: readonly TaskObject[],
  next: ServiceVersion,
): Versions {
  const isRepeated = next.specHash === before.specHash && before.update?.endedMs !== null;
  const service = isRepeated ? before : withSuperseded(before, tasks);
  if (next.specHash === service.specHash)
    return {
      ...definitionOf(next),
      previous: service.previous,
      ...(service.versions === undefined ? {} : { versions: service.versions }),
    };
  const hasCompleted =
    tasks.length > 0 && isSettled(service, tasks) && tasks.every((task) => task.isDone);
  const present = { ...presentVersion(service), ...(hasCompleted ? { hasCompleted } : {}) };
  const former = isSettled(service, tasks) || service.previous === null ? present : service.previous;
  // A rollback: afterwards, the current version can be rolled back to.
  const previous = former.specHash === next.specHash ? present : former;
  return {
    ...definitionOf(next),
    previous,
    versions: inUse(knownVersions(service), tasks, [next, previous]),
  };
}

/** Goes back to an earlier version, and to the number of containers that the service had with it. */
export function withFormerVersion(
  service: ServiceObject,
  tasks: readonly TaskObject[],
  version: FormerVersion,
): Partial<ServiceObject> {
  const { replicas = service.replicas, isScaledByHand = service.isScaledByHand === true } = version;
  return { ...withVersion(service, tasks, version), replicas, isScaledByHand };
}

/** `scale` is not an update: the number also applies if the service goes back to an earlier version. */
export function scaled(service: ServiceObject, replicas: number): Partial<ServiceObject> {
  const number = { replicas, isScaledByHand: true };
  const { previous, versions } = service;
  const rescale = (one: FormerVersion): FormerVersion =>
    isGlobal(one) || one.spec.container_name !== undefined ? one : { ...one, ...number };
  return {
    ...number,
    ...(service.vacantSlots === undefined ? {} : { vacantSlots: [] }),
    previous: previous === null ? null : rescale(previous),
    ...(versions === undefined ? {} : { versions: versions.map(rescale) }),
  };
}

/**
 * A previous version with the networks of today: networks that were recreated since have new IDs, and
 * containers on the old ones have to move.
 */
export function onPresentNetworks(service: ServiceObject, version: FormerVersion): FormerVersion {
  const moved = Object.entries(version.refs.networks).filter(
    ([key, id]) => (service.refs.networks[key] ?? id) !== id,
  );
  if (moved.length === 0) return version;
  const networks = { ...version.refs.networks };
  for (const [key] of moved) networks[key] = service.refs.networks[key] ?? '';
  const refs = { ...version.refs, networks };
  return { ...version, refs, specHash: sha256Hex(stableText([version.specHash, refs])) };
}

/**
 * An earlier version, to be deployed again: with the current networks and volumes, but its original secrets
 * and configs.
 */
export function onPresentObjects(
  version: ServiceVersion,
  { networks, volumes }: Pick<ServiceRefs, 'networks' | 'volumes'>,
): ServiceVersion {
  const refs: ServiceRefs = { ...version.refs, networks, volumes };
  if (isEqual(refs, version.refs)) return version;
  return { ...version, refs, specHash: sha256Hex(stableText([version.specHash, refs])) };
}

/** Removes versions that no container uses any more. */
export function forgetVersions(service: ServiceObject, tasks: readonly TaskObject[]): Change[] {
  if (service.versions === undefined) return [];
  const versions = inUse(service.versions, tasks, []);
  return versions.length === service.versions.length ? [] : [patch<'service'>(service, { versions })];
}

function inUse(
  versions: readonly FormerVersion[],
  tasks: readonly TaskObject[],
  others: readonly ServiceVersion[],
): FormerVersion[] {
  const seen = new Set(others.map((one) => one.specHash));
  return versions.filter((one) => {
    if (seen.has(one.specHash) || !tasks.some((task) => needs(task, one))) return false;
    seen.add(one.specHash);
    return true;
  });
}

/** The versions that a container uses, and that its slot goes back to if it fails. */
function needs(task: TaskObject, { specHash }: ServiceVersion): boolean {
  return task.specHash === specHash || task.rollout?.from.specHash === specHash;
}
