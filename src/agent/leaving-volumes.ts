import type { Log } from '../base/log.ts';
import { volumeIdsOf } from '../cluster/lower/templates.ts';
import type { Volumes } from '../engine/engine.ts';
import type { AssignedTask } from '../model/assignment.ts';
import { copyLabels } from '../model/data/data-hold.ts';
import type { VolumeObject } from '../model/objects.ts';
import type { Reporter } from './report.ts';

type Parts = {
  readonly volumes: Volumes;
  readonly log: Log;
  readonly reporter: Pick<Reporter, 'reportVolumeRemoved'>;
};

/** Removes the volumes that the assignment removes, and renames those that a move or a removal has left here. */
export class LeavingVolumes {
  readonly #parts: Parts;
  readonly #removing = new Set<string>();
  readonly #renamed = new Set<string>();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** `tasks`: those that are still on the node. One that is being created would create its volumes again. */
  follow(volumes: readonly VolumeObject[], tasks: () => readonly AssignedTask[]): void {
    for (const volume of volumes) {
      const isMounted = ({ refs, service, task }: AssignedTask): boolean =>
        refs === null
          ? service.projectName === volume.projectName
          : volumeIdsOf(refs, task).includes(volume.id);
      if (volume.desired === 'removed') {
        if (!this.#removing.has(volume.id) && !tasks().some(isMounted))
          void this.#remove(volume, volumes);
      } else if (copyLabels.createdMs in volume.labels && !this.#renamed.has(volume.id))
        renameLeftVolume(this.#parts.volumes, volume).then(
          () => this.#renamed.add(volume.id),
          (error: unknown) => this.#stays(volume, error),
        );
    }
  }

  async #remove(volume: VolumeObject, all: readonly VolumeObject[]): Promise<void> {
    const { volumes, reporter } = this.#parts;
    this.#removing.add(volume.id);
    try {
      await renameLeftVolume(volumes, volume);
      await setAside(volumes, volume.name, keptRecordOf(volume.id, all));
      await volumes.remove(volume.name);
      reporter.reportVolumeRemoved(volume.id);
    } catch (error) {
      this.#stays(volume, error);
    } finally {
      this.#removing.delete(volume.id);
    }
  }

  /** A container that is being removed still mounts it: the next container change tries again. */
  #stays({ name }: VolumeObject, error: unknown): void {
    this.#parts.log.debug('agent.volume-stays', { volume: name, error: String(error) });
  }
}

/**
 * Gives a volume that a move has left on this node the name in its record, so that nothing starts on it again. Does
 * nothing for other records. Errors: ENGINE_VOLUME_IN_USE until its containers are gone.
 */
export async function renameLeftVolume(volumes: Volumes, { name, labels }: VolumeObject): Promise<void> {
  const { [copyLabels.of]: former, [copyLabels.createdMs]: createdMs } = labels;
  if (former !== undefined && createdMs !== undefined)
    await volumes.rename({ name: former, createdMs: Number(createdMs) }, { name, labels });
}

/** The record under which a removed volume is to be kept. It has several if it was revived before. */
export function keptRecordOf(id: string, all: readonly VolumeObject[]): VolumeObject | undefined {
  return all
    .filter((one) => one.desired === 'present' && one.labels[copyLabels.removedId] === id)
    .sort((a, b) => b.createdMs - a.createdMs)[0];
}

/** Renames a removed volume if the leader wants it kept. */
export async function setAside(
  volumes: Volumes,
  name: string,
  kept: VolumeObject | undefined,
): Promise<void> {
  if (kept === undefined || (await volumes.get(kept.name)) !== null) return;
  const found = await volumes.get(name);
  if (found !== null) await volumes.rename(found, { name: kept.name, labels: kept.labels });
}
