import type { Folder, Recipe, RecipeOptions } from './recipe.ts';
import { excludeFlags, withVariables } from './steps.ts';
import { fill } from './template.ts';
import { releaseSuffix } from './base-tags.ts';

type Site = {
  readonly title: string;
  /** The stage that builds the files; '' for none. */
  readonly build: string;
  /** The words of COPY that name the files. */
  readonly source: string;
  /** Whether index.html answers for unknown paths, because a script in the browser routes them. */
  readonly isSinglePage: boolean;
  /** See `releaseSuffix`. */
  readonly release?: string;
};

export function siteRecipe({ title, build, source, isSinglePage, release = '' }: Site): Recipe {
  const server = fill('nginx.dockerfile', {
    source,
    release,
    fallback: isSinglePage ? '/index.html' : '=404',
  });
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

/** The recipe of a site whose generated Dockerfile stays as it is. */
export function keptSiteRecipe(dockerfile: string): Recipe {
  const site = siteRecipe({ title: 'a static site', build: '', source: '.', isSinglePage: false });
  return { ...site, dockerfile, builtIn: dockerfile.includes(withVariables) ? true : [] };
}

/** The directory that has the project's index.html. */
export function pagesDirOf(folder: Folder): string | undefined {
  return ['.', 'public', 'site', 'www', 'html', 'dist', 'docs'].find(
    (one) => folder.text(`${one}/index.html`) !== null,
  );
}

export function htmlRecipe(source: string, options: RecipeOptions): Recipe {
  const title = source === '.' ? 'plain HTML' : `plain HTML in ${source}/`;
  return siteRecipe({
    title,
    build: '',
    source: excludeFlags(options) + source,
    isSinglePage: false,
    release: releaseSuffix('nginx', '', options),
  });
}
