/** Of large values, which several deciders compare. Values never change. */
const known = new WeakMap<object, string>();
const knownLengthMin = 16 * 1024;

/** JSON with sorted keys: equal values give equal strings. */
export function stableText(value: unknown): string {
  if (typeof value !== 'object' || value === null) return JSON.stringify(value) ?? 'null';
  const text =
    known.get(value) ??
    (Array.isArray(value) ? `[${value.map(stableText).join(',')}]` : objectText(value));
  if (text.length >= knownLengthMin) known.set(value, text);
  return text;
}

function objectText(value: object): string {
  const fields: string[] = [];
  for (const key of Object.keys(value).sort()) {
    const one: unknown = Reflect.get(value, key);
    if (one !== undefined) fields.push(`${JSON.stringify(key)}:${stableText(one)}`);
  }
  return `{${fields.join(',')}}`;
}
