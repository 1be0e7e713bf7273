/** A text as one word of a command that somebody pastes into a shell. */
export function shellWord(text: string): string {
  return /^[\w=./:,@-]+$/.test(text) ? text : `'${inSingleQuotes(text)}'`;
}

/** A text as it is written between a shell's single quotes. */
export function inSingleQuotes(text: string): string {
  return text.replaceAll("'", "'\\''");
}
