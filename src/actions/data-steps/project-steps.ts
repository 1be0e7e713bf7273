import { dirname, join } from 'node:path';
import type { BackupStep, BackupStepResult } from '../../api/app-backups.ts';
import { isWithin } from '../../base/absolute-path.ts';
import { bytesFromBase64 } from '../../base/base64.ts';
import { limits } from '../../base/limits.ts';
import { pathExists, removeTree, renamePath, writeFileDurable } from '../../os/files.ts';
import { unpackedPath, unpackFiles } from '../../os/packed-files.ts';
import { ownDirOf } from '../../os/paths/own-dir.ts';
import type { Context } from '../context.ts';
import { giveFormerOwner, makeFormerDirs } from './former-owners.ts';
import { isEmptyEntry } from '../../engine/volume/places/whole-exchange.ts';

type Step = Extract<BackupStep, { readonly kind: 'write-project' }>;

/** Gives a project's directory the files that it has lost. It overwrites nothing, and stays out of own directories. */
export async function writeProject(
  context: Context,
  { configFiles, files, copies, owners }: Step,
  warn: (message: string) => void,
): Promise<BackupStepResult> {
  const isAllowed = (path: string): boolean =>
    !isWithin(context.daemon.rootDir, path) && ownDirOf(path) === null;
  const written: string[] = [];
  let hasProject = false;
  for (const path of configFiles) hasProject ||= await pathExists(path);
  // The outermost first, because it has those inside it.
  for (const [path, copy] of Object.entries(copies).sort(([a], [b]) => a.length - b.length)) {
    if (!isAllowed(path) || ((await pathExists(path)) && !(await isEmptyEntry(path)))) continue;
    await makeFormerDirs(context, dirname(path), { owners, warn });
    const scratch = join(dirname(path), '.flotilla-unpacked');
    await removeTree(scratch);
    await unpackFiles(scratch, {
      digest: copy.digest,
      archive: () => bytesFromBase64(copy.archive),
      bytesMax: limits.deployedFilesUnpackedMax,
    });
    await removeTree(path);
    await renamePath(unpackedPath(scratch), path);
    await removeTree(scratch);
    written.push(path);
  }
  // The compose files come last, so that an interrupted step is repeated.
  const paths = Object.keys(hasProject ? {} : files).sort(
    (a, b) => Number(configFiles.includes(a)) - Number(configFiles.includes(b)),
  );
  for (const path of paths) {
    if (!isAllowed(path) || (await pathExists(path))) continue;
    await makeFormerDirs(context, dirname(path), { owners, warn });
    await writeFileDurable(path, bytesFromBase64(files[path] ?? ''), 0o600);
    await giveFormerOwner(path, owners);
    written.push(path);
  }
  return { written };
}
