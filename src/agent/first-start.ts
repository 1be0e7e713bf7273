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
  #isOpen = false;
  #hasEnded = false;

  constructor(engine: Pick<Engine, 'containers' | 'volumes'>) {
    this.#engine = engine;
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
    return this.#isOpen ? { ...status, isFirstStartOpen: true } : status;
  }

  #volumeOf({ task, spec }: AssignedTask): string | null {
    const added = spec && addedDatabaseOf(task.serviceName, spec);
    if (added === null || !isMainDatabase(added)) return null;
    const mount = this.#engine.containers
      .mounts(task.containerId)
      .find((one) => one.target === added.mount.target);
    return mount?.kind === 'volume' ? mount.volumeName : null;
  }
}
