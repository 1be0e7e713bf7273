import { flag, named, object, oneOf, text, type ValueOf } from '../../base/shape.ts';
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
    'container saves it as the volume `keptAs`.',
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
  }),
);

/** The labels of a volume with such data: where it was, and which run of which container it is complete for. */
export const ownDataLabels = { path: 'io.flotilla.written-at', run: 'io.flotilla.written-by' } as const;

/** How many kept volumes a path can have before new versions are refused. Each may be the only copy of its files. */
export const savedCopiesMax = 10;

export function isOwnDatabase({ example }: OwnData): boolean {
  return isDatabaseName(withoutLog(example));
}

export function ownDataText({ path, example, containerName }: OwnData): string {
  return `${path}${example === path ? '' : ` (with ${example})`} in ${containerName}, outside of any volume`;
}

/** Says how the data gets into a volume. Only a generated Dockerfile can link a single file. */
export function ownDataAdvice(
  { path, form, projectName, serviceName }: OwnData,
  { service, isUpload }: { readonly service?: Service | undefined; readonly isUpload?: boolean } = {},
): string {
  const add = (dir: string): string =>
    `flotilla volume add ${shellWord(dir)} -p ${projectName} --service ${settingsOwnerOf(service) ?? serviceName}`;
  if (form === 'directory') return `to turn it into a volume with its present files: ${add(path)}`;
  // A program that replaces its file instead of writing to it also replaces the link.
  const wasLinked = service?.volumes?.some((one) => one.target === path + linkedSuffix) === true;
  if (form === 'file' && !wasLinked && service?.build?.dockerfile_inline !== undefined)
    return (
      'to move it into a volume: ' +
      optionCommand({ isUpload, owner: projectName }, `--volume ${shellWord(path)}`)
    );
  return `a volume there would hide the code, so let the program write to /data, and run: ${add('/data')}`;
}
