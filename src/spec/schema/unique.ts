/**
 * Whether all items of a list are different; the order of keys does not matter. Linear, because a malicious
 * file can contain 100,000 ports.
 */
export function hasOnlyUnique(items: readonly unknown[]): boolean {
  return duplicateOf(items) === undefined;
}

/** The index of the first item that equals an earlier one. */
export function duplicateOf(items: readonly unknown[]): number | undefined {
  const seen = new Set<string>();
  for (const [index, item] of items.entries()) {
    const text = canonicalText(item);
    if (seen.has(text)) return index;
    seen.add(text);
  }
  return undefined;
}

function canonicalText(value: unknown): string {
  if (typeof value !== 'object' || value === null) return `${typeof value}:${String(value)}`;
  return JSON.stringify(value, (_, inner: unknown) =>
    typeof inner === 'object' && inner !== null && !Array.isArray(inner)
      ? Object.fromEntries(Object.entries(inner).sort(([a], [b]) => (a < b ? -1 : 1)))
      : inner,
  );
}
