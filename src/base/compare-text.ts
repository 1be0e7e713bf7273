/** Compares strings by their UTF-16 units, for `sort`: the order does not depend on the machine's locale. */
export function compareText(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

let collator: Intl.Collator | undefined;

/** Compares strings so that digits count as numbers: `v9` comes before `v10`. */
export function compareNumbered(a: string, b: string): number {
  // NOTE: a collator reads 2 MB of Unicode tables into memory, which most daemons never need.
  collator ??= new Intl.Collator('en', { numeric: true });
  return collator.compare(a, b);
}
