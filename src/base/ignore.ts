import { cleanSaved } from './saved-text.ts';
import { parsed, refused } from './parsed.ts';
import type { Parsed } from './parsed.ts';
import { cleanPath } from './clean-path.ts';
import { trimSpace } from './space.ts';

/** Which files are excluded from a context: the last matching pattern decides. */
export type IgnoreRules = {
  readonly rules: readonly IgnoreRule[];
  /** Whether a later pattern may include files in an excluded directory again. */
  readonly hasExceptions: boolean;
};

type IgnoreRule = {
  readonly pattern: string;
  readonly isException: boolean;
  readonly matches: (path: string) => boolean;
};

/** The rules that match a directory, which its contents inherit. */
export type ParentMatch = readonly boolean[];

const patternsMax = 10_000;

/** Parses the patterns of a `.dockerignore`: removes comments and blank lines, and normalizes paths. */
export function readIgnoreFile(text: string): readonly string[] {
  const patterns: string[] = [];
  for (const line of cleanSaved(text).split('\n')) {
    const plain = trimSpace(line);
    if (plain === '' || line.startsWith('#')) continue;
    const isException = plain.startsWith('!');
    const path = isException ? trimSpace(plain.slice(1)) : plain;
    const clean = path === '' ? '' : cleanPath(path);
    patterns.push(
      (isException ? '!' : '') + (clean.length > 1 && clean.startsWith('/') ? clean.slice(1) : clean),
    );
  }
  return patterns;
}

/** Source: Dockerfile reference, ".dockerignore file"; otherwise, the behaviour of moby/patternmatcher. */
export function compileIgnore(patterns: readonly string[]): Parsed<IgnoreRules> {
  if (patterns.length > patternsMax) return refused(`more than ${patternsMax} patterns`);
  const rules: IgnoreRule[] = [];
  for (const text of patterns) {
    const plain = trimSpace(text);
    if (plain === '') continue;
    const clean = cleanPath(plain);
    const isException = clean.startsWith('!');
    const pattern = isException ? clean.slice(1) : clean;
    if (pattern === '') return refused('illegal exclusion pattern: "!"');
    const matches = compilePattern(pattern);
    if (matches === null) return refused(`syntax error in pattern "${pattern}"`);
    rules.push({ pattern, isException, matches });
  }
  return parsed({ rules, hasExceptions: rules.some((rule) => rule.isException) });
}

/** The patterns that `compileIgnore` makes the same rules from. */
export function ignorePatterns({ rules }: IgnoreRules): string[] {
  return rules.map(({ pattern, isException }) => (isException ? `!${pattern}` : pattern));
}

/**
 * Whether a path in the context (`src/main.c`) is excluded, by itself or by one of its parent directories.
 */
export function isIgnored(ignore: IgnoreRules, path: string): boolean {
  const parts = path.split('/');
  let parent: ParentMatch | null = null;
  let isOut = false;
  for (let depth = 1; depth <= parts.length; depth += 1) {
    const found = matchBelow(ignore, parts.slice(0, depth).join('/'), parent);
    parent = found.match;
    isOut = found.isIgnored;
  }
  return isOut;
}

/** The same for a recursive walk: `parent` is the result for the parent directory, null at the top. */
export function matchBelow(
  { rules }: IgnoreRules,
  path: string,
  parent: ParentMatch | null,
): { readonly isIgnored: boolean; readonly match: ParentMatch } {
  let isOut = false;
  const match = rules.map((rule, index) => {
    const isMatch = parent?.[index] === true || rule.matches(path);
    if (isMatch) isOut = !rule.isException;
    return isMatch;
  });
  return { isIgnored: isOut, match };
}

/** Whether a walk has to enter an ignored directory, because an exception may include something in it. */
export function mayHaveExceptionBelow({ rules }: IgnoreRules, dir: string): boolean {
  return rules.some(({ pattern, isException }) => {
    // Only `/`, `**` and a class such as `[^x]` can match a slash.
    if (!isException || !/\/|\*\*|\[/.test(pattern)) return false;
    const [plainStart = ''] = pattern.split(/[*?[\\]/, 1);
    const isPlain = plainStart === pattern;
    return plainStart.startsWith(`${dir}/`) || (!isPlain && `${dir}/`.startsWith(plainStart));
  });
}

/** Returns a function that matches whole paths; null if the pattern's brackets or escapes are invalid. */
export function compilePattern(pattern: string): ((path: string) => boolean) | null {
  const source = patternSource(pattern);
  if (source === null) return null;
  if (source.isPlain) return (path) => path === pattern;
  // NOTE: a pattern with two stars at only one end compares strings, so `**a` also matches `xa`.
  if (/^[^*]*\*\*$/.test(pattern) && source.isSimple)
    return (path) => path.startsWith(pattern.slice(0, -2));
  if (/^\*\*[^*]+$/.test(pattern) && source.isSimple)
    return (path) =>
      path.endsWith(pattern.slice(2)) || (pattern.startsWith('**/') && path === pattern.slice(3));
  const expression = new RegExp(`^${source.text}$`, 'u');
  return (path) => expression.test(path);
}

type Source = { readonly text: string; readonly isPlain: boolean; readonly isSimple: boolean };

function patternSource(pattern: string): Source | null {
  const chars = Array.from(pattern);
  const out: string[] = [];
  let isPlain = true;
  let isSimple = true;
  for (let at = 0; at < chars.length; at += 1) {
    const char = chars[at] ?? '';
    if (char === '*' && chars[at + 1] === '*') {
      isPlain = false;
      at += chars[at + 2] === '/' ? 2 : 1;
      out.push(at + 1 >= chars.length ? '.*' : '(?:.*/)?');
    } else if (char === '*' || char === '?') {
      isPlain = isSimple = false;
      out.push(char === '*' ? '[^/]*' : '[^/]');
    } else if (char === '[') {
      const found = readClass(chars, at);
      if (found === null) return null;
      isPlain = isSimple = false;
      out.push(found.text);
      at = found.end;
    } else if (char === '\\') {
      const next = chars[at + 1];
      if (next === undefined) return null;
      isPlain = isSimple = false;
      out.push(literal(next));
      at += 1;
    } else out.push(literal(char));
  }
  return { text: out.join(''), isPlain, isSimple };
}

/** Parses `[a-z]` or `[^a]`: at least one range; `]` and `-` must be escaped. */
function readClass(
  chars: readonly string[],
  start: number,
): { readonly text: string; readonly end: number } | null {
  let at = start + 1;
  const isNegated = chars[at] === '^';
  if (isNegated) at += 1;
  const one = (): string | null => {
    const char = chars[at];
    if (char === undefined || char === '-' || char === ']') return null;
    at += char === '\\' ? 2 : 1;
    return char === '\\' ? (chars[at - 1] ?? null) : char;
  };
  const ranges: string[] = [];
  while (ranges.length === 0 || chars[at] !== ']') {
    const low = one();
    if (low === null) return null;
    let high: string | null = low;
    if (chars[at] === '-') {
      at += 1;
      high = one();
    }
    if (high === null || (high.codePointAt(0) ?? 0) < (low.codePointAt(0) ?? 0)) return null;
    ranges.push(high === low ? literal(low) : `${literal(low)}-${literal(high)}`);
  }
  return { text: `[${isNegated ? '^' : ''}${ranges.join('')}]`, end: at };
}

function literal(char: string): string {
  return `\\u{${(char.codePointAt(0) ?? 0).toString(16)}}`;
}
