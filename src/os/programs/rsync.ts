import { stat } from 'node:fs/promises';
import { text } from 'node:stream/consumers';
import { AppError } from '../../base/app-error.ts';
import { writeFileWhole } from '../files.ts';
import { type Pipe, type ProgramEnd, runPiped } from './program-pipe.ts';
import { run, startGroup } from '../spawn.ts';
import { keptEntriesGlob } from '../paths/staging-names.ts';

/**
 * - live: the source is in use, so files may change or vanish
 * - final: compares the content of all files, because sizes and times can be equal where that is not. rsync checks
 *   each file that it writes against the checksum of the source
 * - check: changes nothing, and fails if any name, size, time, owner, link or attribute differs
 */
export type CopyPass = 'live' | 'final' | 'check';

/** NOTE: a running container can replace directories with links, which lead nowhere outside of a chroot. */
const senderConfig = `use chroot = yes
munge symlinks = no
numeric ids = yes
uid = 0
gid = 0
reverse lookup = no
log file = /dev/null
[files]
path = %FILES%
read only = yes
`;

/** Serves a directory to one `receiveTree`, which reports the problems of the copy. Errors: ENGINE_VOLUME_COPY. */
export async function sendTree(
  { dir, configPath }: { readonly dir: string; readonly configPath: string },
  pipe: Pipe,
  signal: AbortSignal,
): Promise<void> {
  await writeFileWhole(configPath, senderConfig);
  const argv = ['rsync', '--server', '--daemon', `--config=${configPath}`, '.'];
  const end = await runPiped(argv, { ...pipe, environment: { FILES: dir }, signal });
  // It has not even begun.
  if (end.code === 1) refuseFailure(end);
}

const exactFlags = [
  '--archive',
  '--hard-links',
  '--acls',
  '--xattrs',
  '--sparse',
  '--numeric-ids',
  // Times count to the nanosecond.
  '--modify-window=-1',
  `--exclude=${keptEntriesGlob}`,
];
/** Its "remote shell" connects it with the descriptors 3 and 4. */
const pipeFlags = ['--blocking-io', `--rsh=sh -c 'exec 5<&0; cat <&5 >&4 & exec cat <&3'`];
const flagsOfPass = { live: [], final: ['--checksum'], check: ['--dry-run', '--itemize-changes'] };
/** Some files have changed or vanished while they were read. */
const partialCodes: readonly number[] = [23, 24];

/** Makes a directory equal to that of `sendTree`, and writes it to disk. Errors: ENGINE_VOLUME_COPY. */
export async function receiveTree(
  { dir, pass }: { readonly dir: string; readonly pass: CopyPass },
  pipe: Pipe,
  signal: AbortSignal,
): Promise<void> {
  // NOTE: rsync doesn't separate names that are no longer linked at the source, and would write both into one file.
  if (pass === 'final')
    refuseFailure(await run(['find', dir, '!', '-type', 'd', '-links', '+1', '-delete'], { signal }));
  // Only the changed blocks of a file are written.
  const args = ['--delete', '--inplace', ...flagsOfPass[pass], 'node::files/', `${dir}/`];
  const end = await runReceiver(args, pipe, signal);
  if (pass !== 'live' || !partialCodes.includes(end.code)) refuseFailure(end);
  if (pass !== 'check') return syncTree(dir, signal);
  if (end.stderr !== '') throw copyError(`the copy differs from the volume: ${firstLines(end.stderr)}`);
}

/**
 * - quick: skips the files that have the size and time of those in the base
 * - checksum: compares their content instead
 * - suspects: follows a quick pass, and replaces the files that the sender lists in `suspects`
 */
export type GenerationPass = 'quick' | 'checksum' | 'suspects';

/**
 * Fills a new directory with `_data` of the directory of `sendTree`. Unchanged files are hard links to those in `base`.
 * NOTE: no file is written in place, because that would change the base. Errors: ENGINE_VOLUME_COPY.
 */
export async function receiveGeneration(
  {
    dir,
    base,
    pass,
  }: { readonly dir: string; readonly base: string | null; readonly pass: GenerationPass },
  pipe: Pipe,
  signal: AbortSignal,
): Promise<void> {
  const linked = base === null ? [] : [`--link-dest=${base}`];
  const flags = {
    quick: linked,
    checksum: [...linked, '--checksum'],
    suspects: ['--ignore-times', '--from0', '--files-from=:/suspects'],
  }[pass];
  const { mtimeNs } = await stat(dir, { bigint: true });
  refuseFailure(await runReceiver([...flags, 'node::files/_data/', `${dir}/`], pipe, signal));
  // rsync restores the times of the directories above the listed files, except for the topmost one.
  const time = `@${mtimeNs / 1_000_000_000n}.${String(mtimeNs % 1_000_000_000n).padStart(9, '0')}`;
  if (pass === 'suspects') refuseFailure(await run(['touch', '-m', '-d', time, dir], { signal }));
}

function runReceiver(args: readonly string[], pipe: Pipe, signal: AbortSignal): Promise<ProgramEnd> {
  const argv = ['rsync', ...exactFlags, ...pipeFlags, ...args];
  return runPiped(['sh', '-c', 'exec "$@" 3<&0 4>&1 1>&2 </dev/null', 'sh', ...argv], {
    ...pipe,
    signal,
  });
}

/**
 * Makes `target` equal to a directory of this machine, as far as sizes and times tell. A live pass only adds and
 * removes files. An idle pass is a final one while the programs run. Errors: ENGINE_VOLUME_COPY.
 */
export async function copyLocally(
  copy: {
    readonly source: string;
    readonly target: string;
    readonly configPath: string;
    readonly pass: 'live' | 'idle' | 'final';
  },
  signal: AbortSignal,
): Promise<void> {
  const { source, target, configPath, pass } = copy;
  const isLive = pass === 'live';
  if (pass !== 'final') await writeFileWhole(configPath, senderConfig);
  const sender = `--rsh=sh -c 'exec rsync --server --daemon --config="$CONFIG" .'`;
  const from =
    pass === 'final'
      ? [`${source}/`]
      : [...(isLive ? ['--ignore-existing'] : []), sender, 'node::files/'];
  const end = await runPiped(
    ['rsync', ...exactFlags, '--delete', '--whole-file', ...from, `${target}/`],
    {
      input: [],
      write: () => undefined,
      environment: { FILES: source, CONFIG: configPath },
      signal,
    },
  );
  if (!isLive || !partialCodes.includes(end.code)) refuseFailure(end);
}

/** Whether files of `source` can be copied into `dir` without using space. */
export async function hasReflinks(
  { source, dir }: { readonly source: string; readonly dir: string },
  signal: AbortSignal,
): Promise<boolean> {
  const script = `cd "$2"; [ "$(stat -c %d "$1")" = "$(stat -c %d .)" ] && echo >a && cp --reflink=always a b`;
  return (await run(['sh', '-c', script, 'sh', source, dir], { signal })).code === 0;
}

/** Runs a part of a copy, and returns its output. Errors: ENGINE_VOLUME_COPY. */
export async function runCopyScript(
  script: string,
  args: readonly string[],
  signal: AbortSignal,
): Promise<string> {
  const child = startGroup(['bash', '-e', '-o', 'pipefail', '-c', script, 'bash', ...args], {
    stdio: ['ignore', 'pipe', 'pipe'],
    signal,
  });
  const texts = Promise.all(
    [child.stdout, child.stderr].map((one) => (one === null ? Promise.resolve('') : text(one))),
  );
  const { code } = await child.ended;
  const [stdout = '', stderr = ''] = await texts;
  signal.throwIfAborted();
  refuseFailure({ code, stderr });
  return stdout;
}

/** Renames a file or a tree, or copies it if the target is on another disk, and writes it to that disk. */
export async function moveTree(source: string, target: string, signal: AbortSignal): Promise<void> {
  signal.throwIfAborted();
  await runCopyScript('mv -T -- "$1" "$2"; sync --file-system -- "$2"', [source, target], signal);
}

/** Writes the file system of a directory to disk. Errors: ENGINE_VOLUME_COPY. */
export async function syncTree(dir: string, signal: AbortSignal): Promise<void> {
  refuseFailure(await run(['sync', '--file-system', dir], { signal }));
}

function refuseFailure({ code, stderr }: ProgramEnd): void {
  if (code !== 0) throw copyError(`the copy has failed with exit code ${code}: ${firstLines(stderr)}`);
}

function firstLines(messages: string): string {
  return messages.trim().split('\n').slice(0, 3).join('; ');
}

function copyError(message: string): AppError {
  return new AppError({
    code: 'ENGINE_VOLUME_COPY',
    message,
    hint: 'nothing was changed; the copy needs enough space, and a file system with the same features',
  });
}
