import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { Engine } from '../engine/engine.ts';
import type { AssignedTask } from '../model/assignment.ts';
import type { HookContext } from './hooks.ts';
import type { AgentMemory } from './memory.ts';
import type { TaskMemory } from './step.ts';
import { stopContainer } from './stop-container.ts';
import type { TaskResources } from './task-resources.ts';
import { isExempt } from './exemptions.ts';

type Parts = {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly log: Log;
  readonly memory: Pick<AgentMemory, 'task' | 'setTask'>;
  readonly resources: Pick<TaskResources, 'prepare'>;
};

/** The engine may learn of a container's end later than of its hook's. */
const exitNoticeMs = 1_000;

/** Runs the hooks of one task at the right moments. Their code is only loaded for a service that has any. */
export class TaskHooks {
  readonly #parts: Parts;
  readonly #assigned: () => AssignedTask;
  #starting: AbortController | null = null;
  /** Aborts when the agent stops. The next one continues a hook that is under way. */
  readonly #closing: AbortSignal;

  constructor(parts: Parts, assigned: () => AssignedTask, closing: AbortSignal) {
    this.#parts = parts;
    this.#assigned = assigned;
    this.#closing = closing;
  }

  /** A container whose `post_start` fails is stopped. Errors: AGENT_HOOK_FAILED. */
  async aroundStart(start: () => Promise<void>): Promise<void> {
    const { task, spec } = this.#assigned();
    if (spec === null || (spec.pre_start ?? spec.post_start) === undefined || this.#isLeftToClient())
      return await start();
    this.#closing.throwIfAborted();
    const { containers } = this.#parts.engine;
    this.#starting = new AbortController();
    const context = { ...this.#context(), signal: this.#starting.signal };
    try {
      const { runPreStart, runPostStart } = await import('./hooks.ts');
      if (spec.pre_start !== undefined && containers.get(task.containerId)?.startedMs === null) {
        // Restores the secrets after a reboot.
        await this.#parts.resources.prepare(context.assigned, context.signal);
        await runPreStart(context, {
          done: this.#parts.memory.task(task.id).preStartsDone ?? 0,
          onDone: (preStartsDone) => this.#remember({ preStartsDone }),
        });
      }
      this.#remember({ isPostStartDue: true });
      await start();
      await runPostStart(context).catch(async (error: unknown) => {
        if (!(await this.#hasRunEnded(context.signal))) throw error;
      });
    } catch (error) {
      if (this.#closing.aborted) throw error;
      await this.removeSteps();
      if (!context.signal.aborted)
        await stopContainer(this.#parts, context.assigned, { closing: this.#closing });
      throw error;
    } finally {
      if (!this.#closing.aborted) this.#remember({ isPostStartDue: false });
      this.#starting = null;
    }
  }

  async beforeStop(): Promise<void> {
    if (this.#assigned().spec?.pre_stop === undefined || this.#isLeftToClient()) return;
    const { runPreStop } = await import('./hooks.ts');
    const message = await runPreStop({ ...this.#context(), signal: this.#closing });
    if (message !== null)
      this.#remember({ stopFailure: { timeMs: this.#parts.clock.nowMs(), message } });
  }

  async removeSteps(): Promise<void> {
    if (this.#assigned().spec?.pre_start !== undefined)
      await (await import('./hooks.ts')).removePreStart(this.#context());
  }

  /** The container is no longer to be started. */
  interrupt(): void {
    this.#starting?.abort();
  }

  /** Whether a one-off container has finished its command, which also ends its hook. */
  async #hasRunEnded(signal: AbortSignal): Promise<boolean> {
    const { task, service } = this.#assigned();
    if (service.run === undefined || signal.aborted) return false;
    await this.#parts.clock.sleep(exitNoticeMs, signal);
    return this.#parts.engine.containers.get(task.containerId)?.state === 'exited';
  }

  #isLeftToClient(): boolean {
    return isExempt(this.#assigned().task.containerId, 'hooks');
  }

  #context(): Omit<HookContext, 'signal'> {
    const { engine, clock, log } = this.#parts;
    return { containers: engine.containers, clock, log, assigned: this.#assigned() };
  }

  #remember(change: Partial<TaskMemory>): void {
    const { memory } = this.#parts;
    const { id } = this.#assigned().task;
    memory.setTask(id, { ...memory.task(id), ...change });
  }
}
