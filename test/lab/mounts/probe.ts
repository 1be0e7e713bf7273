import type { Mount } from './layout.ts';

// How the judge reads and writes the mounts of a container.

/** Begins each line that the judge writes. In most formats, that line is a comment. */
export const mark = '#~';

export type File = { readonly words: readonly string[]; readonly isExecutable: boolean };

/** `name` is empty for a mounted file. `open` changes nothing. `isAsUser`: not as root. */
export type Write = {
  readonly mount: Mount;
  readonly name: string;
  readonly action: 'append' | 'open' | 'delete';
  readonly word: string;
  readonly isAsUser: boolean;
};

/** Whether a file counts in a shallow mount. A public project has others, and mounts within mounts. */
export function isTopFile(name: string): boolean {
  return /^(?:given|by-[^/]*)$/.test(name);
}

/** Prints the kind of a mount, and each of its files with its x bit and the judge's words, on one line. */
export function lookScript({ target, isShallow }: Mount): string {
  const content = (file: string): string =>
    `$([ -x "${file}" ] && echo x) $(sed -n 's/^${mark}//p' "${file}")`;
  const find = `find ${isShallow === true ? './given ./by-*' : '.'} -type f 2>/dev/null`;
  const list = `${find} | sort | while read -r f; do echo "$f:" ${content('$f')}; done`;
  const directory = `echo directory $(cd "${target}"; ${list})`;
  return `if [ -d "${target}" ]; then ${directory}; else echo file: ${content(target)}; fi`;
}

/** Prints whether it could write. */
export function writeScript({ mount: { target }, name, action, word }: Write): string {
  const file = name === '' ? target : `${target}/${name}`;
  const scripts = {
    append: `printf '\\n${mark}${word}\\n' >>"${file}"`,
    open: `true >>"${file}"`,
    delete: `rm "${file}"`,
  };
  return `(${scripts[action]}) 2>/dev/null && echo true || echo false`;
}

/** What `lookScript` prints. In: the files, by their names in the mount; the empty name is the mount. */
export function lookOf(files: ReadonlyMap<string, File>): string {
  const content = ({ words, isExecutable }: File): readonly string[] =>
    isExecutable ? ['x', ...words] : words;
  const own = files.get('');
  if (own !== undefined) return ['file:', ...content(own)].join(' ');
  const names = [...files.keys()].sort();
  return ['directory', ...names.flatMap((name) => [`./${name}:`, ...content(files.get(name))])].join(
    ' ',
  );
}
