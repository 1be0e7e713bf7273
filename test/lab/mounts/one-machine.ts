import type { Mount } from './layout.ts';

/** Runs in a container: prints the kind of a mount, and each of its files with its text. */
export function lookScript({ name }: Mount): string {
  const list = 'find . -type f | sort | while read -r f; do echo "$f:" $(cat "$f"); done';
  return `if [ -d /mnt/${name} ]; then echo directory; cd /mnt/${name}; ${list}; else echo file: $(cat /mnt/${name}); fi`;
}

/** Runs in a container: adds a word to a mount. */
export function writeScript({ name, isFile }: Mount, word: string): string {
  return `echo ${word} >>/mnt/${name}${isFile ? '' : '/written'}`;
}

/** The file that the user puts into a mount, and edits later. */
export function givenFile({ path, isFile }: Mount): string {
  return isFile ? path : `${path}/given`;
}

/** What the same story leaves on one machine with Docker: every mount shows the files of one disk. */
export class OneMachine {
  /** The words in each file, by its path. */
  #files = new Map<string, readonly string[]>();

  set(path: string, words: readonly string[]): void {
    this.#files.set(path, words);
  }

  write({ path, isFile }: Mount, word: string): void {
    const file = isFile ? path : `${path}/written`;
    this.set(file, [...(this.#files.get(file) ?? []), word]);
  }

  /** `down` leaves an anonymous volume behind, and the next container gets a new one. */
  empty({ path }: Mount): void {
    this.#files.delete(`${path}/written`);
  }

  /** What `lookScript` prints. */
  look({ path, isFile }: Mount): string {
    const line = (title: string, file: string): string =>
      [title, ...(this.#files.get(file) ?? [])].join(' ');
    if (isFile) return line('file:', path);
    const below = [...this.#files.keys()].filter((file) => file.startsWith(`${path}/`)).sort();
    return ['directory', ...below.map((file) => line(`.${file.slice(path.length)}:`, file))].join('\n');
  }
}
