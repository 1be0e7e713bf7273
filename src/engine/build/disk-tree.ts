import { closeFd, getXattr, listXattrs } from '../../os/fd-ops.ts';
import { fdFiles } from '../../os/fd-files.ts';
import { errorName } from '../../os/libc.ts';
import { treeFacts } from '../../os/tree-facts.ts';
import { isImageXattr } from '../image/layer-rules.ts';
import type { Tree } from './tree.ts';

const pieceBytes = 1024 * 1024;

/** The files in a directory that nobody else writes to: the mounted layers of a stage or an image. */
export function openDiskTree(root: string): Tree {
  const base = Buffer.from(root);
  const at = (path: string): Buffer =>
    path === '' ? base : Buffer.concat([base, Buffer.from(`/${path}`, 'latin1')]);
  const piece = Buffer.allocUnsafeSlow(pieceBytes);
  return {
    node: (path) => {
      try {
        return { ...treeFacts.facts(at(path)), path };
      } catch (error) {
        if (errorName(error) === 'ENOENT' || errorName(error) === 'ENOTDIR') return null;
        throw error;
      }
    },
    names: (dir) => treeFacts.names(at(dir)).map((name) => name.toString('latin1')),
    linkTarget: (path) => treeFacts.linkTarget(at(path)).toString('latin1'),
    xattrs: (path) =>
      new Map(
        listXattrs(at(path))
          .filter(isImageXattr)
          .map((name) => [name, getXattr(at(path), name) ?? new Uint8Array()]),
      ),
    content: function* (path) {
      const fd = treeFacts.openFile(at(path));
      try {
        for (let done = 0; ;) {
          const count = fdFiles.read(fd, piece, done);
          if (count === 0) return;
          yield piece.subarray(0, count);
          done += count;
        }
      } finally {
        closeFd(fd);
      }
    },
    keepsContent: false,
    close: () => undefined,
  };
}
