import type { Engine } from '../engine/engine.ts';
import type { AssignedTask } from '../model/assignment.ts';
import { addedDatabaseOf } from '../model/data/added-database.ts';
import { isMainDatabase } from '../model/revisions/override.ts';
import type { TaskStatus } from '../model/task-object.ts';

/**
 * Reports an added database whose volume was empty, and has never been healthy. The official images take the files of
 * an interrupted first start for a complete database.
 */
export class FirstStart {
  readonly #engine: Pick<Engine, 'containers' | 'volumes'>;
  readonly #onOpen: () => void;
  /** null: the note has not been read since the daemon has started. */
  #isOpen: boolean | null = null;
  #hasEnded = false;

  /** `onOpen`: the status has to be reported again. */
  constructor(engine: Pick<Engine, 'containers' | 'volumes'>, onOpen: () => void) {
    this.#engine = engine;
    this.#onOpen = onOpen;
  }

  async beforeStart(assigned: AssignedTask): Promise<void> {
    const name = this.#volumeOf(assigned);
    if (name === null) return;
    const { isEmpty, firstStart } = this.#engine.volumes;
    if (await isEmpty(name)) await firstStart.begin(name);
    this.#isOpen = await firstStart.isOpen(name);
    this.#hasEnded = false;
  }

  addTo(assigned: AssignedTask, status: TaskStatus): TaskStatus {
    const isUsable =
      status.state === 'running' && (status.health === 'healthy' || status.health === 'none');
    if (isUsable && !this.#hasEnded) {
      [this.#isOpen, this.#hasEnded] = [false, true];
      const name = this.#volumeOf(assigned);
      if (name !== null) this.#engine.volumes.firstStart.end(name).catch(() => (this.#hasEnded = false));
    }
    if (this.#isOpen === null) void this.#readNote(assigned);
    return this.#isOpen === true ? { ...status, isFirstStartOpen: true } : status;
  }

  /** Finds out about a container that an earlier daemon has started. */
  async #readNote(assigned: AssignedTask): Promise<void> {
    this.#isOpen = false;
    const name = this.#volumeOf(assigned);
    // A note that can't be read offers no reset.
    if (name === null || !(await this.#engine.volumes.firstStart.isOpen(name).catch(() => false)))
      return;
    if (this.#hasEnded) return;
    this.#isOpen = true;
    this.#onOpen();
  }

  #volumeOf({ task, spec }: AssignedTask): string | null {
    const added = spec && addedDatabaseOf(task.serviceName, spec);
    const { containers } = this.#engine;
    if (added === null || !isMainDatabase(added) || containers.get(task.containerId) === null)
      return null;
    const mount = containers.mounts(task.containerId).find((one) => one.target === added.mount.target);
    return mount?.kind === 'volume' ? mount.volumeName : null;
  }
}
