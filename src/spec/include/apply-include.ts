import { keyWords } from '../../base/key-words.ts';
import { limits } from '../../base/limits.ts';
import { isEqual } from '../../base/record.ts';
import { mergeResource } from '../merge/merge.ts';
import { folderOf, isAbsolutePath, joinPath, relativePath } from '../paths/posix.ts';
import { isRemoteResource } from '../remote.ts';
import { applyResets } from '../reset.ts';
import { absoluteIn, readRequired, peek, stop, textOfFile } from '../session.ts';
import type { FileModel, Scope } from '../session.ts';
import { envFileError, parseDotenv } from '../dotenv/parse.ts';
import { isDict, isList, kindOf, newDict } from '../source/values.ts';
import type { Dict, List, Value } from '../source/values.ts';
import { whyUnread } from '../unread-file.ts';
import { WatchedVariables } from '../environment.ts';

/** Loads the files of an included project, without normalization. */
export type LoadIncluded = (scope: Scope, files: readonly string[]) => Dict;

type Entry = {
  readonly paths: readonly string[];
  readonly projectDirectory: string;
  readonly envFiles: readonly string[];
  readonly index: number;
  readonly list: List;
};

const kinds: readonly string[] = [
  'services',
  'jobs',
  'volumes',
  'networks',
  'secrets',
  'configs',
  'models',
];

/**
 * Adds included projects to the model, in place. A resource is merged over an included one with the same
 * name.
 */
export function applyInclude(options: {
  readonly scope: Scope;
  readonly model: Dict;
  readonly loadIncluded: LoadIncluded;
  readonly resets: FileModel['resets'];
}): void {
  const { scope, model, loadIncluded, resets } = options;
  const { session } = scope;
  const entries = entriesOf(scope, model);
  delete model['include'];
  // Request all files at once, for fewer rounds with the host.
  for (const entry of entries)
    for (const path of entry.paths)
      if (!isRemoteResource(path)) peek(session, absoluteIn(scope.base, path));
  for (const entry of entries) {
    const found = projectOf(scope, entry);
    if (found === undefined) continue;
    const environment = environmentOf(scope, entry, found.base);
    const inner: Scope = {
      ...scope,
      folder: found.folder,
      base: found.base,
      environment,
      phases: { ...scope.phases, resolvePaths: true },
      included: scope.included,
    };
    importResources(scope, loadIncluded(inner, found.files), model, resets);
  }
}

function entriesOf({ session: { report } }: Scope, model: Dict): Entry[] {
  const value = model['include'] ?? null;
  if (value === null) return [];
  if (!isList(value)) {
    report.errorAt(
      { container: model, key: 'include', path: 'include' },
      {
        code: 'SPEC_WRONG_TYPE',
        message: `include: a list is expected, not ${kindOf(value)}`,
        hint: 'begin the path with `- `',
      },
    );
    return stop();
  }
  return value.flatMap((item, index) => {
    const at = { container: value, key: index, path: `include[${index}]` } as const;
    if (typeof item === 'string')
      return [{ paths: [item], projectDirectory: '', envFiles: [], index, list: value }];
    const paths = isDict(item) ? textsOf(item['path']) : undefined;
    const envFiles = isDict(item) ? textsOf(item['env_file'] ?? null) : undefined;
    const folder = isDict(item) ? (item['project_directory'] ?? '') : '';
    if (!isDict(item) || paths === undefined || envFiles === undefined || typeof folder !== 'string') {
      report.errorAt(at, {
        code: 'SPEC_WRONG_TYPE',
        message: `${keyWords(at.path)}: a path or a mapping of path, project_directory and env_file is expected`,
      });
      return [];
    }
    for (const key of Object.keys(item))
      if (!['path', 'project_directory', 'env_file'].includes(key))
        report.warnAt(
          { container: item, key, part: 'key', path: `${at.path}.${key}` },
          {
            code: 'SPEC_UNKNOWN_KEY',
            message: `${keyWords(at.path)} has no key \`${key}\`: it is ignored`,
          },
        );
    return paths.length === 0 ? [] : [{ paths, projectDirectory: folder, envFiles, index, list: value }];
  });
}

/** Returns the files of an entry, and the directory its paths are relative to. */
function projectOf(
  scope: Scope,
  entry: Entry,
): { readonly files: readonly string[]; readonly folder: string; readonly base: string } | undefined {
  const { session } = scope;
  const at = { container: entry.list, key: entry.index, path: `include[${entry.index}]` } as const;
  const files: string[] = [];
  for (const path of entry.paths) {
    if (isRemoteResource(path)) {
      session.report.errorAt(at, {
        code: 'SPEC_REMOTE_UNSUPPORTED',
        message: `${keyWords(at.path)}: the file is not on this host: ${path}`,
        hint: 'download it first, and include the local file',
      });
      return undefined;
    }
    const file = absoluteIn(scope.base, path);
    const provided = readRequired(session, file);
    if (provided.kind !== 'file') {
      const { code, reason } = whyUnread(provided);
      const hint =
        code === 'SPEC_FILE_NOT_FOUND'
          ? 'paths in `include` are relative to the file that contains them'
          : undefined;
      session.report.errorAt(at, { code, message: `${keyWords(at.path)}: ${file} ${reason}`, hint });
      return undefined;
    }
    files.push(file);
  }
  const main = files[0] ?? '';
  if (scope.included.includes(main)) {
    session.report.errorAt(at, {
      code: 'SPEC_INCLUDE_CYCLE',
      message:
        'files include each other in a cycle: ' +
        `${[...scope.included.slice(scope.included.indexOf(main)), main].join(' → ')}`,
    });
    return stop();
  }
  session.counts.includes += 1;
  if (session.counts.includes > limits.composeIncludesMax) {
    session.report.errorAt(at, {
      code: 'SPEC_TOO_LARGE',
      message: `more than ${limits.composeIncludesMax} files are included`,
      hint: 'include each file only once',
    });
    return stop();
  }
  const { projectDirectory } = entry;
  if (projectDirectory === '')
    return { files, base: folderOf(main), folder: relativePath(scope.base, folderOf(main)) };
  if (isAbsolutePath(projectDirectory))
    return { files, base: projectDirectory, folder: projectDirectory };
  const base = joinPath(scope.base, projectDirectory);
  // NOTE: like the reference, this uses the parent of a missing directory, for paths only.
  const isFolder = readRequired(session, base).kind === 'directory';
  return {
    files,
    base,
    folder: relativePath(scope.base, isFolder ? base : joinPath(scope.base, folderOf(projectDirectory))),
  };
}

/** Returns the outer environment and, below it, the env files of the included project. */
function environmentOf(scope: Scope, entry: Entry, base: string): ReadonlyMap<string, string> {
  const { session } = scope;
  const files =
    entry.envFiles.length > 0
      ? entry.envFiles.filter((path) => path !== '/dev/null').map((path) => absoluteIn(scope.base, path))
      : [joinPath(base, '.env')];
  const values = new Map<string, string>();
  for (const file of files) {
    const provided = readRequired(session, file);
    const at = {
      container: entry.list,
      key: entry.index,
      path: `include[${entry.index}].env_file`,
    } as const;
    if (provided.kind !== 'file') {
      const { code, reason } = whyUnread(provided);
      // A missing .env is fine; an unreadable one is an error.
      if (entry.envFiles.length > 0 || code !== 'SPEC_FILE_NOT_FOUND')
        session.report.errorAt(at, { code, message: `${keyWords(at.path)}: ${file} ${reason}` });
      continue;
    }
    const read = parseDotenv(textOfFile(provided.content), {
      lookup: (name) => scope.environment.get(name),
      earlier: values,
      onUnset: (name, line) => session.report.warnUnset(name, { file, line }),
    });
    if (!read.ok) session.report.error(envFileError(file, read.error));
    for (const [name, value] of read.values) values.set(name, value);
  }
  for (const [name, value] of scope.environment) values.set(name, value);
  return new WatchedVariables(values, session.input.onVariable);
}

function importResources(scope: Scope, source: Dict, target: Dict, resets: FileModel['resets']): void {
  const { report } = scope.session;
  for (const kind of kinds) {
    const from = source[kind];
    if (!isDict(from)) continue;
    const known = target[kind];
    const to = isDict(known) ? known : newDict();
    for (const name of Object.keys(from)) {
      const imported = from[name] ?? null;
      if (name in to && !isEqual(imported, to[name] ?? null)) {
        const model = wrap(kind, name, imported);
        applyResets(model, resets);
        const merged = mergeResource(imported, to[name] ?? null, kind, name, report);
        report.origins.move(to, name, from, name);
        to[name] = merged;
      } else {
        to[name] = imported;
        report.origins.move(to, name, from, name);
      }
    }
    target[kind] = to;
  }
}

function wrap(kind: string, name: string, value: Value): Dict {
  const named = newDict();
  named[name] = value;
  const model = newDict();
  model[kind] = named;
  return model;
}

function textsOf(value: Value | undefined): string[] | undefined {
  if (value == null) return [];
  if (typeof value === 'string') return [value];
  return isList(value) && value.every((one) => typeof one === 'string')
    ? value.filter((one) => typeof one === 'string')
    : undefined;
}
