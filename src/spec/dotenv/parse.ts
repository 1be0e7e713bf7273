import type { Diagnostic } from '../../base/diagnostic.ts';
import { limits } from '../../base/limits.ts';
import { cleanSaved, savingFault } from '../../base/saved-text.ts';
import { shorten } from '../../base/shorten.ts';
import { interpolate } from '../interpolate/template.ts';
import type { Lookup } from '../interpolate/template.ts';

export type DotenvError = { readonly message: string; readonly line: number; readonly column: number };

export type DotenvResult =
  | { readonly ok: true; readonly values: ReadonlyMap<string, string> }
  | { readonly ok: false; readonly error: DotenvError; readonly values: ReadonlyMap<string, string> };

export type DotenvOptions = {
  /**
   * The surrounding environment. It takes precedence over the file in `$NAME`, and provides the values of
   * bare keys.
   */
  readonly lookup: Lookup;
  /** Values of earlier files, which `$NAME` uses after `lookup`. */
  readonly earlier?: ReadonlyMap<string, string>;
  /** Called for each variable in a value that has neither a value nor a default; `line` is that of the key. */
  readonly onUnset?: (name: string, line: number) => void;
};

// The reference implementation's two definitions of space: with and without line breaks.
const anySpace = /[\t\n\v\f\r \u0085\u00a0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000]/;
const lineSpace = /[\t\v\f\r \u0085\u00a0]/;
const notUtf8 = 'the file is not valid UTF-8: save it as UTF-8';
const keyCharacter = /[_.\-[\]]|\p{L}|\p{N}/u;

/**
 * Parses an env file like the reference implementation: `KEY=value`, `KEY: value`, `export KEY=value`, `#`
 * comments, 'raw' and "expanded" quotes over several lines, `$NAME` in unquoted and double-quoted values, and
 * keys without a value, which are looked up. Later lines take precedence. After an error, `values` has what
 * came before it.
 */
export function parseDotenv(text: string, options: DotenvOptions): DotenvResult {
  const source = cleanSaved(text);
  const values = new Map<string, string>();
  const lineAt = lineCounter(source);
  let length = 0;
  let at = skipBlank(source, 0);
  while (at < source.length) {
    const key = readKey(source, at);
    if (!key.ok) return failure(source, key.at, key.message, values);
    if (key.kind === 'bare') {
      const value = options.lookup(key.name);
      if (value !== undefined) values.set(key.name, value);
      at = skipBlank(source, key.next);
      continue;
    }
    const start = at;
    const raw = readValue(source, key.next);
    if (!raw.ok) return failure(source, raw.at, raw.message, values);
    if (raw.text.includes('\ufffd')) return failure(source, key.next, notUtf8, values);
    const value = raw.isExpanded
      ? interpolate(
          raw.text,
          (name) => options.lookup(name) ?? values.get(name) ?? options.earlier?.get(name),
          { onUnset: (name) => options.onUnset?.(name, lineAt(start)) },
        )
      : { ok: true as const, value: raw.text };
    if (!value.ok) return failure(source, key.next, value.error.message, values);
    length += value.value.length;
    if (length > limits.composeTextMax)
      return failure(
        source,
        key.next,
        `the values have more than ${limits.composeTextMax} characters`,
        values,
      );
    values.set(key.name, value.value);
    at = skipBlank(source, raw.next);
  }
  return { ok: true, values };
}

/**
 * Parses an env file with `format: raw`: one `KEY=value` per line, without quotes and variables. A key
 * without `=` gets its value from `lookup`, or is omitted.
 */
export function parseRawEnv(text: string, lookup: Lookup): DotenvResult {
  const source = cleanSaved(text);
  const values = new Map<string, string>();
  let start = 0;
  for (const ended of source.split('\n')) {
    const line = (ended.endsWith('\r') ? ended.slice(0, -1) : ended).replace(/^[\s\u0085]+/, '');
    const lineStart = start;
    start += ended.length + 1;
    if (line === '' || line.startsWith('#')) continue;
    const equals = line.indexOf('=');
    const key = equals < 0 ? line : line.slice(0, equals);
    if (key === '')
      return failure(source, lineStart, `no variable name on line '${shorten(line, 80)}'`, values);
    const fault = line.includes('\ufffd') ? notUtf8 : faultIn(key);
    if (fault !== null) return failure(source, lineStart, fault, values);
    if (anySpace.test(key))
      return failure(source, lineStart, `variable '${shorten(key, 80)}' contains whitespaces`, values);
    const value = equals < 0 ? lookup(key) : line.slice(equals + 1);
    if (value !== undefined) values.set(key, value);
  }
  return { ok: true, values };
}

type KeyRead =
  | {
      readonly ok: true;
      readonly kind: 'bare' | 'assigned';
      readonly name: string;
      readonly next: number;
    }
  | { readonly ok: false; readonly message: string; readonly at: number };

type ValueRead =
  | { readonly ok: true; readonly text: string; readonly isExpanded: boolean; readonly next: number }
  | { readonly ok: false; readonly message: string; readonly at: number };

function readKey(source: string, at: number): KeyRead {
  const exported = /export[\t\n\f\r \u00a0]+/y;
  exported.lastIndex = at;
  let start = at;
  if (exported.test(source)) {
    start = at + 'export'.length;
    while (start < source.length && lineSpace.test(source.charAt(start))) start += 1;
  }
  let end = start;
  while (end < source.length) {
    const char = String.fromCodePoint(source.codePointAt(end) ?? 0);
    if (char === '=' || char === ':' || char === '\n') break;
    if (!lineSpace.test(char) && !keyCharacter.test(char)) {
      return {
        ok: false,
        message:
          faultIn(char === '`' || char === '~' ? firstLine(source, end) : char) ??
          `unexpected character ${JSON.stringify(char)} in variable name ` +
            `${JSON.stringify(shorten(firstLine(source, start), 80))}`,
        at: end,
      };
    }
    end += char.length;
  }
  // NOTE: without `=`, `:` or a line break, the reference implementation uses the whole rest as the value of
  // the empty name.
  if (end >= source.length) return { ok: true, kind: 'assigned', name: '', next: start };
  const name = trimEnd(source.slice(start, end));
  if (/[ \u00a0]/.test(name))
    return { ok: false, message: faultIn(name) ?? 'key cannot contain a space', at: start };
  let next = end + 1;
  while (next < source.length && lineSpace.test(source.charAt(next))) next += 1;
  return { ok: true, kind: source.charAt(end) === '\n' ? 'bare' : 'assigned', name, next };
}

function readValue(source: string, at: number): ValueRead {
  const quote = source.charAt(at);
  if (quote === '"' || quote === "'") return readQuoted(source, at, quote);
  const newline = source.indexOf('\n', at);
  const end = newline < 0 ? source.length : newline;
  const line = source.slice(at, end);
  const comment = line.indexOf(' #');
  const text = trimEnd(comment < 0 ? line : line.slice(0, comment));
  return { ok: true, text, isExpanded: true, next: Math.min(end + 1, source.length) };
}

function readQuoted(source: string, at: number, quote: string): ValueRead {
  let text = '';
  let from = at + 1;
  let i = from;
  for (; i < source.length; i += 1) {
    const char = source.charAt(i);
    if (char === quote) {
      text += source.slice(from, i);
      return {
        ok: true,
        text: quote === '"' ? expandEscapes(text) : text,
        isExpanded: quote === '"',
        next: i + 1,
      };
    }
    if (char === '\\') {
      // A backslash before the quote is removed; before anything else, it is kept for the escapes below.
      if (source.charAt(i + 1) === quote) {
        text += source.slice(from, i);
        from = i + 1;
      }
      i += 1;
    }
  }
  return { ok: false, message: `unterminated quoted value ${shorten(firstLine(source, at), 80)}`, at };
}

const escapes: Readonly<Record<string, string>> = {
  a: '\u0007',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '\\': '\\',
  '"': '"',
  $: '$$',
};

function expandEscapes(text: string): string {
  return text.replace(/\\(?:[abcfnrtv$"\\]|0\d{0,3})/g, (match) => {
    const char = match.charAt(1);
    if (char !== '0') return escapes[char] ?? match;
    // `\0` and three octal digits are a character up to 255; otherwise, only the 0 is removed, as in the
    // reference implementation.
    const digits = match.slice(2);
    const code = /^[0-7]{3}$/.test(digits) ? Number.parseInt(digits, 8) : 256;
    return code > 255 ? `\\${digits}` : String.fromCodePoint(code);
  });
}

/** NOTE: a loop, because a regular expression would take quadratic time for many spaces. */
function trimEnd(text: string): string {
  let end = text.length;
  while (end > 0 && anySpace.test(text.charAt(end - 1))) end -= 1;
  return text.slice(0, end);
}

function skipBlank(source: string, at: number): number {
  let i = at;
  while (i < source.length) {
    if (source.charAt(i) === '#') {
      const newline = source.indexOf('\n', i);
      if (newline < 0) return source.length;
      i = newline;
    } else if (!anySpace.test(source.charAt(i))) return i;
    i += 1;
  }
  return i;
}

function faultIn(text: string): string | null {
  const fault = savingFault(text);
  return fault === null ? null : `${fault.message}: ${fault.hint}`;
}

function failure(
  source: string,
  at: number,
  message: string,
  values: ReadonlyMap<string, string>,
): DotenvResult {
  const before = source.slice(0, at);
  const line = before.split('\n').length;
  return { ok: false, error: { message, line, column: at - before.lastIndexOf('\n') }, values };
}

/** Returns the line of a position, which must not be before the last one: each line break is counted once. */
function lineCounter(source: string): (at: number) => number {
  let line = 1;
  let counted = 0;
  return (at) => {
    for (; counted < at; counted += 1) if (source.charAt(counted) === '\n') line += 1;
    return line;
  };
}

function firstLine(source: string, at: number): string {
  const newline = source.indexOf('\n', at);
  return newline < 0 ? source.slice(at) : source.slice(at, newline);
}

/** The diagnostic for an error in the file at this path. */
export function envFileError(file: string, { message, line, column }: DotenvError): Diagnostic {
  return {
    severity: 'error',
    code: 'SPEC_ENV_FILE',
    message,
    hint: 'write one KEY=value per line',
    file,
    line,
    column,
  };
}
