import { basename, dirname, join, relative, resolve } from 'node:path';
import { isWithin } from '../../base/absolute-path.ts';
import { AppError } from '../../base/app-error.ts';
import { bytesFromBase64 } from '../../base/base64.ts';
import { limits } from '../../base/limits.ts';
import { decodeSaved } from '../../base/saved-text.ts';
import { overridePath } from '../../model/revisions/override.ts';
import type { OpenedRevision, StoredRevision } from '../../model/revisions/stored-revision.ts';
import { filledPathOf, isSeedKey } from '../../model/data/file-keys.ts';
import { dotenvText } from '../../model/revisions/variables.ts';
import {
  ensureDir,
  fileFacts,
  listDir,
  removeTree,
  renamePath,
  setMode,
  writeFileWhole,
} from '../../os/files.ts';
import { hasList, unpackedPath, unpackFiles } from '../../os/packed-files.ts';
import { opened } from './from-revision.ts';

export type WrittenProject = {
  /** The options of `flotilla compose` that load it as it was, in its directory. */
  readonly flags: readonly string[];
  readonly warnings: readonly string[];
};

/** Writes a revision as a project that only the caller can read. Errors: CLI_FILE_UNWRITABLE unless `dir` is empty. */
export async function writeProject(
  stored: StoredRevision,
  { projectName, dir }: { readonly projectName: string; readonly dir: string },
): Promise<WrittenProject> {
  const kind = (await fileFacts(dir))?.kind;
  if (kind !== undefined && (kind !== 'dir' || (await listDir(dir)).length > 0))
    throw new AppError({
      code: 'CLI_FILE_UNWRITABLE',
      message: `${dir} is not an empty directory`,
      hint: 'name a new directory',
    });
  const revision = opened(stored);
  await ensureDir(dir);
  await setMode(dir, 0o700);
  const { files, flags, warnings } = layOut(revision, projectName);
  await unpackMounted(revision, dir);
  for (const [name, content] of files) {
    // NOTE: an archive may have put a link there.
    if (await leadsThroughLink(dir, dirname(name))) continue;
    const path = join(dir, name);
    if (name !== '.env' && (await fileFacts(path)) !== null) continue;
    await ensureDir(dirname(path), 0o755);
    await removeTree(path);
    await writeFileWhole(path, content, 0o600);
  }
  return { flags, warnings };
}

function layOut(
  { source, lacks, mounted, inPlace }: OpenedRevision,
  projectName: string,
): WrittenProject & { readonly files: ReadonlyMap<string, Uint8Array | string> } {
  const { workingDir } = source;
  const configFiles = [
    ...source.configFiles,
    ...(source.files[overridePath] == null ? [] : [overridePath]),
  ];
  const nameOf = (path: string): string =>
    isWithin(workingDir, resolve('/', path)) && path !== '-'
      ? relative(workingDir, path)
      : configFiles.includes(path)
        ? `compose.${configFiles.indexOf(path) + 1}.yaml`
        : join('outside', resolve('/', path));
  const kept = Object.entries(source.files).flatMap(([path, content]) =>
    content === null ? [] : [[path, bytesFromBase64(content)] as const],
  );
  const files = new Map<string, Uint8Array | string>(kept.map(([path, bytes]) => [nameOf(path), bytes]));
  const names = configFiles.map(nameOf);
  const { COMPOSE_DISABLE_ENV_FILE: isDotenvOff, ...given } = source.given;
  const values = {
    ...source.stored,
    ...given,
    COMPOSE_PROJECT_NAME: projectName,
    COMPOSE_FILE: names.join(':'),
    ...(source.profiles.length === 0 ? {} : { COMPOSE_PROFILES: source.profiles.join(',') }),
  };
  const dotenv = kept.find(([path]) => path === `${workingDir}/.env`)?.[1];
  const own = dotenv === undefined || isDotenvOff !== undefined ? '' : `${decodeSaved(dotenv)}\n`;
  // Lines of the project's own `.env` may refer to these values, and must not replace them.
  const text = own === '' ? dotenvText(values) : dotenvText(values) + own + dotenvText(values);
  // Containers would get all of `.env`, and the application's variables rank above it.
  const isApart =
    source.readsDotenv ||
    Object.keys(source.shadowed).length > 0 ||
    names.some((one) => basename(one) !== one);
  files.set(isApart ? 'revision.env' : '.env', text);
  const stored = { ...source.shadowed, ...source.stored };
  if (source.readsDotenv && (dotenv === undefined || Object.keys(stored).length > 0))
    files.set('.env', (dotenv === undefined ? '' : `${decodeSaved(dotenv)}\n`) + dotenvText(stored));
  const absent = inPlace.filter(
    (path) =>
      isWithin(workingDir, path) && !Object.hasOwn(source.copies, path) && !Object.hasOwn(mounted, path),
  );
  const large = Object.entries(source.packed).filter(
    ([key]) => !isSeedKey(key) && hasList(mounted[key]?.parts[0] ?? ''),
  );
  return {
    files,
    flags: isApart ? ['--env-file', 'revision.env', '--project-directory', '.'] : [],
    warnings: [
      ...lacks.map((one) => `the revision lacks ${one}`),
      ...absent.map((path) => `the revision has no copy of ${path}, which stays where it is`),
      ...large.map(([key]) => `${filledPathOf(key) ?? key} is too large to be written out`),
      ...Object.keys(source.builds).map(
        (name) =>
          `the revision has no build context for service ${name}; you only need that to build its image again`,
      ),
      ...kept.flatMap(([path]) =>
        nameOf(path) === join('outside', path)
          ? `${path} is not in the project's directory; its copy is ${nameOf(path)}`
          : [],
      ),
    ],
  };
}

async function unpackMounted({ source, mounted }: OpenedRevision, dir: string): Promise<void> {
  const copies = Object.entries(source.copies).map(
    ([path, { digest, archive }]) => [path, { digest, parts: [archive] }] as const,
  );
  const all = new Map(
    [...copies, ...Object.entries(mounted).filter(([, one]) => !hasList(one.parts[0] ?? ''))].map(
      ([key, one]) => [resolve('/', filledPathOf(key) ?? key), one],
    ),
  );
  const paths = [...all.keys()].filter((path) => isWithin(source.workingDir, path));
  for (const [path, { digest, parts }] of all) {
    if (!paths.includes(path) || paths.some((other) => other !== path && isWithin(other, path)))
      continue;
    const scratch = join(dir, `.unpacked-${digest.replace(/\W/g, '').slice(0, 12)}`);
    const archive = (): Uint8Array => Buffer.concat(parts.map(bytesFromBase64));
    await unpackFiles(scratch, {
      digest,
      archive,
      bytesMax: limits.deployedFilesUnpackedMax,
      hasOwners: process.getuid?.() === 0,
    });
    const [from, to] = [unpackedPath(scratch), join(dir, relative(source.workingDir, path))];
    await ensureDir(dirname(to), 0o755);
    if (to !== dir) await renamePath(from, to);
    else for (const name of await listDir(from)) await renamePath(join(from, name), join(dir, name));
    await removeTree(scratch);
  }
}

async function leadsThroughLink(dir: string, name: string): Promise<boolean> {
  if (name === '.') return false;
  return (
    (await leadsThroughLink(dir, dirname(name))) ||
    (await fileFacts(join(dir, name)))?.kind === 'symlink'
  );
}
