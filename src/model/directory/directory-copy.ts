import { programVersion } from '../../base/version.ts';
import type { AssignmentUpdate } from '../assignment-update.ts';
import type { NodeObjects, SharedObjects } from '../assignment.ts';
import type { NetworkObject } from '../objects.ts';
import {
  type Entry,
  joinPlaces,
  type Placed,
  placesOf,
  type SectionChanges,
  sectionNames,
  type SectionVersions,
} from './sections.ts';
import { withRoutedChange } from './routed-change.ts';
import { unpackTasks } from './similar-tasks.ts';

/** With the lists of an assignment, this is all that a node needs to continue after a restart. */
export type SavedSection = {
  readonly section: string;
  readonly version: string;
  /** The version of the program: another one may have lost keys that it didn't know. */
  readonly readBy: string;
  readonly network?: NetworkObject;
};

export type SharedChanges = Required<SharedObjects> & { readonly gone: readonly string[] };

/**
 * The sections of the directory that one node reads.
 * Invariant: each has the entries of its version, except for the node's own containers.
 */
export class DirectoryCopy {
  readonly #nodeId: string;
  readonly #versions = new Map<string, string>();
  /** By the IDs of entries. */
  readonly #places = new Map<string, readonly Placed[]>();
  #saved: readonly SavedSection[] | null = null;

  constructor(
    nodeId: string,
    saved: (NodeObjects & { readonly sections?: readonly SavedSection[] }) | null,
  ) {
    this.#nodeId = nodeId;
    const sections = saved?.sections?.filter((one) => one.readBy === programVersion) ?? [];
    if (saved === null || sections.length === 0) return;
    for (const { section, version } of sections) this.#versions.set(section, version);
    for (const entry of entriesOf({
      ...saved,
      networks: sections.flatMap((one) => one.network ?? []),
    })) {
      const places = placesOf(entry).filter((one) => this.#versions.has(one.section));
      if (places.length > 0) this.#places.set(entry.value.id, places);
    }
  }

  get versions(): SectionVersions {
    return Object.fromEntries(this.#versions);
  }

  /** The same list until a section changes. */
  get saved(): readonly SavedSection[] {
    return (this.#saved ??= [...this.#versions].map(([section, version]) => {
      // NOTE: the agent saves its networks in another file, which may be of another moment.
      const entry = this.#places.get(section.slice(sectionNames.network('').length))?.[0];
      const isOwn = entry?.section === section && entry.entry.kind === 'network';
      return {
        section,
        version,
        readBy: programVersion,
        ...(isOwn ? { network: entry.entry.value } : {}),
      };
    }));
  }

  /**
   * Returns what has changed, or everything for the first update of a session. null: the update continues from
   * something that is not here, and nothing was changed.
   */
  take({
    sequence,
    sections,
    left,
  }: Pick<AssignmentUpdate, 'sequence' | 'sections' | 'left'>): SharedChanges | null {
    const isFirst = sequence === 0;
    const fits = sections.every(
      ({ section, version, isWhole }) =>
        isWhole || (isFirst ? this.#versions.get(section) === version : this.#versions.has(section)),
    );
    if (!fits) return null;
    const named = new Set(sections.map((one) => one.section));
    const unread = isFirst ? [...this.#versions.keys()].filter((name) => !named.has(name)) : left;
    const touched = new Set<string>();
    this.#forget([...unread, ...sections.flatMap((one) => (one.isWhole ? one.section : []))], touched);
    for (const { section, version, changes } of sections) {
      this.#versions.set(section, version);
      if (changes !== undefined) this.#change(section, changes, touched);
    }
    if (unread.length + sections.length > 0) this.#saved = null;
    return this.#changesOf(isFirst ? this.#places.keys() : touched);
  }

  #forget(names: readonly string[], touched: Set<string>): void {
    const known = new Set(names.filter((name) => this.#versions.delete(name)));
    if (known.size === 0) return;
    for (const [id, places] of this.#places)
      for (const { section } of places) if (known.has(section)) this.#set(section, id, null, touched);
  }

  #change(
    section: string,
    { put, tasks, states, routed = [], gone }: SectionChanges,
    touched: Set<string>,
  ): void {
    for (const id of gone) this.#set(section, id, null, touched);
    for (const entry of put) this.#set(section, entry.value.id, entry, touched);
    for (const value of tasks.flatMap(unpackTasks))
      this.#set(
        section,
        value.id,
        value.nodeId === this.#nodeId ? null : { kind: 'task', value },
        touched,
      );
    for (const change of routed) {
      const { id } = change.service;
      const entry = this.#places.get(id)?.[0]?.entry;
      if (entry?.kind === 'routed')
        this.#set(
          section,
          id,
          { kind: 'routed', value: withRoutedChange(entry.value, change) },
          touched,
        );
    }
    for (const [id, state] of states) {
      const entry = this.#places.get(id)?.find((one) => one.section === section)?.entry;
      if (entry?.kind === 'task')
        this.#set(section, id, { kind: 'task', value: { ...entry.value, state } }, touched);
    }
  }

  #set(section: string, id: string, entry: Entry | null, touched: Set<string>): void {
    const before = this.#places.get(id) ?? [];
    const others = before.filter((one) => one.section !== section);
    if (entry === null && others.length === before.length) return;
    touched.add(id);
    if (entry !== null) this.#places.set(id, [{ section, entry }, ...others]);
    else if (others.length > 0) this.#places.set(id, others);
    else this.#places.delete(id);
  }

  #changesOf(ids: Iterable<string>): SharedChanges {
    const entries: Entry[] = [];
    const gone: string[] = [];
    for (const id of ids) {
      const entry = joinPlaces(this.#places.get(id) ?? []);
      if (entry === undefined) gone.push(id);
      else entries.push(entry);
    }
    return {
      networks: entries.flatMap((one) => (one.kind === 'network' ? one.value : [])),
      services: entries.flatMap((one) => (one.kind === 'service' ? one.value : [])),
      nodes: entries.flatMap((one) => (one.kind === 'node' ? one.value : [])),
      remoteTasks: entries.flatMap((one) => (one.kind === 'task' ? one.value : [])),
      routed: entries.flatMap((one) => (one.kind === 'routed' ? one.value : [])),
      gone,
    };
  }
}

function entriesOf({
  networks,
  services = [],
  nodes = [],
  remoteTasks = [],
  routed = [],
}: NodeObjects): Entry[] {
  return [
    ...networks.map((value): Entry => ({ kind: 'network', value })),
    ...services.map((value): Entry => ({ kind: 'service', value })),
    ...nodes.map((value): Entry => ({ kind: 'node', value })),
    ...remoteTasks.flat().map((value): Entry => ({ kind: 'task', value })),
    ...routed.map((value): Entry => ({ kind: 'routed', value })),
  ];
}
