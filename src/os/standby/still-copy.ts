import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { isAppError } from '../../base/app-error.ts';
import { ensureDir, renamePath } from '../files.ts';
import { copyLocally, runCopyScript, syncTree } from '../programs/rsync.ts';
import { realClock } from '../real-clock.ts';
import { fileSystemsOf } from './file-systems.ts';
import { patchFile } from './patch-file.ts';
import { keptEntriesGlob } from '../paths/staging-names.ts';

/**
 * A copy of a directory at one moment, on the same machine. `approach` copies while programs write. `complete` copies
 * the rest while they stand still. A copy that is kept makes the next one faster.
 *
 *     dir/_data    the files
 *        /known    the entries of the source that the copy has: path, inode, change time and size
 *
 * Sizes and modification times miss changes, so a file only counts as unchanged if it has the same entry in `known`.
 * Files on tmpfs, and a single file without exact times, have no entry there, so `complete` always reads them.
 * If the source is a single file, `_data` is its copy.
 */
export type StillCopy = { readonly source: string; readonly dir: string };

export function filesOf({ dir }: Pick<StillCopy, 'dir'>): string {
  return join(dir, '_data');
}

/** Prints the entries of sources in the form of `known`, unsorted. */
const listFunction = `list() {
  find -H "$@" -ignore_readdir_race -name '${keptEntriesGlob}' -prune -o -printf './%P//%y %i %C@ %s\\0'
}`;

/** Lists the source. In: the source, the directory of the copy. */
const listScript = `${listFunction}
list "$1" >"$2/listed" || [ "$3" = live ]
sort -z -o "$2/listed" "$2/listed"`;

/** Fails if any source differs from its `known`. In: the number of sources, the sources, their files `known`. */
const sameScript = `${listFunction}
list "\${@:2:$1}" | sort -z | cmp -s - <(sort -zm "\${@:$1+2}")`;

/** Takes entries out of `listed`. In: the directory of the copy, how the entries begin, one on each line. */
const forgetScript = `cd "$1"
LC_ALL=C grep -azvF -e "$2" listed >trusted || [ $? = 1 ]
mv trusted listed`;

/** In: a single file, the directory of its copy. */
const fileScript = `cmp -s "$2/known" "$2/listed" && exit
rm -f "$2/known"
cp -aT --reflink=auto --remove-destination -- "$1" "$2/_data"`;

/**
 * Removes the small files of the copy that have changed, and lists the large ones in `large`. Prints nothing if
 * nothing has changed. NOTE: only paths that `find` has seen in the copy are removed, since others may pass a link.
 */
const compareScript = `cd "$1"
touch known
cmp -s known listed && exit
comm -z -13 known listed >changed
comm -z -12 known listed >kept
mv kept known
sed -zn 's|^\\./\\(.*\\)//f [0-9]* [^ ]* [0-9]\\{7,\\}$|\\1|p' changed >large
sed -zn 's|//f [0-9]* [^ ]* [0-9]\\{1,6\\}$||p' changed >small
sort -z -o small small
cd _data
find . -type f -print0 >../present
sort -z ../present | comm -z -12 - ../small | xargs -0r rm -f --
echo changed`;

/** Whether every write gives a file another change time. On tmpfs, for example, a write through mmap doesn't. */
export async function hasExactTimes(source: string): Promise<boolean> {
  return (await fileSystemsOf(source)).every((one) => one.hasExactTimes);
}

/** Errors: ENGINE_VOLUME_COPY. */
export async function approach(copy: StillCopy, signal: AbortSignal): Promise<void> {
  const facts = await stat(copy.source, { bigint: true });
  await ensureDir(facts.isFile() ? copy.dir : filesOf(copy), 0o700);
  await runCopyScript(listScript, [copy.source, copy.dir, 'live'], signal);
  // A write from now on must give a file another change time than the listed one. So the clock has to move on, and
  // the pages have to be clean: a write through mmap only changes the time if it makes a page dirty.
  const hasWholeSeconds = facts.ctimeNs % 1_000_000_000n === 0n;
  await realClock.sleep(hasWholeSeconds ? 1_020 : 20, signal);
  const fileSystems = await fileSystemsOf(copy.source);
  for (const { path } of fileSystems) await syncTree(join(copy.source, path), signal);
  await copyChanges(copy, 'live', signal);
  // Reading a whole directory on ZFS or NFS would take longer than a pause may, so its times have to do.
  const untimed = fileSystems
    .filter((one) => (facts.isFile() ? !one.hasExactTimes : one.isInMemory))
    .map(({ path }) => (path === '' ? './' : `./${path}/`));
  if (untimed.length > 0) await runCopyScript(forgetScript, [copy.dir, untimed.join('\n')], signal);
  await renamePath(join(copy.dir, 'listed'), join(copy.dir, 'known'));
}

/** In: a copy after `approach`, whose source nobody writes to. Errors: ENGINE_VOLUME_COPY. */
export async function complete(copy: StillCopy, signal: AbortSignal): Promise<void> {
  await runCopyScript(listScript, [copy.source, copy.dir, 'final'], signal);
  await copyChanges(copy, 'final', signal);
}

/**
 * Completes a copy after `approach` while the programs run. Returns true if no file has changed since `approach` has
 * listed it, so that the copy shows the moment of this call.
 */
export async function completeIfIdle(copy: StillCopy, signal: AbortSignal): Promise<boolean> {
  const { source, dir } = copy;
  if (!(await areUnchanged([copy], signal))) return false;
  if ((await stat(source)).isFile()) return true;
  const configPath = join(dir, 'rsyncd.conf');
  const copying = copyLocally({ source, target: filesOf(copy), configPath, pass: 'idle' }, signal);
  return (await hasSucceeded(copying, signal)) && (await areUnchanged([copy], signal));
}

/** Whether no file of any of these has changed since `approach` has listed it. One `find` reads them all. */
export async function areUnchanged(copies: readonly StillCopy[], signal: AbortSignal): Promise<boolean> {
  if (copies.length === 0) return true;
  const paths = [...copies.map((one) => one.source), ...copies.map((one) => join(one.dir, 'known'))];
  return await hasSucceeded(
    runCopyScript(sameScript, [String(copies.length), ...paths], signal),
    signal,
  );
}

/** `complete` reports a failure that is not due to a change. */
async function hasSucceeded(work: Promise<unknown>, signal: AbortSignal): Promise<boolean> {
  try {
    await work;
    return true;
  } catch (error) {
    if (signal.aborted || !isAppError(error, 'ENGINE_VOLUME_COPY')) throw error;
    return false;
  }
}

async function copyChanges(copy: StillCopy, pass: 'live' | 'final', signal: AbortSignal): Promise<void> {
  if ((await stat(copy.source)).isFile()) {
    await runCopyScript(fileScript, [copy.source, copy.dir], signal);
    return;
  }
  const dirs = { source: copy.source, target: filesOf(copy) };
  if ((await runCopyScript(compareScript, [copy.dir], signal)) !== '') {
    const paths = await readFile(join(copy.dir, 'large'));
    for (let at = 0, end = paths.indexOf(0); end !== -1; at = end + 1, end = paths.indexOf(0, at))
      await patchFile(dirs, paths.subarray(at, end), signal);
  }
  await copyLocally({ ...dirs, configPath: join(copy.dir, 'rsyncd.conf'), pass }, signal);
}
