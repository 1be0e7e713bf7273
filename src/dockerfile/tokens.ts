import type { Token } from './ast.ts';
import { spanAt, trimmedPart } from './lines.ts';
import type { LogicalLine } from './lines.ts';
import { isSpace } from '../base/space.ts';
import { parseJson } from '../base/record.ts';

/** A part of a logical line, with its position in that line. */
export type Part = { readonly text: string; readonly offset: number };

export type SplitLine = {
  readonly keyword: Part;
  readonly flags: readonly Token[];
  readonly rest: Part;
};

/** Spaces that separate words in most instructions; line feeds don't. */
const blanks = /[\t\v\f\r ]+/g;

/** Splits `NAME --flag=value … rest`. A single `--` ends the flags. */
export function splitLine(line: LogicalLine, escape: string): SplitLine {
  const trimmed = trimmedPart(line.text, 0);
  const gap = /[\t\v\f\r ]+/.exec(trimmed.text);
  if (gap === null)
    return {
      keyword: trimmed,
      flags: [],
      rest: { text: '', offset: trimmed.offset + trimmed.text.length },
    };
  const start = gap.index + gap[0].length;
  const { flags, end } = readFlags(
    line,
    { text: trimmed.text.slice(start), offset: trimmed.offset + start },
    escape,
  );
  return {
    keyword: { text: trimmed.text.slice(0, gap.index), offset: trimmed.offset },
    flags,
    rest: trimmedPart(trimmed.text.slice(end - trimmed.offset), end),
  };
}

function readFlags(
  line: LogicalLine,
  { text, offset }: Part,
  escape: string,
): { readonly flags: readonly Token[]; readonly end: number } {
  const flags: Token[] = [];
  let at = 0;
  for (;;) {
    while (at < text.length && isSpace(text.charAt(at))) at += 1;
    if (!text.startsWith('--', at)) return { flags, end: offset + at };
    const start = at;
    let quote = '';
    let word = '';
    for (; at < text.length && (quote !== '' || !isSpace(text.charAt(at))); at += 1) {
      const char = text.charAt(at);
      if (char === quote) quote = '';
      else if (quote === '' && (char === '"' || char === "'")) quote = char;
      else if (char === escape) word += text.charAt((at += 1));
      else word += char;
    }
    if (word === '--') return { flags, end: offset + at };
    flags.push({ text: word, at: spanAt(line, offset + start, at - start) });
  }
}

/** Splits at spaces, ignoring quotes. */
export function blankWords(line: LogicalLine, rest: Part): readonly Token[] {
  const words: Token[] = [];
  let start = 0;
  for (const gap of rest.text.matchAll(blanks)) {
    words.push(token(line, rest, start, gap.index));
    start = gap.index + gap[0].length;
  }
  return rest.text === '' ? [] : [...words, token(line, rest, start, rest.text.length)];
}

/**
 * Splits at spaces that are neither quoted nor escaped. Quotes and escapes are removed later, when variables
 * are expanded.
 */
export function quotedWords(line: LogicalLine, rest: Part, escape: string): readonly Token[] {
  const { text } = rest;
  const words: Token[] = [];
  let at = 0;
  while (at < text.length) {
    while (at < text.length && isSpace(text.charAt(at))) at += 1;
    if (at >= text.length) break;
    const start = at;
    let word = '';
    let quote = '';
    for (; at < text.length && (quote !== '' || !isSpace(text.charAt(at))); at += 1) {
      const char = text.charAt(at);
      if (char === escape && quote !== "'") {
        // An escape character at the end of the line is removed.
        if (at + 1 < text.length) word += char + text.charAt((at += 1));
        continue;
      }
      if (char === quote) quote = '';
      else if (quote === '' && (char === '"' || char === "'")) quote = char;
      word += char;
    }
    if (word !== '') words.push({ text: word, at: spanAt(line, rest.offset + start, at - start) });
  }
  return words;
}

/**
 * The items of `["a", "b"]`; 'none' if it is not a JSON array, 'mixed' if it does not only contain strings.
 */
export function jsonWords(text: string): readonly string[] | 'none' | 'mixed' {
  if (!text.startsWith('[')) return 'none';
  const value = parseJson(text, 'an instruction of the Dockerfile');
  if (!Array.isArray(value)) return 'none';
  const words = value.filter((one): one is string => typeof one === 'string');
  return words.length === value.length ? words : 'mixed';
}

export function wholeToken(line: LogicalLine, part: Part): Token {
  return { text: part.text, at: spanAt(line, part.offset, part.text.length) };
}

function token(line: LogicalLine, rest: Part, start: number, end: number): Token {
  return { text: rest.text.slice(start, end), at: spanAt(line, rest.offset + start, end - start) };
}
