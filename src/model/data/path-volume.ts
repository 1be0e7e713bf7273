import { absolutePath } from '../../base/absolute-path.ts';
import { cleanPath } from '../../base/clean-path.ts';

/**
 * Moves and standby copies treat a path with data as a volume whose name is that path. It has no object in the store:
 * see cluster/decide/locations/path-volumes.ts.
 */
export function isPathVolume(name: string): boolean {
  return name.startsWith('/');
}

/** In: what a user has typed, such as `shop_data` or `./pgdata`. No volume's name begins with a dot. */
export function volumeNameOf(given: string, cwd: string): string {
  return /^[./]/.test(given) ? cleanPath(absolutePath(given, cwd)) : given;
}

/** On a path that is a single file. It travels as a directory with this one entry. */
export const singleFileLabel = 'io.flotilla.single-file';
export const singleFileName = 'file';
