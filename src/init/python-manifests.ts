import { parse, TomlError } from 'smol-toml';
import { isRecord, type JsonRecord, recordIn, textIn } from '../base/record.ts';
import type { Folder } from './recipe.ts';

/** What a pyproject.toml says about the packages of its project. */
export type Pyproject = {
  readonly isOfPoetry: boolean;
  /** It has the table `[project]`, and not only settings of tools. */
  readonly isPackage: boolean;
  /** `dynamic`: only a build of the package can list them. */
  readonly dependencies: 'listed' | 'dynamic' | 'none';
  /** The versions of Python that it allows; '' for any. */
  readonly pythonRange: string;
};

export function pyprojectOf(folder: Folder): Pyproject {
  const file = tomlOf(folder, 'pyproject.toml');
  const [project, poetry] = [
    recordIn(file, 'project'),
    recordIn(recordIn(file, 'tool') ?? {}, 'poetry'),
  ];
  const { dependencies, dynamic } = project ?? {};
  const isDynamic =
    Array.isArray(dynamic) &&
    dynamic.some((one) => typeof one === 'string' && one.endsWith('dependencies'));
  const ranges: Readonly<Record<string, string>> = {
    project: textIn(project ?? {}, 'requires-python'),
    tool: textIn(recordIn(poetry ?? {}, 'dependencies') ?? {}, 'python'),
  };
  const values = Object.values(project ?? {});
  return {
    isOfPoetry: isRecord(poetry),
    isPackage: isRecord(project) && (values.length === 0 || !values.every(isRecord)),
    dependencies: isDynamic ? 'dynamic' : dependencies === undefined ? 'none' : 'listed',
    // Of two ranges, the first in the file counts.
    pythonRange:
      Object.keys(file)
        .map((key) => (Object.hasOwn(ranges, key) ? ranges[key] : ''))
        .find(Boolean) ?? '',
  };
}

/** The version of Python that a Pipfile requires; '' for none. */
export function pipfileVersionOf(folder: Folder): string {
  return textIn(recordIn(tomlOf(folder, 'Pipfile'), 'requires') ?? {}, 'python_version');
}

/** Says where pyproject.toml is invalid; null if it is valid or missing. */
export function pyprojectMistakeOf(folder: Folder): string | null {
  const read = readToml(folder, 'pyproject.toml');
  return read instanceof TomlError
    ? `pyproject.toml:${read.line}:${read.column}: ${read.message.split('\n')[0]}`
    : null;
}

/** Parses a file. A missing or invalid one counts as empty; if the build needs it, the installer names the mistake. */
function tomlOf(folder: Folder, path: string): JsonRecord {
  const read = readToml(folder, path);
  return read instanceof TomlError ? {} : read;
}

function readToml(folder: Folder, path: string): JsonRecord | TomlError {
  try {
    return parse((folder.text(path) ?? '').replace(/^\uFEFF/, ''), { integersAsBigInt: 'asNeeded' });
  } catch (error) {
    if (error instanceof TomlError) return error;
    throw error;
  }
}
