/** A sentence of `flotilla why`, with the output of a container that it introduces. */
export type Paragraph = { readonly text: string; readonly output: readonly string[] };

/** Indented lines are the output of a container, and belong to the sentence before. */
export function paragraphsOf(lines: readonly string[]): readonly Paragraph[] {
  const paragraphs: { readonly text: string; readonly output: string[] }[] = [];
  for (const line of lines) {
    const last = paragraphs.at(-1);
    if (last !== undefined && line.startsWith('  ')) last.output.push(line.slice(2));
    else paragraphs.push({ text: line, output: [] });
  }
  return paragraphs;
}
