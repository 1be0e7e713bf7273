import { type Folder, portIn } from './recipe.ts';
import { listOf } from './template.ts';

/** The commands of a Procfile, by the name of their process. */
export function processesOf(folder: Folder): ReadonlyMap<string, string> {
  const lines = (folder.text('Procfile') ?? '').matchAll(/^([A-Za-z][\w-]*)[ \t]*:[ \t]*(\S.*)$/gm);
  return new Map([...lines].map(([, name = '', line = '']) => [name.toLowerCase(), line.trim()]));
}

/** Whether a line means the same without a shell. */
export function isPlain(line: string): boolean {
  return /^(?!exec )[\w./@-]+(?: +[\w./@:=,-]+)*$/.test(line);
}

/** A line for a shell as the value of CMD. Bash gives its place to the last program, which so gets the signals. */
export function commandOf(line: string, shell: 'bash' | 'sh' = 'bash'): string {
  return listOf(isPlain(line) ? line.split(/ +/) : [shell, '-c', line]);
}

/** The line for a shell that the words of a CMD stand for. */
export function lineOf(words: readonly string[]): string {
  const [program = '', flag, line] = words;
  if (!/^(?:ba)?sh$/.test(program) || flag !== '-c' || line === undefined) return words.join(' ');
  // Version 0.5.0 has put `exec` before the last program.
  return program === 'sh' ? line.replace(/(^|[&;] *|=\S* +)exec /, '$1') : line;
}

const development = new RegExp(
  [
    String.raw`(?:^|[\s/"'])(?:nodemon|(?:ts-)?node-dev|tsnd|webpack-dev-server|live-server|` +
      String.raw`browser-sync|runserver\w*)(?![\w.-])`,
    String.raw`\s--(?:watch|serve|reload|hot|hmr|inspect)\b`,
    // A word after a flag is its value, as in `--env dev`.
    String.raw`(?:^|\s)(?!(?:run|yarn|pnpm|cd|migrate) )\w[\w@/.-]* (?:dev|develop|watch|preview)(?:\s|$)`,
    String.raw`(?:^|\s)(?:(?:vite|next|nuxt)(?: -.*)?$|parcel(?! build)|flask(?: -\S+ \S+)* run)`,
    String.raw`\b(?:(?:react-scripts|react-app-rewired|craco|docusaurus|expo) start|` +
      String.raw`(?:ng|nx|vite|vue-cli-service|webpack) serve)\b`,
  ].join('|'),
  'm',
);

/** Whether these lines start a server for development. */
export function isForDevelopment(lines: string): boolean {
  return development.test(lines.replace(interpreterCall, withoutProgramFlags));
}

/** Whether only the flags of the project's own program make these lines look as if they were for development. */
export function hasMisleadingFlags(lines: string): boolean {
  return development.test(lines) && !isForDevelopment(lines);
}

const interpreterCall = /(?<![^\s"'])(?:node|tsx|ts-node|python3?) [^\n;&|]*?(?=$|[\n;&|]|["'] +["'])/g;
const takesValue = /^(?:-[rmC]|--(?:require|import|(?:experimental-)?loader|env-file|conditions))$/;

/** Removes the flags after the file that an interpreter runs. They belong to the project's own program. */
function withoutProgramFlags(call: string): string {
  const words = call.split(/ +/);
  const at = words.findIndex(
    (one, place) => place > 0 && !one.startsWith('-') && !takesValue.test(words[place - 1] ?? ''),
  );
  const file = words[at] ?? '';
  const isFile = /[./]/.test(file) || words[at + 1]?.startsWith('-') === true;
  if (at < 0 || !isFile || file.includes('node_modules') || words.slice(0, at).includes('-m'))
    return call;
  const firstFlag = words.findIndex((one, place) => place > at && one.startsWith('-'));
  return firstFlag < 0 ? call : `${words.slice(0, firstFlag).join(' ')} `;
}

/** The port that a command names. */
export function portOfCommand(line: string): number | null {
  return portIn(
    /(?:\s(?:-p|-l|--port|--listen)[ =]|\bPORT=|\s(?:-b|--bind)[ =]\S*:)(\d+)\b/.exec(line)?.[1],
  );
}
