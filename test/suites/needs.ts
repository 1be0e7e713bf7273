import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import type { Source } from './checkout.ts';
import { kindOf, root } from './suites.ts';

const textOf = (file: string): string => readFileSync(join(root, file), 'utf8');

/** A file, and all files below test/ that it imports, also through other ones. */
export function withHelpers(file: string): string[] {
  const found = new Set([file]);
  for (const one of found)
    for (const [, path = ''] of textOf(one).matchAll(/(?:from |import\(?\s*)'(\.[^']*\.ts)'/g)) {
      const imported = join(dirname(one), path);
      // Some tests have sample code in their strings.
      if (imported.startsWith('test/') && existsSync(join(root, imported))) found.add(imported);
    }
  return [...found];
}

/** The digest that a pass of these files belongs to. It only covers Markdown if one of them may read a page. */
export function digestFor(files: readonly string[], { code, pages }: Source): string {
  const mayReadPage = (file: string): boolean =>
    file.startsWith('test/tidy/') || /\.md['"`]/.test(textOf(file));
  return files.flatMap(withHelpers).some(mayReadPage) ? `${code}+${pages}` : code;
}

/** Whether an end-to-end file skips tests on some kernels, with a reason from `kernelLacks`. */
export const dependsOnKernel = (file: string): boolean =>
  kindOf(file) === 'e2e' && textOf(file).includes('kernelLacks(');
