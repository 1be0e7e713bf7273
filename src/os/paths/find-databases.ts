import { closeSync, constants, type Dirent, openSync, readdirSync, readSync } from 'node:fs';
import { basename, join } from 'node:path';
import { statFileSync } from '../sync-files.ts';

/** How to recognize a database: the exports of model/data/database-files.ts. */
export type DatabaseRule = {
  readonly headBytes: number;
  readonly isDatabaseDirectory: (names: readonly string[]) => boolean;
  readonly databaseFilesAmong: (files: readonly { name: string; head: string }[]) => string[];
};

/** Each list has names relative to the path that was searched. The empty name is that path itself. */
export type FoundFiles = {
  /** Directories and single files. */
  readonly databases: readonly string[];
  /** The files and links that belong to no database. */
  readonly others: readonly string[];
  /** The directories that this process may not list. */
  readonly unreadable: readonly string[];
};

/**
 * Searches a path for databases, nearest to the top first, and stops after about `entriesMax` entries. It follows no
 * link below the path, and skips Git's own files and what `isWanted` rejects.
 */
export function findDatabases(
  path: string,
  rule: DatabaseRule,
  entriesMax: number,
  isWanted: (name: string) => boolean = () => true,
): FoundFiles {
  const found = { databases: [] as string[], others: [] as string[], unreadable: [] as string[] };
  const facts = statFileSync(path);
  if (facts?.isFile === true) {
    const file = { name: basename(path), head: headOf(path, rule.headBytes) };
    found[rule.databaseFilesAmong([file]).length > 0 ? 'databases' : 'others'].push('');
  }
  const dirs = facts?.isDirectory === true ? [''] : [];
  let leftCount = entriesMax;
  for (const dir of dirs) {
    if (leftCount <= 0) break;
    const entries = entriesOf(join(path, dir))?.filter((one) => isWanted(join(dir, one.name))) ?? null;
    if (entries === null) found.unreadable.push(dir);
    else if (rule.isDatabaseDirectory(entries.map((one) => one.name))) found.databases.push(dir);
    else {
      const files = entries.slice(0, leftCount).map((one) => ({
        name: one.name,
        head: one.isFile() ? headOf(join(path, dir, one.name), rule.headBytes) : '',
      }));
      leftCount -= files.length;
      const databases = new Set(rule.databaseFilesAmong(files));
      for (const one of entries) {
        const list = databases.has(one.name) ? found.databases : one.isDirectory() ? dirs : found.others;
        list.push(join(dir, one.name));
      }
    }
  }
  return found;
}

function entriesOf(dir: string): Dirent[] | null {
  try {
    return readdirSync(dir, { withFileTypes: true }).filter((one) => one.name !== '.git');
  } catch {
    return null;
  }
}

/** Empty if the file can't be read. */
function headOf(file: string, sizeBytes: number): string {
  try {
    // NOTE: a container may have replaced the file with a pipe, which would block.
    const fd = openSync(file, constants.O_RDONLY | constants.O_NONBLOCK);
    try {
      const head = Buffer.alloc(sizeBytes);
      return head.toString('latin1', 0, readSync(fd, head, 0, sizeBytes, 0));
    } finally {
      closeSync(fd);
    }
  } catch {
    return '';
  }
}
