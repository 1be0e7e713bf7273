import { AppError } from '../base/app-error.ts';
import { limits } from '../base/limits.ts';

/**
 * Parses a stream of JSON values, one per line. Errors: WIRE_BAD_JSON, WIRE_BODY_TOO_LARGE for a line
 * that is too long; those of `checked`, which sees each line before it is parsed.
 */
export async function* readJsonLines(
  chunks: AsyncIterable<Uint8Array>,
  checked: (line: string) => string = (line) => line,
): AsyncGenerator<unknown, void, undefined> {
  const decoder = new TextDecoder();
  let rest = '';
  for await (const chunk of chunks) {
    // NOTE: searching in all that has arrived would take quadratic time for a long line.
    const [first = '', ...lines] = decoder.decode(chunk, { stream: true }).split('\n');
    rest += first;
    if (rest.length > limits.requestBytesMax) {
      throw new AppError({
        code: 'WIRE_BODY_TOO_LARGE',
        message: `a line is longer than ${limits.requestBytesMax} characters`,
      });
    }
    for (const line of lines) {
      if (rest !== '') yield parseWireJson(checked(rest));
      rest = line;
    }
  }
  if (rest !== '') yield parseWireJson(checked(rest));
}

export function parseWireJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw new AppError({ code: 'WIRE_BAD_JSON', message: `not JSON: ${text.slice(0, 80)}`, cause });
  }
}
