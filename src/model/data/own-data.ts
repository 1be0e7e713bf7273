import { flag, named, object, oneOf, optional, text, type ValueOf } from '../../base/shape.ts';
import { shellWord } from '../../base/shell-word.ts';
import { optionCommand } from '../app-options.ts';
import { isDatabaseName, linkedSuffix, settingsOwnerOf } from '../generated-keys.ts';
import type { Service } from '../project.ts';
import { withoutLog } from './database-files.ts';

export type OwnData = ValueOf<typeof ownDataShape>;
export const ownDataShape = named(
  'OwnData',
  'A database or uploads that a container has written outside of its mounts. `path` is a `directory` that can become ' +
    'a volume, a database `file` beside code, or a `mixed` directory with code. `isKept`: the removal of the ' +
    'container saves it as the volume `keptAs`. `isUnknown`: nothing shows that the files matter, so they raise ' +
    'no alarm, and that volume expires.',
  object({
    containerId: text,
    containerName: text,
    projectName: text,
    serviceName: text,
    path: text,
    form: oneOf('directory', 'file', 'mixed'),
    example: text,
    isKept: flag,
    keptAs: text,
    isUnknown: optional(flag),
  }),
);

/** The labels of a volume with such data. */
export const ownDataLabels = {
  /** Where the data was. */
  path: 'io.flotilla.written-at',
  /** The run of the container that it is complete for. */
  run: 'io.flotilla.written-by',
  /** The names of the unknown files that the disk had no room for. */
  dropped: 'io.flotilla.written-dropped',
  /** Equal for copies of the same unknown files. */
  digest: 'io.flotilla.written-digest',
} as const;

/** How many kept volumes a path can have before new versions are refused. Each may be the only copy of its files. */
export const savedCopiesMax = 10;

/** Names the directory that keeps a removed container's files if they can't be saved in volumes. */
export function keptChangesName(
  task: Readonly<Record<'projectName' | 'containerName' | 'containerId', string>>,
): string {
  return `${task.projectName}.${task.containerName}.${task.containerId.slice(0, 12)}`;
}

export function projectOfKeptChanges(path: string): string {
  return path.slice(path.lastIndexOf('/') + 1).replace(/\..*/, '');
}

export function isOwnDatabase({ example }: OwnData): boolean {
  return isDatabaseName(withoutLog(example));
}

export function ownDataText({ path, example, containerName }: OwnData): string {
  return `${path}${example === path ? '' : ` (with ${example})`} in ${containerName}, outside of any volume`;
}

/** What is known about the application that has written some data. */
export type AppWithData = {
  /** All of its data outside volumes. */
  readonly found: readonly OwnData[];
  readonly services?: Readonly<Record<string, Service>>;
  readonly isUpload?: boolean;
  /** Whether it runs from a generated file. One that `init` has written takes no more options. */
  readonly isGenerated?: boolean;
};

/** Says how the data gets into a volume. `isGone`: its container is removed, so a new volume won't get the files. */
export function ownDataAdvice(data: OwnData, app: AppWithData, { isGone = false } = {}): string {
  const command = volumesCommand(data, app);
  if (fitsVolume(data, app))
    return `${isGone ? 'first run' : 'to move the present files into volumes'}: ${command}`;
  return (
    'a volume there would hide the code, so ' +
    (command === null ? '' : `first give the other paths volumes (${command}), then `) +
    `let the program write to /data, and run: ${addCommand(['/data'], data, app)}`
  );
}

/**
 * One command for all paths of a service and its workers, because it replaces their containers, and the new ones lack
 * the files of any path that is left out. null: no path can get a volume.
 */
export function volumesCommand(
  data: OwnData,
  app: AppWithData,
  { needsBuild = false } = {},
): string | null {
  const all = [data, ...app.found].filter(
    (one) => serverOf(one, app) === serverOf(data, app) && fitsVolume(one, app),
  );
  if (all.length === 0) return null;
  const words = [...new Set(all.map((one) => one.path))].sort().map((one) => shellWord(one));
  if (!needsBuild && all.every((one) => one.form === 'directory')) return addCommand(words, data, app);
  const flags = words.map((one) => `--volume ${one}`).join(' ');
  return optionCommand({ isUpload: app.isUpload, owner: data.projectName }, flags);
}

function addCommand(words: readonly string[], data: OwnData, app: AppWithData): string {
  return `flotilla volume add ${words.join(' ')} -p ${data.projectName} --service ${serverOf(data, app)}`;
}

function serverOf({ serviceName }: OwnData, { services }: AppWithData): string {
  return settingsOwnerOf(services?.[serviceName]) ?? serviceName;
}

/** Only a generated Dockerfile can link a single file. */
function fitsVolume(
  { path, form, serviceName }: OwnData,
  { services, isGenerated }: AppWithData,
): boolean {
  if (form !== 'file') return form === 'directory';
  const service = services?.[serviceName];
  // A program that replaces its file instead of writing to it also replaces the link.
  const wasLinked = service?.volumes?.some((one) => one.target === path + linkedSuffix) === true;
  return !wasLinked && isGenerated !== false && service?.build?.dockerfile_inline !== undefined;
}
