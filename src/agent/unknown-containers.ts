import { taskLabel } from '../cluster/lower/labels.ts';
import { type ContainerInfo, isUp } from '../model/container.ts';
import type { DriverParts } from './driver-parts.ts';
import type { AgentMemory } from './memory.ts';
import type { TaskResources } from './task-resources.ts';

type Parts = Pick<DriverParts, 'engine' | 'log'> & {
  readonly memory: AgentMemory;
  readonly resources: TaskResources;
  readonly isKnown: (taskId: string) => boolean;
};

/**
 * Containers without a known task. If their removal had been requested, a power cut or an older copy of the disk
 * has brought them back, and they are removed again. All others are kept: they may hold somebody's data.
 */
export class UnknownContainers {
  readonly #parts: Parts;
  readonly #seen = new Set<string>();
  #removals: Promise<unknown> = Promise.resolve();

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  check(): void {
    const { engine, memory, log, isKnown } = this.#parts;
    for (const container of engine.containers.list()) {
      const taskId = container.labels[taskLabel];
      if (taskId === undefined || isKnown(taskId) || this.#seen.has(container.id)) continue;
      this.#seen.add(container.id);
      if (memory.isToBeRemoved(taskId))
        this.#removals = Promise.all([this.#removals, this.remove(container)]);
      else
        log.warn('agent.container-unknown', {
          code: 'AGENT_CONTAINER_UNKNOWN',
          message: `container ${container.name} does not belong to any application in the store; it is left running`,
          hint: `flotilla rm -f ${container.name} removes it`,
        });
    }
  }

  /**
   * Resolves when the removals that `check` has begun are over, and no stopped container without a task has this name.
   * Such a container is renamed: the cluster has replaced it, but nobody has asked for its removal.
   */
  async makeRoomFor(name: string): Promise<void> {
    const { engine, log, isKnown } = this.#parts;
    await this.#removals;
    const container = [...this.#seen]
      .map((id) => engine.containers.get(id))
      .find((one) => one?.name === name);
    if (container == null || isUp(container) || isKnown(container.labels[taskLabel] ?? '')) return;
    const to = `${name.slice(0, 200)}-replaced-${container.id.slice(0, 12)}`;
    await engine.containers.rename(container.id, to);
    log.warn('agent.container-renamed', { container: name, to, hint: `flotilla rm ${to} removes it` });
  }

  /** NOTE: its volumes stay, because its successor may use them. */
  async remove({ id, name }: ContainerInfo): Promise<void> {
    const { engine, resources, log } = this.#parts;
    log.info('agent.remove-again', { container: name });
    try {
      await engine.containers.remove(id, { force: true, volumes: false });
      await resources.removeNamespace(id);
    } catch (error) {
      log.warn('agent.container-stays', { container: name, error: String(error) });
    }
  }
}
