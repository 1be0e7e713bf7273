import { join } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import {
  ensureDir,
  fileFacts,
  listDir,
  readBeginning,
  removeFile,
  writeFileWhole,
} from '../../os/files.ts';
import { errorName } from '../../os/libc.ts';

type Plan = {
  /** Files of an earlier run that this one doesn't write. */
  readonly stale: readonly string[];
  /** Other files that kubectl would read. They are left alone. */
  readonly foreign: readonly string[];
};

/** Files that start with `header` are ours. Errors: CLI_FOREIGN_FILE if another one has one of the `names`. */
export async function planDirectory(
  dir: string,
  { header, names }: { readonly header: string; readonly names: readonly string[] },
): Promise<Plan> {
  const [own, foreign]: [string[], string[]] = [[], []];
  await inDirectory(dir, async () => {
    for (const name of (await listDir(dir)).filter((one) => /\.(?:ya?ml|json)$/.test(one))) {
      const path = join(dir, name);
      const isFile = (await fileFacts(path))?.kind === 'file';
      const start = isFile ? new TextDecoder().decode(await readBeginning(path, header.length)) : '';
      (start === header && /^\d-.+\.[a-z]+\.yaml$/.test(name) ? own : foreign).push(name);
    }
  });
  const taken = foreign.filter((name) => names.includes(name));
  if (taken.length > 0)
    throw new AppError({
      code: 'CLI_FOREIGN_FILE',
      message: `${dir} has files that were not written for this project: ${taken.join(', ')}; nothing was changed`,
      hint: 'move them, or choose another directory with --output',
    });
  return { stale: own.filter((name) => !names.includes(name)), foreign };
}

/** Only the owner can read the files: besides Secrets, the variables of a workload often hold passwords. */
export async function writeDirectory(
  dir: string,
  { texts, stale }: { readonly texts: ReadonlyMap<string, string>; readonly stale: readonly string[] },
): Promise<void> {
  await inDirectory(dir, async () => {
    await ensureDir(dir, 0o755);
    for (const [name, text] of texts) await writeFileWhole(join(dir, name), text, 0o600);
    for (const name of stale) await removeFile(join(dir, name));
  });
}

async function inDirectory(dir: string, work: () => Promise<void>): Promise<void> {
  try {
    await work();
  } catch (error) {
    if (!(error instanceof Error) || !('errno' in error)) throw error;
    throw new AppError({
      code: 'CLI_FILE_UNWRITABLE',
      message: `${dir} can't be written: ${errorName(error) === 'ENOTDIR' ? 'it is not a directory' : error.message}`,
      hint: 'choose a directory that you can write to with --output',
    });
  }
}
