import { basename, join } from 'node:path';
import { AppError } from '../base/app-error.ts';
import { cleanSaved, decodeSaved } from '../base/saved-text.ts';
import type { Folder } from '../init/recipe.ts';
import { readPlainFile } from '../os/plain-file.ts';
import { whyUnread } from '../spec/unread-file.ts';
import { entriesIn } from '../os/compose-host.ts';

/** Lock files are the largest. */
export const sourceBytesMax: number = 32 * 1024 * 1024;
/** Python's manifests are parsed several times, and TOML is slow to parse. */
const manifestBytesMax = 1024 * 1024;

/**
 * A directory, as the generator of compose files reads it. Each subdirectory is listed once, so take a new one after
 * writing files. Errors of `text`: CLI_FILE_UNREADABLE.
 */
export function sourceFolder(dir: string): Folder {
  const listings = new Map<string, readonly string[]>();
  const list = (path: string): readonly string[] => {
    const entries = entriesIn(join(dir, path));
    // A search also asks for the names in thousands of files.
    for (const one of entries) if (one.isFile()) listings.set(`${path}/${one.name}`, []);
    const names = entries.map((one) => one.name).sort();
    listings.set(path, names);
    return names;
  };
  return {
    names: (path) => listings.get(path) ?? list(path),
    text: (path) => {
      const isManifest = ['pyproject.toml', 'Pipfile'].includes(basename(path));
      const found = readPlainFile(join(dir, path), {
        maxBytes: isManifest ? manifestBytesMax : sourceBytesMax,
      });
      if (found.kind === 'file') return sourceText(found.content);
      // The generator also searches subdirectories, which may belong to a container.
      if (found.kind === 'missing' || found.kind === 'directory' || path.includes('/')) return null;
      throw new AppError({ code: 'CLI_FILE_UNREADABLE', message: `${path} ${whyUnread(found).reason}` });
    },
  };
}

/** The text of a source file, however an editor has saved it. */
export function sourceText(content: Uint8Array): string {
  return cleanSaved(decodeSaved(content)).replaceAll('\r\n', '\n');
}
