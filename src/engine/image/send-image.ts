import type { Writable } from 'node:stream';
import { constants, createZstdCompress } from 'node:zlib';
import { readFileIfThere, readPieces } from '../../os/files.ts';
import { tarEnd } from '../../os/tar-header.ts';
import type { ImageCore } from './image-core.ts';
import type { ImageRecord } from './image-index.ts';
import { layerBlob } from './layer-blob.ts';
import { readLayerRecord } from './layer-record.ts';
import { archivedFile, archivedText, blobPath } from './save-images.ts';
import { archiveBytesOf, readSkeleton } from './tar-skeleton.ts';

/** The other node stores an archive until it is unpacked, so a larger layer is compressed first, as for a push. */
const plainBytesMax = 1024 ** 3;
const pieceBytes = 256 * 1024;

/**
 * An image as an archive for `load` on another node, which unpacks each layer while it arrives. Layers that were
 * built here are read from their files, and the whole stream is compressed on its way.
 * `without`: the diff IDs of layers that the other node has. Errors: ENGINE_IMAGE_MISSING, ENGINE_LAYER_DAMAGED.
 */
export async function* sendImage(
  core: ImageCore,
  reference: string,
  options: { readonly without: ReadonlySet<string>; readonly signal: AbortSignal },
): AsyncGenerator<Uint8Array, void, undefined> {
  const release = await core.hold();
  try {
    const archive = archiveOf(core, core.need(reference), options);
    const params = { [constants.ZSTD_c_compressionLevel]: 1 };
    const compressor = createZstdCompress({ params, chunkSize: pieceBytes });
    writeInTurn(archive, compressor).catch((error: Error) => compressor.destroy(error));
    yield* compressor;
  } finally {
    release();
  }
}

/** Only asks for a piece when the target has finished with the one before, so that both can be the same buffer. */
async function writeInTurn(pieces: AsyncIterable<Uint8Array>, target: Writable): Promise<void> {
  let goOn = (): void => undefined;
  target.on('close', () => goOn());
  for await (const piece of pieces) {
    if (target.destroyed) return;
    await new Promise<void>((resolve) => {
      goOn = resolve;
      target.write(piece, () => resolve());
    });
  }
  target.end();
}

async function* archiveOf(
  core: ImageCore,
  { id, diffIds }: ImageRecord,
  { without, signal }: Parameters<typeof sendImage>[2],
): AsyncGenerator<Uint8Array, void, undefined> {
  const nameOf = (diffId: string): string => `layers/${diffId}`;
  // The other node waits for minutes until the first byte arrives, but only for seconds after that.
  const contents = new Map<string, Content>();
  for (const diffId of new Set(diffIds).difference(without))
    contents.set(diffId, await contentOf(core, diffId, signal));
  yield* archivedText(blobPath(id), (await readFileIfThere(core.layout.blob(id))) ?? '');
  yield* archivedText(
    'manifest.json',
    JSON.stringify([{ Config: blobPath(id), Layers: diffIds.map(nameOf) }]),
  );
  for (const [diffId, { sizeBytes, pieces }] of contents)
    yield* archivedFile(nameOf(diffId), sizeBytes, pieces);
  yield tarEnd;
}

type Content = { readonly sizeBytes: number; readonly pieces: AsyncIterable<Uint8Array> };

async function contentOf(core: ImageCore, diffId: string, signal: AbortSignal): Promise<Content> {
  const { layout } = core;
  const record = await readLayerRecord(layout, diffId);
  if (record?.blob === null && record.sizeBytes <= plainBytesMax) {
    const skeleton = layout.layerSkeleton(diffId);
    const chunks = readSkeleton(skeleton, layout.layerFiles(diffId));
    return { sizeBytes: archiveBytesOf(skeleton), pieces: inLargePieces(chunks, signal) };
  }
  const { descriptor, stored } = await layerBlob(core, diffId, signal, () => undefined);
  await stored;
  const { digest, sizeBytes } = descriptor;
  return { sizeBytes, pieces: readPieces(layout.blob(digest), { offset: 0, sizeBytes }) };
}

/** Joins small chunks. Like them, a piece is only valid until the next one. */
async function* inLargePieces(
  chunks: Iterable<Uint8Array>,
  signal: AbortSignal,
): AsyncGenerator<Uint8Array, void, undefined> {
  const piece = Buffer.allocUnsafeSlow(pieceBytes);
  let filled = 0;
  for (const chunk of chunks)
    for (let at = 0; at < chunk.length;) {
      const part = chunk.subarray(at, at + pieceBytes - filled);
      piece.set(part, filled);
      filled += part.length;
      at += part.length;
      if (filled < pieceBytes) continue;
      yield piece;
      filled = 0;
      signal.throwIfAborted();
    }
  if (filled > 0) yield piece.subarray(0, filled);
}
