import { lstatSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { withParents } from '../../base/absolute-path.ts';
import { AppError } from '../../base/app-error.ts';
import { readBeginning } from '../files.ts';
import { run } from '../spawn.ts';
import { pathExistsSync, listDirSync, statFileSync } from '../sync-files.ts';
import { shellWord } from '../../base/shell-word.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** Names relative to the directory. A tracked file may have been deleted. */
export type CheckoutFiles = {
  readonly tracked: readonly TrackedFile[];
  readonly untracked: readonly string[];
};

/** A file as Git's index has it. */
export type TrackedFile = {
  readonly name: string;
  /** The beginning of `name` that leads to its submodule, with the slash; '' outside of one. */
  readonly repository: string;
  readonly mode: string;
  readonly object: string;
  /** Git was told not to look for its changes. */
  readonly isHidden: boolean;
  /** Its attributes give it other bytes in every checkout. */
  readonly isConverted: boolean;
};

/** The commit of a checkout. `hasChanges`: a tracked file differs from it. */
export type Head = Readonly<Record<'commit' | 'author' | 'subject', string>> & {
  readonly hasChanges: boolean;
};

const lfsPointer = 'version https://git-lfs.github.com/spec/v1\n';

/**
 * Lists the files of a directory that Git doesn't ignore, with those of its submodules. null: it has neither a
 * repository nor a `.gitignore`. Errors: CLI_CHECKOUT if Git fails, or if the checkout lacks files of its commit.
 */
export async function unignoredFiles(dir: string, env: Environment): Promise<CheckoutFiles | null> {
  if (hasRepository(dir)) return listFiles(dir, env, []);
  if (!pathExistsSync(join(dir, '.gitignore'))) return null;
  return withEmptyRepository(dir, env, (flags) => listFiles(dir, env, flags));
}

/**
 * Whether Git ignores one of these paths, which need not exist. With a slash at its end, a path also counts if `PATH/*`
 * is ignored. `isSnapshot`: only the directory's own `.gitignore` files count. false if Git can't judge them.
 */
export async function ignoresAny(
  dir: string,
  paths: readonly string[],
  { env, isSnapshot = false }: { readonly env: Environment; readonly isSnapshot?: boolean },
): Promise<boolean> {
  const input = paths.map((path) => `./${path}\0`).join('');
  const check = (flags: readonly string[]): Promise<string> =>
    git(dir, env, [...flags, 'check-ignore', '--no-index', '-z', '--stdin'], { input });
  const checking = !isSnapshot && hasRepository(dir) ? check([]) : withEmptyRepository(dir, env, check);
  // Git ends with 1 if nothing matches.
  return (await checking.catch(() => null)) !== null;
}

/** Git only reads `.gitignore` for a repository, so this gives it an empty one elsewhere. */
async function withEmptyRepository<T>(
  dir: string,
  env: Environment,
  work: (flags: readonly string[]) => Promise<T>,
): Promise<T> {
  const gitDir = mkdtempSync(join(tmpdir(), 'flotilla-git-'));
  try {
    await git(dir, env, ['init', '--quiet', '--bare', '--template=', gitDir]);
    return await work([`--git-dir=${gitDir}`, '--work-tree=.']);
  } finally {
    rmSync(gitDir, { recursive: true, force: true });
  }
}

/** Reads the commit of a checkout; null without a repository, and before its first commit. Errors: CLI_CHECKOUT. */
export async function headOf(dir: string, env: Environment): Promise<Head | null> {
  if (!hasRepository(dir)) return null;
  const format = ['--no-show-signature', '--format=%H%n%an%n%s'];
  const [shown, edits] = await Promise.all([
    git(dir, env, ['log', '-1', '--ignore-missing', ...format, 'HEAD', '--']),
    git(dir, env, [
      '--no-optional-locks',
      'status',
      '--porcelain',
      '--untracked-files=no',
      '--ignore-submodules=untracked',
      '--',
      '.',
    ]),
  ]);
  const [commit = '', author = '', subject = ''] = shown.split('\n');
  return commit === '' ? null : { commit, author, subject, hasChanges: edits !== '' };
}

/**
 * Reads the URLs of a checkout's remotes, its first commits unless it is shallow, and the path of `dir` in it.
 * Errors: CLI_CHECKOUT.
 */
export async function ancestryOf(
  dir: string,
  env: Environment,
): Promise<Readonly<Record<'urls' | 'roots', readonly string[]>> & { readonly prefix?: string }> {
  if (!hasRepository(dir)) return { urls: [], roots: [] };
  const [remotes, facts, roots] = await Promise.all([
    git(dir, env, ['remote', '--verbose']),
    git(dir, env, ['rev-parse', '--is-shallow-repository', '--show-prefix']),
    git(dir, env, ['rev-list', '--max-parents=0', '--ignore-missing', 'HEAD', '--']),
  ]);
  const [shallow, prefix = ''] = facts.split('\n');
  return {
    prefix,
    urls: remotes.match(/(?<=\t).+(?= \(fetch\))/g) ?? [],
    roots: shallow === 'true' ? [] : (roots.match(/\w+/g) ?? []),
  };
}

/** The same directory in the repository's main worktree; null if there is none. Errors: CLI_CHECKOUT. */
export async function inMainWorktree(dir: string, env: Environment): Promise<string | null> {
  if (!hasRepository(dir)) return null;
  const [common = '', prefix = ''] = (
    await git(dir, env, ['rev-parse', '--git-common-dir', '--show-prefix'])
  ).split('\n');
  return basename(common) === '.git' ? resolve(dir, dirname(common), prefix) : null;
}

function hasRepository(dir: string): boolean {
  return withParents(realpathSync(dir)).some((one) => pathExistsSync(`${one}/.git`));
}

async function listFiles(
  dir: string,
  env: Environment,
  flags: readonly string[],
): Promise<CheckoutFiles> {
  const list = async (...words: readonly string[]): Promise<string[]> =>
    (await git(dir, env, [...flags, 'ls-files', '-z', ...words])).split('\0').slice(0, -1);
  const found = { tracked: [] as TrackedFile[], untracked: [] as string[] };
  const lines = await list('-v', '--stage', '--others', '--exclude-standard');
  const hasAttributes = lines.some((line) => line.endsWith('.gitattributes'));
  // NOTE: some versions of Git miss attributes if all patterns are in a subdirectory. The last one matches nothing.
  const having = (...attributes: readonly string[]): Promise<string[]> =>
    list(...attributes.map((one) => `:(attr:${one})`), ':(top).git');
  const converted = new Set(hasAttributes ? await having('eol=crlf', 'ident') : []);
  // A line is `? NAME`, or `TAG MODE OBJECT STAGE<tab>NAME`. Source: git-ls-files(1).
  for (const line of lines) {
    const isTracked = !line.startsWith('?');
    const start = isTracked ? line.indexOf('\t') + 1 : 2;
    const [tag, mode, name] = [line.charAt(0), line.slice(2, 8), line.slice(start)];
    if ('Mm'.includes(tag)) throw incomplete(`${name} has a merge conflict`, 'resolve it: git status');
    if ('Ss'.includes(tag) && lstatSync(join(dir, name), { throwIfNoEntry: false }) === undefined)
      throw incomplete(`this sparse checkout lacks ${name}`, 'git sparse-checkout disable');
    if (isTracked ? mode === '160000' : name.endsWith('/')) {
      const inner = await listInnerRepository(dir, name, env);
      for (const one of inner.tracked)
        if (isTracked)
          found.tracked.push({
            ...one,
            name: `${name}/${one.name}`,
            repository: `${name}/${one.repository}`,
          });
        else found.untracked.push(join(name, one.name));
      for (const one of inner.untracked) found.untracked.push(join(name, one));
    } else if (isTracked) {
      const object = line.slice(9, start - 3);
      found.tracked.push({
        name,
        repository: '',
        mode,
        object,
        isHidden: tag !== 'H',
        isConverted: converted.has(name),
      });
    } else found.untracked.push(name);
  }
  if (hasAttributes) for (const name of await having('filter=lfs')) await refusePointer(join(dir, name));
  return found;
}

/** Lists the files of a repository inside another. One that Git would not fetch has none, as in a clone or a push. */
async function listInnerRepository(
  parent: string,
  name: string,
  env: Environment,
): Promise<CheckoutFiles> {
  const dir = join(parent, name);
  if (pathExistsSync(join(dir, '.git'))) return listFiles(dir, env, []);
  if (await isFetchedSubmodule(parent, name, env))
    throw incomplete(
      `the submodule ${dir} is not checked out`,
      `git -C ${shellWord(parent)} submodule update --init --recursive -- ${shellWord(name)}`,
    );
  if (statFileSync(dir)?.isDirectory !== true || listDirSync(dir).length === 0)
    return { tracked: [], untracked: [] };
  throw incomplete(
    `Git doesn't see the files in ${dir}, because it has recorded that directory as another repository`,
    `git -C ${shellWord(parent)} rm --cached -- ${shellWord(name)}`,
  );
}

/** Whether `.gitmodules` has this path, without `update = none`. */
async function isFetchedSubmodule(parent: string, name: string, env: Environment): Promise<boolean> {
  const [top = '', prefix = ''] = (
    await git(parent, env, ['rev-parse', '--show-toplevel', '--show-prefix'])
  ).split('\n');
  if (!pathExistsSync(join(top, '.gitmodules'))) return false;
  // Each setting is `KEY<line feed>VALUE`.
  const settings = (await git(top, env, ['config', '--file=.gitmodules', '--list', '-z'])).split('\0');
  const ending = `.path\n${prefix}${name}`;
  return settings.some(
    (one) => one.endsWith(ending) && !settings.includes(`${one.slice(0, -ending.length)}.update\nnone`),
  );
}

async function refusePointer(path: string): Promise<void> {
  if (lstatSync(path, { throwIfNoEntry: false })?.isFile() !== true) return;
  if (Buffer.from(await readBeginning(path, lfsPointer.length)).toString() === lfsPointer)
    throw incomplete(`${path} only points to its content in Git LFS`, 'git lfs pull');
}

function incomplete(message: string, hint: string): AppError {
  return new AppError({ code: 'CLI_CHECKOUT', message, hint });
}

/** Runs Git with the user's settings. A hook's variables would point it at another repository than that of `cwd`. */
export async function git(
  cwd: string,
  env: Environment,
  words: readonly string[],
  { input, indexFile }: { readonly input?: string; readonly indexFile?: string } = {},
): Promise<string> {
  const environment = Object.fromEntries(
    Object.entries(env).flatMap(([name, value]) =>
      value === undefined || /^GIT_(?!CONFIG|EXEC_PATH)/.test(name) ? [] : [[name, value]],
    ),
  );
  if (indexFile !== undefined) environment['GIT_INDEX_FILE'] = indexFile;
  const options = {
    cwd,
    environment,
    ...(input !== undefined && { input }),
    outputBytesMax: 256 * 1024 * 1024,
  };
  const ran = await run(['git', '-c', 'core.fsmonitor=', ...words], options).catch(() => null);
  if (ran?.code === 0 && !ran.isCut) return ran.stdout;
  throw new AppError({
    code: 'CLI_CHECKOUT',
    message: `Git can't say which files of ${cwd} are ignored: ${ran?.stderr.trim() ?? 'it is not installed'}`,
    hint: ran === null ? 'install Git' : 'this has to work there: git status',
  });
}
