import { join } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import {
  flag,
  literal,
  mapOf,
  number,
  oneOf,
  parseJsonText,
  type Shape,
  struct,
  text,
} from '../../base/shape.ts';
import { readTextIfThere, removeTree, renameDurable, writeFileDurable } from '../../os/files.ts';
import { unmountAll } from '../../os/mount.ts';
import { statFileSync } from '../../os/sync-files.ts';

/** NOTE: `isFilled` is no longer used, but earlier versions consider a volume without it damaged. */
export type StoredVolume = {
  readonly version: 1;
  readonly driver: 'local';
  readonly labels: Readonly<Record<string, string>>;
  readonly options: Readonly<Record<string, string>>;
  readonly createdMs: number;
  readonly isFilled: boolean;
};

/** The directory among the volumes with the notes of places/install.ts. Earlier versions delete it at their start. */
export const installNotesName = '.installs';

const namePattern = /^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,254}$/;

/** The directories of volumes: `<root>/<name>/volume.json` describes a volume, `_data` has its files. */
export type VolumeFiles = {
  readonly dirOf: (name: string) => string;
  readonly dataOf: (name: string) => string;
  /** null if there is no such volume, or its document is damaged. */
  readonly read: (name: string) => Promise<StoredVolume | null>;
  readonly write: (name: string, stored: StoredVolume) => Promise<void>;
  readonly discard: (name: string) => Promise<void>;
};

export function volumeFiles(root: string): VolumeFiles {
  const dirOf = (name: string): string => join(root, name);
  const documentOf = (name: string): string => join(dirOf(name), 'volume.json');
  return {
    dirOf,
    dataOf: (name) => join(dirOf(name), '_data'),
    read: async (name) => {
      if (!isVolumeName(name)) return null;
      const json = await readTextIfThere(documentOf(name));
      if (json === null) return null;
      const stored = parseJsonText(storedShape, json, documentOf(name));
      return stored.kind === 'parsed' ? stored.value : null;
    },
    write: async (name, stored) => await writeFileDurable(documentOf(name), JSON.stringify(stored)),
    discard: async (name) => await discard(root, name),
  };
}

export function isVolumeName(name: string): boolean {
  return namePattern.test(name);
}

export function checkVolumeName(name: string): void {
  if (!isVolumeName(name))
    throw new AppError({
      code: 'ENGINE_VOLUME_NAME',
      message: `${JSON.stringify(name)} is not a valid volume name`,
      fact: { kind: 'bad-volume-name', name },
      hint: name.includes('/')
        ? 'to mount a directory, begin its path with ./ or /'
        : 'use letters, digits, "_", "." and "-", starting with a letter or digit',
    });
}

/** Renamed first, so that it is gone immediately; the rest is deleted later, or at the next start. */
async function discard(root: string, name: string): Promise<void> {
  const dir = join(root, name);
  if (statFileSync(dir) === null) return;
  unmountAll(join(dir, '_data'));
  const removedDir = join(root, `.${name}.gone`);
  await removeTree(removedDir);
  await renameDurable(dir, removedDir);
  await removeTree(removedDir);
}

const storedShape: Shape<StoredVolume> = struct<StoredVolume>({
  version: literal(1),
  driver: oneOf('local'),
  labels: mapOf(text),
  options: mapOf(text),
  createdMs: number,
  isFilled: flag,
});
