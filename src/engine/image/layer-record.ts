import { join } from 'node:path';
import { isRecord, numberIn, parseTrustedJson, textIn, textOrNull } from '../../base/record.ts';
import { readTextIfThere, writeFileDurable } from '../../os/files.ts';
import type { ImageLayout } from './image-layout.ts';

/** What is stored with each layer, as `layer.json`. */
export type LayerRecord = {
  /** null for a layer that was created here and never pushed. */
  readonly blob: string | null;
  readonly diffId: string;
  readonly entries: number;
  readonly sizeBytes: number;
  readonly createdMs: number;
};

const fileName = 'layer.json';

export async function readLayerRecord(layout: ImageLayout, diffId: string): Promise<LayerRecord | null> {
  const facts = parseTrustedJson((await readTextIfThere(join(layout.layer(diffId), fileName))) ?? '');
  return isRecord(facts)
    ? {
        blob: textOrNull(facts, 'blob'),
        diffId: textIn(facts, 'diffId'),
        entries: numberIn(facts, 'entries'),
        sizeBytes: numberIn(facts, 'sizeBytes'),
        createdMs: numberIn(facts, 'createdMs'),
      }
    : null;
}

/** `dir`: the directory of the layer, which may not have its final name yet. */
export async function writeLayerRecord(
  dir: string,
  { blob, diffId, entries, sizeBytes, createdMs }: LayerRecord,
): Promise<void> {
  const facts = { version: 1, blob, diffId, entries, sizeBytes, createdMs };
  await writeFileDurable(join(dir, fileName), `${JSON.stringify(facts)}\n`);
}
