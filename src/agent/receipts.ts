import { dirname, join } from 'node:path';
import { isWithin } from '../base/absolute-path.ts';
import { sha256Hex } from '../base/sha256.ts';
import {
  digestOf,
  type FormerLists,
  isExecutable,
  type Receipt,
  type SentEntry,
} from '../model/data/sent-files.ts';
import { ensureDir, readTextIfThere, writeFileDurable } from '../os/files.ts';

const earlierMax = 10;
const removedMax = 5_000;

/**
 * What a node has written to one path of an application, by the names of the entries. It is saved before the files are,
 * so that a write which a power cut has interrupted can't pass for a container's work.
 */
export class Receipts {
  readonly named: Map<string, Receipt>;
  readonly #file: string;
  readonly #path: string;
  /** The receipts of the application's other paths. The file has whole paths, because mounts can be nested. */
  readonly #others: readonly (readonly [string, Receipt])[];
  #saved: string;

  static async open(dataDir: string, projectName: string, path: string): Promise<Receipts> {
    const file = `${dataDir}/receipts/${sha256Hex(projectName)}.json`;
    return new Receipts(file, path, (await readTextIfThere(file)) ?? '[]');
  }

  private constructor(file: string, path: string, saved: string) {
    const all: [string, Receipt][] = JSON.parse(saved);
    const own = all.filter(([whole]) => isWithin(path, whole));
    this.named = new Map(own.map(([whole, one]) => [whole.slice(path.length + 1), one]));
    this.#others = all.filter(([whole]) => !isWithin(path, whole));
    this.#file = file;
    this.#path = path;
    this.#saved = this.#text();
  }

  /** Notes that the node has this entry. What is known about its time stays while the content does. */
  note(
    entry: SentEntry,
    facts: Pick<Receipt, 'isTracked' | 'isUnfinished' | 'sinceMs' | 'writtenMs'>,
  ): void {
    const digest = digestOf(entry);
    const last = this.named.get(entry.name);
    const earlier = [last?.digest ?? digest, ...(last?.earlier ?? [])].filter((one) => one !== digest);
    const sinceMs = facts.sinceMs ?? (last?.isRemoved === true ? undefined : last?.sinceMs);
    const writtenMs = facts.writtenMs ?? (last?.digest === digest ? last.writtenMs : undefined);
    this.named.set(entry.name, {
      digest,
      isTracked: facts.isTracked,
      ...(earlier.length > 0 && { earlier: earlier.slice(0, earlierMax) }),
      ...(isExecutable(entry) && { isExecutable: true }),
      ...(facts.isUnfinished === true && { isUnfinished: true }),
      ...(sinceMs !== undefined && { sinceMs }),
      ...(writtenMs !== undefined && { writtenMs }),
    });
  }

  noteRemoval(name: string): void {
    const last = this.named.get(name);
    if (last === undefined) return;
    // The oldest removals are the first to be forgotten.
    this.named.delete(name);
    this.named.set(name, { ...last, isRemoved: true });
  }

  /** Takes over lists that this node has not placed. The oldest list counts as having been there from the start. */
  replay(former: FormerLists): void {
    for (const [index, { entries, placedMs, isOfShell = false }] of former.entries()) {
      const names = new Set(entries.map((one) => one.name));
      for (const [name, one] of new Map(this.named))
        if (!isOfShell && one.isTracked && !names.has(name)) this.noteRemoval(name);
      for (const entry of entries) {
        const last = this.named.get(entry.name);
        if (isOfShell && last !== undefined) continue;
        const isNew = last === undefined || last.isRemoved === true;
        this.note(entry, {
          isTracked: entry.claim === 'tracked',
          ...(index === 0 ? { sinceMs: 0 } : isNew && { sinceMs: placedMs }),
          ...(index > 0 && last?.digest !== digestOf(entry) && { writtenMs: placedMs }),
        });
      }
    }
  }

  async save(): Promise<void> {
    const removed = [...this.named].filter(([, one]) => one.isRemoved === true);
    for (const [name] of removed.slice(0, -removedMax)) this.named.delete(name);
    const text = this.#text();
    if (text === this.#saved) return;
    await ensureDir(dirname(this.#file));
    await writeFileDurable(this.#file, text);
    this.#saved = text;
  }

  #text(): string {
    return JSON.stringify([
      ...this.#others,
      ...[...this.named].map(([name, one]) => [join(this.#path, name), one]),
    ]);
  }
}
