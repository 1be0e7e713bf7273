import { CST, Lexer } from 'yaml';
import { limits } from '../../base/limits.ts';

const markers: ReadonlySet<string> = new Set([CST.DOCUMENT, CST.FLOW_END, CST.SCALAR]);

/**
 * The lexemes of a text whose quoted strings and flow collections may continue at any indentation, as in the reference
 * implementation's parser, because real files need it: `["a",` on one line and `"b"]` at the start of the next.
 *
 * YAML permits that at the top of a document. So a new lexer takes over at each such value that reaches the end of its
 * line. It needs nothing from before the value, because the next key or item sets the indentation again.
 * Bound: no line is read more than twice.
 */
export function* looseLexemes(text: string): Generator<string, void, undefined> {
  let start = yield* lexemesFrom(text, null);
  while (start !== null) start = yield* lexemesFrom(text, start);
}

/** Starts at a value, or at the beginning (null). Returns the offset of the next such value; null at the end. */
function* lexemesFrom(text: string, start: number | null): Generator<string, number | null, undefined> {
  let offset = start ?? 0;
  const lexemes = new Lexer().lex(text.slice(offset));
  // The value does not begin a document.
  if (start !== null) lexemes.next();
  const held: string[] = [];
  let [valueStart, depth, isScalar] = [offset, 0, false];
  for (const lexeme of lexemes) {
    if (depth === 0) valueStart = offset;
    if (isScalar || !markers.has(lexeme)) offset += lexeme.length;
    const type: string | null = isScalar ? null : CST.tokenType(lexeme);
    isScalar = type === 'scalar';
    const isInValue = depth > 0 || /^flow-(map|seq)-start$|-quoted-scalar$/.test(type ?? '');
    if (type === 'flow-map-start' || type === 'flow-seq-start') depth += 1;
    else if (type === 'flow-error-end') depth = 0;
    else if (depth > 0 && (type === 'flow-map-end' || type === 'flow-seq-end')) depth -= 1;
    if (isInValue && valueStart !== start && /[\r\n]/.test(lexeme + text.charAt(offset)))
      return valueStart;
    held.push(lexeme);
    // The reader refuses a value that is so long.
    const isTooLong = held.length > limits.composeFileLexemesMax;
    if (depth === 0 || valueStart === start || isTooLong) yield* held.splice(0);
  }
  yield* held;
  return null;
}
