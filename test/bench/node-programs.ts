import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';

/** This Node.js and its libraries: the image has a shell only. */
export function copyPrograms(dir: string, programs: readonly string[]): void {
  mkdirSync(dir, { recursive: true });
  copyFileSync(process.execPath, join(dir, 'node'));
  const libraries = execFileSync('ldd', [process.execPath], { encoding: 'utf8' }).matchAll(
    /(\/\S+\/([^/\s]+)) \(0x/g,
  );
  for (const [, path = '', name = ''] of libraries)
    copyFileSync(path, join(dir, name.startsWith('ld-') ? 'ld.so' : name));
  for (const name of programs) copyFileSync(join(import.meta.dirname, name), join(dir, name));
}

export const node = ['/srv/ld.so', '--library-path', '/srv', '/srv/node'];
