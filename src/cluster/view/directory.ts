import { slicesOf, type Steps } from '../../base/pacer.ts';
import { isEqual } from '../../base/record.ts';
import { type Entry, placesOf, sectionNames } from '../../model/directory/sections.ts';
import { maintenances } from '../../model/ingress/maintenance.ts';
import { publishedUis } from '../../model/ingress/published-ui.ts';
import { isRouted } from '../../model/ingress/routes.ts';
import type { NetworkObject, ServiceObject } from '../../model/objects.ts';
import type { StoreEvent } from '../../model/transaction.ts';
import {
  get,
  servicesOfProject,
  tasksOfNode,
  tasksOfService,
  tasksOnNetwork,
  type View,
} from '../state/view.ts';
import { isSameDefinition, sentNetwork } from './assignment.ts';
import { routedById, routedIdOf } from './ingress.ts';
import { uiServiceId } from './published-ui.ts';
import { reachableService } from './reachable.ts';
import { clusterNodeOf, describeTask } from './remote-tasks.ts';
import { Section, type SectionNews } from './section.ts';

/** By the names of sections. */
export type DirectoryNews = ReadonlyMap<string, SectionNews>;

/** The IDs of the objects whose entries may have changed. Those of `routed` are services. */
type Touched = Record<Entry['kind'], Set<string>>;

const kinds: readonly Entry['kind'][] = ['node', 'network', 'service', 'task', 'routed'];

/**
 * What several nodes have to know, kept once for all of them (model/directory/sections.ts). Call `note` for each
 * event, then `update`.
 */
export class Directory {
  readonly #sections = new Map<string, Section>();
  /** By the IDs of entries. */
  readonly #sectionsOf = new Map<string, readonly Section[]>();
  readonly #routedServiceIds = new Set<string>();
  #touched: Touched;
  /** Those whose services are all touched. */
  readonly #projectNames = new Set<string>();
  /** The entrances of all containers depend on the subnets of all hosts. */
  #haveHostSubnetsChanged = false;

  constructor({ tables }: View) {
    this.#touched = {
      node: new Set(tables.node.keys()),
      network: new Set(tables.network.keys()),
      service: new Set(tables.service.keys()),
      task: new Set(tables.task.keys()),
      routed: new Set([...tables.service.keys(), uiServiceId]),
    };
  }

  /** One without entries is not kept. */
  section(name: string): Section {
    return this.#sections.get(name) ?? new Section(name);
  }

  /** Whether networks span the node. */
  spans(nodeId: string): boolean {
    return this.#sections.get(sectionNames.nodes)?.has(nodeId) === true;
  }

  note(view: View, event: StoreEvent): void {
    const { object } = event;
    const previous = event.kind === 'put' ? event.previous : null;
    if (object.kind === 'task') {
      this.#touch('task', [object]);
      const service = get(view, 'service', object.serviceId);
      if (isRouted(service)) this.#touched.routed.add(object.serviceId);
      this.#touchHeirs(view, service);
    } else if (object.kind === 'service')
      this.#noteService(view, object, previous?.kind === 'service' ? previous : null);
    else if (object.kind === 'node') {
      this.#touch('node', [object]);
      this.#haveHostSubnetsChanged ||=
        previous?.kind !== 'node' || !isEqual(previous.hostSubnets, object.hostSubnets);
      this.#touchRoutes();
      if (
        previous?.kind !== 'node' ||
        previous.status !== object.status ||
        previous.shutdown?.isStopping !== object.shutdown?.isStopping
      )
        this.#touch('task', tasksOfNode(view, object.id));
    } else if (object.kind === 'network') {
      this.#touch('network', [object]);
      if (
        previous?.kind === 'network' &&
        (previous.blocks === undefined) === (object.blocks === undefined)
      ) {
        for (const nodeId of nodesWithOtherBlocks(previous, object))
          this.#touch('task', tasksOfNode(view, nodeId));
        return;
      }
      this.#touch('task', tasksOnNetwork(view, object.id));
      this.#touchRoutes();
    } else if (object.kind === 'record' && object.collection === publishedUis.name)
      this.#touched.routed.add(uiServiceId);
    else if (object.kind === 'record' && object.collection === maintenances.name) this.#touchRoutes();
  }

  /** Events that are noted meanwhile belong to the next update. */
  *update(view: View): Steps<DirectoryNews> {
    // A service's link is another service's alias.
    for (const name of this.#projectNames) this.#touch('service', servicesOfProject(view, name));
    this.#projectNames.clear();
    if (this.#haveHostSubnetsChanged)
      for (const id of this.section(sectionNames.entrances).ids()) this.#touched.task.add(id);
    this.#haveHostSubnetsChanged = false;
    const touched = this.#touched;
    this.#touched = {
      node: new Set(),
      network: new Set(),
      service: new Set(),
      task: new Set(),
      routed: new Set(),
    };
    const sections = new Set<Section>();
    for (const kind of kinds)
      for (const ids of slicesOf([...touched[kind]])) {
        for (const id of ids) this.#updateEntry(view, { kind, id }, sections);
        yield;
      }
    const news = new Map<string, SectionNews>();
    for (const section of sections) {
      const one = section.endRound();
      if (one !== null) news.set(section.name, one);
      if (section.size === 0) this.#sections.delete(section.name);
    }
    return news;
  }

  #noteService(view: View, service: ServiceObject, previous: ServiceObject | null): void {
    if (isRouted(service) || isRouted(previous ?? undefined)) this.#touch('routed', [service]);
    for (const one of [service, previous]) this.#touchHeirs(view, one);
    if (previous !== null && isSameDefinition(previous, service)) return;
    this.#touch('service', [service]);
    this.#touch('task', tasksOfService(view, service.id));
    this.#projectNames.add(service.projectName);
  }

  #touch(kind: Entry['kind'], objects: readonly { readonly id: string }[]): void {
    for (const { id } of objects) this.#touched[kind].add(id);
  }

  /** Their routes have the containers of a service that lends them. */
  #touchHeirs(view: View, service: ServiceObject | null | undefined): void {
    if (service?.lentRoutes !== undefined)
      this.#touch('routed', servicesOfProject(view, service.projectName));
  }

  #touchRoutes(): void {
    this.#touched.routed = this.#touched.routed.union(this.#routedServiceIds);
  }

  #updateEntry(
    view: View,
    of: { readonly kind: Entry['kind']; readonly id: string },
    used: Set<Section>,
  ): void {
    const entry = entryOf(view, of.kind, of.id);
    const id = of.kind === 'routed' ? routedIdOf(of.id) : of.id;
    if (entry?.kind === 'routed') this.#routedServiceIds.add(of.id);
    else if (of.kind === 'routed') this.#routedServiceIds.delete(of.id);
    const sections = (entry === null ? [] : placesOf(entry)).map((place) => {
      const section = this.section(place.section);
      this.#sections.set(section.name, section);
      section.set(id, place.entry);
      used.add(section);
      return section;
    });
    for (const section of this.#sectionsOf.get(id) ?? []) {
      if (!sections.includes(section)) section.set(id, null);
      used.add(section);
    }
    if (sections.length === 0) this.#sectionsOf.delete(id);
    else this.#sectionsOf.set(id, sections);
  }
}

/** The entrance of a container says whether it is in a block of its node. */
function nodesWithOtherBlocks(before: NetworkObject, now: NetworkObject): Set<string> {
  const lacking = (from: NetworkObject, to: NetworkObject): string[] => {
    const owners = new Map(to.blocks?.map(({ subnet, nodeId }) => [subnet, nodeId]));
    return (from.blocks ?? []).flatMap(({ subnet, nodeId }) =>
      owners.get(subnet) === nodeId ? [] : nodeId,
    );
  };
  return new Set([...lacking(before, now), ...lacking(now, before)]);
}

function entryOf(view: View, kind: Entry['kind'], id: string): Entry | null {
  switch (kind) {
    case 'node': {
      const node = get(view, 'node', id);
      const value = node && clusterNodeOf(node);
      return value ? { kind, value } : null;
    }
    case 'network': {
      const network = get(view, 'network', id);
      return network ? { kind, value: sentNetwork(network) } : null;
    }
    case 'service': {
      const value = reachableService(view, id);
      return value ? { kind, value } : null;
    }
    case 'task': {
      const task = get(view, 'task', id);
      const value = task && describeTask(view, task);
      return value ? { kind, value } : null;
    }
    case 'routed': {
      const value = routedById(view, id);
      return value ? { kind, value } : null;
    }
  }
}
