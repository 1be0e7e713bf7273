import { compareText } from '../../src/base/compare-text.ts';
import type { Folder } from '../../src/init/recipe.ts';

/** A folder in memory. An object stands for its JSON. */
export function folderOf(files: Readonly<Record<string, string | object>>): Folder {
  const clean = (path: string) => path.replace(/^\.\/|\/?\.$/g, '');
  return {
    text: (path) => {
      const found = Object.hasOwn(files, clean(path)) ? files[clean(path)] : null;
      return typeof found === 'object' && found !== null ? JSON.stringify(found) : found;
    },
    names: (path) => {
      const prefix = clean(path) === '' ? '' : `${clean(path)}/`;
      const below = Object.keys(files).filter((one) => one.startsWith(prefix));
      return [...new Set(below.map((one) => one.slice(prefix.length).split('/')[0]))].sort(compareText);
    },
  };
}
