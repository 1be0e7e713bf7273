import { hasMisleadingFlags, portOfCommand } from './command.ts';
import { type NodeProject, withCalledScripts } from './node-project.ts';
import { firstFile, portIn } from './recipe.ts';

/** The ports that a project names: in its command, in a call of `listen`, and in variables of the started file. */
type NamedPorts = {
  readonly ofCommand: number | null;
  readonly ofListen: number | null;
  readonly assigned: readonly number[];
  /** That file reads PORT, so its own numbers are only defaults. */
  readonly readsVariable: boolean;
};

/** Guesses the port of the server that `start` runs. */
export function nodePortOf(project: NodeProject, start: string): number {
  const { ofCommand, ofListen, assigned } = namedPorts(project, start);
  return ofCommand ?? ofListen ?? assigned[0] ?? 3000;
}

/** What the guess of `port` rests on. Variables with other ports don't count, because they may be a database's. */
export function nodePortInputs(
  project: NodeProject,
  start: string,
  port: number | null,
): number | boolean {
  const { ofCommand, ofListen, assigned, readsVariable } = namedPorts(project, start, withoutComments);
  return ofCommand ?? ofListen ?? assigned.find((one) => one === port) ?? readsVariable;
}

function withoutComments(source: string): string {
  return source.replace(/(?<!\S)\/\/.*/g, '');
}

function namedPorts(
  project: NodeProject,
  start: string,
  clean = (source: string): string => source,
): NamedPorts {
  const lines = withCalledScripts(start, project);
  const source = clean(startedSource(project, lines));
  const readsVariable = /env(?:\.|\[['"])PORT\b/.test(source);
  const text = readsVariable ? '' : source;
  const assignments = text.matchAll(/\b(?:(?:http|app|server|web)_?)?port\s*[:=]\s*(\d+)/gi);
  return {
    readsVariable,
    ofCommand: portOfCommand(lines),
    ofListen: portIn(/\.listen\(\s*(\d+)/.exec(text)?.[1]),
    assigned: [...assignments].flatMap(([, port]) => portIn(port) ?? []),
  };
}

/** The text of the file that the last command runs; '' if that is unknown. */
function startedSource({ folder }: NodeProject, lines: string): string {
  const [, named, flags] = /(?:node|tsx) (?:-\S+ )*([\w./][\w./-]*)( -[^\n;&|]*)?$/.exec(lines) ?? [];
  // Flags may name a configuration with another port, but those such as --watch don't.
  if (named === undefined || (flags !== undefined && !hasMisleadingFlags(lines))) return '';
  const source = named.replace(/^(?:\.\/)?(?:dist|build)\/(.*?)(?:\.js)?$/, 'src/$1.ts');
  return folder.text(firstFile(folder, [named, `${named}.js`, source]) ?? named) ?? '';
}
