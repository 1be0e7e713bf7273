type Keys = Pick<ReadonlySet<string>, 'size' | 'has'> & { readonly keys: () => Iterable<string> };

/** The keys that both have. Bound: O(the smaller one). */
export function sharedKeys(a: Keys, b: Keys): string[] {
  const [small, large] = a.size < b.size ? [a, b] : [b, a];
  return small.size === 0 ? [] : [...small.keys()].filter((key) => large.has(key));
}
