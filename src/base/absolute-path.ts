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
