import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { git, type TrackedFile } from './checkout-files.ts';
import type { DigestedFile } from './file-digests.ts';

type Environment = Readonly<Record<string, string | undefined>>;

/** How a tracked file differs from what a push would deploy. */
export type Deviation = {
  readonly file: TrackedFile;
  /** Somebody has changed it. Otherwise, only the settings of this machine's Git have. */
  readonly isEdited: boolean;
  /** What is to be sent in place of the kind and the content on the disk. */
  readonly kind?: DigestedFile['kind'];
  readonly content?: Buffer | undefined;
};

type Pair = { readonly file: TrackedFile; readonly found: DigestedFile };

const kindsByMode: Readonly<Record<string, DigestedFile['kind']>> = {
  100755: 'program',
  120000: 'link',
};
/** The repository only has pointers or ciphertext for the files of these filters. */
const storageFilter = /^(?:lfs$|git-crypt)/;
/** As on a server, but a link becomes a file that has its target. */
const plainSettings = [
  'autocrlf=false',
  'eol=lf',
  'attributesFile=',
  'symlinks=false',
  'splitIndex=false',
  'sparseCheckout=false',
].flatMap((one) => ['-c', `core.${one}`]);

/** Compares the files on the disk with Git's index. Git is only asked about those that differ. Errors: CLI_CHECKOUT. */
export async function findDeviations(
  dir: string,
  {
    tracked,
    onDisk,
  }: { readonly tracked: readonly TrackedFile[]; readonly onDisk: ReadonlyMap<string, DigestedFile> },
  env: Environment,
): Promise<Deviation[]> {
  const [removed, pairs]: [Deviation[], Pair[]] = [[], []];
  for (const file of tracked) {
    const found = onDisk.get(file.name);
    if (found === undefined) removed.push({ file, isEdited: true });
    else if (found.object !== file.object || found.kind !== kindOf(file) || file.isConverted)
      pairs.push({ file, found });
  }
  const byRepository = Map.groupBy(pairs, (one) => one.file.repository);
  const explained = Array.from(byRepository, ([path, own]) => explain(join(dir, path), own, env));
  return [removed, ...(await Promise.all(explained))].flat();
}

async function explain(dir: string, pairs: readonly Pair[], env: Environment): Promise<Deviation[]> {
  const isOff = async (key: string): Promise<boolean> =>
    pairs.some(({ file, found }) => found.kind !== kindOf(file)) &&
    (await git(dir, env, ['config', '--type=bool', '--default=true', key])).trim() === 'false';
  const files = pairs.flatMap(({ file, found }) => (found.kind === 'link' ? [] : file));
  const [filters, lacksModes, lacksLinks] = await Promise.all([
    filtersOf(dir, files, env),
    isOff('core.fileMode'),
    isOff('core.symlinks'),
  ]);
  const isInStorage = (file: TrackedFile): boolean => storageFilter.test(filters.get(file) ?? '');
  // Large files are only read again where `git status` doesn't look. Any other filter counts as an edit.
  const compared = files.filter((one) => !filters.has(one) || (isInStorage(one) && one.isHidden));
  const unchanged = await unchangedAmong(dir, compared, env);
  const contents = await checkOut(
    dir,
    [...unchanged].filter((one) => !filters.has(one)),
    env,
  );
  return pairs.map(({ file, found }) => {
    const isKindUnknown =
      found.kind !== 'link' && (kindOf(file) === 'link' ? lacksLinks && contents.has(file) : lacksModes);
    const kind = isKindUnknown ? kindOf(file) : found.kind;
    const isSame =
      found.object === file.object || unchanged.has(file) || (isInStorage(file) && !file.isHidden);
    return { file, kind, content: contents.get(file), isEdited: !isSame || kind !== kindOf(file) };
  });
}

async function filtersOf(
  dir: string,
  files: readonly TrackedFile[],
  env: Environment,
): Promise<Map<TrackedFile, string>> {
  const input = files.map((one) => `${nameInRepository(one)}\0`).join('');
  // Each file gets three fields: its name, the attribute and the value.
  const fields = (await git(dir, env, ['check-attr', '-z', '--stdin', 'filter'], { input })).split('\0');
  const all = files.map((one, index) => [one, fields[3 * index + 2] ?? ''] as const);
  return new Map(all.filter(([, filter]) => filter !== 'unspecified' && filter !== 'unset'));
}

/** The files that `git add` would leave as they are. */
async function unchangedAmong(
  dir: string,
  files: readonly TrackedFile[],
  env: Environment,
): Promise<Set<TrackedFile>> {
  const quoted = (path: string): string =>
    `"${path.replace(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"\n`;
  const prefix = await prefixOf(dir, env);
  const input = files.map((one) => quoted(prefix + nameInRepository(one))).join('');
  const objects = (await git(dir, env, ['hash-object', '--stdin-paths'], { input })).split('\n');
  return new Set(files.filter((one, index) => one.object === objects[index]));
}

/** Has Git write these files as for a push. It gets an index of its own, so the user's stays as it is. */
async function checkOut(
  dir: string,
  files: readonly TrackedFile[],
  env: Environment,
): Promise<Map<TrackedFile, Buffer>> {
  if (files.length === 0) return new Map();
  const prefix = await prefixOf(dir, env);
  const scratch = mkdtempSync(join(tmpdir(), 'flotilla-git-'));
  try {
    const indexFile = join(scratch, 'index');
    const input = files
      .map((one) => `${one.mode} ${one.object}\t${prefix}${nameInRepository(one)}\0`)
      .join('');
    await git(dir, env, [...plainSettings, 'update-index', '-z', '--index-info'], { indexFile, input });
    await git(
      dir,
      env,
      [...plainSettings, 'checkout-index', '--all', '--force', `--prefix=${scratch}/files/`],
      { indexFile },
    );
    return new Map(
      files.map((one) => [one, readFileSync(join(scratch, 'files', prefix, nameInRepository(one)))]),
    );
  } finally {
    rmSync(scratch, { recursive: true, force: true });
  }
}

async function prefixOf(dir: string, env: Environment): Promise<string> {
  return (await git(dir, env, ['rev-parse', '--show-prefix'])).slice(0, -1);
}

function nameInRepository({ name, repository }: TrackedFile): string {
  return name.slice(repository.length);
}

function kindOf({ mode }: TrackedFile): DigestedFile['kind'] {
  return kindsByMode[mode] ?? 'file';
}
