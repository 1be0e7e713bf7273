import { type Folder, portIn } from './recipe.ts';
import { listOf } from './template.ts';

/** The command of the process `web` in a Procfile. */
export function procfileCommand(folder: Folder): string | undefined {
  return /^web:[ \t]*(\S.*)$/m.exec(folder.text('Procfile') ?? '')?.[1]?.trim();
}

/** A line for a shell as the value of CMD, in which the last program gets the container's signals. */
export function commandOf(line: string): string {
  if (/^[\w./@-]+(?: +[\w./@:=,-]+)*$/.test(line)) return listOf(line.split(/ +/));
  // The text in quotes is hidden, so that it isn't taken for operators.
  const bare = line.replace(/"(?:[^"\\]|\\.)*"|'[^']*'/g, (quoted) => '_'.repeat(quoted.length));
  const [, before, last = ''] = /^(.*(?:&&|;)\s*|)([^;&|()]+)$/.exec(bare) ?? [];
  if (before === undefined || /^(?:exec|fi|done|esac)\b/.test(last)) return listOf(['sh', '-c', line]);
  const start = before.length + (/^(?:\w+=\S* +)*/.exec(last)?.[0].length ?? 0);
  return listOf(['sh', '-c', `${line.slice(0, start)}exec ${line.slice(start)}`]);
}

/** The port that a command names. */
export function portOfCommand(line: string): number | null {
  return portIn(
    /(?:\s(?:-p|-l|--port|--listen)[ =]|\bPORT=|\s(?:-b|--bind)[ =]\S*:)(\d+)\b/.exec(line)?.[1],
  );
}
