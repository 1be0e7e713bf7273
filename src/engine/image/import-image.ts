import { openGrowing, removeFile } from '../../os/files.ts';
import type { ImageSettings } from '../../model/build-plan.ts';
import { configOf } from '../build/image-document.ts';
import type { ImageCore } from './image-core.ts';
import { loadLayer } from './load-layer.ts';
import { hostPlatform } from './platform.ts';
import type { Platform } from './platform.ts';
import { temporaryPath } from './temporary-path.ts';

export type ImportOptions = {
  readonly platform: Platform | null;
  /** For the image's history. */
  readonly comment: string;
  readonly settings: ImageSettings | null;
  readonly signal: AbortSignal;
};

/**
 * Creates an image with one layer from a tar archive of a file system, compressed or not. Returns its
 * configuration, which has to be added to the list; the layer is stored. Call it while the store is held.
 * Errors: as for a pulled layer.
 */
export async function importLayer(
  core: ImageCore,
  stream: AsyncIterable<Uint8Array>,
  options: ImportOptions,
): Promise<Buffer> {
  const path = temporaryPath(core, 'import');
  try {
    const file = await openGrowing(path);
    try {
      for await (const piece of stream) await file.write(piece);
    } finally {
      await file.close();
    }
    const diffId = await loadLayer(
      core,
      path,
      { offset: 0, sizeBytes: file.sizeBytes() },
      { diffId: null, signal: options.signal },
    );
    const { os, architecture, variant } = options.platform ?? hostPlatform();
    const created = new Date(core.clock.nowMs()).toISOString();
    const document = {
      created,
      architecture,
      ...(variant === '' ? {} : { variant }),
      os,
      config: options.settings === null ? {} : configOf(options.settings),
      rootfs: { type: 'layers', diff_ids: [diffId] },
      history: [{ created, comment: options.comment }],
    };
    return Buffer.from(JSON.stringify(document));
  } finally {
    await removeFile(path);
  }
}
