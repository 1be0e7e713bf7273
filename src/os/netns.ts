import { closeSync, mkdirSync, openSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { checked, errorName, libcFunction } from './libc.ts';
import { bindMount, unmountAll } from './mount.ts';
import { listDirSync } from './sync-files.ts';

/**
 * Network namespaces that are kept alive by a bind mount on a file, like those of `ip netns`.
 *
 * A namespace belongs to a thread. Everything inside one is synchronous here, so no other work of the event
 * loop can run in the wrong namespace, and the thread has always returned when the function does. If
 * returning fails, the process exits immediately: continuing in a container's network would be worse than a
 * crash.
 */
const cloneNewNet = 0x40000000;
const here = '/proc/thread-self/ns/net';

let bound:
  | {
      readonly unshare: ReturnType<typeof libcFunction>;
      readonly setns: ReturnType<typeof libcFunction>;
    }
  | undefined;

function libc(): NonNullable<typeof bound> {
  bound ??= {
    unshare: libcFunction('int unshare(int flags)'),
    setns: libcFunction('int setns(int fd, int type)'),
  };
  return bound;
}

type Synchronous<T> = T extends Promise<unknown> ? never : T;

/**
 * Creates a namespace without a path, which exists as long as the returned descriptor, and runs `inside` in it.
 * Errors: SyscallError (EPERM without root), and those of `inside`.
 */
export function newNamespace<T>(inside: () => Synchronous<T>): number {
  return comeBack(() => {
    checked('unshare', libc().unshare(cloneNewNet));
    const fd = openSync(here, 'r');
    try {
      inside();
      return fd;
    } catch (error) {
      closeSync(fd);
      throw error;
    }
  });
}

/** From now on, the namespace exists until it is removed from `path`. If this fails, nothing is left. */
export function mountNamespace(fd: number, path: string): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  writeFileSync(path, '', { flag: 'wx', mode: 0o400 });
  try {
    bindMount(`/proc/self/fd/${fd}`, path, { isRecursive: false });
  } catch (error) {
    removeNetworkNamespace(path);
    throw error;
  }
}

export function closeNamespace(fd: number): void {
  closeSync(fd);
}

/** Runs `inside` in the namespace that is mounted at `path` (this adds about 10 µs). Errors: SyscallError. */
export function inNetworkNamespace<T>(path: string, inside: () => Synchronous<T>): Synchronous<T> {
  const target = openSync(path, 'r');
  try {
    return comeBack(() => {
      checked('setns', libc().setns(target, cloneNewNet), path);
      return inside();
    });
  } finally {
    closeSync(target);
  }
}

/** A descriptor of the namespace at `path`, to refer to it in system calls. Errors: ENOENT. */
export function openNamespace(path: string): Disposable & { readonly fd: number } {
  const fd = openSync(path, 'r');
  return { fd, [Symbol.dispose]: () => closeSync(fd) };
}

/**
 * Removes the mount: the namespace and its links disappear with their last process and socket. Idempotent.
 */
export function removeNetworkNamespace(path: string): void {
  unmountAll(path);
  rmSync(path, { force: true });
}

/** All namespaces are files of one kernel file system. */
let namespaceDevice: number | undefined;

/** Whether a namespace is mounted at `path`; not for a file left over from before a reboot. */
export function isNetworkNamespace(path: string): boolean {
  try {
    namespaceDevice ??= statSync(here).dev;
    // NOTE: exceptions are slow, and the path is missing for every container that has exited.
    return statSync(path, { throwIfNoEntry: false })?.dev === namespaceDevice;
  } catch (error) {
    if (errorName(error) === 'ENOENT' || errorName(error) === 'ENOTDIR') return false;
    throw error;
  }
}

/** The names of the namespaces in a directory, sorted; [] if it does not exist. */
export function listNetworkNamespaces(folder: string): string[] {
  return listDirSync(folder);
}

/**
 * Whether this thread may create namespaces and change networks: it needs CAP_NET_ADMIN (12) and
 * CAP_SYS_ADMIN (21).
 */
export function canAdministerNetwork(): boolean {
  const mask =
    /^CapEff:\s*([0-9a-f]+)$/m.exec(readFileSync('/proc/thread-self/status', 'utf8'))?.[1] ?? '0';
  const capabilities = BigInt(`0x${mask}`);
  return ((capabilities >> 12n) & (capabilities >> 21n) & 1n) === 1n;
}

function comeBack<T>(inside: () => Synchronous<T>): Synchronous<T> {
  const home = openSync(here, 'r');
  try {
    return inside();
  } finally {
    if (libc().setns(home, cloneNewNet) !== 0) process.abort();
    closeSync(home);
  }
}
