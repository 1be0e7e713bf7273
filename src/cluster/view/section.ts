import type { Entry, SectionChanges, SectionUpdate } from '../../model/directory/sections.ts';
import { type RoutedChange, routedChangeOf } from '../../model/directory/routed-change.ts';
import { packTasks } from '../../model/directory/similar-tasks.ts';

/** 64 bits. */
type Hash = { readonly high: number; readonly low: number };
type Hashed = Hash & { readonly entry: Entry };
type Difference = {
  readonly id: string;
  readonly before: Hashed | undefined;
  readonly now: Hashed | undefined;
};

/** What has changed in a section since the last round. */
export type SectionNews = {
  /** The same object for all nodes that read the same form, so that it is encoded once. */
  readonly update: (readsRoutedChanges: boolean) => SectionUpdate;
  /** The node that doesn't need it, because it is only about its own containers. */
  readonly notFor: string | null;
};

/** A section of the directory on the leader. Its version is the XOR of the hashes of its entries. */
export class Section {
  readonly name: string;
  readonly #entries = new Map<string, Hashed>();
  #high = 0;
  #low = 0;
  #differences: Difference[] = [];
  #whole: SectionUpdate | null = null;

  constructor(name: string) {
    this.name = name;
  }

  get version(): string {
    return `${(this.#high >>> 0).toString(36)}.${(this.#low >>> 0).toString(36)}`;
  }

  get size(): number {
    return this.#entries.size;
  }

  ids(): Iterable<string> {
    return this.#entries.keys();
  }

  has(id: string): boolean {
    return this.#entries.has(id);
  }

  /** The same object until the section changes. */
  get whole(): SectionUpdate {
    return (this.#whole ??= {
      section: this.name,
      version: this.version,
      isWhole: true,
      changes: changesOf([...this.#entries].map(([id, now]) => ({ id, before: undefined, now }))),
    });
  }

  /** Once for each ID in a round. null removes the entry. */
  set(id: string, entry: Entry | null): void {
    const before = this.#entries.get(id);
    const now = entry === null ? undefined : hashed(entry);
    if (isSame(before, now)) return;
    this.#high ^= (before?.high ?? 0) ^ (now?.high ?? 0);
    this.#low ^= (before?.low ?? 0) ^ (now?.low ?? 0);
    if (now === undefined) this.#entries.delete(id);
    else this.#entries.set(id, now);
    this.#differences.push({ id, before, now });
    this.#whole = null;
  }

  /** null: nothing has changed. */
  endRound(): SectionNews | null {
    const differences = this.#differences;
    if (differences.length === 0) return null;
    this.#differences = [];
    const head = { section: this.name, version: this.version, isWhole: false };
    let plain: SectionUpdate | null = null;
    let short: SectionUpdate | null = null;
    return {
      update: (readsRoutedChanges) =>
        readsRoutedChanges
          ? (short ??= { ...head, changes: withRoutedChanges(differences) })
          : (plain ??= { ...head, changes: changesOf(differences) }),
      notFor: onlyNodeOf(differences),
    };
  }
}

function withRoutedChanges(differences: readonly Difference[]): SectionChanges {
  const routed: RoutedChange[] = [];
  const others: Difference[] = [];
  for (const one of differences) {
    const { before, now } = one;
    if (before?.entry.kind === 'routed' && now?.entry.kind === 'routed')
      routed.push(routedChangeOf(before.entry.value, now.entry.value));
    else others.push(one);
  }
  return routed.length === 0 ? changesOf(others) : { ...changesOf(others), routed };
}

function changesOf(differences: readonly Difference[]): SectionChanges {
  const put: SectionChanges['put'][number][] = [];
  const tasks: Extract<Entry, { kind: 'task' }>['value'][] = [];
  const states: SectionChanges['states'][number][] = [];
  const gone: string[] = [];
  for (const { id, before, now } of differences) {
    const entry = now?.entry;
    if (entry === undefined) gone.push(id);
    else if (entry.kind !== 'task') put.push(entry);
    else if (
      before?.entry.kind === 'task' &&
      isSame(
        before,
        hashed({ kind: 'task', value: { ...entry.value, state: before.entry.value.state } }),
      )
    )
      states.push([id, entry.value.state]);
    else tasks.push(entry.value);
  }
  return { put, tasks: packTasks(tasks), states, gone };
}

function onlyNodeOf(differences: readonly Difference[]): string | null {
  let nodeId: string | null = null;
  for (const { before, now } of differences)
    for (const entry of [before?.entry, now?.entry]) {
      if (entry === undefined) continue;
      if (entry.kind !== 'task' || entry.value.nodeId !== (nodeId ??= entry.value.nodeId)) return null;
    }
  return nodeId;
}

function isSame(a: Hash | undefined, b: Hash | undefined): boolean {
  return a?.high === b?.high && a?.low === b?.low;
}

/** Two lanes that feed each other, so that every bit depends on every character. It doesn't protect against forgery. */
function hashed(entry: Entry): Hashed {
  const text = JSON.stringify(entry.value);
  let high = 0x811c9dc5 | 0;
  let low = text.length;
  for (let index = 0; index < text.length + 4; index += 1) {
    high = Math.imul(high ^ (index < text.length ? text.charCodeAt(index) : 0), 0x85ebca6b);
    low = Math.imul(low ^ high ^ (high >>> 15), 0xc2b2ae35);
    low ^= low >>> 13;
    high = (high + low) | 0;
  }
  return { entry, high, low };
}
