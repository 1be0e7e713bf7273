import { AppError } from '../../base/app-error.ts';
import { limits } from '../../base/limits.ts';
import { closeFd, openFlags, openInside, resolve } from '../../os/fd-ops.ts';
import { fdFiles } from '../../os/fd-files.ts';
import { errorName } from '../../os/libc.ts';
import { treeFacts } from '../../os/tree-facts.ts';
import { folderOf, lastName } from './tree.ts';
import type { Tree } from './tree.ts';

const pieceBytes = 256 * 1024;
const missing: ReadonlySet<string | null> = new Set(['ENOENT', 'ENOTDIR', 'ELOOP']);

/**
 * The files in a directory that others change while it is read, such as those of a running container. Each path
 * is opened from a descriptor of the directory, without following links, so a link that appears in the
 * meantime leads nowhere.
 */
export function openLiveTree(root: string): Tree {
  const fd = fdFiles.openDir(root);
  /**
   * Opens a directory, in several steps if its path is too long for the kernel: a container can nest directories
   * deeper. null if it does not exist. Errors: ENGINE_LAYER_LIMIT.
   */
  const openDir = (path: string, flags: number): number | null => {
    if (path.length > limits.containerPathBytesMax)
      throw new AppError({
        code: 'ENGINE_LAYER_LIMIT',
        message: `directories are nested too deeply: a path can have at most ${limits.containerPathBytesMax} bytes`,
      });
    let at = fd;
    for (let rest = path || '.'; ;) {
      const end =
        rest.length > limits.layerPathBytesMax
          ? rest.lastIndexOf('/', limits.layerPathBytesMax)
          : rest.length;
      const above = at;
      try {
        const next = openInside(above, Buffer.from(rest.slice(0, end), 'latin1'), {
          flags: flags | openFlags.directory,
          resolve: resolve.beneath | resolve.noSymlinks,
        });
        if (next === null || end === rest.length) return next;
        at = next;
      } finally {
        if (above !== fd) closeFd(above);
      }
      rest = rest.slice(end + 1);
    }
  };
  /**
   * In: a path without links, except for the last part. `use` gets a path that only the last part can change.
   */
  const within = <T>(path: string, use: (pinned: Buffer) => T): T => {
    if (path === '') return use(Buffer.from(`/proc/self/fd/${fd}/.`));
    const dir = openDir(folderOf(path), openFlags.path);
    if (dir === null) throw Object.assign(new Error(`no such directory: ${path}`), { code: 'ENOENT' });
    try {
      return use(
        Buffer.concat([Buffer.from(`/proc/self/fd/${dir}/`), Buffer.from(lastName(path), 'latin1')]),
      );
    } finally {
      closeFd(dir);
    }
  };
  return {
    node: (path) => {
      try {
        return within(path, (pinned) => ({ ...treeFacts.facts(pinned), path }));
      } catch (error) {
        if (missing.has(errorName(error))) return null;
        throw error;
      }
    },
    names: (path) => {
      const dir = openDir(path, openFlags.readOnly);
      if (dir === null) return [];
      try {
        const pinned = Buffer.from(`/proc/self/fd/${dir}`);
        // As in Docker, /proc and /sys are empty: what is in them can't be copied.
        if (treeFacts.isVirtual(pinned)) return [];
        return treeFacts.names(pinned).map((name) => name.toString('latin1'));
      } finally {
        closeFd(dir);
      }
    },
    linkTarget: (path) => within(path, (pinned) => treeFacts.linkTarget(pinned).toString('latin1')),
    // Attributes belong to images; copies of single files have none.
    xattrs: () => new Map(),
    content: function* (path) {
      const file = within(path, (pinned) => treeFacts.openLiveFile(pinned));
      const piece = Buffer.allocUnsafe(pieceBytes);
      try {
        for (let done = 0; ;) {
          const count = fdFiles.read(file, piece, done);
          if (count === 0) return;
          yield piece.subarray(0, count);
          done += count;
        }
      } finally {
        closeFd(file);
      }
    },
    keepsContent: false,
    close: () => closeFd(fd),
  };
}
