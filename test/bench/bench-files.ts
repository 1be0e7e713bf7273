import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Bench } from './harness.ts';

/** A file *.bench.ts exports `benches`, and `close` if they share resources. */
export type BenchFile = { readonly benches: readonly Bench[]; readonly close?: () => Promise<void> };

export function benchFiles(): string[] {
  return readdirSync(import.meta.dirname)
    .filter((name) => name.endsWith('.bench.ts'))
    .sort();
}

export function loadBenches(file: string): Promise<BenchFile> {
  return import(join(import.meta.dirname, file));
}
