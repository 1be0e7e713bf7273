import { once } from 'node:events';
import { chmod, mkdir, open, writeFile } from 'node:fs/promises';
import { connect, createServer, type Socket } from 'node:net';
import { noteJailed } from '../paths/descriptor-paths.ts';
import { removeTree } from '../files.ts';
import { checked, libcFunction } from '../libc.ts';

/** Where a process in a jail finds the daemon. */
export const jailSocket = '/api.sock';

const nobody = 65_534;

/** A directory that becomes the root of a process. `close` removes it. */
export type Jail = { readonly close: () => Promise<void> };

/** Empties `root`, creates `dir` in it, and passes connections to its socket on to `socketPath`. */
export async function makeJail(
  root: string,
  { dir, socketPath }: Record<'dir' | 'socketPath', string>,
): Promise<Jail> {
  await removeTree(root);
  await mkdir(`${root}${dir}`, { recursive: true });
  const parts = dir.split('/');
  for (const index of parts.keys()) await chmod(`${root}${parts.slice(0, index + 1).join('/')}`, 0o755);
  await addNullFile(root);
  const sockets = new Set<Socket>();
  const server = createServer({ allowHalfOpen: true }, (inner) => {
    const outer = connect({ path: socketPath, allowHalfOpen: true });
    sockets.add(inner);
    inner.on('error', () => undefined).on('close', () => void (sockets.delete(inner), outer.destroy()));
    outer.on('error', () => inner.end());
    inner.pipe(outer).pipe(inner);
  });
  // The path of a socket is limited to 107 bytes. NOTE: closing the server removes the socket by this path.
  const handle = await open(root);
  const close = async (): Promise<void> => {
    server.close();
    for (const socket of sockets) socket.destroy();
    await handle.close();
    await removeTree(root);
  };
  try {
    await once(server.listen(`/proc/self/fd/${handle.fd}${jailSocket}`), 'listening');
    await chmod(`${root}${jailSocket}`, 0o666);
    return { close };
  } catch (error) {
    await close();
    throw error;
  }
}

/** Creates /dev/null, which projects name as an empty file. It is a regular file, as the disk may forbid devices. */
async function addNullFile(root: string): Promise<void> {
  await mkdir(`${root}/dev`, { recursive: true });
  await writeFile(`${root}/dev/null`, '');
  await Promise.all([chmod(`${root}/dev`, 0o755), chmod(`${root}/dev/null`, 0o444)]);
}

/**
 * From now on, this process sees nothing but `root`, whatever paths and symbolic links it follows, and is no longer
 * root. NOTE: it has no /proc and no /tmp, and can't load modules, run programs or write files.
 */
export function enterJail(root: string): void {
  checked('chroot', libcFunction('int chroot(const char *path)')(root), root);
  process.chdir('/');
  process.setgroups?.([]);
  process.setgid?.(nobody);
  process.setuid?.(nobody);
  noteJailed();
}
