import { join } from 'node:path';
import { closeFd } from '../../os/fd-ops.ts';
import { statFileSync, listDirSync, removeTreeSync, replaceFileSync } from '../../os/sync-files.ts';
import { openDirInside, realPath } from '../../os/rootfs.ts';
import { startFileProcess } from '../build/file-process.ts';
import type { ImageDir } from './image-owner.ts';

/**
 * Fills an empty volume that is mounted from elsewhere (a host directory, a tmpfs, a disk) with the image's
 * files at `target`. The file `note` marks an incomplete copy, which the next start finishes, because nothing can
 * be renamed into place there. In: `data`, where the volume is mounted. Errors: ENGINE_BUILD_FILES, ENGINE_BUILD_LIMIT.
 */
export async function fillMounted(
  { root, target }: ImageDir,
  { data, note }: { readonly data: string; readonly note: string },
): Promise<void> {
  if (statFileSync(note) === null && listDirSync(data).length > 0) return;
  const source = openDirInside(root, target);
  if (source === null) return;
  closeFd(source);
  replaceFileSync(note, '');
  const files = startFileProcess();
  try {
    const path = join(root.path, realPath(root, target));
    await files.ask({ kind: 'open', tree: 'image', from: 'disk', path });
    await files.ask({
      kind: 'copy',
      items: [{ kind: 'tree', tree: 'image', path: '.', unpack: false }],
      parents: false,
      exclude: [],
      root: data,
      target: '/',
      owner: '',
      mode: null,
      isEmptyBase: true,
      modifiedSeconds: null,
    });
    removeTreeSync(note);
  } finally {
    files.close();
  }
}
