import type { AssignedTask } from '../model/assignment.ts';
import { TaskDriver } from './drive-task.ts';
import type { DriverParts } from './driver-parts.ts';
import type { AgentMemory } from './memory.ts';
import type { Reporter } from './report.ts';
import type { TaskResources } from './task-resources.ts';

type SharedParts = Omit<DriverParts, 'onListening' | 'onGone'> & {
  readonly memory: AgentMemory;
  readonly resources: TaskResources;
  readonly reporter: Reporter;
};

/** The drivers of this node's tasks, one for each task until that task is gone. */
export class TaskDrivers {
  readonly #byTask = new Map<string, TaskDriver>();
  readonly #taskOfContainer = new Map<string, string>();
  readonly #parts: SharedParts;
  readonly #onGone: (taskId: string) => void;
  #isClosed = false;

  constructor(parts: SharedParts, onGone: (taskId: string) => void) {
    this.#parts = parts;
    this.#onGone = onGone;
  }

  get(taskId: string): TaskDriver | undefined {
    return this.#byTask.get(taskId);
  }

  ofContainer(containerId: string): TaskDriver | undefined {
    return this.get(this.#taskOfContainer.get(containerId) ?? '');
  }

  all(): TaskDriver[] {
    return [...this.#byTask.values()];
  }

  tasks(): AssignedTask[] {
    return this.all().map((driver) => driver.assigned);
  }

  /** NOTE: a task that was removed gets a driver again if an assignment names it before the report is stored. */
  isHere(taskId: string): boolean {
    const task = this.get(taskId)?.assigned.task;
    if (task?.desired !== 'removed') return task !== undefined;
    return this.#parts.engine.containers.get(task.containerId) !== null;
  }

  /** Starts a driver for the task, or tells its driver what is desired now. */
  drive(assigned: AssignedTask): void {
    if (this.#isClosed) return;
    const { id, containerId } = assigned.task;
    const known = this.get(id);
    if (known !== undefined) return known.setDesired(assigned);
    const onListening = (): void => this.#parts.resources.noteListening(containerId);
    const driver = new TaskDriver(
      { ...this.#parts, onListening, onGone: () => this.#forget(id) },
      assigned,
    );
    this.#byTask.set(id, driver);
    this.#taskOfContainer.set(containerId, id);
    driver.kick();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const driver of this.all()) driver.close();
    await Promise.all(this.all().map((driver) => driver.whenIdle()));
  }

  #forget(taskId: string): void {
    const { memory, resources, reporter } = this.#parts;
    this.#taskOfContainer.delete(this.get(taskId)?.assigned.task.containerId ?? '');
    this.#byTask.delete(taskId);
    memory.forgetTask(taskId);
    resources.forget(taskId);
    reporter.forget(taskId);
    this.#onGone(taskId);
  }
}
