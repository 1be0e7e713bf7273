import { isRecord, type JsonRecord, parseJson, textIn, textMapIn } from '../base/record.ts';
import { commandOf, portOfCommand, procfileCommand } from './command.ts';
import { nodeVersionOf, type Packages, packagesOf } from './node-packages.ts';
import {
  firstFile,
  type Folder,
  portIn,
  type Recipe,
  type RecipeOptions,
  unknownProject,
} from './recipe.ts';
import { siteRecipe } from './static-site.ts';
import { fill, installLine, listOf } from './template.ts';

type NodeProject = {
  readonly folder: Folder;
  readonly manifest: JsonRecord;
  readonly scripts: Readonly<Record<string, string>>;
  readonly packages: Packages;
  readonly version: string;
  /** Whether it depends on a package, also for development. */
  readonly has: (name: string) => boolean;
};

/** null: the folder has no package.json. Errors: CLI_UNKNOWN_PROJECT. */
export function nodeRecipe(folder: Folder, options: RecipeOptions): Recipe | null {
  const text = folder.text('package.json');
  if (text === null) return null;
  const manifest = parseJson(text);
  if (!isRecord(manifest))
    throw unknownProject('package.json is not valid JSON', 'npm pkg get name shows the mistake');
  const needed = { ...textMapIn(manifest, 'dependencies'), ...textMapIn(manifest, 'devDependencies') };
  const project = {
    folder,
    manifest,
    scripts: textMapIn(manifest, 'scripts'),
    packages: packagesOf(folder, manifest),
    version: nodeVersionOf(folder, manifest),
    has: (name: string): boolean => Object.hasOwn(needed, name),
  };
  const start = startOf(project);
  if (start !== null) return serverRecipe(project, start, options);
  const site = project.scripts['build'] === undefined ? null : siteOf(project);
  if (site !== null) {
    const recipe = siteRecipe({
      title: `a static build into ${site.dir}/ (Node.js ${project.version}, ${project.packages.manager})`,
      build: buildStage(project, null),
      source: `--from=build /app/${site.dir}`,
      isSinglePage: site.isSinglePage,
    });
    return { ...recipe, notes: project.packages.notes };
  }
  const entry = entryOf(project);
  if (entry !== undefined) return serverRecipe(project, `node ${entry}`, options);
  throw unknownProject(
    'package.json has no script that starts a server for production, and no known static build',
    'add a script, such as: npm pkg set scripts.start="node server.js"; or add a Dockerfile',
  );
}

const developmentServer = new RegExp(
  '(?:^|\\s)(?:vite(?: dev| serve| preview| -.*|$)|(?:react-scripts|craco|docusaurus) start|gatsby develop|' +
    '(?:ng|vue-cli-service|webpack) serve|(?:astro|nux[ti]|vitepress) (?:dev|preview)|' +
    'webpack-dev-server|parcel|live-server|eleventy)',
);

/** Package → the server that its build writes. */
const builtServers: Readonly<Record<string, string>> = {
  nuxt: '.output/server/index.mjs',
  '@sveltejs/adapter-node': 'build/index.js',
  '@astrojs/node': 'dist/server/entry.mjs',
};

/** The line that starts the server in production. null: there is none. */
function startOf(project: NodeProject): string | null {
  const { folder, scripts, has } = project;
  if (isNextExport(project)) return null;
  const name = ['start:prod', 'start'].find((one) => scripts[one] !== undefined);
  const line = withScripts(procfileCommand(folder) ?? (name ? `npm run ${name}` : ''), scripts);
  if (line !== '' && !developmentServer.test(line))
    return line.replace(/^nodemon(?= [\w./]\S*$)/, 'node').replace(/^next(?: dev.*)?$/, 'next start');
  if (has('next')) return 'next start';
  const built = Object.entries(builtServers).find(([one]) => has(one))?.[1];
  return built === undefined ? null : `node ${built}`;
}

/** Replaces calls of scripts by their commands, because package managers don't pass signals on reliably. */
function withScripts(line: string, scripts: NodeProject['scripts'], depth: number = 0): string {
  if (depth > 3) return line;
  const call = /(?<=^|&& )(?:npm|pnpm|yarn)(?: run)? ([\w:.-]+)(?=$| &&)/g;
  return line.trim().replace(call, (whole, name: string) => {
    if (!Object.hasOwn(scripts, name)) return whole;
    // The image has been built already.
    if (name === 'build') return 'true';
    const steps = [scripts[`pre${name}`], scripts[name]].filter((one) => one !== undefined);
    return withScripts(steps.join(' && '), scripts, depth + 1).replace(/^true && /, '');
  });
}

function configOf({ folder }: NodeProject, tool: string): string {
  const name = folder.names('.').find((one) => one.startsWith(`${tool}.config.`));
  return (name === undefined ? '' : (folder.text(name) ?? '')).replace(/^[ \t]*\/\/.*$/gm, '');
}

function isNextExport(project: NodeProject): boolean {
  return /\boutput:\s*['"]export['"]/.test(configOf(project, 'next'));
}

/** Where the script `build` puts a site. null: that is unknown, or the result needs a server. */
function siteOf(project: NodeProject): { readonly dir: string; readonly isSinglePage: boolean } | null {
  const { folder, has } = project;
  const pages = (dir: string): { dir: string; isSinglePage: boolean } => ({ dir, isSinglePage: false });
  if (isNextExport(project)) return pages('out');
  if (has('@sveltejs/kit')) return has('@sveltejs/adapter-static') ? pages('build') : null;
  if (has('@docusaurus/core')) return pages('build');
  if (has('astro')) return pages('dist');
  if (has('gatsby')) return pages('public');
  if (has('@11ty/eleventy')) return pages('_site');
  if (has('react-scripts')) return { dir: 'build', isSinglePage: true };
  if (has('@angular/cli')) {
    const config = folder.text('angular.json') ?? '';
    const name = /"projects":\s*\{\s*"([\w.-]+)"/.exec(config)?.[1] ?? '';
    const dir = /"outputPath":\s*"([\w./-]+)"/.exec(config)?.[1] ?? `dist/${name}`;
    return { dir: config.includes(':application"') ? `${dir}/browser` : dir, isSinglePage: true };
  }
  if (!['vite', '@vue/cli-service', 'parcel', 'webpack-dev-server'].some(has)) return null;
  const dir = /\boutDir:\s*['"](?:\.\.?\/)?([\w./-]+)['"]/.exec(configOf(project, 'vite'))?.[1];
  return { dir: dir ?? 'dist', isSinglePage: true };
}

/** The file of a server that has no script. A library or a page may have an index.js, too. */
function entryOf({ folder, manifest }: NodeProject): string | undefined {
  return [textIn(manifest, 'main'), 'server.js', 'app.js', 'index.js'].find(
    (one) => /^[\w./-]+$/.test(one) && /\.listen\(/.test(folder.text(one) ?? ''),
  );
}

function serverRecipe(project: NodeProject, start: string, options: RecipeOptions): Recipe {
  const { packages, version, has } = project;
  const port = options.port ?? portOfCommand(start) ?? fixedPortOf(project, start) ?? 3000;
  // Anything but a plain `node FILE` may need a package for development, as Next.js needs TypeScript.
  const prune =
    /^(?:\w+=\S+ )*node [\w./][\w./-]*$/.test(start) && !has('prisma') ? packages.prune : null;
  const check =
    `require('http').get('http://127.0.0.1:${port}/', ` +
    '(response) => process.exit(response.statusCode < 500 ? 0 : 1))';
  return {
    title: `a Node.js server (Node.js ${version}, ${packages.manager}): ${start}`,
    dockerfile: fill('node-server.dockerfile', {
      build: buildStage(project, prune),
      version,
      tool: new RegExp(`\\b${packages.manager}\\b`).test(start) ? packages.tool : '',
      libraries: installLine(has('prisma') ? ['openssl'] : []),
      port: String(port),
      command: commandOf(start),
    }),
    port,
    needsInit: true,
    additions: [
      fill('variables.yaml'),
      fill('port.yaml', { port: String(port) }),
      fill('healthcheck.yaml', { test: listOf(['CMD', 'node', '-e', check]) }),
    ],
    notes: packages.notes,
  };
}

/** The port in the source of a server that doesn't read PORT. */
function fixedPortOf({ folder }: NodeProject, start: string): number | null {
  const named = /(?:node|tsx) (?:-\S+ )*([\w./-]+)$/.exec(start)?.[1];
  if (named === undefined) return null;
  const source = named.replace(/^(?:\.\/)?(?:dist|build)\/(.*?)(?:\.js)?$/, 'src/$1.ts');
  const text = folder.text(firstFile(folder, [named, `${named}.js`, source]) ?? named) ?? '';
  if (/env(?:\.|\[['"])PORT\b/.test(text)) return null;
  return portIn(/\.listen\(\s*(\d+)/.exec(text)?.[1] ?? /\bport\s*[:=]\s*(\d+)/i.exec(text)?.[1]);
}

function buildStage({ packages, scripts, version }: NodeProject, prune: string | null): string {
  const { files, manager, tool, install } = packages;
  const before =
    files === null
      ? 'COPY . .'
      : `# The packages are only installed again when these files change.\nCOPY ${files.join(' ')} ./`;
  const after = [
    ...(files === null ? [] : ['COPY . .']),
    ...(scripts['build'] === undefined ? [] : [`RUN ${manager} run build`]),
    ...(prune === null ? [] : [`RUN --mount=type=cache,target=/cache ${prune}`]),
  ];
  return fill('node-build.dockerfile', { version, tool, before, install, after: after.join('\n') });
}
