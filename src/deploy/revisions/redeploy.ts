import { relative, resolve } from 'node:path';
import type { Client } from '../../api/client.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { sourceKind } from '../../dockerfile/source-kind.ts';
import { isNameOfFile, sourcesOf } from '../../model/data/mount-kinds.ts';
import { fillKey, seedKey } from '../../model/data/file-keys.ts';
import type { DeploymentOptions } from '../../model/deployment.ts';
import { builtInVariables } from '../../model/generated-keys.ts';
import type { Build, Service } from '../../model/project.ts';
import { imageNameOf } from '../../model/services/names.ts';
import { packTexts } from '../../os/packed-files.ts';
import { listDirSync, pathExistsSync, statFileSync } from '../../os/sync-files.ts';
import type { Reporting } from '../events.ts';
import { isToBuild } from '../images.ts';
import type { LoadedProject } from '../load-project.ts';
import { isDeployer } from '../other-nodes.ts';
import { hasError, invalidProject, withSources } from '../project-error.ts';
import { type Files, inParts, Packer } from '../mounts/copies.ts';
import { allMountsOf, mountsOf, partlyWritten } from '../mounts/project-mounts.ts';
import { isEdited, withTyped } from '../mounts/typed-files.ts';
import { isCreated } from '../mounts/writable-paths.ts';
import { buildsOf } from './keep-source.ts';
import type { Delivery } from '../mounts/delivery.ts';
import { deliveredAgain } from '../mounts/shared-below.ts';

export type Redeployed = Pick<Delivery, 'deployment' | 'files' | 'notes'> & {
  /** The services that keep the image that they have. */
  readonly kept: readonly string[];
  /** Those whose `build` has changed. */
  readonly changed: readonly string[];
};

type Options = Pick<DeploymentOptions, 'pull'> & {
  readonly selected: readonly (readonly [string, Service])[];
  /** Whether files from the disk travel with the project. */
  readonly isPacked: () => Promise<boolean>;
  /** A deployer's limits apply, whoever deploys it. */
  readonly isConfined: boolean;
  /** The files come from the editor, and the cluster places them. */
  readonly isPlaced: boolean;
  readonly build: boolean | null | undefined;
  readonly client: Client<unknown>;
};

/**
 * The mounted files and the images for a project that comes from a revision or from text. What was not edited stays.
 * Errors: ProjectError for files and builds that need a directory which is not here.
 */
export async function* redeployed(loaded: LoadedProject, options: Options): Reporting<Redeployed> {
  const { files: known, unknown } = await knownFiles(loaded, options);
  const hasDirectory = loaded.source.revision?.hasDirectory !== false;
  const { changed, kept, diagnostics } = imagesOf(loaded, options);
  const all = [
    ...diagnostics,
    ...(await missingContexts(loaded, options)),
    ...(hasDirectory ? [] : missingMounts(loaded, options, unknown)),
  ];
  if (hasError(all)) throw invalidProject(all, loaded.files.reader);
  if (all.length > 0) yield { kind: 'diagnostics', ...withSources(all, loaded.files.reader) };
  yield* unbuiltVariables(loaded, kept);
  const fromDisk = new Packer({ mayList: false });
  for (const path of hasDirectory && unknown.length > 0 && (await options.isPacked()) ? unknown : []) {
    const reason = pathExistsSync(path) ? fromDisk.addCopy(path) : undefined;
    if (reason !== undefined)
      yield {
        kind: 'warning',
        message: `${path} stays on this node, with the services that mount it: ${reason}`,
      };
  }
  return { ...deliveredAgain(loaded, known), files: { ...known, ...fromDisk.files }, changed, kept };
}

/** Names the changed variables whose former values may be in an image that stays. */
async function* unbuiltVariables({ source, files }: LoadedProject, kept: readonly string[]): Reporting {
  const { revision, variables = {}, projectName } = source;
  const former = { ...revision?.source.shadowed, ...revision?.source.stored };
  const wanted = kept.map((name) => builtInVariables(files.project.services[name]?.build));
  const names = Object.keys({ ...former, ...variables }).filter(
    (name) =>
      former[name] !== variables[name]?.value &&
      variables[name]?.isGenerated !== true &&
      wanted.some((one) => one === 'all' || one?.includes(name)),
  );
  if (names.length === 0) return;
  const command =
    revision?.commit === undefined
      ? 'flotilla compose up --build'
      : `flotilla deploy -p ${projectName} in its checkout (with a repository: flotilla git sync ${projectName})`;
  yield {
    kind: 'warning',
    message:
      `the image was built with other values of ${names.sort().join(', ')}. ` +
      `If its build reads them, a new build is needed: ${command}`,
  };
}

/** `unknown`: the paths that are only read, and that neither the revision nor the editor has. */
async function knownFiles(
  loaded: LoadedProject,
  { client, isConfined, isPlaced }: Options,
): Promise<{ readonly files: Files; readonly unknown: readonly string[] }> {
  const { revision } = loaded.source;
  const { services } = loaded.deployment.project;
  const all = allMountsOf(loaded);
  const mounts = all.filter((one) => Object.hasOwn(services, one.serviceName));
  const sources = sourcesOf(mounts, 'source');
  const shared = revision?.source.sharesWrites === true ? [...partlyWritten(all).values()].flat() : [];
  const files: Record<string, Files[string]> = {};
  const unknown: string[] = [];
  for (const path of new Set([...sourcesOf(mounts, 'source', 'project-data'), ...shared])) {
    const [mounted, copy] = [revision?.mounted[path], revision?.source.copies[path]];
    // A read-only path keeps its copy, although a service writes to a directory above or below it.
    const isCopied =
      sources.includes(path) ||
      (mounted !== undefined && mounts.every((one) => one.source !== path || !one.isWritable));
    // A deployer can't mount the files where they are.
    const needsCopy = copy !== undefined && (isConfined || (await isDeployer(client)));
    const before =
      mounted ??
      revision?.mounted[fillKey(path)] ??
      (needsCopy ? { digest: copy.digest, parts: [copy.archive] } : undefined);
    const onDisk =
      before === undefined && revision?.hasDirectory !== false
        ? filesOnDisk(loaded, path, isCopied)
        : null;
    const isInPlace = before === undefined && wasInPlace(loaded, path);
    // Placing creates a new directory, so that it is writable for its containers. A missing file gets a warning.
    const empty =
      isPlaced && !isCopied && !isInPlace && !isNameOfFile(path) && isCreated(loaded, path)
        ? inParts(packTexts(new Map()))
        : undefined;
    const after =
      onDisk === 'unedited'
        ? undefined
        : (withTyped(loaded, path, before ?? onDisk ?? undefined) ?? empty);
    // A seed describes the very files that it came with.
    const seed = after === before && !isCopied ? revision?.mounted[seedKey(path)] : undefined;
    if (seed !== undefined) files[seedKey(path)] = seed;
    if (after !== undefined) files[isCopied ? path : fillKey(path)] = after;
    else if (isCopied && !isInPlace) unknown.push(path);
  }
  return { files, unknown };
}

/** Whether the revision mounts a path without having files for it. On the nodes, it may lie in another directory. */
function wasInPlace({ source, deployment }: LoadedProject, path: string): boolean {
  const ending = `/${relative(deployment.workingDir, path).replace(/^(?:\.\.\/)*/, '')}`;
  return source.revision?.inPlace.some((one) => one === path || one.endsWith(ending)) === true;
}

/** What a copy has besides the files of the editor. A path that has files stays in place until one is edited. */
function filesOnDisk(
  loaded: LoadedProject,
  path: string,
  isCopied: boolean,
): Files[string] | 'unedited' | null {
  const found = statFileSync(path);
  if (found === null || (found.isDirectory && listDirSync(path).length === 0)) return null;
  if (!isEdited(loaded, path)) return 'unedited';
  const packer = new Packer({ mayList: false });
  if (isCopied) packer.addCopy(path);
  return packer.files[path] ?? null;
}

function missingMounts(
  { files, source, deployment }: LoadedProject,
  { selected }: Options,
  unknown: readonly string[],
): Diagnostic[] {
  return mountsOf(deployment)
    .filter((one) => unknown.includes(one.source) && selected.some(([name]) => name === one.serviceName))
    .map(({ serviceName, index, source: path }) => ({
      severity: 'error',
      code: 'CLI_FILE_UNREADABLE',
      message: `service ${serviceName}: revision ${source.revision?.number} has no copy of ${path}`,
      hint: `add the file, or ${withFiles(source)}`,
      line: 0,
      column: 0,
      ...files.locate(['services', serviceName, 'volumes', String(index)]),
    }));
}

function imagesOf(
  { source, files }: LoadedProject,
  { selected, build: isAsked, pull }: Options,
): Pick<Redeployed, 'changed' | 'kept'> & { readonly diagnostics: readonly Diagnostic[] } {
  const { revision } = source;
  if (revision === undefined) return { changed: [], kept: [], diagnostics: [] };
  const builds = buildsOf(files.project);
  const [changed, kept, diagnostics] = [
    new Array<string>(),
    new Array<string>(),
    new Array<Diagnostic>(),
  ];
  for (const [name, { build }] of selected) {
    if (build === undefined) {
      if (pull !== 'always') kept.push(name);
      continue;
    }
    const isChanged = builds[name] !== revision.source.builds[name];
    const canBuild = (revision.hasDirectory || source.isJailed === true) && hasContext(build);
    if (isAsked === false || (!isChanged && isAsked !== true)) {
      // A service that has not been deployed yet needs an image.
      if (Object.hasOwn(revision.images, name) || !canBuild) kept.push(name);
      continue;
    }
    changed.push(name);
    const place = { line: 0, column: 0, ...files.locate(['services', name, 'build']) };
    if (!canBuild)
      diagnostics.push({
        ...place,
        severity: 'error',
        code: 'CLI_BUILD_CHANGED',
        message: `service ${name} has to be built, but its build context is not here: a revision doesn't keep it`,
        hint: withFiles(source),
      });
    else if (isChanged)
      diagnostics.push({
        ...place,
        severity: 'warning',
        code: 'CLI_BUILD_CHANGED',
        message: `service ${name} has another \`build\`: deploying builds its image, and replaces its containers`,
      });
  }
  return { changed, kept, diagnostics };
}

/** A new application that is typed into the editor has no source code to build from. */
async function missingContexts(
  { source, files }: LoadedProject,
  { selected, client }: Options,
): Promise<Diagnostic[]> {
  if (source.revision !== undefined) return [];
  const found: Diagnostic[] = [];
  for (const [name, service] of selected) {
    // An image that the service names may be pulled instead.
    if (service.build === undefined || service.image !== undefined || hasContext(service.build))
      continue;
    const wanted = {
      image: imageNameOf(files.project, name),
      policy: 'missing',
      mayBuild: true,
    } as const;
    if (await isToBuild(service, wanted, { client }))
      found.push({
        severity: 'error',
        code: 'CLI_BUILD_CONTEXT',
        message: `service ${name} has to be built, but its Dockerfile and its source code are not here`,
        hint: `deploy it from its repository: flotilla git add ${files.project.name} URL; or name an image`,
        line: 0,
        column: 0,
        ...files.locate(['services', name, 'build']),
      });
  }
  return found;
}

function hasContext({
  context = '.',
  dockerfile = 'Dockerfile',
  dockerfile_inline: inline,
}: Build): boolean {
  return (
    sourceKind(context) !== 'path' ||
    pathExistsSync(inline === undefined ? resolve(context, dockerfile) : context)
  );
}

function withFiles({ revision, projectName }: LoadedProject['source']): string {
  return revision?.commit === undefined
    ? "run `flotilla compose up` in the project's directory"
    : 'make this change in the repository; ' +
        `for a changed variable, run \`flotilla git sync ${projectName}\` ` +
        `or, in its checkout, \`flotilla deploy -p ${projectName}\``;
}
