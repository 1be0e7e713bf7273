import { close, lstatSync, openSync, readFileSync, statfsSync } from 'node:fs';
import { dirname } from 'node:path';
import { cString, openFlags } from './fd-ops.ts';
import { checked, errnoOf, libcFunction } from './libc.ts';
import { isWithin } from '../base/absolute-path.ts';

/** mount(2) and umount2(2) without starting a process (about 0.1 ms for an overlay). */
export const mountFlags = {
  readOnly: 1,
  noSuid: 2,
  noDev: 4,
  noExec: 8,
  remount: 32,
  bind: 4096,
  recursive: 16384,
  private: 1 << 18,
  slave: 1 << 19,
  shared: 1 << 20,
} as const;

const mntDetach = 2;
const umountNofollow = 8;
const einval = 22;
const enoent = 2;

let mountCall: ReturnType<typeof libcFunction> | undefined;
let umountCall: ReturnType<typeof libcFunction> | undefined;

/** The kernel reads one page of options and silently truncates the rest, so the limit is checked here. */
export const mountDataBytesMax = 4095;

export type MountOptions = {
  readonly source: string;
  readonly target: string;
  readonly type: string;
  readonly flags: number;
  readonly data: string;
};

/** Errors: SyscallError. If `data` is larger than a page, E2BIG. */
export function mount(options: MountOptions): void {
  mountCall ??= libcFunction(
    'int mount(const uint8_t *source, const uint8_t *target, const uint8_t *type, unsigned long flags, ' +
      'const uint8_t *data)',
  );
  const data = cString(options.data);
  if (data.length > mountDataBytesMax)
    throw Object.assign(new Error(`mount options of ${data.length} bytes are longer than a page`), {
      code: 'E2BIG',
    });
  checked(
    'mount',
    mountCall(
      cString(options.source),
      cString(options.target),
      cString(options.type),
      options.flags,
      data,
    ),
    options.target,
  );
}

/** Returns when the file system of a path has answered: no cache has this answer. */
export function askFileSystem(path: string): void {
  statfsSync(path);
}

export function bindMount(
  source: string,
  target: string,
  options: { readonly isRecursive: boolean },
): void {
  mount({
    source,
    target,
    type: 'none',
    flags: mountFlags.bind | (options.isRecursive ? mountFlags.recursive : 0),
    data: '',
  });
}

/** Unmounts the last mount at `target`. Returns false if there is none. */
export function unmount(target: string): boolean {
  umountCall ??= libcFunction('int umount2(const uint8_t *target, int flags)');
  const result = umountCall(cString(target), mntDetach | umountNofollow);
  const errno = errnoOf(result);
  if (errno === einval || errno === enoent) return false;
  checked('umount2', result, target);
  return true;
}

/** Unmounts everything at `target`. */
export function unmountAll(target: string): void {
  for (let depth = 0; depth < 64 && unmount(target); depth += 1);
}

/**
 * The same for an overlay that is no longer needed. Its end writes everything to disk that any program has written to
 * the disk below, which may take seconds: that happens in the thread pool when the returned function is called, and
 * nobody waits for it.
 */
export function unmountOverlay(target: string): () => Promise<unknown> {
  // The descriptors keep the file system; closing them in the thread pool ends it there.
  const fds: number[] = [];
  do fds.push(openSync(target, openFlags.path | openFlags.noFollow));
  while (unmount(target) && fds.length < 64);
  return () => Promise.all(fds.map((fd) => new Promise((resolve) => close(fd, resolve))));
}

/**
 * Whether another file system is mounted at the path, so that its device differs from its parent's. Does not
 * detect bind mounts within one file system.
 */
export function isMountPoint(path: string): boolean {
  const here = lstatSync(path, { throwIfNoEntry: false });
  const above = lstatSync(dirname(path), { throwIfNoEntry: false });
  return here !== undefined && above !== undefined && here.dev !== above.dev;
}

export type MountPoint = { readonly target: string; readonly type: string; readonly source: string };

/** The mounts of this mount namespace, in order. */
export function listMounts(): MountPoint[] {
  const text = readFileSync('/proc/self/mountinfo', 'utf8');
  return text.split('\n').flatMap((line) => {
    const [left, right] = line.split(' - ');
    const target = left?.split(' ')[4];
    const [type, source] = (right ?? '').split(' ');
    return target === undefined || type === undefined || source === undefined
      ? []
      : [{ target: unescapeMount(target), type, source: unescapeMount(source) }];
  });
}

/** The mount that has a path. In: a path without links. */
export function mountOf(
  path: string,
  mounts: readonly MountPoint[] = listMounts(),
): MountPoint | undefined {
  return mounts
    .filter((one) => isWithin(one.target, path))
    .sort((a, b) => a.target.length - b.target.length)
    .at(-1);
}

/** The mount points of a process, with paths as it sees them. */
export function mountPointsOf(pid: number): string[] {
  return readFileSync(`/proc/${pid}/mountinfo`, 'utf8')
    .split('\n')
    .flatMap((line) => line.split(' ')[4] ?? [])
    .map(unescapeMount);
}

/** The kernel escapes space, tab, newline and backslash as octal numbers. */
export function unescapeMount(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, octal: string) =>
    String.fromCharCode(Number.parseInt(octal, 8)),
  );
}
