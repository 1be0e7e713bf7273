import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach } from 'vitest';
import { LayerWriter } from '../../../src/engine/image/layer-writer.ts';
import { TarReader } from '../../../src/engine/image/tar-reader.ts';
import { makeTar } from './tar-maker.ts';
import type { MadeEntry } from './tar-maker.ts';
import { canMount } from '../../capabilities.ts';

type LayerDir = {
  /** Unpacks a layer into its directory, or another one; returns the error code, or null. */
  readonly unpack: (entries: readonly MadeEntry[], into?: string) => string | null;
  /** Everything outside of the layer that an escape could change. */
  readonly outside: () => unknown;
};

/** A directory for a layer, and files outside of it, for each test. `take` gets the layer's directory. */
export function useLayerDir(take: (layer: string) => void): LayerDir {
  let dir = '';
  let layer = '';
  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), 'flotilla-layer-'));
    layer = join(dir, 'deep', 'er', 'layer');
    mkdirSync(layer, { recursive: true });
    mkdirSync(join(dir, 'outside'));
    writeFileSync(join(dir, 'outside', 'canary'), 'untouched', { mode: 0o640 });
    take(layer);
  });
  afterEach(() => rmSync(dir, { recursive: true, force: true }));
  return { unpack: (entries, into = layer) => unpack(entries, into), outside: () => outside(dir) };
}

function unpack(entries: readonly MadeEntry[], into: string): string | null {
  const writer = new LayerWriter(into, { isRoot: canMount });
  try {
    const reader = new TarReader({
      entry: (entry) => writer.entry(entry),
      data: (chunk) => writer.data(chunk),
      entryEnd: () => writer.entryEnd(),
    });
    reader.push(makeTar(entries));
    reader.end();
    writer.finish();
    return null;
  } catch (error) {
    if (error instanceof Error && 'code' in error && typeof error.code === 'string') return error.code;
    throw error;
  } finally {
    writer.close();
  }
}

function outside(dir: string): unknown {
  const facts = statSync(join(dir, 'outside', 'canary'));
  return [
    readFileSync(join(dir, 'outside', 'canary'), 'utf8'),
    facts.nlink,
    facts.mode,
    facts.uid,
    facts.mtimeMs,
    facts.ino,
    readdirSync(dir).sort(),
    readdirSync(join(dir, 'outside')),
    readdirSync(join(dir, 'deep')),
    readdirSync(join(dir, 'deep', 'er')),
  ];
}
