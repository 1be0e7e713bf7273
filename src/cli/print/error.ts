import { AppError, type Place } from '../../base/app-error.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import type { Output } from '../context.ts';
import { asDockerSays } from './compose-words.ts';
import { plainText } from './plain-text.ts';

/**
 * Formats an error for `--progress json`: the fields of Docker Compose, and more, so that programs can rely
 * on the code.
 */
export function errorLine(error: unknown): string {
  if (!(error instanceof AppError)) {
    const message = error instanceof Error ? error.message : String(error);
    return `${JSON.stringify({ error: true, code: 'BASE_INTERNAL', message })}\n`;
  }
  const { code, message, hint, at } = error;
  const location =
    at === undefined
      ? {}
      : at.kind === 'object'
        ? { object: at.object }
        : { file: at.file, line: at.line, column: at.column };
  return `${JSON.stringify({ error: true, code, message, hint, ...location })}\n`;
}

/** Like `errorLine`, for a diagnostic. */
export function diagnosticLine({
  severity,
  code,
  message,
  hint,
  file,
  line,
  column,
  path,
}: Diagnostic): string {
  const position = line === 0 ? {} : { line, column };
  return `${JSON.stringify({ [severity]: true, code, message, hint, file, ...position, path })}\n`;
}

/** Prints the position, code, message and hint of an error. */
export function printError(
  err: Output,
  error: unknown,
  options: { readonly isColoured: boolean; readonly isCalledDocker?: boolean },
): void {
  const red = (text: string): string => (options.isColoured ? `\u001b[31m${text}\u001b[39m` : text);
  if (!(error instanceof AppError)) {
    err.write(
      `${red('error')} BASE_INTERNAL: ` +
        `${plainText(error instanceof Error ? (error.stack ?? error.message) : String(error))}\n`,
    );
    return;
  }
  const location = error.at === undefined ? '' : plainText(placeText(error.at));
  const message = options.isCalledDocker === true ? asDockerSays(error) : error.message;
  err.write(`${location}${red('error')} ${error.code}: ${plainText(message)}\n`);
  if (error.hint !== undefined) err.write(`  hint: ${plainText(error.hint)}\n`);
}

/** The message names its service or volume, so the path of a key is left out. */
function placeText(place: Place): string {
  if (place.kind === 'file') return `${place.file}:${place.line}:${place.column}: `;
  return /^(?:service|volume|network|secret|config)s\b/.test(place.object) ? '' : `${place.object}: `;
}
