import type { ArchivedFile, ImageArchive } from './image-archive.ts';
import type { ImageCore } from './image-core.ts';
import type { Unpacking } from './layer-pool.ts';
import { loadLayer } from './load-layer.ts';

type Arriving = {
  readonly file: ArchivedFile;
  readonly whole: PromiseWithResolvers<void>;
  /** Missing until a process has begun to unpack the layer. */
  grow?: Unpacking['grow'];
};

/** Unpacks the layers of an archive while they arrive, from the moment that its `manifest.json` is there. */
export class ArrivingLayers {
  readonly #core: ImageCore;
  readonly #layersOf: (archive: ImageArchive) => Promise<ReadonlyMap<string, string>>;
  readonly #stop = new AbortController();
  readonly #signal: AbortSignal;
  /** The diff IDs of the layers that have not begun to arrive, by their names. */
  #awaited: Map<string, string> | null = null;
  readonly #arriving = new Set<Arriving>();
  readonly #loads: Promise<unknown>[] = [];
  #writtenBytes = 0;

  constructor(
    core: ImageCore,
    layersOf: (archive: ImageArchive) => Promise<ReadonlyMap<string, string>>,
    signal: AbortSignal,
  ) {
    this.#core = core;
    this.#layersOf = layersOf;
    this.#signal = AbortSignal.any([signal, this.#stop.signal]);
  }

  /** Errors: that of a layer, which makes the rest of the archive useless. */
  readonly onGrown = async (archive: ImageArchive, writtenBytes: number): Promise<void> => {
    this.#stop.signal.throwIfAborted();
    this.#writtenBytes = writtenBytes;
    const manifest = this.#awaited === null ? archive.find('manifest.json') : null;
    if (manifest !== null && manifest.offset + manifest.sizeBytes <= writtenBytes)
      this.#awaited = new Map(await this.#layersOf(archive));
    for (const [name, diffId] of this.#awaited ?? []) {
      const file = archive.find(name);
      // Its first bytes tell how it is compressed.
      if (file === null || writtenBytes - file.offset < Math.min(file.sizeBytes, headBytes)) continue;
      this.#awaited?.delete(name);
      this.#begin(archive.path, file, diffId);
    }
    for (const one of this.#arriving) this.#report(one);
  };

  /** Call it when the archive is complete. Errors: the first one of a layer. */
  async finish(): Promise<void> {
    await Promise.all(this.#loads);
    this.#stop.signal.throwIfAborted();
  }

  /** Nothing reads the archive afterwards. */
  async close(): Promise<void> {
    this.#stop.abort();
    for (const { whole } of this.#arriving) whole.resolve();
    await Promise.all(this.#loads);
  }

  #begin(path: string, file: ArchivedFile, diffId: string): void {
    const layer: Arriving = { file, whole: Promise.withResolvers() };
    const follow = (grow: Unpacking['grow']): void => {
      layer.grow = grow;
      this.#report(layer);
    };
    const arrival = { whole: layer.whole.promise, follow };
    this.#arriving.add(layer);
    this.#loads.push(
      loadLayer(this.#core, path, file, { diffId, signal: this.#signal, arrival })
        .catch((error: unknown) => this.#stop.abort(error))
        .finally(() => this.#arriving.delete(layer)),
    );
  }

  #report(layer: Arriving): void {
    const { offset, sizeBytes } = layer.file;
    const availableBytes = Math.min(this.#writtenBytes - offset, sizeBytes);
    const isWhole = availableBytes === sizeBytes;
    if (isWhole) layer.whole.resolve();
    if (layer.grow === undefined) return;
    layer.grow(availableBytes, isWhole);
    if (isWhole) this.#arriving.delete(layer);
  }
}

const headBytes = 4;
