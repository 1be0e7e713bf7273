import { hasMisleadingFlags, portOfCommand } from './command.ts';
import { type NodeProject, withCalledScripts } from './node-project.ts';
import { firstFile, portIn } from './recipe.ts';

/** The ports that a source file names: in a call of `listen`, and in variables. */
type NamedPorts = {
  readonly ofListen: number | null;
  /** The value of the variable that `listen` gets. */
  readonly ofArgument: number | null;
  readonly assigned: readonly number[];
  /** The file reads PORT, so its own numbers are only defaults. */
  readonly readsVariable: boolean;
};

/** Guesses the port of the server that `start` runs. */
export function nodePortOf(project: NodeProject, start: string): number {
  const lines = withCalledScripts(start, project);
  const { ofListen, assigned } = portsIn(startedSource(project, lines));
  return portOfCommand(lines) ?? ofListen ?? assigned[0] ?? 3000;
}

/**
 * What the guess of `port` rests on, with and without the comments of the source. Variables with other ports only
 * count if `listen` gets them, because they may be a database's.
 */
export function nodePortInputs(
  project: NodeProject,
  start: string,
  port: number | null,
): (number | boolean)[] {
  const lines = withCalledScripts(start, project);
  const source = startedSource(project, lines);
  return [source, source.replace(/(?<!\S)\/\/.*/g, '')].map((text) => {
    const { ofListen, ofArgument, assigned, readsVariable } = portsIn(text);
    return (
      portOfCommand(lines) ??
      ofListen ??
      assigned.find((one) => one === port) ??
      ofArgument ??
      readsVariable
    );
  });
}

function portsIn(source: string): NamedPorts {
  const readsVariable = /env(?:\.|\[['"])PORT\b/.test(source);
  const text = readsVariable ? '' : source;
  const assignments = [...text.matchAll(/\b((?:(?:http|app|server|web)_?)?port)\s*[:=]\s*(\d+)/gi)];
  const argument = /\.listen\(\s*(\w+)\s*[,)]/.exec(text)?.[1];
  return {
    readsVariable,
    ofListen: portIn(/\.listen\(\s*(\d+)/.exec(text)?.[1]),
    ofArgument: portIn(assignments.find(([all, name]) => name === argument && all.includes('='))?.[2]),
    assigned: assignments.flatMap(([, , port]) => portIn(port) ?? []),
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
