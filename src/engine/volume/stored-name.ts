import { sha256Hex } from '../../base/sha256.ts';
import { isPathVolume } from '../../model/data/path-volume.ts';

/** The name under which a node keeps files for a volume. */
export function storedNameOf(name: string): string {
  return isPathVolume(name) ? `path-${sha256Hex(name).slice(0, 24)}` : name;
}
