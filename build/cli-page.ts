import type { Command, Option } from 'commander';
import { commandTree } from '../src/cli/run.ts';

/** docs/cli.md, from the declarations of the commands. */
export async function cliPage(): Promise<string> {
  const root = await commandTree();
  const seen = new Map<string, string>();
  const sections = below(root).map((command) => {
    const body = bodyOf(command);
    // `container ls` is `ps`: only the first of them is described.
    const key = body.replaceAll(nameOf(command), '').replaceAll(/\(#[\w-]+\)/g, '');
    const isLeaf = command.commands.length === 0;
    const same = isLeaf && command.parent?.name() !== 'compose' ? seen.get(key) : undefined;
    if (same === undefined) seen.set(key, link(command, nameOf(command)));
    const aliases = command.aliases().map((alias) => `\`${alias}\``);
    return [
      `${command.parent === root ? '##' : '###'} ${nameOf(command)}`,
      same === undefined ? body : `The same as ${same}.`,
      ...(aliases.length === 0 ? [] : [`Also called ${aliases.join(' or ')}.`]),
    ].join('\n\n');
  });
  return `# Command reference

Generated from the declarations of the commands by \`make docs\`. \`flotilla help COMMAND\` prints the same for one command.

- Every switch takes a value, as in Docker: \`--detach=false\`.
- An option of Docker that is not supported [fails with its reason](docker-commands.md). Some older spellings work, but are not listed.
- Some commands have a second name. \`ingress\` is \`domain\`, and \`compose history\` is \`app history\`. \`compose backup\`, \`backups\` and \`restore\` are \`backup create\`, \`snapshots\` and \`restore\`. Under \`compose\`, they don't follow [the link of a checkout](remote.md#linked-checkouts).
- Results go to standard output; progress, warnings and [errors](errors.md) go to standard error.

| Exit code | Meaning |
|---|---|
| 0 | success |
| 1 | failure |
| 2 | \`compose up --plan\` found changes |
| 3 | usage error |
| 4 | the daemon is not reachable |
| 125 to 127 | \`run\` and \`create\`: nothing ran; the command could not be executed; it was not found |
| 130 | interrupted |

\`run\`, \`exec\` and \`--exit-code-from\` otherwise exit with the code of the command or container.

## flotilla

${[bodyOf(root), ...sections].join('\n\n')}
`;
}

function subcommandsOf(command: Command): Command[] {
  return command.createHelp().visibleCommands(command);
}

function below(command: Command): Command[] {
  return subcommandsOf(command).flatMap((one) => [one, ...below(one)]);
}

function nameOf(command: Command): string {
  return command.parent === null ? command.name() : `${nameOf(command.parent)} ${command.name()}`;
}

function bodyOf(command: Command): string {
  // Further paragraphs are laid out for a terminal.
  const [about = '', ...more] = command.description().split('\n\n');
  const options = command.options
    .filter((one) => !one.hidden)
    .map((one) => [`\`${one.flags}\``, aboutOption(one)]);
  const commands = subcommandsOf(command).map((one) => [
    link(one, one.name()),
    escaped(one.summary() || one.description()),
  ]);
  return [
    escaped(about),
    `${nameOf(command)} ${command.usage()}`.replaceAll(/^ */gm, '    '),
    ...more.map((text) => text.replaceAll(/^ */gm, '    ')),
    ...table('Option', options),
    ...table('Command', commands),
  ].join('\n\n');
}

function aboutOption({ description, argChoices, defaultValue }: Option): string {
  const notes = [
    ...(argChoices === undefined ? [] : [argChoices.map((one) => `\`${one}\``).join(', ')]),
    ...(defaultValue === undefined ? [] : [`default: \`${String(defaultValue)}\``]),
  ];
  return escaped(description) + (notes.length === 0 ? '' : ` (${notes.join('; ')})`);
}

function link(command: Command, text: string): string {
  return `[\`${text}\`](#${nameOf(command).replaceAll(' ', '-')})`;
}

function table(title: string, rows: readonly (readonly string[])[]): string[] {
  const lines = rows.map((row) => `| ${row.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`);
  return rows.length === 0 ? [] : [[`| ${title} | Description |`, '|---|---|', ...lines].join('\n')];
}

/** Outside of backquotes, `<name>` would be HTML. */
function escaped(text: string): string {
  return text.replaceAll(/`[^`]*`|[<*]/g, (found) => (found.length === 1 ? `\\${found}` : found));
}
