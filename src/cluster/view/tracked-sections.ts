import {
  sectionNames,
  type SectionUpdate,
  type SectionVersions,
} from '../../model/directory/sections.ts';
import type { View } from '../state/view.ts';
import type { Directory, DirectoryNews } from './directory.ts';
import { hasProxy } from './ingress.ts';

export type SectionsToSend = {
  readonly sections: readonly SectionUpdate[];
  readonly left: readonly string[];
};

/** These traits and a node's networks decide which sections it reads. */
type NodeTraits = {
  readonly hasProxy: boolean;
  /** The node's containers can share networks with those of other nodes. */
  readonly isSpanned: boolean;
};

const readsAll: NodeTraits = { hasProxy: true, isSpanned: true };

/** The part of `TrackedAssignment` that knows which sections of the directory a node reads. */
export class TrackedSections {
  readonly #nodeId: string;
  readonly #directory: Directory;
  readonly #readsRoutedChanges: boolean;
  #names = new Set<string>();

  constructor(nodeId: string, directory: Directory, readsRoutedChanges: boolean) {
    this.#readsRoutedChanges = readsRoutedChanges;
    this.#nodeId = nodeId;
    this.#directory = directory;
  }

  /** Names every section that the node reads. Those that it has in their present version come without entries. */
  initial(view: View, networkIds: ReadonlySet<string>, versions: SectionVersions): SectionsToSend {
    this.#names = namesFor(networkIds, this.#traits(view));
    const sections = [...this.#names].map((name): SectionUpdate => {
      const section = this.#directory.section(name);
      const { version } = section;
      return versions[name] === version ? { section: name, version, isWhole: false } : section.whole;
    });
    return { sections, left: [] };
  }

  isConcerned(news: DirectoryNews): boolean {
    return !this.#names.isDisjointFrom(news);
  }

  /**
   * `touchedIds`: the networks that the node may have joined or left since the last call. Its other networks are only
   * read when `isSpanned` changes.
   */
  changes(
    view: View,
    news: DirectoryNews,
    {
      networkIds,
      touchedIds,
    }: { readonly networkIds: ReadonlySet<string>; readonly touchedIds: ReadonlySet<string> },
  ): SectionsToSend {
    const names = this.#names;
    const traits = this.#traits(view);
    const ids =
      names.has(sectionNames.nodes) === traits.isSpanned ? touchedIds : touchedIds.union(networkIds);
    const wanted = namesFor(ids.intersection(networkIds), traits);
    const previousNames = namesFor(ids, readsAll).intersection(names);
    const left = [...previousNames.difference(wanted)];
    for (const name of left) names.delete(name);
    const sections = [...names.intersection(news)].flatMap((name) => {
      const one = news.get(name);
      return one === undefined || one.notFor === this.#nodeId
        ? []
        : one.update(this.#readsRoutedChanges);
    });
    for (const name of wanted.difference(names)) {
      names.add(name);
      sections.push(this.#directory.section(name).whole);
    }
    return { sections, left };
  }

  #traits(view: View): NodeTraits {
    return { hasProxy: hasProxy(view, this.#nodeId), isSpanned: this.#directory.spans(this.#nodeId) };
  }
}

function namesFor(networkIds: ReadonlySet<string>, traits: NodeTraits): Set<string> {
  const ids = [...networkIds];
  const names = ids.map(sectionNames.network);
  if (traits.hasProxy) names.push(sectionNames.routes);
  if (traits.isSpanned)
    names.push(sectionNames.nodes, sectionNames.entrances, ...ids.map(sectionNames.tasks));
  return new Set(names);
}
