import { isWorkspaceTop } from './node-packages.ts';
import type { NodeProject } from './node-project.ts';

/** Where the script `build` puts a site. null: that is unknown, or the result needs a server. */
export function siteOf(
  project: NodeProject,
): { readonly dir: string; readonly isSinglePage: boolean } | null {
  const { folder, has } = project;
  const pages = (dir: string): { dir: string; isSinglePage: boolean } => ({ dir, isSinglePage: false });
  if (isNextExport(project)) return pages('out');
  if (has('@sveltejs/kit')) return has('@sveltejs/adapter-static') ? pages('build') : null;
  if (has('@docusaurus/core')) return pages('build');
  if (has('astro'))
    return /\badapter:/.test(configOf(project, 'astro')) || has('@astrojs/node') ? null : pages('dist');
  if (has('gatsby')) return pages('public');
  if (has('@11ty/eleventy'))
    return pages(
      /\boutput:\s*['"](?:\.\/)?([\w/-]+)['"]/.exec(configOf(project, 'eleventy'))?.[1] ?? '_site',
    );
  if (has('react-scripts')) return { dir: 'build', isSinglePage: true };
  if (has('@angular/cli')) {
    const config = folder.text('angular.json') ?? '';
    const name = /"projects":\s*\{\s*"([\w.-]+)"/.exec(config)?.[1] ?? '';
    const dir = /"outputPath":\s*"([\w./-]+)"/.exec(config)?.[1] ?? `dist/${name}`;
    return { dir: config.includes(':application"') ? `${dir}/browser` : dir, isSinglePage: true };
  }
  if (!['vite', '@vue/cli-service', 'parcel', 'webpack-dev-server'].some(has)) return null;
  // The top of a workspace has the tools of its members.
  if (isWorkspaceTop(folder) && !folder.names('.').some((one) => one === 'index.html' || one === 'src'))
    return null;
  // Without a page, Vite builds a library, or the parts of a framework that needs its server.
  if (has('vite') && folder.text('index.html') === null && !/\broot\b/.test(configOf(project, 'vite')))
    return null;
  const dir = /\boutDir:\s*['"](?:\.\.?\/)?([\w./-]+)['"]/.exec(configOf(project, 'vite'))?.[1];
  return { dir: dir ?? 'dist', isSinglePage: true };
}

function configOf({ folder }: NodeProject, tool: string): string {
  const name = folder
    .names('.')
    .find((one) => one.startsWith(`${tool}.config.`) || one === `.${tool}.js`);
  return (name === undefined ? '' : (folder.text(name) ?? '')).replace(/^[ \t]*\/\/.*$/gm, '');
}

function isNextExport(project: NodeProject): boolean {
  return /\boutput:\s*['"]export['"]/.test(configOf(project, 'next'));
}
