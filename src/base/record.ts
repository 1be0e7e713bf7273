import { limitedJson } from './json-limits.ts';

/**
 * Lenient readers for JSON documents that other programs write, such as OCI images and Docker's
 * configuration: a value of another type counts as missing. What has to be complete and correct is parsed
 * with a shape (base/shape.ts).
 */
export type JsonRecord = Readonly<Record<string, unknown>>;

/** Whether it is a JSON object: neither null nor a list. */
export function isRecord(value: unknown): value is JsonRecord {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** The parsed text; null if it is not JSON. Errors: BASE_LIMIT, with `subject` as the name of the text. */
export function parseJson(text: string, subject: string = 'a document'): unknown {
  return parseTrustedJson(limitedJson(text, subject));
}

/** The same without limits, for a text that no user has written. */
export function parseTrustedJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return null;
  }
}

export function recordIn(from: JsonRecord, key: string): JsonRecord | null {
  const value = Object.hasOwn(from, key) ? from[key] : null;
  return isRecord(value) ? value : null;
}

export function textIn(from: JsonRecord, key: string): string {
  return textOrNull(from, key) ?? '';
}

export function textOrNull(from: JsonRecord, key: string): string | null {
  const value = Object.hasOwn(from, key) ? from[key] : null;
  return typeof value === 'string' ? value : null;
}

export function numberIn(from: JsonRecord, key: string): number {
  const value = Object.hasOwn(from, key) ? from[key] : null;
  return typeof value === 'number' && Number.isFinite(value) ? value : 0;
}

export function listIn(from: JsonRecord, key: string): readonly unknown[] | null {
  const value = Object.hasOwn(from, key) ? from[key] : null;
  return Array.isArray(value) ? value : null;
}

export function textsIn(from: JsonRecord, key: string): readonly string[] {
  return (listIn(from, key) ?? []).filter((one) => typeof one === 'string');
}

/** The names of a set that is written as an object: `{"80/tcp": {}}`. */
export function namesIn(from: JsonRecord, key: string): readonly string[] {
  return Object.keys(recordIn(from, key) ?? {}).sort();
}

export function textMapIn(from: JsonRecord, key: string): Readonly<Record<string, string>> {
  return Object.fromEntries(
    Object.entries(recordIn(from, key) ?? {}).filter(
      (pair): pair is [string, string] => typeof pair[1] === 'string',
    ),
  );
}

/** Whether both are the same JSON, with their keys in the same order. */
export function isSameJson(a: unknown, b: unknown): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}

/** Compares plain data, whatever the order of its keys. As in JSON, a key without a value counts as absent. */
export function isEqual(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  if (Array.isArray(a) && Array.isArray(b))
    return a.length === b.length && a.every((one, index) => isEqual(one, b[index]));
  return (
    Array.isArray(a) === Array.isArray(b) &&
    Object.keys(a).every((key) => isEqual(Reflect.get(a, key), Reflect.get(b, key))) &&
    Object.keys(b).every((key) => Object.hasOwn(a, key) || Reflect.get(b, key) === undefined)
  );
}

/** The entries that have these names, sorted by name. */
export function pick<Value>(
  section: Readonly<Record<string, Value>> | undefined,
  names: readonly string[],
): Record<string, Value> {
  return Object.fromEntries(
    [...new Set(names)].sort().flatMap((name): [string, Value][] => {
      const value = section?.[name];
      return value === undefined ? [] : [[name, value]];
    }),
  );
}
