import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/** Writes text files, a hundred to a directory. Like programs, they can be compressed to about half their size. */
export function writeFiles(
  dir: string,
  { count, eachBytes }: { readonly count: number; readonly eachBytes: number },
): void {
  for (let index = 0; index < count; index += 1) {
    const part = join(dir, String(Math.floor(index / 100)));
    if (index % 100 === 0) mkdirSync(part, { recursive: true });
    writeFileSync(join(part, String(index)), randomBytes(eachBytes / 2).toString('hex'));
  }
}
