import { isWithin } from '../../base/absolute-path.ts';
import { listOf, object, oneOf, text, type ValueOf } from '../../base/shape.ts';

/** A path or a volume of an application. `nodes`: the host names of the nodes on which it is used. */
export type MountRow = ValueOf<typeof mountRowShape>;
export const mountRowShape = object({
  name: text,
  kind: oneOf(
    'source',
    'project-data',
    'volume',
    'data-elsewhere',
    'files-elsewhere',
    'host',
    'everywhere',
  ),
  services: listOf(text),
  nodes: listOf(text),
});

export const mountKindTexts: Readonly<Record<MountRow['kind'], string>> = {
  source: 'source',
  'project-data': 'data in the project',
  volume: 'volume',
  'data-elsewhere': 'data elsewhere',
  'files-elsewhere': 'files elsewhere',
  host: 'the host itself',
  everywhere: 'on every node',
};

/** A path as a compose file in `workingDir` would name it. */
export function mountName(path: string, workingDir: string): string {
  return workingDir.length > 1 && isWithin(workingDir, path)
    ? `./${path.slice(workingDir.length + 1)}`
    : path;
}
