import { join, relative } from 'node:path';
import { base64FromBytes } from '../../base/base64.ts';
import { limits } from '../../base/limits.ts';
import { bytesSize } from '../../base/units.ts';
import { filledPathOf } from '../../model/data/sent-files.ts';
import type { Deployment } from '../../model/deployment.ts';
import { type PackedFiles, packFiles, packTexts } from '../../os/packed-files.ts';
import { pathExistsSync, statFileSync } from '../../os/sync-files.ts';
import { type Withheld, without } from './withheld.ts';

export type Files = NonNullable<Deployment['files']>;

export const tooLarge: string =
  `the files of a project that travel with it can have ${bytesSize(limits.deployedFilesBytesMax)} in total, ` +
  'compressed';

/**
 * Packs paths of a project, so that they travel with its deployment. In: keys of `Deployment.files`. A missing path is
 * left out, and so is what is `withheld` from a path. `unsent`: why a path can't travel.
 */
export function packPaths(
  keys: readonly string[],
  withheld: ReadonlyMap<string, readonly Withheld[]> = new Map(),
): {
  readonly files: Files;
  readonly unsent: Map<string, string>;
} {
  const files: Record<string, Files[string]> = {};
  const unsent = new Map<string, string>();
  let leftBytes = limits.deployedFilesBytesMax;
  for (const key of keys) {
    const path = filledPathOf(key) ?? key;
    if (!pathExistsSync(path)) continue;
    const packed = pack(path, leftBytes, withheld.get(path) ?? []);
    if (typeof packed === 'string') unsent.set(path, packed);
    else {
      leftBytes -= packed.archive.length;
      files[key] = inParts(packed);
    }
  }
  return { files, unsent };
}

/** For a check, which only has to know which files travel with the project. */
export function withoutFileContents(deployment: Deployment): Deployment {
  if (deployment.files === undefined) return deployment;
  const files = Object.entries(deployment.files).map(
    ([path, { digest }]) => [path, { digest, parts: [''] }] as const,
  );
  return { ...deployment, files: Object.fromEntries(files) };
}

export function inParts({ digest, archive }: PackedFiles): Files[string] {
  const size = limits.deployedPartBytesMax;
  const parts = Array.from({ length: Math.ceil(archive.length / size) }, (_, index) =>
    base64FromBytes(archive.subarray(index * size, (index + 1) * size)),
  );
  return { digest, parts };
}

/** The reason if it can't be packed. */
function pack(path: string, leftBytes: number, withheld: readonly Withheld[]): PackedFiles | string {
  try {
    const packed = packWithout(path, withheld);
    return packed !== null && packed.archive.length <= leftBytes ? packed : tooLarge;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

function packWithout(path: string, withheld: readonly Withheld[]): PackedFiles | null {
  const isWanted = without(withheld, path);
  const points = withheld.flatMap((one) => (one.isMountPoint === true ? relative(path, one.path) : []));
  const dirs = points.filter((name) => statFileSync(join(path, name))?.isDirectory === true);
  const files = points.filter((name) => !dirs.includes(name));
  const packed = packFiles(
    path,
    limits.deployedFilesUnpackedMax,
    (name) => isWanted(name) || dirs.includes(name),
  );
  if (packed === null || files.length === 0) return packed;
  return packTexts(new Map(files.map((name) => [name, new Uint8Array()])), packed.archive);
}
