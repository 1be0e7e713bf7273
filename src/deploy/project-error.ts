import { AppError, type AppErrorFields, isAppError } from '../base/app-error.ts';
import type { Diagnostic } from '../base/diagnostic.ts';
import { overridePath } from '../model/revisions/override.ts';
import type { Loaded } from '../spec/input.ts';
import type { FileDiagnostics } from './events.ts';
import type { Reader } from './read-project.ts';
import { decodeSaved } from '../base/saved-text.ts';

/** A project that was rejected before anything changed. Its `reasons` have their positions in the files. */
export class ProjectError extends AppError {
  readonly sources: FileDiagnostics['sources'];

  constructor(fields: AppErrorFields, reader: Reader) {
    super({ ...fields, reasons: fields.reasons?.map(withOverrideHint) });
    this.sources = withSources(this.reasons, reader).sources;
  }
}

/** The file is on no disk, and may be older than the files that it no longer fits. */
function withOverrideHint(reason: Diagnostic): Diagnostic {
  if (reason.file !== overridePath) return reason;
  if (reason.fact?.kind === 'no-image')
    return {
      ...reason,
      hint:
        `the application's override file has settings for ${reason.fact.service}, such as a domain, ` +
        'so the compose file needs a service of that name. ' +
        'To rename it, deploy both services, and then move the settings in that file',
    };
  const own = "this is the application's override file: see flotilla override --help";
  return { ...reason, hint: reason.hint === undefined ? own : `${own}; ${reason.hint}` };
}

/** What a project was loaded from, for errors that are found later. */
export type LoadedFiles = Pick<Loaded, 'project' | 'locate'> & { readonly reader: Reader };

export function hasError(diagnostics: readonly Diagnostic[]): boolean {
  return diagnostics.some((one) => one.severity === 'error');
}

export function invalidProject(reasons: readonly Diagnostic[], reader: Reader): ProjectError {
  const count = reasons.filter((one) => one.severity === 'error').length;
  const message = count === 1 ? 'the project has an error' : `the project has ${count} errors`;
  return new ProjectError({ code: 'CLI_INVALID_PROJECT', message, reasons }, reader);
}

/** Converts an error of the daemon to a ProjectError if it has reasons, and returns any other as it is. */
export function locatedError(error: unknown, { project, locate, reader }: LoadedFiles): unknown {
  if (!isAppError(error) || error.reasons.length === 0) return error;
  const reasons = error.reasons.map((one): Diagnostic =>
    one.path === undefined ? one : { ...one, ...locate(segmentsOf(one.path, project)) },
  );
  // The containers of one service often fail for the same reason.
  const distinct = new Map(reasons.map((one) => [JSON.stringify(one), one]));
  return new ProjectError({ ...error.toJSON(), reasons: [...distinct.values()] }, reader);
}

export function withSources(diagnostics: readonly Diagnostic[], reader: Reader): FileDiagnostics {
  const sources = [...new Set(diagnostics.flatMap((one) => one.file ?? []))].flatMap((path) => {
    const found = reader.provided.get(path);
    if (found?.kind !== 'file') return [];
    const { content } = found;
    return [[path, typeof content === 'string' ? content : decodeSaved(content)] as const];
  });
  return { diagnostics, sources: Object.fromEntries(sources) };
}

/**
 * Splits a path such as `services.web.ports[0]`. Names can contain dots, so they are looked up in the model.
 */
function segmentsOf(path: string, model: unknown): string[] {
  const parts: string[] = [];
  let rest = path;
  let node: unknown = model;
  while (rest !== '') {
    const index = /^\[([^\]]*)\]\.?/.exec(rest);
    const names = typeof node === 'object' && node !== null ? Object.keys(node) : [];
    const known = names
      .filter((name) => rest === name || rest.startsWith(`${name}.`) || rest.startsWith(`${name}[`))
      .sort((a, b) => b.length - a.length)[0];
    const part = index === null ? (known ?? rest.split(/[.[]/, 1)[0] ?? rest) : (index[1] ?? '');
    rest = index === null ? rest.slice(part.length).replace(/^\./, '') : rest.slice(index[0].length);
    parts.push(part);
    node =
      typeof node === 'object' && node !== null
        ? Object.entries(node).find(([name]) => name === part)?.[1]
        : undefined;
    if (part === '' && index === null) break;
  }
  return parts;
}
