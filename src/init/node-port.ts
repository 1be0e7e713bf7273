import { portOfCommand } from './command.ts';
import { type NodeProject, withCalledScripts } from './node-project.ts';
import { firstFile, portIn } from './recipe.ts';

/** The ports that a project names: in its command, in a call of `listen`, and in variables of the started file. */
type NamedPorts = {
  readonly ofCommand: number | null;
  readonly ofListen: number | null;
  readonly assigned: readonly number[];
};

/** Guesses the port of the server that `start` runs. */
export function nodePortOf(project: NodeProject, start: string): number {
  const { ofCommand, ofListen, assigned } = namedPorts(project, start);
  return ofCommand ?? ofListen ?? assigned[0] ?? 3000;
}

/** What the guess of `port` rests on. While a variable names that port, the other variables don't count. */
export function nodePortInputs(
  project: NodeProject,
  start: string,
  port: number | null,
): readonly number[] {
  const { ofCommand, ofListen, assigned } = namedPorts(project, start);
  const named = ofCommand ?? ofListen ?? assigned.find((one) => one === port);
  return named === undefined ? assigned : [named];
}

function namedPorts(project: NodeProject, start: string): NamedPorts {
  const lines = withCalledScripts(start, project);
  const source = startedSource(project, lines);
  // A server that reads PORT listens where it is told to.
  const text = /env(?:\.|\[['"])PORT\b/.test(source) ? '' : source;
  const assignments = text.matchAll(/\b(?:(?:http|app|server|web)_?)?port\s*[:=]\s*(\d+)/gi);
  return {
    ofCommand: portOfCommand(lines),
    ofListen: portIn(/\.listen\(\s*(\d+)/.exec(text)?.[1]),
    assigned: [...assignments].flatMap(([, port]) => portIn(port) ?? []),
  };
}

/** The text of the file that the last command runs; '' if that is unknown. */
function startedSource({ folder }: NodeProject, lines: string): string {
  const named = /(?:node|tsx) (?:-\S+ )*([\w./][\w./-]*)(?: -[^\n;&|]*)?$/.exec(lines)?.[1];
  if (named === undefined) return '';
  const source = named.replace(/^(?:\.\/)?(?:dist|build)\/(.*?)(?:\.js)?$/, 'src/$1.ts');
  return folder.text(firstFile(folder, [named, `${named}.js`, source]) ?? named) ?? '';
}
