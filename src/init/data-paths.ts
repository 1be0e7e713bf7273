import { shellWord } from '../base/shell-word.ts';
import { isWithin } from '../base/absolute-path.ts';
import { appOptionsProblem } from '../model/app-options.ts';
import { isDatabaseName } from '../model/generated-keys.ts';
import { type Folder, pathsIn, type RecipeOptions, sourcesIn } from './recipe.ts';
import { volumePath } from './steps.ts';

const quotedPath =
  /(?<!(?:[+,/]|\bfrom|\brequire\() *)(['"`])(?:file:|sqlite:\/\/\/)?([\w./-]*\/[\w.-]*)\1/g;

/**
 * Warns of directories for databases and uploads that the sources name, and that the image lacks. Git stores no empty
 * directory, and SQLite's error doesn't name the path. Modules and parts of longer paths are left out.
 */
export function missingDataDirs(folder: Folder, workDir: string, options: RecipeOptions): string[] {
  const { volumes = [], mounted = [], suggest } = options;
  const kept = [...volumes, ...mounted].map((one) => volumePath(one, workDir));
  const present = pathsIn(folder).map((one) => `/${one}`);
  const found = new Map<string, string>();
  for (const { path, text } of sourcesIn(folder))
    for (const { 2: named = '', index } of text.matchAll(quotedPath)) {
      const given = dataDirOf(named);
      if (given === null || appOptionsProblem({ volumes: [given] }) !== null) continue;
      const dir = volumePath(given, workDir);
      const inside = isWithin(workDir, dir) ? dir.slice(workDir.length) : null;
      const exists = inside !== null && present.some((one) => one.endsWith(inside));
      if (!exists && ![...kept, '/tmp'].some((one) => isWithin(one, dir)) && !found.has(dir))
        found.set(dir, `${path}:${text.slice(0, index).split('\n').length} names ${named}`);
    }
  return [...found]
    .slice(0, 3)
    .map(
      ([dir, sign]) =>
        `${sign}, but the project lacks that directory. If the server writes there: ` +
        suggest(`--volume ${shellWord(dir)}`),
    );
}

/** `/uploads` is usually the path of a URL. */
function dataDirOf(path: string): string | null {
  if (isDatabaseName(path)) return path.slice(0, path.lastIndexOf('/')) || null;
  return /^(?!\/)(?:.*\/)?uploads\/?$/.test(path) ? path : null;
}
