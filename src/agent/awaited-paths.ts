import { AppError } from '../base/app-error.ts';
import { cleanPath } from '../base/clean-path.ts';
import { shellWord } from '../base/shell-word.ts';
import type { UsedPath } from '../engine/engine.ts';
import type { AssignedTask } from '../model/assignment.ts';
import { isDataMount } from '../model/data/mount-kinds.ts';
import type { DriverParts } from './driver-parts.ts';
import type { TaskMemory } from './step.ts';

type Parts = Pick<DriverParts, 'engine' | 'hostname' | 'deviceOf'>;

export const pathMissingCode = 'AGENT_PATH_MISSING';

/** Keeps a container from starting on an empty directory in the place of its files. The engine has the rule. */
export class AwaitedPaths {
  readonly #parts: Parts;
  /** A command has stopped the container since its last start. */
  #wasStopped = false;
  #isNoted = false;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  follow({ task }: AssignedTask): void {
    if (task.desired === 'stopped') this.#wasStopped = true;
  }

  /** Call it before the hooks of a start, which mount the same paths. Errors: AGENT_PATH_MISSING. */
  require({ task }: AssignedTask, { restartCountDone }: TaskMemory): void {
    const { engine, hostname } = this.#parts;
    const hasRun = (engine.containers.get(task.containerId)?.startedMs ?? null) !== null;
    const isUnattended = hasRun && !this.#wasStopped && restartCountDone >= task.restartCount;
    const missing = engine.knownPaths.check(task.projectName, this.#pathsOf(task), { isUnattended });
    if (missing === null) return;
    const { path, mountPoint } = missing;
    const reason = mountPoint === null ? 'it no longer exists' : `nothing is mounted at ${mountPoint}`;
    throw new AppError({
      code: pathMissingCode,
      message: `${task.containerName} waits for its files in ${path}: ${reason}`,
      hint:
        `${mountPoint === null ? `put ${path} back` : `mount ${mountPoint}`} on ${hostname}, ` +
        'and the container starts by itself; ' +
        `to start it without those files: \`flotilla node update --forget-data ${shellWord(path)} ${hostname}\``,
    });
  }

  noteStart({ task }: AssignedTask): void {
    this.#wasStopped = false;
    this.#isNoted = true;
    this.#parts.engine.knownPaths.noteStart(task.projectName, this.#pathsOf(task));
  }

  noteRunning({ task }: AssignedTask): void {
    if (!this.#isNoted) this.#parts.engine.knownPaths.noteRunning(task.projectName, this.#pathsOf(task));
    this.#isNoted = true;
  }

  #pathsOf({ containerId }: AssignedTask['task']): UsedPath[] {
    const { containers } = this.#parts.engine;
    return (containers.get(containerId) === null ? [] : containers.mounts(containerId))
      .filter(isDataMount)
      .flatMap((one) => {
        if ('source' in one) return { path: cleanPath(one.source), isCreated: one.createHostPath };
        const device = this.#parts.deviceOf(one.volumeName);
        return device === undefined ? [] : { path: cleanPath(device), isCreated: false };
      });
  }
}
