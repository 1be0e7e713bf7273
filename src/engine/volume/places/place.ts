import { AppError } from '../../../base/app-error.ts';
import type { Engine } from '../../engine.ts';

export type PlaceEngine = Pick<Engine, 'containers' | 'volumes' | 'knownPaths' | 'info'>;
export type Labels = Readonly<Record<string, string>>;

/** Returns the path of the next files, which the place then takes away. It may create `dir`, and write them there. */
export type Fetch = (dir: string) => Promise<string>;

/** Where the files of a place would go. */
export type Layout = {
  /** An existing directory on the disk that gets the files first. */
  readonly dir: string;
  /** The directories that stay, because a disk is mounted at or below them. The deepest comes first. */
  readonly fixedDirs: readonly string[];
  /** The mounts that can't get other files. */
  readonly untouched: readonly string[];
};

export type Swap = {
  /** For a volume that doesn't exist yet. */
  readonly labels?: Labels | undefined;
  /** The staged directory gets the owner and mode of the present one. */
  readonly keepsOwner?: boolean | undefined;
  readonly signal?: AbortSignal;
};

/**
 * A volume or a path whose files one command replaces. The *mark* identifies the staged files. With it, `swap`, `undo`
 * and `finish` see on the disk how far they have come, so each can be repeated after a power cut.
 */
export type OpenPlace = {
  /** Changes nothing. Errors: ENGINE_VOLUME_BACKUP or ENGINE_MOUNT_SOURCE if the files can't be replaced. */
  readonly check: () => Promise<Layout>;
  /** Writes the next files to the disks of the place, beside the present ones. Returns the mark. */
  readonly stage: (fetch: Fetch, signal: AbortSignal) => Promise<string>;
  /** Exchanges the present files with the staged ones. */
  readonly swap: (mark: string, options?: Swap) => Promise<void>;
  /** Takes back a swap, or a part of one. */
  readonly undo: (mark: string) => Promise<void>;
  /**
   * Removes all that lies beside the place, except former files, and returns the name of those. Without a mark, it
   * removes them, too. `labels` replace those of a volume that was swapped.
   */
  readonly finish: (mark?: string, labels?: Labels) => Promise<string | null>;
};

export function placeFailure(message: string, hint: string): AppError {
  return new AppError({ code: 'ENGINE_VOLUME_BACKUP', message, hint });
}
