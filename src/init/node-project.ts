import { isRecord, type JsonRecord, parseJson, textMapIn } from '../base/record.ts';
import { hasLockFile, isWorkspaceTop, type Packages, packagesOf } from './node-packages.ts';
import { nodeVersionOf } from './node-version.ts';
import { type Folder, type RecipeOptions, unknownProject } from './recipe.ts';

export type NodeProject = {
  readonly folder: Folder;
  readonly manifest: JsonRecord;
  readonly scripts: Readonly<Record<string, string>>;
  readonly packages: Packages;
  readonly version: string;
  /** Whether it depends on a package, also for development. */
  readonly has: (name: string) => boolean;
  /** Below /app for a member of a workspace, whose packages are installed from the top. */
  readonly workDir: string;
  readonly build: string | undefined;
};

/** null: the folder has no package.json. Errors: CLI_UNKNOWN_PROJECT. */
export function nodeProjectOf(folder: Folder, options: RecipeOptions): NodeProject | null {
  if (folder.text('package.json') === null) return null;
  const isMember = folder !== options.top && isWorkspaceTop(options.top) && !hasLockFile(folder);
  const root = isMember ? options.top : folder;
  const [manifest, ofRoot] = [manifestOf(folder), manifestOf(root)];
  const needed = { ...textMapIn(manifest, 'dependencies'), ...textMapIn(manifest, 'devDependencies') };
  const scripts = textMapIn(manifest, 'scripts');
  const { running } = options;
  const version = nodeVersionOf(root, ofRoot, running?.nodeMajor);
  // Another Dockerfile would replace the containers, so an application keeps its own until it gets another Node.js.
  const isPlainNpm = running?.hasPlainNpm === true && running.nodeMajor === Number.parseInt(version, 10);
  const packages = packagesOf(root, ofRoot, isPlainNpm);
  const run = `${packages.manager} run build`;
  // The script at the top also builds the members that this one imports.
  const ofTop = isMember && 'build' in textMapIn(ofRoot, 'scripts') ? `cd /app && ${run}` : undefined;
  return {
    folder,
    manifest,
    scripts,
    packages,
    version: options.edition.hasExactNode ? version : version.replace(/\..*/, ''),
    has: (name) => Object.hasOwn(needed, name),
    workDir: isMember ? `/app/${options.dir}` : '/app',
    build: options.buildCommand ?? ofTop ?? ('build' in scripts ? run : undefined),
  };
}

function manifestOf(folder: Folder): JsonRecord {
  const manifest = parseJson(folder.text('package.json') ?? '{}', 'package.json');
  if (isRecord(manifest)) return manifest;
  throw unknownProject('package.json is not valid JSON', 'npm pkg get name shows the mistake');
}

/** A line and the scripts that it calls, one on each line. This is only read, and never run. */
export function withCalledScripts(line: string, { scripts }: Pick<NodeProject, 'scripts'>): string {
  const lines = new Set([line]);
  for (const one of lines)
    for (const [, name = ''] of one.matchAll(/\b(?:npm|pnpm|yarn)(?: run)?[ :]([\w:.-]+)/g))
      for (const key of [`pre${name}`, name])
        if (Object.hasOwn(scripts, key)) lines.add(scripts[key] ?? '');
  return [...lines].join('\n');
}
