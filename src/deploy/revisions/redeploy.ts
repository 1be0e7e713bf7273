import { resolve } from 'node:path';
import type { Client } from '../../api/client.ts';
import { base64FromBytes } from '../../base/base64.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { sourceKind } from '../../dockerfile/source-kind.ts';
import type { Deployment, DeploymentOptions } from '../../model/deployment.ts';
import type { Build, Service } from '../../model/project.ts';
import { packText } from '../../os/packed-files.ts';
import { pathExistsSync } from '../../os/sync-files.ts';
import type { Reporting } from '../events.ts';
import type { LoadedProject } from '../load-project.ts';
import { isDeployer } from '../other-nodes.ts';
import { hasError, invalidProject, withSources } from '../project-error.ts';
import { mountedFiles, packProjectFiles } from '../project-files.ts';
import { buildsOf } from './keep-source.ts';

export type Redeployed = Pick<Deployment, 'files'> & {
  /** The services that keep the image that they have. */
  readonly kept: readonly string[];
  /** Those whose `build` has changed. */
  readonly changed: readonly string[];
};

type Options = Pick<DeploymentOptions, 'pull'> & {
  readonly selected: readonly (readonly [string, Service])[];
  /** Whether files from the disk travel with the project. */
  readonly isPacked: boolean;
  /** A deployer's limits apply, whoever deploys it. */
  readonly isConfined: boolean;
  readonly build: boolean | null | undefined;
  readonly client: Client<unknown>;
};

type Files = NonNullable<Deployment['files']>;

/**
 * The mounted files and the images for a project that comes from a revision or from text. What was not edited stays.
 * Errors: ProjectError for files and builds that need a directory which is not here.
 */
export async function* redeployed(loaded: LoadedProject, options: Options): Reporting<Redeployed> {
  const { files: known, unknown } = await knownFiles(loaded, options);
  const hasDirectory = loaded.source.revision?.hasDirectory !== false;
  const { changed, kept, diagnostics } = imagesOf(loaded, options);
  const all = [...diagnostics, ...(hasDirectory ? [] : missingMounts(loaded, options, unknown))];
  if (hasError(all)) throw invalidProject(all, loaded.files.reader);
  if (all.length > 0) yield { kind: 'diagnostics', ...withSources(all, loaded.files.reader) };
  const fromDisk =
    hasDirectory && options.isPacked
      ? yield* packProjectFiles(loaded.deployment, { paths: unknown })
      : {};
  const files = { ...known, ...fromDisk.files };
  return { ...(Object.keys(files).length === 0 ? {} : { files }), changed, kept };
}

/** `unknown`: the mounted paths that neither the revision nor the editor has. */
async function knownFiles(
  { source: { revision, texts }, deployment }: LoadedProject,
  { client, isConfined }: Options,
): Promise<{ readonly files: Files; readonly unknown: readonly string[] }> {
  const files: Record<string, Files[string]> = {};
  const unknown: string[] = [];
  for (const path of mountedFiles(deployment)) {
    const text = texts?.get(path);
    const bytes = text === undefined ? null : new TextEncoder().encode(text);
    const [mounted, copy] = [revision?.mounted[path], revision?.source.copies[path]];
    if (bytes !== null && base64FromBytes(bytes) !== revision?.source.files[path]) {
      const { digest, archive } = packText(bytes);
      files[path] = { digest, parts: [base64FromBytes(archive)] };
    } else if (mounted !== undefined) files[path] = mounted;
    // A deployer can't mount the files where they are.
    else if (copy !== undefined && (isConfined || (await isDeployer(client))))
      files[path] = { digest: copy.digest, parts: [copy.archive] };
    else if (revision?.inPlace.includes(path) !== true) unknown.push(path);
  }
  return { files, unknown };
}

function missingMounts(
  { files, source }: LoadedProject,
  { selected }: Options,
  unknown: readonly string[],
): Diagnostic[] {
  return selected.flatMap(([name, { volumes = [] }]) =>
    volumes.flatMap((one, index): Diagnostic[] =>
      one.type === 'bind' && unknown.includes(one.source ?? '')
        ? [
            {
              severity: 'error',
              code: 'CLI_FILE_UNREADABLE',
              message: `service ${name}: revision ${source.revision?.number} has no copy of ${one.source}`,
              hint: `add the file, or ${withFiles(source)}`,
              line: 0,
              column: 0,
              ...files.locate(['services', name, 'volumes', String(index)]),
            },
          ]
        : [],
    ),
  );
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
    const isEdited = builds[name] !== revision.source.builds[name];
    const canBuild = (revision.hasDirectory || source.isJailed === true) && hasContext(build);
    if (isAsked === false || (!isEdited && isAsked !== true)) {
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
    else if (isEdited)
      diagnostics.push({
        ...place,
        severity: 'warning',
        code: 'CLI_BUILD_CHANGED',
        message: `service ${name} has another \`build\`: deploying builds its image, and replaces its containers`,
      });
  }
  return { changed, kept, diagnostics };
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
    : `make this change in the repository; for a changed variable, run \`flotilla git sync ${projectName}\``;
}
