import { createRequire } from 'node:module';
import { getSystemErrorName } from 'node:util';
import type koffi from 'koffi';
import { assert } from '../base/assert.ts';

/**
 * A failed system call, in the form of Node's own errors: `code` is the name of the error (`ENOENT`),
 * `syscall` that of the call.
 */
export class SyscallError extends Error {
  readonly code: string;
  readonly errno: number;
  readonly syscall: string;
  readonly path: string | undefined;

  constructor(syscall: string, errno: number, path?: string) {
    const code = errnoName(errno);
    super(`${syscall}${path === undefined ? '' : ` ${path}`}: ${code}`);
    this.name = 'SyscallError';
    this.code = code;
    this.errno = errno;
    this.syscall = syscall;
    this.path = path;
  }
}

/** The name of a system error, such as `ENOENT`; null for other errors. */
export function errorName(error: unknown): string | null {
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : null;
}

type Argument = number | bigint | string | Uint8Array | null | readonly unknown[];
type Call = (...args: readonly Argument[]) => number;

let loaded: typeof koffi | undefined;
let library: ReturnType<typeof koffi.load> | undefined;

/** The native addon, loaded by the first call, because most commands don't need it and loading takes 5 ms. */
function ffi(): typeof koffi {
  // NOTE: the package declares no types for `require`; they are the same as for `import`.
  loaded ??= createRequire(import.meta.url)('koffi') as typeof koffi;
  return loaded;
}

/**
 * Returns a function of the C library by its prototype. Calls are synchronous and add about 0.2 µs to the
 * system call. It is looked up by its first call, because that takes half a millisecond.
 */
export function libcFunction(prototype: string): Call {
  let call: Call | undefined;
  return (...args) => (call ??= lookUp(prototype))(...args);
}

/** For a structure that points to this memory. */
export function addressOf(memory: ArrayBufferView): bigint {
  return ffi().address(memory);
}

/** Prepares the first call, for processes that will make many. */
export function loadLibc(): void {
  libc();
}

function libc(): ReturnType<typeof koffi.load> {
  // NOTE: null refers to the libraries that the process is linked with, so this is the right C library on
  // every distribution.
  library ??= ffi().load(null);
  return library;
}

function lookUp(prototype: string): Call {
  const call: unknown = libc().func(prototype);
  assert(typeof call === 'function', `the C library has ${prototype}`);
  return (...args) => Number(call(...args));
}

/**
 * Like `libcFunction`, but runs in the thread pool, for calls that may take milliseconds. errno is not
 * available.
 */
export function libcAsync(prototype: string): (...args: readonly Argument[]) => Promise<number> {
  const call = libc().func(prototype);
  return (...args) =>
    new Promise((resolve, reject) => {
      call.async(...args, (error: unknown, result: unknown) =>
        error === null || error === undefined ? resolve(Number(result)) : reject(error),
      );
    });
}

/** Returns the result of a call; throws a SyscallError if it is -1. A raw name is only converted then. */
export function checked(syscall: string, result: number, path?: string | Uint8Array): number {
  if (result >= 0) return result;
  const errno = ffi().errno();
  throw new SyscallError(syscall, errno, path instanceof Uint8Array ? shown(path) : path);
}

/** A name for messages: printable and not too long. */
function shown(name: Uint8Array): string {
  return JSON.stringify(Buffer.from(name.subarray(0, 120)).toString('utf8'));
}

/** The error number of a result, 0 if it succeeded: for calls that are retried or have expected errors. */
export function errnoOf(result: number): number {
  return result < 0 ? ffi().errno() : 0;
}

/** `ENOENT` for 2. */
export function errnoName(errno: number): string {
  try {
    return getSystemErrorName(-errno);
  } catch {
    return `E${errno}`;
  }
}
