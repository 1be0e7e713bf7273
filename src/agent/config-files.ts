import { isRecord } from '../base/record.ts';
import type { AssignedTask } from '../model/assignment.ts';
import { ensureDir, listDir, readTextIfThere, removeFile, writeFileWhole } from '../os/files.ts';

/** Up to this many characters, the content of configs is saved with each task that uses it. */
const inlineLengthMax = 1024 * 1024;

/**
 * The content of configs and deployed files, if there is much of it: one file for each, by ID, written once. The
 * saved assignment is rewritten with every change, and would have a copy for each container.
 */
export class ConfigFiles {
  readonly #dir: string;
  readonly #saved = new Set<string>();

  constructor(dir: string) {
    this.#dir = dir;
  }

  /** Returns a reviver for `JSON.parse` that puts the content back into what `withoutContent` has returned. */
  async load(): Promise<(key: string, value: unknown) => unknown> {
    await ensureDir(this.#dir);
    const contents = new Map<string, string | null>();
    for (const name of await listDir(this.#dir)) {
      contents.set(name, await readTextIfThere(`${this.#dir}/${name}`));
      this.#saved.add(name);
    }
    return (_, value) =>
      isRecord(value) && value['kind'] === 'config' && value['dataBase64'] === null
        ? { ...value, dataBase64: contents.get(fileName(String(value['id']))) }
        : value;
  }

  async save(tasks: readonly AssignedTask[]): Promise<void> {
    if (!isLarge(tasks)) return;
    for (const { id, dataBase64 } of tasks.flatMap((one) => one.configs)) {
      if (this.#saved.has(fileName(id))) continue;
      await writeFileWhole(`${this.#dir}/${fileName(id)}`, dataBase64);
      this.#saved.add(fileName(id));
    }
  }

  async removeUnused(tasks: readonly AssignedTask[]): Promise<void> {
    if (this.#saved.size === 0) return;
    const used = new Set(tasks.flatMap((one) => one.configs.map(({ id }) => fileName(id))));
    for (const name of this.#saved.difference(used)) {
      await removeFile(`${this.#dir}/${name}`);
      this.#saved.delete(name);
    }
  }
}

/** NOTE: null is not a valid content, so a version that doesn't know these files waits for a manager. */
export function withoutContent(tasks: readonly AssignedTask[]): readonly unknown[] {
  if (!isLarge(tasks)) return tasks;
  return tasks.map((task) => ({
    ...task,
    configs: task.configs.map((one) => ({ ...one, dataBase64: null })),
  }));
}

function isLarge(tasks: readonly AssignedTask[]): boolean {
  return (
    tasks.flatMap((one) => one.configs).reduce((sum, one) => sum + one.dataBase64.length, 0) >
    inlineLengthMax
  );
}

function fileName(id: string): string {
  return encodeURIComponent(id);
}
