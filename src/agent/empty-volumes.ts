import type { Engine } from '../engine/engine.ts';
import { anonymousLabel } from '../engine/volume/local-volumes.ts';
import type { TaskStatus } from '../model/task-object.ts';

/**
 * Finds out whether a container that has completed left its anonymous volumes empty. Jobs often use the image of a
 * database for its client, and must not be tied to their node by the volume that this image declares.
 */
export class EmptyVolumes {
  readonly #engine: Pick<Engine, 'containers' | 'volumes'>;
  readonly #onEmpty: () => void;
  /** The run that was looked at last, by the time of its end. */
  #known: { readonly finishedMs: number | null; areEmpty: boolean } | null = null;

  /** `onEmpty`: the status has to be reported again. */
  constructor(engine: Pick<Engine, 'containers' | 'volumes'>, onEmpty: () => void) {
    this.#engine = engine;
    this.#onEmpty = onEmpty;
  }

  addTo(containerId: string, status: TaskStatus): TaskStatus {
    if (status.state !== 'exited' || status.exitCode !== 0) return status;
    if (this.#known?.finishedMs !== status.finishedMs) void this.#look(containerId, status.finishedMs);
    return this.#known?.areEmpty === true ? { ...status, areVolumesEmpty: true } : status;
  }

  async #look(containerId: string, finishedMs: number | null): Promise<void> {
    const known = { finishedMs, areEmpty: false };
    this.#known = known;
    // Volumes that can't be read count as data.
    known.areEmpty = await this.#areEmpty(containerId).catch(() => false);
    if (known.areEmpty && this.#engine.containers.get(containerId)?.state === 'exited') this.#onEmpty();
  }

  async #areEmpty(containerId: string): Promise<boolean> {
    const { containers, volumes } = this.#engine;
    const names = containers
      .mounts(containerId)
      .flatMap((one) => (one.kind === 'volume' ? [one.volumeName] : []));
    const found = await Promise.all(names.map(volumes.get));
    const anonymous = found.flatMap((one) =>
      one?.labels[anonymousLabel] === undefined ? [] : [one.name],
    );
    return anonymous.length > 0 && !(await Promise.all(anonymous.map(volumes.isEmpty))).includes(false);
  }
}
