import type { Steps } from '../../base/pacer.ts';
import type { SectionVersions } from '../../model/directory/sections.ts';
import type { StoreEvent } from '../../model/transaction.ts';
import type { View } from '../state/view.ts';
import { Digest } from './digest.ts';
import { Directory } from './directory.ts';
import { type ObjectChanges, TrackedAssignment } from './tracked-assignment.ts';

/** Sends an update to a node. `revision`: that of the view that it is from. */
export type Receiver = (changes: ObjectChanges, revision: number) => void;

/** `versions`: of the sections of the directory that the node has already. */
export type Reader = {
  readonly nodeId: string;
  readonly versions: SectionVersions;
  readonly readsRoutedChanges?: boolean;
};

/**
 * Keeps the assignments of all connected nodes up to date, in rounds: each covers all commits since the last one, so a
 * leader that is behind sends fewer and larger updates. A round has one step for each node. It must end before the
 * next one begins; commits may be noted and nodes removed at any time.
 */
export class Assignments {
  readonly #directory: Directory;
  readonly #nodes = new Map<Receiver, TrackedAssignment>();
  #digest = new Digest();
  #isOutdated = true;

  constructor(view: View) {
    this.#directory = new Directory(view);
  }

  /** `view` may be newer than the events. */
  note(view: View, events: readonly StoreEvent[]): void {
    this.#isOutdated = true;
    for (const event of events) {
      this.#digest.note(view, event);
      this.#directory.note(view, event);
    }
  }

  /** Sends what has changed. In: the newest view. Out: to how many nodes. */
  *round(view: View): Steps<number> {
    if (!this.#isOutdated) return 0;
    const digest = this.#digest;
    this.#digest = new Digest();
    this.#isOutdated = false;
    const news = yield* this.#directory.update(view);
    let sentCount = 0;
    for (const [receiver, tracked] of this.#nodes) {
      const changes = tracked.after(view, digest, news);
      if (changes === null) continue;
      receiver(changes, view.revision);
      sentCount += 1;
      yield;
    }
    return sentCount;
  }

  /** Sends a node what it lacks, and from then on its changes. Call it after a round with the same view. */
  add(view: View, { nodeId, versions, readsRoutedChanges }: Reader, receiver: Receiver): void {
    const tracked = new TrackedAssignment(nodeId, this.#directory, readsRoutedChanges);
    this.#nodes.set(receiver, tracked);
    receiver(tracked.initial(view, versions), view.revision);
  }

  remove(receiver: Receiver): void {
    this.#nodes.delete(receiver);
  }
}
