/**
 * The commands that an output suggests, in their order, each without the word `flotilla`. A hint to add options
 * suggests the `typed` command with these.
 */
export function hintsIn(output: string, typed: readonly string[]): string[][] {
  const found = output.matchAll(/\b(?:flotilla |(add) (?=--))(.+?)(?=[,;:.)] |`| &&| \(|\.?$)/gm);
  return Array.from(found, ([, isAddition, line]) => [
    ...(isAddition === undefined ? [] : typed),
    ...Array.from(line.matchAll(/'([^']*)'|\S+/g), ([word, quoted]) => quoted ?? word),
  ]);
}
