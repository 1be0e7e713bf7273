import { limits } from '../base/limits.ts';
import type { Lookup } from './interpolate/template.ts';
import type { LoadInput, Need, Phases, Provided } from './input.ts';
import { isAbsolutePath, joinPath } from './paths/posix.ts';
import { Report } from './report.ts';
import { readYaml } from './source/read-yaml.ts';
import type { ReadYaml } from './source/read-yaml.ts';
import { Origins } from './source/origins.ts';
import type { Dict } from './source/values.ts';
import { decodeSaved } from '../base/saved-text.ts';

/** Thrown internally to request files from the host and start over. */
export class NeedMore extends Error {}
/** Thrown internally to stop. The diagnostics say why. */
export class LoadStopped extends Error {}

/** The state of one load: input, diagnostics, and files still needed. */
export type Session = {
  readonly input: LoadInput;
  readonly phases: Phases;
  readonly report: Report;
  readonly needs: Map<string, Need>;
  readonly readFiles: Set<string>;
  /** The paths that `env_file` names. */
  readonly envFiles: Set<string>;
  /** Caches bases of `extends` by file and directory, since several services often extend the same one. */
  readonly bases: Map<string, FileModel>;
  readonly secretEnvironments: Map<string, ReadonlyMap<string, string>>;
  /** The number of included files, and of values copied by `extends`. */
  readonly counts: { includes: number; copied: number };
};

export type FileModel = { readonly model: Dict; readonly resets: readonly (readonly string[])[] };

/** What a file is loaded for: the project itself, or an included one. */
export type Scope = {
  readonly session: Session;
  /** The prefix of relative paths in the model. In an included project, it is relative itself. */
  readonly folder: string;
  /** The absolute path of the same directory. */
  readonly base: string;
  readonly environment: ReadonlyMap<string, string>;
  readonly phases: Phases;
  /** The chain of files being included, outermost first. */
  readonly included: readonly string[];
};

export function newSession(input: LoadInput, phases: Phases): Session {
  return {
    input,
    phases,
    report: new Report(new Origins()),
    needs: new Map(),
    readFiles: new Set(),
    envFiles: new Set(),
    bases: new Map(),
    secretEnvironments: new Map(),
    counts: { includes: 0, copied: 0 },
  };
}

export function lookupOf(environment: ReadonlyMap<string, string>): Lookup {
  return (name) => environment.get(name);
}

export function absoluteIn(base: string, path: string): string {
  return isAbsolutePath(path) ? path : joinPath(base, path);
}

/** Returns what is at a path. If the host hasn't provided it yet, requests it and returns undefined. */
export function peek(session: Session, path: string): Provided | undefined {
  const found = session.input.provided.get(path);
  if (found === undefined) session.needs.set(`file ${path}`, { kind: 'file', path });
  else if (found.kind === 'file') session.readFiles.add(path);
  return found;
}

/** Returns what is at a path. If the host hasn't provided it yet, ends this round. */
export function readRequired(session: Session, path: string): Provided {
  const found = peek(session, path);
  if (found === undefined) throw new NeedMore();
  return found;
}

export function followLink(session: Session, path: string): string {
  const found = session.input.links?.get(path);
  if (found !== undefined) return found;
  if (session.input.links === undefined) return path;
  session.needs.set(`link ${path}`, { kind: 'link', path });
  return path;
}

const parsedFiles = new WeakMap<Provided, ReadYaml>();

/** Parses a file. The result is cached by content. */
export function yamlOf(file: string, provided: Extract<Provided, { kind: 'file' }>): ReadYaml {
  const known = parsedFiles.get(provided);
  if (known !== undefined) return known;
  const read = readYaml(file, provided.content);
  parsedFiles.set(provided, read);
  return read;
}

/** Stops if there are errors that salvage.ts can't remove and that would mislead the next phase. */
export function stopOnErrors(session: Session): void {
  if (session.report.hasOpenErrors) throw new LoadStopped();
}

export function stop(): never {
  throw new LoadStopped();
}

/**
 * Counts the text of a value. Stops if all values of the project are too long together: variables and aliases can make
 * a small file very long.
 */
export function countText(report: Report, length: number): void {
  report.left.characters -= length;
  if (report.left.characters >= 0) return;
  report.error({
    code: 'SPEC_TOO_LARGE',
    message: `the values of the project have more than ${limits.composeTextMax} characters`,
    hint: 'mount large texts as files: `configs`',
  });
  stop();
}

export function textOfFile(content: string | Uint8Array): string {
  return typeof content === 'string' ? content : decodeSaved(content);
}
