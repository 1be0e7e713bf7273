import type { Mount } from './layout.ts';

/** Begins each line that the judge writes. In most formats, that line is a comment. */
export const mark = '#~';

/** The files of the judge in a directory. A public project has others, and mounts within mounts, so only these count. */
export const topFiles = ['given', 'written'];

/** Runs in a container: prints the kind of a mount, and each of its files with the judge's words, on one line. */
export function lookScript({ target, isShallow }: Mount): string {
  const words = (file: string): string => `$(sed -n 's/^${mark}//p' "${file}")`;
  const names = isShallow === true ? topFiles.map((one) => `./${one}`).join(' ') : '.';
  const list = `find ${names} -type f 2>/dev/null | sort | while read -r f; do echo "$f:" ${words('$f')}; done`;
  return `if [ -d "${target}" ]; then echo directory $(cd "${target}"; ${list}); else echo file: ${words(target)}; fi`;
}

/** Runs in a container: adds a word to a mount, and prints whether it could. */
export function writeScript({ target, isFile }: Mount, word: string): string {
  const file = isFile ? target : `${target}/written`;
  return `(printf '\\n${mark}${word}\\n' >>"${file}") 2>/dev/null && echo true || echo false`;
}

/** What `lookScript` prints. In: the words of each file, by its name in the mount; the empty name is the mount. */
export function lookOf(files: ReadonlyMap<string, readonly string[]>): string {
  const own = files.get('');
  if (own !== undefined) return ['file:', ...own].join(' ');
  const names = [...files.keys()].sort();
  return ['directory', ...names.flatMap((name) => [`./${name}:`, ...files.get(name)])].join(' ');
}

/** The file that the user puts into a mount, and edits later. */
export function givenFile({ path, isFile }: Mount): string {
  return isFile ? path : `${path}/given`;
}

/** What the same story leaves on one machine with Docker: every mount shows the files of one disk. */
export class OneMachine {
  /** The words in each file, by its path. */
  #files = new Map<string, readonly string[]>();

  /** null removes the file. */
  set(path: string, words: readonly string[] | null): void {
    if (words === null) this.#files.delete(path);
    else this.#files.set(path, words);
  }

  write({ path, isFile }: Mount, word: string): void {
    const file = isFile ? path : `${path}/written`;
    this.set(file, [...(this.#files.get(file) ?? []), word]);
  }

  /** `down` leaves an anonymous volume behind, and the next container gets a new one. */
  empty({ path }: Mount): void {
    this.set(`${path}/written`, null);
  }

  look({ path, isShallow }: Mount): string {
    const within = [...this.#files]
      .filter(([file]) => `${file}/`.startsWith(`${path}/`))
      .map(([file, words]) => [file.slice(path.length + 1), words] as const);
    return lookOf(new Map(within.filter(([name]) => !isShallow || ['', ...topFiles].includes(name))));
  }
}
