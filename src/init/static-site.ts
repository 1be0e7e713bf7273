import { firstFile, type Folder, type Recipe, type RecipeOptions } from './recipe.ts';
import { excludeFlags } from './steps.ts';
import { fill } from './template.ts';

type Site = {
  readonly title: string;
  /** The stage that builds the files; '' for none. */
  readonly build: string;
  /** The words of COPY that name the files. */
  readonly source: string;
  /** Whether index.html answers for unknown paths, because a script in the browser routes them. */
  readonly isSinglePage: boolean;
};

export function siteRecipe({ title, build, source, isSinglePage }: Site): Recipe {
  const server = fill('nginx.dockerfile', { source, fallback: isSinglePage ? '/index.html' : '=404' });
  return {
    title,
    dockerfile: build === '' ? server : `${build}\n${server}`,
    port: 8080,
    needsInit: false,
    workDir: null,
    builtIn: build === '' ? [] : true,
    start: '',
    check: ['curl', '-fsSo', '/dev/null', 'http://127.0.0.1:8080/'],
    warnings: [],
    notes: [],
  };
}

/** null: the folder has no page. */
export function htmlRecipe(folder: Folder, options: RecipeOptions): Recipe | null {
  const dirs = ['.', 'public', 'site', 'www', 'html', 'dist', 'docs'];
  const page = firstFile(
    folder,
    dirs.map((one) => `${one}/index.html`),
  );
  if (page === undefined) return null;
  const source = page.replace('/index.html', '');
  const title = source === '.' ? 'plain HTML' : `plain HTML in ${source}/`;
  return siteRecipe({ title, build: '', source: excludeFlags(options) + source, isSinglePage: false });
}
