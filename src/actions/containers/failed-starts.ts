import type { AppError } from '../../base/app-error.ts';
import { derived } from '../../base/derived.ts';
import type { Engine } from '../../engine/engine.ts';

export type FailedStart = {
  readonly exitCode: number;
  readonly message: string;
  /** The last start before it. */
  readonly startedMs: number | null | undefined;
};

const keptMax = 256;

/** By container ID, oldest first. The store has no error for a container that was stopped again. */
const failuresOf = derived((_engine: Engine) => new Map<string, FailedStart>());

/** Why the last command to start a container has failed; undefined if it has not, or has started since. */
export function failedStartOf(engine: Engine, id: string): FailedStart | undefined {
  const failure = failuresOf(engine).get(id);
  return failure?.startedMs === engine.containers.get(id)?.startedMs ? failure : undefined;
}

/** `error` null: there is a new attempt. */
export function noteStart(engine: Engine, id: string, error: AppError | null): void {
  const failures = failuresOf(engine);
  failures.delete(id);
  if (error === null) return;
  const { startedMs, exitCode } = engine.containers.get(id) ?? {};
  failures.set(id, {
    startedMs,
    exitCode:
      error.code !== 'ENGINE_COMMAND_NOT_FOUND'
        ? exitCode || 128
        : error.fact?.kind === 'not-executable'
          ? 126
          : 127,
    message: error.message,
  });
  if (failures.size > keptMax) failures.delete(failures.keys().next().value ?? '');
}
