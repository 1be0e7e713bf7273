import { AppError } from './app-error.ts';
import { limits } from './limits.ts';

/** What a JSON text contains. `collections`: objects and lists. Among the values, an empty one counts twice. */
export type JsonCounts = Record<'values' | 'keys' | 'collections', number>;

const encoder = new TextEncoder();
const [quote, backslash, comma, colon, bracket, brace] = encoder.encode('"\\,:[{');
const pieceChars = 64 * 1024;

/** Returns a function that takes JSON in parts, and returns the counts so far. */
export function createJsonCounter(): (chunk: Uint8Array) => JsonCounts {
  let [commas, keys, collections] = [0, 0, 0];
  let isInString = false;
  let isEscaped = false;
  return (chunk) => {
    for (let at = 0; at < chunk.length; at += 1) {
      const byte = chunk[at];
      if (isEscaped) isEscaped = false;
      else if (byte === quote) isInString = !isInString;
      else if (isInString) isEscaped = byte === backslash;
      else if (byte === comma) commas += 1;
      else if (byte === colon) keys += 1;
      else if (byte === bracket || byte === brace) collections += 1;
    }
    return { values: 1 + commas + collections, keys, collections };
  };
}

/** Says which limit these counts exceed, as in "has more than …"; null if they fit. */
export function jsonExcess({ values, keys, collections }: JsonCounts): string | null {
  const above = (limit: number, what: string): string =>
    `has more than ${limit} ${what}, the limit for JSON`;
  if (collections > limits.jsonCollectionsMax)
    return above(limits.jsonCollectionsMax, 'values that are objects or lists');
  if (keys > limits.jsonKeysMax) return above(limits.jsonKeysMax, 'values with a key');
  return values > limits.jsonValuesMax ? above(limits.jsonValuesMax, 'values') : null;
}

/** Returns a function that takes JSON in parts, and throws BASE_LIMIT as soon as that exceeds a limit. */
export function createJsonGuard(subject: string): (chunk: Uint8Array) => void {
  const count = createJsonCounter();
  return (chunk) => {
    const excess = jsonExcess(count(chunk));
    if (excess !== null) throw new AppError({ code: 'BASE_LIMIT', message: `${subject} ${excess}` });
  };
}

/** Returns the text if it is safe to parse. `subject` names it in the error, which is BASE_LIMIT. */
export function limitedJson(text: string, subject: string): string {
  // Each counted thing takes a character, and this is the lowest limit.
  if (text.length <= limits.jsonCollectionsMax) return text;
  const guard = createJsonGuard(subject);
  for (let at = 0; at < text.length; at += pieceChars)
    guard(encoder.encode(text.slice(at, at + pieceChars)));
  return text;
}
