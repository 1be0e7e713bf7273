import { derived } from '../../../base/derived.ts';
import { awaitsRestore } from '../../../model/data/data-hold.ts';
import type { ServiceObject, VolumeObject } from '../../../model/objects.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import type { Change } from '../../../model/transaction.ts';
import { isTemplate, type Templated, templateValues, volumeIdOf } from '../../lower/templates.ts';
import { get, type View } from '../../state/view.ts';
import { patch, put, remove, unstored } from '../draft.ts';
import { isCopy } from '../locations/copies.ts';
import { isLocalVolume } from '../locations/mounts.ts';
import { nodesForRun } from '../locations/run-node.ts';
import { type Location, locationsOf } from '../locations/record.ts';
import { lossTies } from '../locations/rescue.ts';
import { isGlobal, neighboursOf } from '../neighbours.ts';
import { volumeNamed } from '../node-bindings.ts';
import { servicesUsing } from '../users.ts';
import type { Tie } from './types.ts';

const copiesBySlot = derived((locations: readonly Location[]) =>
  Map.groupBy(
    locations.filter((one) => one.kind === 'volume'),
    (one) => `${one.serviceName} ${one.slot}`,
  ),
);

/** The nodes of volumes, during one pass of the scheduler. */
export class VolumeBook {
  readonly #view: View;
  /** By the volume's ID: the nodes that were chosen in this pass. */
  readonly #nodes = new Map<string, string>();

  constructor(view: View) {
    this.#view = view;
  }

  /** Where a slot finds its volumes. */
  tiesOf(service: ServiceObject, slot: number): Tie[] {
    const { refs, places, projectName, name, spec } = service;
    const ids = Object.values(refs.volumes);
    // Each container of a global service has the volume of its own node.
    if (places !== undefined || ids.length === 0) return [];
    const copies = copiesBySlot(locationsOf(this.#view, projectName)).get(`${name} ${slot}`) ?? [];
    const task = { id: '', projectName, serviceId: service.id, serviceName: name, slot, nodeId: null };
    return ids.flatMap((id) => {
      const copy = copies.findLast(
        ({ source, nodeId }) => source === volumeIdOf(id, { ...task, nodeId }),
      );
      if (copy !== undefined) return this.#tie(get(this.#view, 'volume', copy.source), copy.nodeId);
      if (isCopy(id, spec, slot)) return [];
      const volume = isTemplate(id) ? this.#made(id, service, task) : get(this.#view, 'volume', id);
      if (volume !== undefined && awaitsRestore(volume)) return lossTies(this.#view, service, volume);
      const ties = this.#tie(volume, this.#nodes.get(volume?.id ?? '') ?? volume?.nodeId ?? null);
      return service.run === undefined || volume?.nodeId == null
        ? ties
        : ties.map((one) => ({ ...one, nodeIds: nodesForRun(this.#view, volume) }));
    });
  }

  /** The other services that have to follow these to their node, because of volumes that have no node yet. */
  followersOf(services: readonly ServiceObject[]): ServiceObject[] {
    const view = this.#view;
    if (view.tables.node.size < 2) return [];
    const found = new Map(services.map((one) => [one.id, one]));
    const seen = new Set<string>();
    for (const { refs } of found.values())
      for (const id of Object.values(refs.volumes)) {
        if (seen.has(id) || !this.#isUnplaced(id)) continue;
        seen.add(id);
        for (const user of servicesUsing(view, 'volumes', id))
          if (!found.has(user.id) && !isGlobal(user))
            for (const one of [user, ...neighboursOf(view, user)]) found.set(one.id, one);
      }
    return [...found.values()].slice(services.length);
  }

  #isUnplaced(id: string): boolean {
    const volume = get(this.#view, 'volume', id);
    return volume?.nodeId === null && !this.#nodes.has(id) && !isTemplate(id) && isLocalVolume(volume);
  }

  /** A task got a node: so do its volumes that have none, and those that templates name are created. */
  place(service: ServiceObject, task: TaskObject & { readonly nodeId: string }): Change[] {
    const { nodeId } = task;
    return Object.values(service.refs.volumes).flatMap((id): Change[] => {
      const stored = get(this.#view, 'volume', volumeIdOf(id, task));
      const volume = stored ?? (isTemplate(id) ? this.#made(id, service, task) : undefined);
      if (volume === undefined || this.#nodes.has(volume.id)) return [];
      const placed = { nodeId: volume.nodeId ?? nodeId };
      this.#nodes.set(volume.id, placed.nodeId);
      if (stored === undefined) return [...this.#replaced(volume), put({ ...volume, ...placed })];
      if (isTemplate(id) && stored.desired === 'removed')
        return [patch<'volume'>(stored, { ...placed, desired: 'present' })];
      return stored.nodeId === null ? [patch<'volume'>(stored, placed)] : [];
    });
  }

  /** The volume that a template names for a task. If one has that name already, it takes over its data. */
  #made(templateId: string, { spec }: ServiceObject, task: Templated): VolumeObject | undefined {
    const id = volumeIdOf(templateId, task);
    const [stored, template] = [id, templateId].map((one) => get(this.#view, 'volume', one));
    if (stored !== undefined || template === undefined) return stored;
    const hostname = this.#hostname(task.nodeId ?? '');
    const service = get(this.#view, 'project', task.projectName);
    const fill = templateValues({ task, spec, service }, hostname);
    const formerName = templateValues({ task, spec }, hostname)(template.name);
    const name = fill(template.name);
    const options = Object.fromEntries(
      Object.entries(template.options).map(([key, one]) => [key, fill(one)]),
    );
    const known = volumeNamed(this.#view, formerName, template.projectName) ??
      volumeNamed(this.#view, name, template.projectName) ?? { ...template, name, options };
    return { ...known, ...unstored, id, desired: 'present' };
  }

  /** The record of the volume whose data it takes over, unless other services refer to that. */
  #replaced({ name, projectName }: VolumeObject): Change[] {
    const known = volumeNamed(this.#view, name, projectName);
    return known === undefined || servicesUsing(this.#view, 'volumes', known.id).length > 0
      ? []
      : [remove(known)];
  }

  #tie(volume: VolumeObject | undefined, nodeId: string | null): Tie[] {
    if (volume === undefined || nodeId === null || !isLocalVolume(volume)) return [];
    return [
      {
        nodeIds: [nodeId],
        reason: `the data of its volume ${volume.name} is on ${this.#hostname(nodeId)}`,
      },
    ];
  }

  #hostname(nodeId: string): string {
    return get(this.#view, 'node', nodeId)?.hostname ?? nodeId;
  }
}
