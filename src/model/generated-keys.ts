import { isWithin } from '../base/absolute-path.ts';
import { isReservedName } from './confine/names.ts';
import type { Build, Project, Service } from './project.ts';
import type { RevisionSource } from './revisions/revision-source.ts';

// The keys that generated compose files have.
// docs/init.md describes them, because `init` hands these files to the user.

/** The name of the file that a run generates. It is on no disk. */
export const generatedName = 'compose.generated.yaml';

export const keepDataKey = 'x-keep-data';
export const keepDataLabel = 'io.flotilla.keep-data';

export function isGeneratedFile(configFiles: readonly string[]): boolean {
  return configFiles[0]?.endsWith(`/${generatedName}`) === true;
}

/** Whether Flotilla looks after what a service writes outside its volumes. The files of 0.5.0 lack the key. */
export function keepsData(service: Partial<Service>, configFiles: readonly string[]): boolean {
  return (service[keepDataKey] ?? isGeneratedFile(configFiles)) === true;
}

/** The same for a container, by its labels. The data of tests and previews is meant to go. */
export function containerKeepsData(labels: Readonly<Record<string, string>>): boolean {
  if (
    labels['com.docker.compose.oneoff'] !== 'False' ||
    isReservedName(labels['com.docker.compose.project'] ?? '')
  )
    return false;
  const own = labels[keepDataLabel];
  if (own !== undefined) return own === 'true';
  return keepsData({}, labels['com.docker.compose.project.config_files']?.split(',') ?? []);
}

/** The variables whose values a build may put into its image. null: the build gets no variables. */
export function builtInVariables(build: Build | undefined): 'all' | readonly string[] | null {
  const given = build?.['x-variables'];
  if (Array.isArray(given)) return given.map(String);
  return given === true ? 'all' : null;
}

/** Whether a service has the keys of a generated one. `volume add` gives `x-keep-data` to other services, too. */
export function isGeneratedService(service: Partial<Service>): boolean {
  return keepDataKey in service && builtInVariables(service.build) !== null;
}

/** The service whose settings a worker or a migration shares. */
export function settingsOwnerOf(service: Service | undefined): string | undefined {
  const name = service?.['x-settings-of'];
  return typeof name === 'string' ? name : undefined;
}

/** Gives each service with `x-settings-of` the other's volumes and dependencies. The loader adds the variables. */
export function withSharedSettings(project: Project): Project {
  const all = Object.entries(project.services);
  if (all.every(([, one]) => settingsOwnerOf(one) === undefined)) return project;
  const shared = all.map(([name, own]): [string, Service] => {
    const owner = project.services[settingsOwnerOf(own) ?? ''];
    if (owner === undefined) return [name, own];
    // A dependency that waits for others may be waiting for this service.
    const needed = Object.entries(owner.depends_on ?? {}).filter(([key]) => {
      const other = project.services[key];
      return settingsOwnerOf(other) === undefined && other?.depends_on === undefined;
    });
    const volumes = (owner.volumes ?? []).filter(
      ({ target }) => !own.volumes?.some((one) => one.target === target),
    );
    return [
      name,
      {
        ...own,
        ...(needed.length > 0 && { depends_on: { ...Object.fromEntries(needed), ...own.depends_on } }),
        ...(volumes.length > 0 && { volumes: [...(own.volumes ?? []), ...volumes] }),
      },
    ];
  });
  return { ...project, services: Object.fromEntries(shared) };
}

/** A database beside the code becomes a link into a volume, which is mounted at its path with this ending. */
export const linkedSuffix = '.volume';

/** Whether `--volume` takes a path for such a file. */
export function isLinkedFile(path: string): boolean {
  return isDatabaseName(path) || path.endsWith('.json');
}

/** The path that a program writes to for a mount: that of a linked file, or else the mount's target. */
export function writtenPathOf(target: string): string {
  const file = target.slice(0, -linkedSuffix.length);
  return target.endsWith(linkedSuffix) && isLinkedFile(file) ? file : target;
}

/** The text of the generated file that a revision was loaded from, in base64. */
export function generatedFileOf(source: RevisionSource | null | undefined): string | undefined {
  const path = source?.configFiles[0] ?? '';
  return path.endsWith(`/${generatedName}`) ? (source?.files[path] ?? undefined) : undefined;
}

export function isDatabaseName(path: string): boolean {
  return /[^/]\.(?:db3?|sqlite3?|duckdb)$/.test(path);
}

/** Why a volume can't be at `path` if the code is in `workDir`, as the end of a sentence. null: it can. */
export function volumePathProblem(path: string, workDir: string): string | null {
  return isWithin(path, workDir) ? 'would hide the code of each later version' : null;
}

/** The key of the volume for a path in the containers of a service: `web-data` for /data. */
export function volumeKeyOf(service: string, path: string): string {
  const spelled = path
    .replaceAll('/', '-')
    .replace(/[^\w.-]/gu, (one) => `_${one.codePointAt(0)?.toString(16)}`);
  return `${service}${spelled}`;
}
