import { limits } from '../base/limits.ts';
import { readPlainFile } from '../os/plain-file.ts';
import { absolutePath } from '../base/absolute-path.ts';
import { usage } from './compose/options.ts';
import type { CliContext } from './context.ts';
import { cleanSaved, decodeSaved, savingFault } from '../base/saved-text.ts';

/**
 * Parses a file for `exec --env-file` like Docker: `NAME=value` without quotes, or `NAME` to pass the
 * variable from the environment. Errors: CLI_USAGE.
 */
export function readEnvFile(path: string, cwd: string): readonly string[] {
  return cleanSaved(textOfEnvFile('--env-file', path, cwd))
    .split(/\r?\n/)
    .map((line) => line.trimStart())
    .filter((line) => line !== '' && !line.startsWith('#'))
    .map((line) => {
      const [name = ''] = line.split('=', 1);
      const fault = savingFault(name);
      if (fault !== null)
        throw usage(`--env-file ${path}: ${JSON.stringify(name)}: ${fault.message}; ${fault.hint}`);
      if (name !== '' && !/\s/.test(name)) return line;
      throw usage(`--env-file ${path}: ${JSON.stringify(name)} is not the name of a variable`);
    });
}

/** Errors: CLI_USAGE, with the name of the `flag`. */
export function textOfEnvFile(flag: string, path: string, cwd: string): string {
  const found = readPlainFile(absolutePath(path, cwd), {
    maxBytes: limits.dataFileBytesMax,
    isPipeAllowed: true,
  });
  if (found.kind !== 'file') {
    const why = {
      directory: 'is a directory',
      missing: 'does not exist',
      'too-large': `is too large: the limit is ${limits.dataFileBytesMax / 1024} KiB`,
    };
    throw usage(
      `${flag} ${path} ${found.kind === 'unreadable' ? `can't be read: ${found.message}` : why[found.kind]}`,
    );
  }
  return decodeSaved(found.content);
}

/**
 * The variables of `--env` flags and of `readEnvFile`, the last one for each name. `NAME` without a value passes the
 * caller's variable, if it is set. Errors: CLI_USAGE.
 */
export function variablesOf(lines: readonly string[], env: CliContext['env']): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const line of lines) {
    const cut = line.indexOf('=');
    if (cut === 0 || line === '') throw usage(`--env "${line}": the name is missing`);
    const value = cut < 0 ? env[line] : line.slice(cut + 1);
    if (value !== undefined) variables[cut < 0 ? line : line.slice(0, cut)] = value;
  }
  return variables;
}
