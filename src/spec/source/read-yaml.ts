import { Composer, Lexer, LineCounter, Parser } from 'yaml';
import type { Document } from 'yaml';
import { limits } from '../../base/limits.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { cleanSaved, decodeSaved } from '../../base/saved-text.ts';
import { positionAt } from './origins.ts';
import type { SourceText } from './origins.ts';
import { looseLexemes } from './loose-lexer.ts';
import { pastingFaults } from './pasted.ts';
import { explainYaml } from './yaml-errors.ts';

export type ReadDocument = { readonly source: SourceText; readonly document: Document };
export type ReadYaml = {
  readonly documents: readonly ReadDocument[];
  readonly diagnostics: readonly Diagnostic[];
};

/**
 * Parses a YAML file into documents with positions. Scalars and aliases are not resolved yet: see
 * build-model.ts.
 * Bound: the limits `composeFile…Max`, checked before the expensive steps.
 */
export function readYaml(file: string, content: string | Uint8Array): ReadYaml {
  const decoded = decode(content);
  if (typeof decoded !== 'string') return { documents: [], diagnostics: [{ ...decoded, file }] };
  const lines = new LineCounter();
  const source: SourceText = { file, text: decoded, lines };
  if (content.length > limits.composeFileBytesMax) {
    return refuse(
      file,
      'SPEC_FILE_TOO_LARGE',
      `the file is larger than ${limits.composeFileBytesMax} bytes, the most that is read`,
      'keep data out of the compose file: use configs or secrets with `file:`',
    );
  }
  try {
    if (isKnownToBeTooLong(decoded)) return tooManyTokens(file);
    const strict = readWith(new Lexer().lex(decoded), source, lines);
    const pasted = pastingFaults(
      source,
      strict.documents.map((one) => one.document),
    );
    if (pasted.some((one) => one.severity === 'error')) return { documents: [], diagnostics: pasted };
    if (strict.diagnostics.length === 0) return { ...strict, diagnostics: pasted };
    if (strict.diagnostics[0]?.code === 'SPEC_FILE_TOO_LARGE') return strict;
    // Fall back to the slower, lenient parser. If it fails too, the strict one has the better errors.
    const counted = new LineCounter();
    const loose = readWith(looseLexemes(decoded), { ...source, lines: counted }, counted);
    return loose.diagnostics.length === 0 ? loose : strict;
  } catch (error) {
    // NOTE: the parser is recursive, so deeply nested input overflows the stack.
    if (error instanceof RangeError) return tooDeep(file);
    throw error;
  }
}

function readWith(lexemes: Iterable<string>, source: SourceText, lines: LineCounter): ReadYaml {
  const parser = new Parser(lines.addNewLine);
  const composer = new Composer({
    schema: 'failsafe',
    uniqueKeys: false,
    merge: false,
    prettyErrors: false,
    strict: true,
    version: '1.2',
  });
  lines.addNewLine(0);
  const documents: Document[] = [];
  let errorCount = 0;
  const guard = { lexemes: 0, flowDepth: 0, lineDepth: 0 };
  for (const lexeme of lexemes) {
    const problem = watch(guard, lexeme, source.file);
    if (problem !== undefined) return problem;
    for (const token of parser.next(lexeme)) {
      if (token.type === 'error' || token.type === 'directive') errorCount += 1;
      for (const one of composer.next(token)) documents.push(one);
    }
    // Stop early, since a file that isn't YAML has an error for every word.
    if (errorCount > limits.diagnosticsMax) break;
    if (documents.length > limits.composeDocumentsMax)
      return refuse(
        source.file,
        'SPEC_FILE_TOO_LARGE',
        `the file contains more than ${limits.composeDocumentsMax} documents`,
        'a compose file needs one document',
      );
  }
  for (const token of parser.end()) for (const one of composer.next(token)) documents.push(one);
  for (const one of composer.end()) documents.push(one);
  const diagnostics: Diagnostic[] = [];
  if (
    documents.some((one) =>
      one.errors.some(
        (error) => error.code === 'RESOURCE_EXHAUSTION' || error.message.includes('call stack'),
      ),
    )
  )
    return tooDeep(source.file);
  for (const one of documents) {
    for (const { start, end, ...words } of explainYaml(
      one.errors.slice(0, limits.diagnosticsMax),
      source.text,
      one,
    )) {
      diagnostics.push({ severity: 'error', ...words, ...positionAt(source, start, end) });
    }
  }
  return { documents: documents.map((document) => ({ source, document })), diagnostics };
}

/** Enforces limits on tokens, before the expensive steps. */
function watch(
  guard: { lexemes: number; flowDepth: number; lineDepth: number },
  lexeme: string,
  file: string,
): ReadYaml | undefined {
  guard.lexemes += 1;
  if (guard.lexemes > limits.composeFileLexemesMax) return tooManyTokens(file);
  if (lexeme === '[' || lexeme === '{') guard.flowDepth += 1;
  else if (lexeme === ']' || lexeme === '}') guard.flowDepth -= 1;
  else if (lexeme === '-' || lexeme === '?') guard.lineDepth += 1;
  else if (lexeme.startsWith('\n') || lexeme.startsWith('\r')) guard.lineDepth = 0;
  return guard.flowDepth > limits.composeDepthMax || guard.lineDepth > limits.composeDepthMax
    ? tooDeep(file)
    : undefined;
}

/** Counts the tokens of a long text, which takes a fraction of the time and memory of parsing them. */
function isKnownToBeTooLong(text: string): boolean {
  const max = limits.composeFileLexemesMax;
  return text.length > max && new Lexer().lex(text).drop(max).next().done !== true;
}

function tooManyTokens(file: string): ReadYaml {
  return refuse(
    file,
    'SPEC_FILE_TOO_LARGE',
    `the file has more than ${limits.composeFileLexemesMax} tokens`,
    'split it with `include:`',
  );
}

function tooDeep(file: string): ReadYaml {
  return refuse(
    file,
    'SPEC_TOO_DEEP',
    `the file is nested deeper than ${limits.composeDepthMax} levels`,
    'no compose file needs more than a dozen levels',
  );
}

function refuse(file: string, code: Diagnostic['code'], message: string, hint: string): ReadYaml {
  return {
    documents: [],
    diagnostics: [{ severity: 'error', code, message, hint, file, line: 1, column: 1 }],
  };
}

type Undecodable = Pick<Diagnostic, 'severity' | 'code' | 'message' | 'hint' | 'line' | 'column'>;

/** Decodes UTF-8 or, with a byte order mark, UTF-16. Removes the mark. */
function decode(content: string | Uint8Array): string | Undecodable {
  if (typeof content === 'string') return cleanSaved(withLineFeeds(content));
  if (content.length > limits.composeFileBytesMax) return '';
  try {
    return cleanSaved(withLineFeeds(decodeSaved(content, { fatal: true })));
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    const line = new TextDecoder().decode(content).split('\ufffd')[0]?.split('\n') ?? [''];
    return {
      severity: 'error',
      code: 'SPEC_NOT_UTF8',
      message: 'the file is not valid UTF-8',
      hint: 'save it as UTF-8',
      line: line.length,
      column: (line.at(-1) ?? '').length + 1,
    };
  }
}

/** Treats a lone carriage return as a line break, as YAML 1.1 does. Offsets don't change. */
function withLineFeeds(text: string): string {
  return text.includes('\r') ? text.replace(/\r(?!\n)/g, '\n') : text;
}
