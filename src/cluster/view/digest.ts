import type { ServiceObject, VolumeObject } from '../../model/objects.ts';
import { isRouted } from '../../model/routes.ts';
import type { TaskObject } from '../../model/task-object.ts';
import type { StoreEvent } from '../../model/transaction.ts';
import { get, servicesOfProject, tasksOfService, type View } from '../state/view.ts';
import { isSameDefinition, isSameNetwork } from './assignment.ts';

/**
 * What commits may have changed in assignments, sorted so that a node finds its part without looking at every event.
 * NOTE: the content of secrets and configs never changes, and a project's directory is only a label, so neither
 * causes an update.
 */
export class Digest {
  readonly tasksByNode: Map<string, Set<string>> = new Map();
  /** By the networks that they have or had an address on. */
  readonly servicesByNetwork: Map<string, Set<string>> = new Map();
  readonly networkIds: Set<string> = new Set();
  readonly volumes: Map<string, VolumeObject> = new Map();
  /** Services that have routes, or had some. */
  readonly routedServiceIds: Set<string> = new Set();
  hasNodes = false;
  hasCertificates = false;
  readonly #projectNames = new Set<string>();

  /** Whether it has anything that is not sorted by node or network. */
  get isForAll(): boolean {
    return this.hasNodes || this.hasCertificates || this.volumes.size + this.routedServiceIds.size > 0;
  }

  note(view: View, event: StoreEvent): void {
    const { object } = event;
    const previous = event.kind === 'put' ? event.previous : null;
    if (object.kind === 'task') {
      this.#noteTask(object);
      if (previous?.kind === 'task') this.#noteTask(previous);
      if (isRouted(get(view, 'service', object.serviceId))) this.routedServiceIds.add(object.serviceId);
    } else if (object.kind === 'service')
      this.#noteService(view, object, previous?.kind === 'service' ? previous : null);
    else if (object.kind === 'network') {
      if (previous?.kind !== 'network' || !isSameNetwork(previous, object))
        this.networkIds.add(object.id);
    } else if (object.kind === 'volume') this.volumes.set(object.id, object);
    else if (object.kind === 'node') this.hasNodes = true;
    else if (object.kind === 'record' || object.kind === 'secret') this.hasCertificates = true;
  }

  #noteTask({ id, nodeId }: TaskObject): void {
    if (nodeId !== null) addTo(this.tasksByNode, nodeId, id);
  }

  #noteService(view: View, service: ServiceObject, previous: ServiceObject | null): void {
    const { id, projectName } = service;
    if (isRouted(service) || isRouted(previous ?? undefined)) {
      this.routedServiceIds.add(id);
      this.hasCertificates = true;
    }
    if (previous !== null && isSameDefinition(previous, service)) return;
    for (const task of tasksOfService(view, id)) this.#noteTask(task);
    // A service's link is another service's alias.
    const others = this.#projectNames.has(projectName) ? [] : servicesOfProject(view, projectName);
    this.#projectNames.add(projectName);
    for (const one of [service, previous ?? service, ...others])
      for (const { networkId } of one.addresses ?? []) addTo(this.servicesByNetwork, networkId, one.id);
  }
}

function addTo(sets: Map<string, Set<string>>, key: string, id: string): void {
  sets.set(key, (sets.get(key) ?? new Set<string>()).add(id));
}
