import type { Mount } from './layout.ts';

// What a user takes from the output of a command.

/** The lines that warn. */
export function warningsIn(output: string): string[] {
  return output.split('\n').filter((line) => /\b(WARN|warning)\b/.test(line));
}

/** The mounts that a warning names. */
export function warnedOf(output: string, mounts: readonly Mount[]): Mount[] {
  const words = warningsIn(output).flatMap((line) => line.match(/[\w./-]*\w/g) ?? []);
  return mounts.filter(({ path }) => words.some((word) => word === path || `${word}-real` === path));
}

/** The permits that a refusal asks for with one command. */
export function permitsIn(output: string): string[] {
  const last = [...output.matchAll(/flotilla permit add app ([^`\n&]+)/g)].at(-1);
  const words = last?.[1].match(/'[^']*'|\S+/g) ?? [];
  return words.map((word) => word.replaceAll("'", ''));
}

/** Whether a restart has said that only a deployment brings an edit into effect. */
export function asksForDeployment(output: string): boolean {
  return warningsIn(output).some((line) => line.includes('flotilla compose up -d'));
}

/** The files that a warning names for `compose send`. */
export function filesToSend(output: string): string[] {
  const named = /: (\.\S*(?:, \S+)*)(?: and \d+ more)? (?:is|are) not sent to/.exec(output);
  return named?.[1].split(', ') ?? [];
}
