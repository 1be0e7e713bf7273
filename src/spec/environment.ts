import type { Diagnostic } from '../base/diagnostic.ts';
import { envFileError, parseDotenv } from './dotenv/parse.ts';

export type EnvironmentInput = {
  /** The environment of the process, which takes precedence over files. */
  readonly own: ReadonlyMap<string, string>;
  /** The env files of the project. Later ones take precedence. */
  readonly files: readonly { readonly path: string; readonly text: string }[];
  /** Variables with a lower precedence than the files. */
  readonly below?: ReadonlyMap<string, string>;
};

/** Reports the names that are looked up. */
export class WatchedVariables extends Map<string, string> {
  readonly #onVariable: ((name: string) => void) | undefined;

  constructor(
    values: Iterable<readonly [string, string]>,
    onVariable: ((name: string) => void) | undefined,
  ) {
    super(values);
    this.#onVariable = onVariable;
  }

  override get(name: string): string | undefined {
    this.#onVariable?.(name);
    return super.get(name);
  }
}

/** The warning about a variable that an env file uses. */
export function unsetVariable(
  name: string,
  { file, line }: { readonly file: string; readonly line: number },
): Diagnostic {
  return {
    severity: 'warning',
    code: 'SPEC_VARIABLE_UNSET',
    message: `variable ${name} is not set; using an empty string`,
    fact: { kind: 'variable-unset', name },
    file,
    line,
    column: 1,
  };
}

/**
 * Builds the environment for interpolation: that of the process and, below it, `.env` or the files of
 * `--env-file`.
 */
export function projectEnvironment(input: EnvironmentInput): {
  readonly environment: ReadonlyMap<string, string>;
  readonly diagnostics: readonly Diagnostic[];
} {
  const values = new Map(input.below);
  const diagnostics: Diagnostic[] = [];
  const unset = new Set<string>();
  for (const { path, text } of input.files) {
    const read = parseDotenv(text, {
      lookup: (name) => input.own.get(name),
      earlier: values,
      onUnset: (name, line) => {
        if (!unset.has(name)) diagnostics.push(unsetVariable(name, { file: path, line }));
        unset.add(name);
      },
    });
    if (!read.ok) diagnostics.push(envFileError(path, read.error));
    for (const [name, value] of read.values) values.set(name, value);
  }
  for (const [name, value] of input.own) values.set(name, value);
  return { environment: values, diagnostics };
}
