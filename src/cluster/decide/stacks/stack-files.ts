import type { ConfigObject, ServiceVersion } from '../../../model/objects.ts';
import type { Change } from '../../../model/transaction.ts';
import { isPartKey, pathOfPart } from '../../lower/project-files.ts';
import { configsOfProject, get, servicesOfProject, type View } from '../../state/view.ts';
import { type IdGenerator, put, unstored } from '../draft.ts';
import type { Resolved, StackContext } from '../stack-objects.ts';
import { partKey } from '../../../model/data/file-keys.ts';

const partsLabel = 'flotilla.parts';

/**
 * Resolves the files of the project that services mount, by path. The same content is the same objects, as for
 * configs, also if the project is in another directory.
 */
export function resolveFiles(context: StackContext, paths: ReadonlySet<string>): Resolved {
  const { deployment, idGenerator } = context;
  const ids = new Map<string, string>();
  const changes: Change[] = [];
  for (const [path, { digest, parts }] of Object.entries(deployment.files ?? {})) {
    if (!paths.has(path)) continue;
    const stored = storedParts(context, path, digest);
    const objects =
      stored ?? partObjects({ projectName: deployment.project.name, path, digest, parts }, idGenerator);
    if (stored === undefined) changes.push(...objects.map(put));
    for (const [part, { id }] of objects.entries()) ids.set(partKey(path, part), id);
  }
  return { ids, changes, diagnostics: [] };
}

export type Archive = Readonly<Record<'projectName' | 'path' | 'digest', string>> & {
  readonly parts: readonly string[];
};

export function partObjects(
  { projectName, path, digest, parts }: Archive,
  idGenerator: IdGenerator,
): ConfigObject[] {
  return parts.map((dataBase64, part) => ({
    kind: 'config',
    id: idGenerator.id(),
    ...unstored,
    name: partKey(path, part),
    projectName,
    key: partKey(path, part),
    labels: { [partsLabel]: `${parts.length}` },
    dataBase64,
    digest,
  }));
}

/** The archives that a version has, by their keys in `Deployment.files`. */
export function filesOf(
  view: View,
  { refs }: ServiceVersion,
): [string, Pick<Archive, 'digest' | 'parts'>][] {
  const keys = Object.keys(refs.configs).filter(isPartKey);
  return [...Map.groupBy(keys, pathOfPart)].map(([path, own]) => {
    const parts = own.flatMap(
      (_, part): ConfigObject | [] => get(view, 'config', refs.configs[partKey(path, part)] ?? '') ?? [],
    );
    return [path, { digest: parts[0]?.digest ?? '', parts: parts.map((one) => one.dataBase64) }];
  });
}

type Part = { readonly key: string; readonly object: ConfigObject };

/** The parts of this content, in order: those that a service mounts from this place in the project, or earlier ones. */
function storedParts(
  { view, deployment: { project, workingDir } }: StackContext,
  path: string,
  digest: string,
): ConfigObject[] | undefined {
  const inProject = path.slice(workingDir.length);
  const mounted = servicesOfProject(view, project.name).flatMap(({ refs }) =>
    byPath(
      Object.entries(refs.configs).flatMap(([key, id]) => {
        const object = get(view, 'config', id);
        return object?.digest === digest ? [{ key, object }] : [];
      }),
    ),
  );
  const earlier = byPath(
    configsOfProject(view, project.name).flatMap((object) =>
      object.digest === digest ? [{ key: object.key, object }] : [],
    ),
  );
  const [found] = [
    ...mounted.filter((one) => one.path === path),
    ...mounted
      .filter((one) => one.path.endsWith(inProject))
      .sort((a, b) => a.path.length - b.path.length),
    ...earlier.filter((one) => one.path === path),
  ];
  return found?.objects;
}

/** NOTE: the order of the store is not that of the parts, and a crash may have left only some of them. */
function byPath(parts: readonly Part[]): { readonly path: string; readonly objects: ConfigObject[] }[] {
  const groups = Map.groupBy(
    parts.filter((one) => isPartKey(one.key)),
    (one) => pathOfPart(one.key),
  );
  return [...groups].flatMap(([path, group]) => {
    const objects = group.flatMap(
      (_, part) => group.find((one) => one.key === partKey(path, part))?.object ?? [],
    );
    const isComplete = objects.every((one) => one.labels[partsLabel] === `${objects.length}`);
    return isComplete && objects.length > 0 ? [{ path, objects }] : [];
  });
}
