import { recordIn, textIn } from '../base/record.ts';
import { parseDockerfile } from '../dockerfile/parse.ts';
import { keepDataKey } from '../model/generated-keys.ts';
import { writtenServices } from '../spec/print/add-to-file.ts';
import { type Edition, firstEdition, newestEdition } from './editions.ts';
import { renewBasesKey } from '../model/base-images.ts';

/** What the generator has guessed about a project. */
export type Guesses = {
  /** `own`: the project has a Dockerfile. `site`: nginx serves its files. */
  readonly runtime: 'node' | 'python' | 'site' | 'own';
  /** The words of the generated CMD; none for `site` and `own`. */
  readonly command: readonly string[];
  readonly port: number | null;
};

/** A digest of what each guess was made from. `start` covers the runtime and the command. */
export type GuessInputs = { readonly start: string; readonly port: string };

/** These match no project, so all guesses are made again. */
export const changedInputs: GuessInputs = { start: '', port: '' };

/** The generated compose file that an application runs from. */
export type RunningFile = Guesses & {
  readonly edition: Edition;
  readonly renewsBases: boolean;
  /** The major version of Node.js that builds it, if any does. */
  readonly nodeMajor: number | undefined;
  /** Whether it installs with npm, and lacks the settings for npm 12. */
  readonly hasPlainNpm: boolean;
  /** Whether its commands replace the image's ENTRYPOINT; undefined if it has none. */
  readonly replacesEntrypoint: boolean | undefined;
  /** null: the project has its own. */
  readonly dockerfile: string | null;
  /** Whether the generated Dockerfile has a stage that builds the project. */
  readonly isBuilt: boolean;
  /** Where the image has the application's sources. null: it may have none. */
  readonly sourceDir: string | null;
  /** null: a version before 0.7.0 has generated the file. */
  readonly inputs: GuessInputs | null;
};

/** The last line of a generated file, which records the inputs of its guesses. Every later version reads it. */
export function inputsLine({ start, port }: GuessInputs): string {
  return `# inputs: start=${start} port=${port}\n`;
}

const inputsAtEnd = /\n# inputs: start=(\w+) port=(\w+)\n$/;

/** Removes that line, which changes with the sources although the file means the same. */
export function withoutInputs(text: string): string {
  return text.replace(inputsAtEnd, '\n');
}

/** Reads a compose file that any version has generated for a run. */
export function readRunningFile(text: string): RunningFile {
  const services = writtenServices(text);
  const [web = {}] = services;
  const commanded = services.find((one) => 'command' in one);
  const dockerfile =
    textIn(recordIn(web, 'build') ?? {}, 'dockerfile_inline').replaceAll('$$', '$') || null;
  const [, start, port] = inputsAtEnd.exec(text) ?? [];
  return {
    ...readDockerfile(dockerfile),
    port: Array.isArray(web['expose']) ? Number(web['expose'][0]) : null,
    edition: keepDataKey in web ? newestEdition : firstEdition,
    renewsBases: recordIn(web, 'build')?.[renewBasesKey] === true,
    nodeMajor: Number(/^FROM node:(\d+)/m.exec(dockerfile ?? '')?.[1]) || undefined,
    hasPlainNpm: /^(?![^]*allow-git=all)[^]*\bnpm (?:ci|install) --cache/.test(dockerfile ?? ''),
    replacesEntrypoint: commanded && 'entrypoint' in commanded,
    dockerfile,
    inputs: start === undefined || port === undefined ? null : { start, port },
  };
}

/** Reads the final stage of a generated Dockerfile. */
export function readDockerfile(
  text: string | null,
): Pick<RunningFile, 'runtime' | 'command' | 'sourceDir' | 'isBuilt'> {
  const stages = text === null ? [] : parseDockerfile(text, 'Dockerfile').stages;
  const last = stages.at(-1);
  if (last === undefined) return { runtime: 'own', command: [], sourceDir: null, isBuilt: false };
  const [image] = last.from.base.text.split(':');
  const { instructions } = last;
  const workDirs = instructions.flatMap((one) => (one.name === 'workdir' ? one.value.text : []));
  const [copiedTo] = instructions.flatMap((one) =>
    one.name === 'copy' && one.sources[0]?.text === '.' ? one.target.text : [],
  );
  return {
    runtime: image === 'node' || image === 'python' ? image : 'site',
    command: instructions.flatMap((one) => (one.name === 'cmd' ? one.command.words : [])),
    sourceDir: workDirs.at(-1) ?? copiedTo ?? null,
    isBuilt: stages.length > 1,
  };
}
