import { inSingleQuotes } from '../../base/shell-word.ts';
import { inDotenvQuotes, secretCharsMin } from './variables.ts';

/**
 * The texts to hide in output, the longest first: each line of these secrets as it is, and as Flotilla quotes it for a
 * shell, an env file and JSON.
 */
export function secretSpellings(secrets: readonly string[]): string[] {
  const spellings = secrets
    .flatMap((one) => one.split('\n').map((line) => line.trim()))
    .filter((line) => line.length >= secretCharsMin)
    .flatMap((line) => [
      line,
      inSingleQuotes(line),
      inDotenvQuotes(line),
      JSON.stringify(line).slice(1, -1),
    ]);
  return [...new Set(spellings)].sort((a, b) => b.length - a.length);
}
