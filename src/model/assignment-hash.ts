import type { SentObjects } from './assignment.ts';

/**
 * Only for sessions with a node of version 0.2 or earlier. A hash of what a node has been sent: each object's id, and
 * its revision at that time. Both sides update it incrementally. It detects lost or misapplied messages.
 */
export class AssignmentHash {
  readonly #revisions = new Map<string, number>();
  #first = 0;
  #second = 0;

  /** Records an assignment, and returns the new hash. */
  after(sent: SentObjects, gone: readonly string[], revision: number): string {
    for (const one of sent.tasks) this.#set(one.task.id, revision);
    const { nodes = [], remoteTasks = [], routed = [] } = sent;
    for (const list of [
      sent.networks,
      sent.volumes,
      sent.services,
      sent.secrets,
      sent.configs,
      nodes,
      remoteTasks,
      routed,
    ])
      for (const one of list) this.#set(one.id, revision);
    for (const id of gone) this.#set(id, null);
    return `${hex(this.#first)}${hex(this.#second)}`;
  }

  /** Adds an object, or takes it out again. XOR, so that the order of the objects doesn't matter. */
  #toggle(id: string, revision: number): void {
    const text = `${id} ${revision}`;
    this.#first ^= fnv1a(text);
    this.#second ^= fnv1a(text, 0x2f0b4c47);
  }

  #set(id: string, revision: number | null): void {
    const before = this.#revisions.get(id);
    if (before !== undefined) this.#toggle(id, before);
    if (revision === null) this.#revisions.delete(id);
    else {
      this.#revisions.set(id, revision);
      this.#toggle(id, revision);
    }
  }
}

export function fnv1a(text: string, basis: number = 0x811c9dc5): number {
  let hash = basis;
  for (let index = 0; index < text.length; index += 1)
    hash = Math.imul(hash ^ text.charCodeAt(index), 0x01000193);
  return hash;
}

function hex(value: number): string {
  return (value >>> 0).toString(16).padStart(8, '0');
}
