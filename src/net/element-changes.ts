import { slicesOf, type Steps } from '../base/pacer.ts';
import type { NftElement } from '../os/netlink-nft.ts';
import type { ElementGroup } from './balanced-elements.ts';

export type ElementChanges = { readonly removed: NftElement[]; readonly added: NftElement[] };

/** More changes are divided into several transactions, because the kernel blocks its caller meanwhile. */
const transactionLengthMax = 4000;

/**
 * Replaces elements by others: in one transaction, unless there are thousands. A group is never divided, and what is
 * not balanced comes first. In: `there`, all elements in the kernel, which is kept up to date; `former`, those of
 * them that go unless they are in `next`. Out: all changes.
 */
export function* replaceElements(
  there: Map<string, NftElement>,
  {
    former,
    next,
    isBalanced,
    commit,
  }: {
    readonly former: readonly ElementGroup[];
    readonly next: readonly ElementGroup[];
    readonly isBalanced: (one: NftElement) => boolean;
    readonly commit: (changes: ElementChanges) => void;
  },
): Steps<ElementChanges> {
  const kept = new Set<string>();
  for (const groups of slicesOf(next)) {
    for (const group of groups) for (const [key] of group) kept.add(key);
    yield;
  }
  const gone = former.flatMap((group) => group.filter(([key]) => !kept.has(key)));
  yield;
  const all: ElementChanges = { removed: [], added: [] };
  let done = { removed: 0, added: 0 };
  const waiting = (): number => all.removed.length + all.added.length - done.removed - done.added;
  const flush = (): void => {
    if (waiting() > 0)
      commit({ removed: all.removed.slice(done.removed), added: all.added.slice(done.added) });
    done = { removed: all.removed.length, added: all.added.length };
  };
  const drop = (group: ElementGroup): void => {
    for (const [key, one] of group) if (there.delete(key)) all.removed.push(one);
  };
  drop(gone.filter(([, one]) => !isBalanced(one)));
  for (const group of next) {
    for (const [key, one] of group) {
      const before = there.get(key);
      if (before !== undefined && isEqual(before, one)) continue;
      if (before !== undefined) all.removed.push(before);
      all.added.push(one);
      there.set(key, one);
    }
    if (waiting() < transactionLengthMax) continue;
    flush();
    yield;
  }
  for (const slice of slicesOf(gone)) {
    drop(slice);
    if (waiting() >= transactionLengthMax) flush();
    yield;
  }
  flush();
  return all;
}

function isEqual(a: NftElement, b: NftElement): boolean {
  return (
    a === b ||
    ((a.data === null ? b.data === null : b.data !== null && a.data.equals(b.data)) &&
      chainOf(a) === chainOf(b))
  );
}

function chainOf({ verdict }: NftElement): string | undefined {
  return verdict?.kind === 'goto' ? verdict.chain : verdict?.kind;
}
