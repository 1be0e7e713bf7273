/** A command of a tutorial, with the lines that the page shows below it. */
export type Command = {
  readonly kind: 'command';
  /** The name before the `$` of the prompt; empty on a page with one machine. */
  readonly machine: string;
  readonly text: string;
  readonly output: readonly string[];
  /** 0, unless the command ends with the comment `# exits with N`. */
  readonly exitCode: number;
};

export type Step = Command | { readonly kind: 'file'; readonly name: string; readonly text: string };

/**
 * The steps in the indented blocks of a page. A block that begins with `# NAME` is a file, and one that begins
 * with a prompt has commands. All other blocks are illustrations.
 */
export function stepsOf(page: string): readonly Step[] {
  return Array.from(page.matchAll(/(?<=\n\n)(?: {4}.*\n)+/g), ([block]) =>
    block
      .trimEnd()
      .split('\n')
      .map((line) => line.slice(4)),
  ).flatMap((lines): readonly Step[] => {
    const name = /^# ([\w.-]+)$/.exec(lines[0] ?? '')?.[1];
    if (name !== undefined) return [{ kind: 'file', name, text: `${lines.join('\n')}\n` }];
    return /^\w*\$ /.test(lines[0] ?? '') ? commandsOf(lines) : [];
  });
}

function commandsOf(lines: readonly string[]): readonly Command[] {
  return lines
    .join('\n')
    .split(/\n(?=\w*\$ )/)
    .map((part) => {
      const [first = '', ...output] = part.split('\n');
      const [, machine = '', text = ''] = /^(\w*)\$ (.*)/.exec(first) ?? [];
      const exitCode = Number(/# exits with (\d+)$/.exec(text)?.[1] ?? 0);
      return { kind: 'command', machine, text, output, exitCode };
    });
}

/**
 * Whether a command has printed these lines, in this order. It may print others, too. `…` stands for any text,
 * and the width of columns doesn't count.
 */
export function hasLines(printed: string, shown: readonly string[]): boolean {
  const patterns = shown.map(
    (line) =>
      new RegExp(
        `^${squeeze(line)
          .split(/ ?… ?/)
          .map((part) => RegExp.escape(part))
          .join('.*')}$`,
      ),
  );
  let found = 0;
  for (const line of printed.split('\n')) if (patterns[found]?.test(squeeze(line)) === true) found += 1;
  return found === patterns.length;
}

function squeeze(line: string): string {
  return line.trim().replaceAll(/\s+/g, ' ');
}
