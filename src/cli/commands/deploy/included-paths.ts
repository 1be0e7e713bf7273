import { dirname, join, relative, resolve, sep } from 'node:path';
import { withParents } from '../../../base/absolute-path.ts';
import { AppError } from '../../../base/app-error.ts';
import { shellWord } from '../../../base/shell-word.ts';
import { firstOf } from '../../../base/units.ts';
import type { Upload } from '../../../deploy/upload/read-checkout.ts';
import { includedProblem } from '../../../model/run-inputs.ts';
import { makeDirSync, replaceFileSync } from '../../../os/sync-files.ts';
import type { Checkout } from '../../application/application.ts';
import { usage } from '../../compose/options.ts';
import type { CliContext } from '../../context.ts';
import { readJson } from '../../docker-config.ts';
import { ownFileOf } from '../../remote/contexts.ts';

/* The server remembers which paths an application needs. Each checkout decides whether its own files there may go. */

type Place = Pick<CliContext, 'env' | 'cwd'>;

/** Makes the paths of `--include` relative to the directory that is sent. Errors: CLI_USAGE. */
export function includedPaths(typed: readonly string[], { cwd }: Place, directory: string): string[] {
  const paths = typed.map((one) => relative(directory, resolve(cwd, one)).replaceAll(sep, '/'));
  const problem = includedProblem(paths);
  if (problem !== null) throw usage(problem);
  return paths;
}

/** Notes on this machine that the user has named these paths of the checkout. */
export function acceptIncluded({ env }: Place, checkout: Checkout, paths: readonly string[]): void {
  const file = acceptedFileOf(env, checkout);
  try {
    makeDirSync(dirname(file));
    replaceFileSync(file, `${JSON.stringify(paths)}\n`);
  } catch (error) {
    // A pipeline may have no home directory. It names the paths every time.
    if (!(error instanceof Error && 'code' in error)) throw error;
  }
}

/** Refuses to send ignored files in remembered paths that only somebody else has named. Errors: CLI_CHECKOUT. */
export function checkIncluded(
  { env, cwd }: Place,
  checkout: Checkout,
  {
    paths,
    typed,
    upload,
  }: Readonly<Record<'paths' | 'typed', readonly string[]>> & { readonly upload: Upload },
): void {
  if (upload.includedFiles.length === 0) return;
  const stored = readJson(acceptedFileOf(env, checkout));
  const accepted = new Set<unknown>(Array.isArray(stored) ? stored : []).union(new Set(typed));
  const others = upload.includedFiles.filter(
    (name) => !withParents(name).some((one) => accepted.has(one)),
  );
  if (others.length === 0) return;
  throw new AppError({
    code: 'CLI_CHECKOUT',
    message:
      `another checkout has given ${checkout.name} an --include, ` +
      `which would send these ignored files of yours: ${firstOf(others, 10)}`,
    hint:
      `if they belong on the server: flotilla deploy ${includeFlags(paths, cwd, checkout)}; ` +
      '--dry-run lists them all',
  });
}

/** Returns the options that name these paths of the checkout in the user's directory. */
export function includeFlags(
  paths: readonly string[],
  cwd: string,
  { directory }: Pick<Checkout, 'directory'>,
): string {
  return paths.map((one) => `--include ${shellWord(relative(cwd, join(directory, one)))}`).join(' ');
}

function acceptedFileOf(env: Place['env'], { name, directory }: Checkout): string {
  return ownFileOf(env, 'includes', `${name} ${directory}`);
}
