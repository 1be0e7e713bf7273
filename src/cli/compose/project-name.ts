import { relative } from 'node:path';
import { listContainers } from '../../api/containers.ts';
import { readOverride } from '../../api/revisions.ts';
import { listServices } from '../../api/services.ts';
import { isAppError, nullIfRefused } from '../../base/app-error.ts';
import type { Diagnostic } from '../../base/diagnostic.ts';
import { nearestWord } from '../../base/nearest.ts';
import { decodeSaved } from '../../base/saved-text.ts';
import { checkServiceNames, findFiles, type FoundFiles } from '../../deploy/load-project.ts';
import { hasError, invalidProject } from '../../deploy/project-error.ts';
import { findProject, runLoader } from '../../deploy/read-project.ts';
import { overridePath } from '../../model/revisions/override.ts';
import type { LoadedNames, LoadFailed } from '../../spec/input.ts';
import { load, loadNames } from '../../spec/load.ts';
import { dropUnused } from '../../spec/select.ts';
import type { ApiClient, CliContext } from '../context.ts';
import { refuse, warn } from '../project-diagnostics.ts';
import type { ComposeFlags } from './flags.ts';

export type ProjectName = {
  readonly name: string;
  /**
   * All services of the files, whatever their profiles. null if unknown.
   */
  readonly serviceNames: readonly string[] | null;
  /** Whether any of them has a `provider`. */
  readonly hasProviders?: boolean | undefined;
} & Pick<LoadedNames, 'inactiveNames' | 'unattachedNames'>;

/**
 * Finds the project for commands on deployed services. If its name is given, no files are needed. Warnings
 * are left to `up`.
 */
export async function projectNameOf(context: CliContext, flags: ComposeFlags): Promise<ProjectName> {
  const explicit = nameWithoutFiles(context, flags);
  if (explicit !== null) return { name: explicit, serviceNames: null };
  return namesIn(context, await filesOf(context, flags));
}

/** The application that `down` removes, and what belongs to it. */
export type RemovedProject = ProjectName & {
  /**
   * The names of its volumes, of external networks, and of the images of its services, according to the files.
   * null: there are no files, or they have errors.
   */
  readonly resources: {
    readonly volumes: readonly string[];
    readonly externalNetworks: readonly string[];
    readonly images: Readonly<Record<string, string>>;
  } | null;
};

/**
 * Like `projectNameOf`, for `down`. If volumes are removed too, errors in the files are not accepted: they could
 * hide that a volume is external.
 */
export async function removedProjectOf(
  context: CliContext,
  flags: ComposeFlags,
  { withVolumes }: { readonly withVolumes: boolean },
): Promise<RemovedProject> {
  const explicit = nameWithoutFiles(context, flags);
  if (explicit !== null) return { name: explicit, serviceNames: null, resources: null };
  const files = await filesOf(context, flags);
  const { found, reader } = files;
  const result = runLoader(reader, ({ provided, links }) =>
    load({
      ...found.input,
      phases: { checkConsistency: false, resolveEnvironment: false },
      provided,
      links,
    }),
  );
  const diagnostics = [...found.diagnostics, ...result.diagnostics];
  if (withVolumes && hasError(diagnostics)) return refuse(context, invalidProject(diagnostics, reader));
  const names = await namesIn(context, files);
  if (result.kind === 'failed') return { ...names, resources: null };
  const networks = Object.values(result.project.networks ?? {});
  const volumes = Object.values(
    (flags.allResources === true ? result.project : dropUnused(result.project)).volumes ?? {},
  );
  return {
    ...names,
    resources: {
      volumes: volumes.flatMap((one) => (one.external === true ? [] : (one.name ?? []))),
      externalNetworks: networks.flatMap((one) => (one.external === true ? (one.name ?? []) : [])),
      images: Object.fromEntries(
        Object.entries(result.project.services).flatMap(([name, { image = '' }]) =>
          image === '' ? [] : [[name, image]],
        ),
      ),
    },
  };
}

/**
 * The name of the project if it needs no compose files; otherwise null. With `-p` but without `-f`, files in the
 * current directory are ignored, as in Docker Compose: they can be those of another application.
 */
function nameWithoutFiles(context: CliContext, flags: ComposeFlags): string | null {
  if ((flags.file ?? []).length > 0) return null;
  const { projectName = '' } = flags;
  // Docker's API also takes capitals in the names of services and stacks.
  if (projectName !== '') return flags.stack === undefined ? projectName.toLowerCase() : projectName;
  const fromEnvironment = context.env['COMPOSE_PROJECT_NAME'] ?? '';
  if (fromEnvironment === '') return null;
  return findProject(context, flags).input.files.length === 0 ? fromEnvironment : null;
}

type NamedFiles = FoundFiles & { readonly names: LoadedNames | LoadFailed };

/** Files are only read again with the stored settings if they have errors, or there is an override file. */
async function filesOf(context: CliContext, flags: ComposeFlags): Promise<NamedFiles> {
  const plain = withNames(findFiles(context, flags));
  // Standard input can only be read once.
  if (flags.file?.includes('-') === true || plain.names.kind === 'failed') return plain;
  const { projectName } = plain.names;
  if (!plain.names.hasErrors && !(await hasOverride(context, projectName))) return plain;
  const { variables, override } = await (
    await import('../stored-source.ts')
  ).withStored(context, { ...flags, env: context.env, cwd: context.cwd });
  return withNames(
    findFiles(
      { env: context.env, cwd: context.cwd, variables, override },
      { ...flags, projectName },
      plain.reader,
    ),
  );
}

/** If the daemon refuses, the command's own call says why. */
async function hasOverride(context: CliContext, project: string): Promise<boolean> {
  try {
    return (await (await context.daemon()).call(readOverride, { project })).text !== undefined;
  } catch (error) {
    if (!isAppError(error)) throw error;
    return false;
  }
}

function withNames({ found, reader }: FoundFiles): NamedFiles {
  const names = runLoader(reader, ({ provided, links }) =>
    loadNames({ ...found.input, provided, links }),
  );
  if (names.kind === 'failed' || !hasError(found.diagnostics)) return { found, reader, names };
  const failed = { kind: 'failed', diagnostics: found.diagnostics } as const;
  return {
    found,
    reader,
    names: mayHideName({ found, reader }) ? failed : { ...names, hasErrors: true },
  };
}

/** Whether the part of an env file that follows its error could select another project. */
function mayHideName({ found, reader }: FoundFiles): boolean {
  const mayMatch = (path: string, pattern: RegExp): boolean => {
    const file = reader.readData(path);
    return file.kind !== 'file' || pattern.test(decodeSaved(file.content));
  };
  const { projectName, files } = found.input;
  return (
    (projectName?.isExplicit !== true || found.envFiles.length > 1) &&
    (found.diagnostics.some(
      ({ file }) => file && mayMatch(file, /^(?!\s*#).*COMPOSE_(?:PROJECT_NAME|FILE)/m),
    ) ||
      files.some((path) => path !== overridePath && mayMatch(path, /^name:.*\$/m)))
  );
}

async function namesIn(context: CliContext, files: NamedFiles): Promise<ProjectName> {
  const { names, reader } = files;
  if (names.kind === 'failed') return refuse(context, invalidProject(names.diagnostics, reader));
  const warning: Diagnostic = {
    severity: 'warning',
    code: 'CLI_INVALID_PROJECT',
    message: `${faultIn(files, context.cwd)}; continuing with project ${names.projectName}`,
    hint: 'run flotilla compose config to see them',
    line: 0,
    column: 0,
  };
  if (names.hasErrors) await warn(context, { diagnostics: [warning], sources: {} });
  return { ...names, name: names.projectName };
}

function faultIn({ found, reader }: FoundFiles, cwd: string): string {
  const missing = found.input.files.find((one) => reader.provided.get(one)?.kind === 'missing');
  if (missing !== undefined) return `${relative(cwd, missing)} does not exist`;
  const envFile = found.diagnostics.find((one) => one.severity === 'error')?.file;
  return envFile === undefined
    ? 'the compose file has errors'
    : `${relative(cwd, envFile)} has an error`;
}

/** The project without the services of inactive profiles, unless the command names services. */
export async function activeProjectOf(
  context: CliContext,
  flags: ComposeFlags,
  services: readonly string[],
): Promise<ProjectName> {
  const project = await projectNameOf(context, flags);
  const { serviceNames, inactiveNames = [] } = project;
  if (services.length > 0 || serviceNames === null) return project;
  return { ...project, serviceNames: serviceNames.filter((name) => !inactiveNames.includes(name)) };
}

/**
 * Like `checkServiceNames`, but accepts services that are deployed: one that was removed from the file can still
 * be running.
 */
export async function checkServices(
  client: ApiClient,
  project: ProjectName,
  names: readonly string[],
): Promise<void> {
  if (names.every((name) => project.serviceNames?.includes(name) === true)) return;
  const deployed = (await client.call(listContainers, { project: project.name, all: true })).map(
    (one) => one.serviceName,
  );
  const others = names.filter((name) => !deployed.includes(name));
  if (others.length === 0) return;
  const serviceNames =
    project.serviceNames ??
    (await client.call(listServices, { project: project.name })).map((one) => one.serviceName);
  if (others.every((name) => serviceNames.includes(name))) return;
  const { listJobs } = await import('../../api/schedules.ts');
  const jobs =
    project.serviceNames === null ? await client.call(listJobs, { project: project.name }) : [];
  checkServiceNames([...serviceNames, ...jobs.map((one) => one.name)], others);
}

/** Docker Compose says nothing about a name that no application has, so this only warns. */
export async function warnIfUnknown(
  context: CliContext,
  { name, serviceNames }: ProjectName,
): Promise<void> {
  if (serviceNames !== null || context.isCalledDocker === true) return;
  const client = await context.daemon();
  if ((await client.call(listContainers, { project: name, all: true })).length > 0) return;
  const { listJobs } = await import('../../api/schedules.ts');
  // A worker has no lists.
  const lists = Promise.all([client.call(listServices, {}), client.call(listJobs, {})]);
  const all = await lists.catch(nullIfRefused);
  const names = all?.flat().map((one) => one.projectName);
  if (names === undefined || names.includes(name)) return;
  const nearest = nearestWord(name, names);
  const hint = nearest === undefined ? await whereElse(context, client) : `did you mean ${nearest}?`;
  await context.err.write(`warning: no application is named ${name}; ${hint}\n`);
}

/** Says where else the application may be. `compose` doesn't follow the link. */
async function whereElse(context: CliContext, client: ApiClient): Promise<string> {
  const server = (await import('../application/links.ts')).findLink(context)?.server;
  if (server == null || client.machine !== undefined) return 'flotilla compose ls lists them';
  const { optionFor } = await import('../application/server.ts');
  return `for the server of this checkout, write ${optionFor(server)} before \`compose\``;
}
