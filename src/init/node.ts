import { textIn, textMapIn } from '../base/record.ts';
import { shellWord } from '../base/shell-word.ts';
import { commandOf, isForDevelopment, isPlain, lineOf, processesOf } from './command.ts';
import { migrationsIn, projectDirs, projectsBelow, startScriptIn } from './project-layout.ts';
import { nodePortOf } from './node-port.ts';
import { type NodeProject, nodeProjectOf, withCalledScripts } from './node-project.ts';
import { siteOf } from './node-site.ts';
import {
  firstFile,
  type Folder,
  type Recipe,
  type RecipeOptions,
  sourcesIn,
  unknownProject,
} from './recipe.ts';
import { siteRecipe } from './static-site.ts';
import { buildStep, digestStep, excludeFlags, volumeSteps, withVariables } from './steps.ts';
import { fill, installLine, listOf } from './template.ts';
import { releaseSuffix } from './base-tags.ts';

/** null: the folder has no package.json. Errors: CLI_UNKNOWN_PROJECT. */
export function nodeRecipe(folder: Folder, options: RecipeOptions): Recipe | null {
  const project = nodeProjectOf(folder, options);
  if (project === null) return null;
  const given = options.startCommand ?? (options.keptCommand && lineOf(options.keptCommand));
  if (given !== undefined) return serverRecipe(project, given, options);
  const own = ownStartOf(project);
  const lines = withCalledScripts(own ?? '', project);
  const unfit = own === undefined ? undefined : whyUnfit(lines, project);
  const site = project.build === undefined ? null : siteOf(project);
  const isOnlySite = site?.isSinglePage === false && !runsFile.test(lines);
  if (own !== undefined && unfit === undefined && !isOnlySite)
    return { ...serverRecipe(project, own, options), warnings: startDoubts(lines, project, options) };
  const other = builtServerOf(project) ?? entryOf(project, lines);
  const toName =
    'to name the command: ' +
    options.suggest(`--start-command ${shellWord((site && other) ?? 'COMMAND')}`);
  // An application that runs such a script follows its changes. Another command could lack one of its steps.
  const runsUnfit =
    whyUnfit(withCalledScripts(lineOf(options.running?.command ?? []), project), project) !== undefined;
  const hasNoOther = (site ?? other) === undefined && options.running?.runtime === 'node';
  if (
    own !== undefined &&
    unfit !== undefined &&
    !options.edition.refusesUnsafeProjects &&
    (runsUnfit || hasNoOther)
  )
    return { ...serverRecipe(project, own, options), warnings: [`${unfit}; ${toName}`] };
  if (site !== null) {
    const hasServer =
      !isOnlySite && (other !== undefined || ['express', 'fastify', 'koa', 'hono'].some(project.has));
    const warnings = hasServer
      ? [`the project also seems to have a server, which is not started; ${toName}`]
      : [];
    return { ...builtSiteRecipe(project, site, options), warnings };
  }
  if (other === undefined) throw noServer(project, unfit, options);
  const warnings = unfit === undefined ? [] : [`${unfit}, so \`${other}\` runs instead; ${toName}`];
  return { ...serverRecipe(project, other, options), warnings };
}

export function builtSiteRecipe(
  project: NodeProject,
  site: NonNullable<ReturnType<typeof siteOf>>,
  options: RecipeOptions,
): Recipe {
  const recipe = siteRecipe({
    title: `a static build into ${site.dir}/ (Node.js ${project.version}, ${project.packages.manager})`,
    build: buildStage(project, null, options),
    source: `--from=build ${project.workDir}/${site.dir}`,
    isSinglePage: site.isSinglePage,
    release: releaseSuffix('nginx', '', options),
  });
  return { ...recipe, needsTop: project.workDir !== '/app', notes: project.packages.notes };
}

/**
 * What the guess of the command `start` rests on: the text of its scripts, and what stands in for a missing script.
 * A static site has no command.
 */
export function nodeStartInputs(project: NodeProject, start: string): unknown[] {
  const { folder, manifest, scripts, has } = project;
  const lines = withCalledScripts(ownStartOf(project) ?? '', project);
  const builtServer = builtServerOf(project);
  const file = runsFile.exec(start)?.[1] ?? '';
  const isFoundWithoutScript = builtServer === undefined && !lines.includes(file);
  return [
    lines,
    ['bun', 'deno'].filter((one) => lines.includes(one) && has(one)),
    isFoundWithoutScript ? [textIn(manifest, 'main'), scripts['dev'], listens(folder, file)] : null,
    runsFile.test(lines)
      ? hasProgram(project, lines)
      : [builtServer, siteOf(project)?.isSinglePage === false],
    start === '' ? entryOf(project, lines) : null,
  ];
}

/** Whether the project has or builds a server that Node.js runs. */
export function hasNodeServer(project: NodeProject): boolean {
  const lines = withCalledScripts(ownStartOf(project) ?? '', project);
  return hasProgram(project, lines) || (builtServerOf(project) ?? entryOf(project, lines)) !== undefined;
}

/** Whether these lines run a file that the project has, or may build. */
function hasProgram({ folder, build }: NodeProject, lines: string): boolean {
  const file = runsFile.exec(lines)?.[1];
  return file !== undefined && (build ?? firstFile(folder, [file, `${file}.js`])) !== undefined;
}

function listens(folder: Folder, path: string): boolean {
  return folder.text(path)?.includes('.listen(') === true;
}

const runsFile = /(?:^|\s)(?:node|tsx|ts-node)(?: -\S+)* ([\w./][\w./-]*)/m;

/** The line with which the project starts itself. */
export function ownStartOf({ folder, scripts }: NodeProject): string | undefined {
  const web = processesOf(folder).get('web');
  const names =
    web === undefined
      ? ['start:prod', 'start']
      : (/^(?:npm|pnpm|yarn)(?: run)? ([\w:.-]+)$/.exec(web)?.slice(1) ?? []);
  const name = names.find((one) => Object.hasOwn(scripts, one) && scripts[one]?.trim());
  const script = scripts[name ?? ''] ?? '';
  const needsNpm = !isPlain(script) || Object.hasOwn(scripts, `pre${name}`);
  if (name === undefined) return web;
  return needsNpm ? `npm run ${name}` : script;
}

function whyUnfit(lines: string, { has, folder }: NodeProject): string | undefined {
  const line = lines.split('\n').find(isForDevelopment);
  if (line !== undefined) return `\`${line}\` starts a server for development`;
  const isPassedOn =
    /\s(?:-w|-F|-r|--workspaces?|--filter|--prefix|workspace)\b|\b(?:cd|turbo|lerna|nx) /.test(lines);
  const member = projectDirs(folder).find(
    (dir) =>
      isForDevelopment(startScriptIn(folder, dir)) &&
      (lines.includes(dir.replace(/.*\//, '')) || /\b(?:turbo|lerna|workspaces)\b/.test(lines)),
  );
  if (isPassedOn && member !== undefined)
    return `the script leads to ${member}, which starts a server for development`;
  const runtime = /(?:^|\s)(bun|deno)x? /.exec(lines)?.[1];
  return runtime === undefined || has(runtime)
    ? undefined
    : `the script needs ${runtime}, which the image lacks`;
}

function startDoubts(
  lines: string,
  { folder, build }: NodeProject,
  { suggest }: RecipeOptions,
): string[] {
  const file = runsFile.exec(lines)?.[1];
  const toName = `to name another command: ${suggest('--start-command COMMAND')}`;
  if (file === undefined)
    return /\b(?:next|nest|nuxt|strapi|fastify) start\b|\w-serve |\bpm2-runtime /.test(lines)
      ? []
      : [
          `it is not known whether \`${lines.split('\n').at(-1)}\` starts a server for production; ${toName}`,
        ];
  const isOnlySource = folder.text(file) === null && folder.text(file.replace(/\.js$/, '.ts')) !== null;
  const isNeverBuilt =
    build === undefined && /^(?:\.\/)?(?:dist|build)\//.test(file) && folder.text(file) === null;
  if (isNeverBuilt)
    return [`nothing builds ${file}; to name the command: ${suggest('--build-command COMMAND')}`];
  return isOnlySource
    ? [`${file} does not exist, and the build may write it to another directory; ${toName}`]
    : [];
}

/** Package → the server that its build writes. */
const builtServers: Readonly<Record<string, string>> = {
  nuxt: '.output/server/index.mjs',
  '@sveltejs/adapter-node': 'build/index.js',
  '@astrojs/node': 'dist/server/entry.mjs',
};

function builtServerOf({ has, folder, build }: NodeProject): string | undefined {
  if (build === undefined) return undefined;
  if (has('next') && ['app', 'pages', 'src'].some((one) => folder.names('.').includes(one)))
    return 'next start';
  const built = Object.entries(builtServers).find(([one]) => has(one))?.[1];
  return built && `node ${built}`;
}

/** Starts a server that has no script for production. A library or a page may have an index.js, too. */
function entryOf({ folder, manifest, scripts }: NodeProject, lines: string): string | undefined {
  const named = `${lines} ${scripts['dev'] ?? ''}`.split(/\s+/).flatMap((one) => [one, `${one}.js`]);
  const file = [...named, textIn(manifest, 'main'), 'server.js', 'app.js', 'index.js'].find(
    (one) => /^(?:\.\/)?\w[\w/-]*(?:\.[cm]?js)?$/.test(one) && listens(folder, one),
  );
  return file && `node ${file}`;
}

/** A command to suggest, which runs the file that a script for development watches. */
function likelyStartOf({ folder, manifest, scripts, has }: NodeProject): string {
  const words = [
    scripts['start'],
    scripts['dev'],
    ...Object.values(scripts).filter(isForDevelopment),
    folder.text('nodemon.json'),
    textIn(manifest, 'main'),
  ]
    .join(' ')
    .split(/[\s"']+/);
  const file = words.find(
    (one) => /^(?:\.\/)?\w[\w/-]*\.[cm]?[jt]s$/.test(one) && folder.text(one) !== null,
  );
  if (file === undefined) return 'COMMAND';
  if (file.endsWith('js')) return `${has('@babel/node') ? 'babel-node' : 'node'} ${file}`;
  if (has('tsx')) return `tsx ${file}`;
  return `${has('ts-node') || has('ts-node-dev') ? 'ts-node --transpile-only' : 'node'} ${file}`;
}

function noServer(project: NodeProject, unfit: string | undefined, options: RecipeOptions): Error {
  const { folder, has } = project;
  if (has('@sveltejs/kit') || has('astro'))
    return unknownProject(
      'the adapter of this project builds neither a server for Node.js nor a static site',
      `install ${has('astro') ? '@astrojs/node' : '@sveltejs/adapter-node'}, ` +
        "and name it in the project's configuration",
    );
  const below = projectsBelow(folder, options);
  return unknownProject(
    unfit ?? 'package.json has no script that starts a server for production, and no known static build',
    `${below === null ? '' : `${below}; or `}name the command: ` +
      `${options.suggest(`--start-command ${shellWord(likelyStartOf(project))}`)}; or add a Dockerfile`,
  );
}

function serverRecipe(project: NodeProject, start: string, options: RecipeOptions): Recipe {
  const { folder, packages, version, has, workDir } = project;
  const lines = withCalledScripts(start, project);
  const port = options.port ?? options.keptPort ?? nodePortOf(project, start);
  // Anything but a plain `node FILE` may need a package for development, as Next.js needs TypeScript.
  const needsTools =
    !/^node [\w./][\w./-]*$/.test(start) ||
    has('prisma') ||
    importsTools(project) ||
    options.migrateCommand !== undefined ||
    migrationsIn(folder) !== null ||
    [...processesOf(folder).keys()].some((one) => one !== 'web');
  const check = fill('node-check.txt', { port: String(port) })
    .trim()
    .replaceAll('\n', ' ');
  // Node.js refuses to start without a file that it is told to read.
  const readsDotenv = /--env-file[= ](?:\.\/)?\.env(?!\S)/.test(
    [lines, ...Object.values(project.scripts)].join(' '),
  );
  return {
    title: `a Node.js server (Node.js ${version}, ${packages.manager}): ${start}`,
    dockerfile: fill('node-server.dockerfile', {
      build: buildStage(project, needsTools ? null : packages.prune, options),
      version,
      release: releaseSuffix('node', version, options),
      tool: needsTools ? packages.tool : '',
      libraries: installLine(has('prisma') ? ['openssl'] : []),
      listen: options.edition.opensLocalhost
        ? fill('node-listen.dockerfile', { port: String(port) })
        : '',
      path: searchPathOf(project),
      workDir,
      volumes: `${readsDotenv ? 'RUN touch .env\n' : ''}${volumeSteps(options, workDir)}`,
      port: String(port),
      command: options.keptCommand === undefined ? commandOf(start) : listOf(options.keptCommand),
    }),
    port,
    needsInit: true,
    workDir,
    needsTop: workDir !== '/app',
    builtIn: project.build === undefined ? [] : true,
    start: lines,
    check: ['node', '-e', check],
    notes: packages.notes,
    warnings: [],
  };
}

/** Whether the sources import a package that is only listed for development. */
function importsTools({ folder, manifest }: NodeProject): boolean {
  const tools = textMapIn(manifest, 'devDependencies');
  return sourcesIn(folder)
    .filter(({ path }) => !/^[^/]*(?:\.config|rc)\.\w+$/.test(path))
    .flatMap(({ text }) => [
      ...text.matchAll(/\b(?:require\(|from |import )['"]((?:@[\w.-]+\/)?[\w.-]+)/g),
    ])
    .some(([, name = '']) => Object.hasOwn(tools, name));
}

function searchPathOf({ workDir }: NodeProject): string {
  return [...new Set([workDir, '/app'])]
    .map((one) => `${one.replaceAll(' ', '\\ ')}/node_modules/.bin`)
    .join(':');
}

function buildStage(project: NodeProject, prune: string | null, options: RecipeOptions): string {
  const { version, workDir, build } = project;
  const { files, tool, install } = project.packages;
  const copy = `COPY ${excludeFlags(options)}. .`;
  const before =
    files === null
      ? copy
      : `# The packages are only installed again when these files change.\nCOPY ${files.join(' ')} ./`;
  const after = [
    ...(files === null ? [] : [copy]),
    ...(workDir === '/app' ? [] : [`WORKDIR ${workDir}`]),
    ...(build === undefined ? [] : [buildStep(build)]),
    ...(prune === null ? [] : [`RUN --mount=type=cache,target=/cache ${withVariables} ${prune}`]),
  ];
  const path = searchPathOf(project);
  return fill('node-build.dockerfile', {
    version,
    release: releaseSuffix('node', version, options),
    tool,
    path,
    // Without a build script, `postinstall` often builds.
    before:
      build === undefined && 'postinstall' in project.scripts ? `${before}\n${digestStep}` : before,
    withVariables,
    install,
    after: after.join('\n'),
  });
}
