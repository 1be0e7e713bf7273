/** Resolves a path on the command line, relative to the current directory. */
export function absolutePath(path: string, cwd: string): string {
  return path.startsWith('/') ? path : `${cwd}/${path}`;
}

/**
 * Whether the path is this directory, or in it.
 * NOTE: nothing is within `/` but itself. Stacks from Docker's API have that directory, and own no files.
 */
export function isWithin(directory: string, path: string): boolean {
  return (
    path.startsWith(directory) && (path.length === directory.length || path[directory.length] === '/')
  );
}

/** Lists a path after its parents, from the top: `a/b` → ``, `a`, `a/b`, and `/a/b` → ``, `/a`, `/a/b`. */
export function withParents(path: string): string[] {
  const parts = path.split('/');
  return [...new Set(['', ...parts.map((_, index) => parts.slice(0, index + 1).join('/'))])];
}

/** The way from a directory to a path: `data`, `../common`, or the empty text for the directory itself. */
export function relativePath(dir: string, path: string): string {
  const common = withParents(dir).findLast((one) => one === '' || isWithin(one, path)) ?? '';
  const ups = dir
    .slice(common.length)
    .split('/')
    .filter(Boolean)
    .map(() => '..');
  return [...ups, ...path.slice(common.length).split('/').filter(Boolean)].join('/');
}
