import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Machine } from '../machine.ts';

/** Runs a shell command in the first container of a service. Errors: if it fails. */
export type Exec = (service: string, script: string) => Promise<string>;

/** A real application, with files as they are written for Docker Compose. A new value of `V` updates it. */
export type Application = {
  readonly name: string;
  readonly files: Readonly<Record<string, string>>;
  /** Stores a word through the application. It can be repeated. */
  readonly write: (exec: Exec, word: string) => Promise<unknown>;
  /** A text with all stored words. Errors: if the application is not in order. */
  readonly read: (exec: Exec) => Promise<string>;
  /** What else it has to do on several nodes. */
  readonly exercise?: (exec: Exec) => Promise<void>;
};

/** Returns the variables with which `compose` finds them. */
export function writeFiles({ name, files }: Application, machine: Machine): Record<string, string> {
  const dir = join('/srv', name);
  mkdirSync(machine.pathOnHost(dir));
  for (const [file, text] of Object.entries(files))
    writeFileSync(machine.pathOnHost(join(dir, file)), text);
  return { COMPOSE_FILE: join(dir, 'compose.yaml') };
}

export function execIn(engine: Pick<Machine, 'ok'>, { name }: Application): Exec {
  return (service, script) =>
    engine.ok(['exec', `${name}-${service}-1`, 'sh', '-ec', script], { timeoutMs: 120_000 });
}

/** Programs need a while after their start. */
export async function patiently<T>(attempt: () => Promise<T>, deadlineMs = 180_000): Promise<T> {
  for (const endMs = performance.now() + deadlineMs; ; await sleep(1000))
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > endMs) throw error;
    }
}
