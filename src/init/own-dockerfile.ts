import type { Dockerfile, Stage } from '../dockerfile/ast.ts';
import { parseDockerfile } from '../dockerfile/parse.ts';
import { exposedPorts } from '../dockerfile/ports.ts';
import { expandWord } from '../dockerfile/words.ts';
import { isForDevelopment, portOfCommand } from './command.ts';
import { portIn, type Recipe, type RecipeOptions, unknownProject } from './recipe.ts';
import { volumePath } from './steps.ts';

/** For a project that has a Dockerfile. Errors: CLI_UNKNOWN_PROJECT. */
export function dockerfileRecipe(text: string, options: RecipeOptions): Recipe {
  const parsed = parseDockerfile(text, 'Dockerfile');
  const error = parsed.diagnostics.find((one) => one.severity === 'error');
  if (error !== undefined)
    throw unknownProject(`Dockerfile:${error.line}: ${error.message}`, error.hint ?? 'correct the file');
  const stages = finalStages(parsed);
  const { exposed, workDir } = factsOf(parsed, stages);
  const ports = options.port === undefined ? exposed : [options.port];
  const declared = [...parsed.globals, ...parsed.stages.flatMap((one) => one.instructions)];
  const args = declared.flatMap((one) => (one.name === 'arg' ? one.args.map(({ key }) => key) : []));
  const command = commandIn(stages);
  const hasEntrypoint = stages.some((stage) =>
    stage.instructions.some((one) => one.name === 'entrypoint'),
  );
  const isKept = options.running?.runtime === 'own' && hasMisleadingLines(text);
  const isDoubtful =
    options.startCommand === undefined && (isForDevelopment(command) || /\bdev$/.test(command));
  const [port = portOfCommand(options.startCommand ?? command)] = [
    ...ports.filter((one) => webPorts.includes(one)),
    ...ports,
  ];
  return {
    title: 'a Dockerfile',
    dockerfile: null,
    port: options.keptPort === undefined ? port : options.keptPort,
    // s6 refuses to run unless it is the first process.
    needsInit: !/\bs6\b|linuxserver|"\/init"/i.test(text),
    workDir,
    builtIn: [...new Set(args)],
    start: options.startCommand ?? command,
    startsByEntrypoint:
      (isKept ? options.running?.replacesEntrypoint : undefined) ?? (command === '' && hasEntrypoint),
    check: null,
    warnings: isDoubtful
      ? [
          `the Dockerfile seems to start a server for development (${command}); ` +
            `to name another command: ${options.suggest('--start-command COMMAND')}; ` +
            'or remove that file to get a generated one',
        ]
      : [],
    notes:
      ports.length > 1
        ? [`The Dockerfile exposes ${ports.join(', ')}. Port ${port} gets the requests.`]
        : [],
  };
}

/** The ports that a Dockerfile names. Its command only counts if it exposes none. */
export function dockerfilePorts(
  text: string,
  { startCommand }: RecipeOptions,
): { readonly exposed: readonly number[]; readonly ofCommand: number | null } {
  const parsed = parseDockerfile(text, 'Dockerfile');
  const { exposed } = factsOf(parsed, finalStages(parsed));
  return {
    exposed,
    ofCommand: exposed.length > 0 ? null : portOfCommand(startCommand ?? commandIn(finalStages(parsed))),
  };
}

function commandIn(stages: readonly Stage[]): string {
  const last = stages.flatMap((one) => one.instructions).findLast((one) => one.name === 'cmd');
  return last?.name === 'cmd'
    ? ['CMD', ...last.command.words]
        .join(' ')
        .replace(/["[\],\s]+/g, ' ')
        .trim()
    : '';
}

/** Whether the lines that begin with CMD or ENTRYPOINT are not just those of the image. Version 0.6.0 has read them. */
export function hasMisleadingLines(text: string): boolean {
  const lines = text.match(/^(?:CMD|ENTRYPOINT)\b.*/gim) ?? [];
  const real = finalStages(parseDockerfile(text, 'Dockerfile'))
    .flatMap((one) => one.instructions)
    .filter((one) => one.name === 'cmd' || one.name === 'entrypoint');
  return lines.length !== real.length || lines.some((one) => /[\\`\t]/.test(one));
}

const webPorts: readonly number[] = [80, 3000, 5000, 8000, 8080];

/** The last stage, after the stages that it is based on. */
function finalStages({ stages }: Dockerfile): Stage[] {
  const chain: Stage[] = [];
  for (const stage of stages.toReversed())
    if (chain[0] === undefined || stage.from.as?.toLowerCase() === chain[0].from.base.text.toLowerCase())
      chain.unshift(stage);
  return chain;
}

/**
 * The last WORKDIR, and the ports: those of EXPOSE, or else that of `ENV PORT`,
 * or else that of a well-known web server.
 */
function factsOf(
  { globals, escape }: Dockerfile,
  stages: readonly Stage[],
): { readonly exposed: number[]; readonly workDir: string } {
  let workDir = '/';
  const values = new Map<string, string>();
  const expand = (text: string): string => {
    const expanded = expandWord(text, { lookup: (name) => values.get(name), escape });
    return expanded.ok ? expanded.value.word : '';
  };
  const exposed: string[] = [];
  for (const one of [...globals, ...stages.flatMap((stage) => stage.instructions)]) {
    if (one.name === 'arg' || one.name === 'env')
      for (const { key, value } of one.name === 'arg' ? one.args : one.pairs)
        if (value !== null) values.set(key, expand(value));
    if (one.name === 'workdir') workDir = volumePath(expand(one.value.text), workDir);
    if (one.name === 'expose')
      exposed.push(...one.values.flatMap(({ text }) => expand(text).split(' ')));
  }
  const ports = exposed.flatMap((text) => {
    const found = exposedPorts(text);
    return (found.ok ? portIn(found.value[0]?.replace('/tcp', '')) : null) ?? [];
  });
  if (ports.length > 0) return { exposed: [...new Set(ports)], workDir };
  const isWebServer = /(?:^|\/)(?:nginx|httpd|caddy)(?:[:@]|$)|^php:.*apache/.test(
    expand(stages[0]?.from.base.text ?? ''),
  );
  const port = portIn(values.get('PORT')) ?? (isWebServer ? 80 : null);
  return { exposed: port === null ? [] : [port], workDir };
}
