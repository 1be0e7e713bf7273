import { compareText } from './compare-text.ts';
import type { ErrorCode } from './error-codes.ts';
import type { ErrorFact } from './error-fact.ts';

/**
 * An error or warning of a validator. Validators collect all of them; `sortDiagnostics` puts them in the
 * order to print. `line` and `column` start at 1, in UTF-16 units; 0 if there is no position.
 */
export type Diagnostic = {
  readonly severity: 'error' | 'warning';
  readonly code: ErrorCode;
  readonly message: string;
  readonly hint?: string;
  readonly fact?: ErrorFact | undefined;
  readonly file?: string;
  readonly line: number;
  readonly column: number;
  /** The length of the underlined text; 1 if unknown. */
  readonly length?: number;
  /** The path in the model, such as `services.web.ports[0]`. */
  readonly path?: string;
};

/** Sorts by file, line, column and code. Stable, so the same input prints the same text. */
export function sortDiagnostics(diagnostics: readonly Diagnostic[]): Diagnostic[] {
  return [...diagnostics].sort(
    (a, b) =>
      compareText(a.file ?? '', b.file ?? '') ||
      a.line - b.line ||
      a.column - b.column ||
      compareText(a.code, b.code),
  );
}
