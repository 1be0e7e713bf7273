import { readdirSync, readFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import { expect, test } from 'vitest';
import { type CliContext, ExitWith, type Output } from '../../src/cli/context.ts';
import { program } from '../../src/cli/program.ts';
import { commands } from '../../src/cli/top-commands.ts';
import { root, sourceFiles, walk } from './rooms.ts';

/** The help of a command, which lists its subcommands and flags. */
async function help(name: string, ...below: readonly string[]): Promise<string> {
  let page = '';
  const out: Output = {
    isTty: false,
    write: (text) => void (page += String(text)),
    columns: () => 200,
    rows: () => 24,
  };
  const nobody = async (): Promise<never> => {
    throw new Error('help does not need the daemon');
  };
  const context: CliContext = {
    env: {},
    cwd: '/',
    out,
    err: out,
    daemon: nobody,
    daemonIfRunning: nobody,
    onInterrupt: () => () => undefined,
    stdin: process.stdin,
    nowMs: () => 0,
    messages: { isJson: false, isColoured: false },
  };
  await program.run([name, ...below, '--help'], context).catch((error: unknown) => {
    if (!(error instanceof ExitWith)) throw error;
  });
  return page;
}

const composeHelp = await help('compose');
const storeHelp = await help('store');
const namesIn = (page: string): string[] =>
  Array.from(page.matchAll(/^ {2}([a-z][a-z-]*)\b/gm), (match) => match[1] ?? '');
const ofCompose = [...namesIn(composeHelp.split('Commands:\n')[1] ?? ''), 'help'];
const ofStore = namesIn(storeHelp.split('Commands:\n')[1] ?? '');

/** Words after `flotilla` or a command in ordinary sentences. */
const verbs = [
  'did',
  'has',
  'hands',
  'is',
  'lists',
  'may',
  'runs',
  'shows',
  'takes',
  'to',
  'was',
  'works',
];

/** Labels for deriving the store's keys. */
const labels = ['store file', 'store unlock'];

/** null if the command and its flags exist; otherwise the problem. */
async function check(words: readonly string[]): Promise<string | null> {
  const [name = '', ...rest] = words;
  if (
    verbs.includes(name) ||
    labels.includes(words.join(' ')) ||
    name === 'COMMAND' ||
    name.startsWith('/')
  )
    return null;
  if (name === 'help' || name === 'daemon' || name.startsWith('-')) return null;
  if (commands[name] === undefined) return `no command ${name}`;
  if (name === 'store') {
    const [verb = 'status'] = rest;
    return verb.startsWith('-') || verbs.includes(verb) || ofStore.includes(verb)
      ? null
      : `no verb ${verb}`;
  }
  if (name !== 'compose') {
    const page = await help(name);
    const [verb] = rest;
    if (
      !page.startsWith(`Usage: flotilla ${name} COMMAND\n`) ||
      verb === undefined ||
      verb === 'COMMAND' ||
      verbs.includes(verb)
    )
      return flagMissing(ownWords(name, rest), page);
    if (!new RegExp(`^  ${verb} `, 'm').test(page)) return `no command ${name} ${verb}`;
    const own = await help(name, verb);
    const [, inner = ''] = rest;
    const isNested = /^Usage: flotilla \S+ \S+ COMMAND\n/.test(own) && namesIn(own).includes(inner);
    return flagMissing(rest.slice(1), isNested ? await help(name, verb, inner) : own);
  }
  const at = rest.findIndex((word) => /^[a-z][a-z-]*$/.test(word) && !isValue(rest, word));
  const verb = rest[at];
  if (verb === undefined || verbs.includes(verb)) return null;
  if (!ofCompose.includes(verb)) return `no command compose ${verb}`;
  return flagMissing(ownWords(verb, rest.slice(at + 1)), await help('compose', verb));
}

/** Flags after the first operand of `exec` belong to another program. */
function ownWords(verb: string, words: readonly string[]): readonly string[] {
  const end = words.findIndex((word) => !word.startsWith('-'));
  return verb === 'exec' && end >= 0 ? words.slice(0, end) : words;
}

/** The value of a flag before the command: `-p shop`, `-f app.yaml`, `--profile debug`. */
function isValue(words: readonly string[], word: string): boolean {
  return /^(-p|-f|--profile|--env-file|--progress)$/.test(words[words.indexOf(word) - 1] ?? '');
}

function flagMissing(words: readonly string[], page: string): string | null {
  const flags = words.filter((word) => /^--?[a-zA-Z][a-z-]*$/.test(word));
  const missing = flags.find((flag) => !new RegExp(`(^|[\\s,])${flag}\\b`, 'm').test(page));
  return missing === undefined ? null : `no flag ${missing}`;
}

/** The text after `flotilla`, up to the end of the command line. */
function commandsIn(text: string): string[][] {
  const lines = Array.from(
    text.matchAll(/(?<!mode=\d+ )\bflotilla((?: +(?:\$\{[^}]*\}|[-\w.=/*]+))+)/g),
  );
  return lines.map(([, words = '']) => words.trim().split(/ +/));
}

async function wrongIn(
  files: readonly { readonly path: string; readonly text: string }[],
): Promise<string[]> {
  const found: string[] = [];
  for (const { path, text } of files) {
    for (const words of commandsIn(text)) {
      // The command prints the words that the user typed.
      if (path.startsWith('cli/') && /^\$\{(group\.)?name\}$/.test(words[0] ?? '')) continue;
      const problem = await check(words);
      if (problem !== null) found.push(`${path}: flotilla ${words.join(' ')}: ${problem}`);
    }
  }
  return found;
}

// moby had hints for commands that had been removed years before; ours mentioned `flotilla secret create`,
// which never existed.
test('every command in a hint exists, with its flags', async () => {
  expect(ofCompose.length).toBeGreaterThan(10);
  expect(ofStore).toContain('backup');
  const strings = sourceFiles().map(({ path, text }) => ({
    path,
    text: Array.from(text.matchAll(/'[^'\n]*'|`[^`]*`/g), ([one]) => one).join('\n'),
  }));
  expect(await wrongIn(strings)).toEqual([]);
});

test('every command in the documentation exists, with its flags', async () => {
  const pages = [
    ...readdirSync(root).filter((name) => name.endsWith('.md')),
    ...['docs', 'src', 'examples'].flatMap((dir) =>
      walk(join(root, dir))
        .filter((path) => path.endsWith('.md'))
        .map((path) => relative(root, path)),
    ),
  ];
  const texts = pages.map((path) => {
    const text = readFileSync(join(root, path), 'utf8');
    // Commands are in backquotes or on separate lines.
    return { path, text: Array.from(text.matchAll(/`[^`\n]+`|^ {4}.*$/gm), ([one]) => one).join('\n') };
  });
  expect(await wrongIn(texts)).toEqual([]);
});
