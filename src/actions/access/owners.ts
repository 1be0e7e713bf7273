import { slotLabel } from '../../engine/volume/local-volumes.ts';
import type { Controller } from '../../manager/runner.ts';
import { isUnsettled, type Ownership, recordedOwner } from '../../model/access/ownership.ts';
import { homeProjectOf, projectReserving } from '../../model/confine/names.ts';
import { copyLabels, isOldCopy } from '../../model/data/data-hold.ts';
import { parentOfPreview } from '../../model/git-previews.ts';
import type { ResourceObject, VolumeObject } from '../../model/objects.ts';
import { projectLabel } from '../../model/services/compose-labels.ts';
import { stackLabel } from '../../model/services/service-kinds.ts';
import type { Caller } from '../caller.ts';
import { allResources, type Holdings, knownProjects, projectOfService } from '../confine/holdings.ts';
import type { ManagerContext } from '../context.ts';

type NodeVolume = {
  readonly name: string;
  readonly labels?: Readonly<Record<string, string>> | undefined;
};

/** The one place that says whose a volume, network, secret or config is. Make a new one for each request. */
export class Owners {
  readonly #holdings: Holdings;
  readonly #asking: readonly string[];
  #projects: readonly string[] | undefined;
  #volumes: ReadonlyMap<string, readonly VolumeObject[]> | undefined;

  /** `asking`: the projects of the caller, which the store may not know. */
  constructor(holdings: Holdings, asking: readonly string[] = []) {
    this.#holdings = holdings;
    this.#asking = asking;
  }

  of(object: ResourceObject): string | null {
    return object.projectName ?? recordedOwner({ projectName: null, ...this.ownershipOf(object) });
  }

  /** A volume that the store doesn't know, such as an outdated copy on a worker, has its owner in a label. */
  ofVolume({ name, labels = {} }: NodeVolume): string | null {
    const named = this.#volumesNamed(name);
    const record = named.find((one) => one.desired === 'present') ?? named[0];
    return record === undefined ? (labels[projectLabel] ?? null) : this.of(record);
  }

  /** The owner that a copy of a volume gets. An anonymous volume is its service's. */
  ofOriginal(volume: NodeVolume): string | null {
    return this.ofVolume(volume) ?? this.#ofSlot(volume.labels?.[slotLabel]);
  }

  /** The project that may give this name to a new object. */
  reserving(name: string): string | null {
    this.#projects ??= [...this.#asking, ...knownProjects(this.#holdings)];
    return projectReserving(name, this.#projects);
  }

  /** What the store has to say about an object without a project, also if an earlier version has stored it. */
  ownershipOf(object: ResourceObject): Ownership {
    const { name, labels, ownerName } = object;
    if (object.kind === 'volume' && isOldCopy(object))
      return { ownerName: ownerName === undefined ? this.#ofCopy(object) : ownerName };
    const stated = ownerName ?? labels[projectLabel] ?? labels[stackLabel];
    if (stated !== undefined) return { ownerName: stated };
    const namedFor = this.reserving(name);
    const users = this.#usersOf(object);
    if (namedFor !== null && users.includes(namedFor)) return { ownerName: namedFor };
    // What another application has used may have its data, whatever the name says.
    if (users.length > 0 || ownerName === null) return { ownerName: null };
    return namedFor === null ? {} : { namedFor };
  }

  /** Version 0.4 has only left labels. A volume that is newer than the copy merely has the same name. */
  #ofCopy({ labels, createdMs }: VolumeObject): string | null {
    const [removedFrom] = labels[copyLabels.owner]?.split('/') ?? [];
    const original = this.#volumesNamed(labels[copyLabels.of] ?? '').find(
      (one) => one.createdMs <= createdMs && !isOldCopy(one),
    );
    return (
      removedFrom ?? (original === undefined ? this.#ofSlot(labels[copyLabels.slot]) : this.of(original))
    );
  }

  #ofSlot(slot: string = ''): string | null {
    const service = this.#holdings.queries.get('service', slot.split('/')[0] ?? '');
    return service === null ? null : projectOfService(service);
  }

  /** Tests and previews count as their application. */
  #usersOf({ kind, id }: ResourceObject): string[] {
    const { queries } = this.#holdings;
    return queries
      .all('service')
      .filter((one) => Object.values(one.refs[`${kind}s`]).includes(id))
      .flatMap((one) => projectOfService(one) ?? [])
      .flatMap((one) => [one, parentOfPreview(queries, one) ?? homeProjectOf(one)]);
  }

  #volumesNamed(name: string): readonly VolumeObject[] {
    this.#volumes ??= Map.groupBy(this.#holdings.queries.all('volume'), (one) => one.name);
    return this.#volumes.get(name) ?? [];
  }
}

/** What a deployer creates is their application's from the start. The rule of the operation has checked the name. */
export function ownershipOfNew(
  holdings: Holdings,
  name: string,
  { user }: Pick<Caller, 'user'>,
): Ownership {
  if (user?.role !== 'deployer') return {};
  return { ownerName: new Owners(holdings, user.projects ?? []).reserving(name) };
}

/** Stores each owner as soon as it is known, so that it outlasts the services and the application. */
export function ownerRecorder(context: ManagerContext): Controller {
  const unrecorded = (): { readonly object: ResourceObject; readonly ownership: Ownership }[] => {
    const owners = new Owners(context);
    return allResources(context)
      .filter(isUnsettled)
      .map((object) => ({ object, ownership: owners.ownershipOf(object) }))
      .filter(
        ({ object, ownership }) =>
          object.ownerName !== ownership.ownerName || object.namedFor !== ownership.namedFor,
      );
  };
  return {
    name: 'owners',
    concerns: ({ events }) =>
      events.some(({ object }) => object.kind !== 'task' && object.kind !== 'node'),
    due: () => (unrecorded().length === 0 ? [] : [{ key: 'all' }]),
    run: () => context.resources.recordOwners(unrecorded().slice(0, recordsPerEntryMax)),
  };
}

/** A config can have a megabyte, and the entry has the whole object. */
const recordsPerEntryMax = 4;
