/** Derives a value from an object, once. */
export function derived<K extends object, V>(derive: (from: K) => V): (from: K) => V {
  const known = new WeakMap<K, { readonly value: V }>();
  return (from) => {
    let found = known.get(from);
    if (found === undefined) known.set(from, (found = { value: derive(from) }));
    return found.value;
  };
}
