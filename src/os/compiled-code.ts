import {
  accessSync,
  closeSync,
  constants,
  existsSync,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  type Stats,
  statSync,
  writeFileSync,
} from 'node:fs';
import { basename, dirname } from 'node:path';
import { Script } from 'node:vm';
import { cacheDirOf } from './cache-dir.ts';

const head = '(function (exports, require, module, __filename, __dirname) {';

/** NOTE: V8 checks its own version, but not the CPU. Machines with different ones may share a home directory. */
const suffix = `@${process.version}-${process.arch}`;

/**
 * Runs a CommonJS file, and those that it requires from the same directory, with the compiled code of earlier runs.
 * Node's own cache has only what is compiled when a file is loaded; this one has every function that was called.
 * Returns a function for the end of the run, which saves the code of all loaded files if one of them had none.
 * NOTE: the name of each file must contain a hash of its content, because V8 only checks the length.
 */
export function runCompiled(main: string, cacheDir: string): () => void {
  const dir = dirname(main);
  const isUsable = orNull(() => isPrivate(lstatSync(cacheDir))) === true;
  const loaded = new Map<string, { readonly script: Script; exports: unknown }>();
  let hasNew = false;
  const load = (name: string): unknown => {
    const known = loaded.get(name);
    if (known !== undefined) return known.exports;
    const filename = `${dir}/${name}`;
    const cachedData = isUsable ? orNull(() => readPrivate(`${cacheDir}/${name}${suffix}`)) : null;
    const script = new Script(`${head}${readFileSync(filename, 'utf8')}\n})`, {
      filename,
      columnOffset: -head.length,
      ...(cachedData === null ? {} : { cachedData }),
    });
    hasNew ||= script.cachedDataRejected !== false;
    const module = { script, exports: {} };
    loaded.set(name, module);
    const require = (id: string): unknown =>
      id.startsWith('./') ? load(id.slice(2)) : process.getBuiltinModule(id);
    script.runInThisContext()(module.exports, require, module, filename, dir);
    return module.exports;
  };
  load(basename(main));
  const save = (): void => {
    mkdirSync(cacheDir, { recursive: true, mode: 0o700 });
    if (!isPrivate(lstatSync(cacheDir))) return;
    for (const [name, { script }] of loaded)
      replace(`${cacheDir}/${name}${suffix}`, script.createCachedData());
    // That of earlier builds.
    for (const name of readdirSync(cacheDir))
      if (!existsSync(`${dir}/${name.split('@')[0]}`)) rmSync(`${cacheDir}/${name}`, { force: true });
  };
  return () => {
    if (hasNew) orNull(save);
  };
}

/** The name of the command's first file has a hash, so build/bundle.ts writes it down. */
export function mainFileOf(programDir: string): string {
  return `${programDir}/${readFileSync(`${programDir}/command.txt`, 'utf8')}`;
}

/**
 * The directory for compiled code: beside a program that belongs to the user, unless the system's packages own it.
 * NOTE: root never uses a home directory, because under `sudo` it may be that of another user.
 */
export function compiledDir(
  programDir: string,
  env: Readonly<Record<string, string | undefined>>,
): string {
  const uid = process.getuid?.();
  const isOwn = !programDir.startsWith('/usr/') && statSync(programDir).uid === uid;
  if (isOwn && orNull(() => accessSync(programDir, constants.W_OK)) !== null)
    return `${programDir}/compiled`;
  return `${cacheDirOf(env)}/compiled`;
}

/** The open file is checked too: whoever can write a directory above could have swapped ours in between. */
function readPrivate(path: string): Buffer | null {
  const fd = openSync(path, 'r');
  try {
    return isPrivate(fstatSync(fd)) ? readFileSync(fd) : null;
  } finally {
    closeSync(fd);
  }
}

/** A crash of the machine must not leave a damaged file, because the code is executed. */
function replace(path: string, content: Uint8Array): void {
  const temporary = `${path}.${process.pid}`;
  try {
    writeFileSync(temporary, content, { flag: 'wx', mode: 0o600, flush: true });
    renameSync(temporary, path);
  } finally {
    rmSync(temporary, { force: true });
  }
}

function isPrivate({ uid, mode }: Stats): boolean {
  return uid === process.getuid?.() && (mode & 0o022) === 0;
}

/** null if a system call fails: without compiled code, the program only starts more slowly. */
function orNull<T>(action: () => T): T | null {
  try {
    return action();
  } catch (error) {
    if (error instanceof Error && 'syscall' in error) return null;
    throw error;
  }
}
