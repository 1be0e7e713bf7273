import { fillKey, partKey } from '../../../model/data/file-keys.ts';
import type { ServiceRefs, ServiceVersion } from '../../../model/objects.ts';
import type { Change } from '../../../model/transaction.ts';
import { unlistedPaths } from '../../lower/project-files.ts';
import { definitionsOfProject, servicesOfProject, type View } from '../../state/view.ts';
import { type IdGenerator, patch, put } from '../draft.ts';
import { partObjects } from '../stacks/stack-files.ts';

/** `archive`: in base64, and small enough for one part. */
export type FormerFiles = Readonly<Record<'projectName' | 'path' | 'digest' | 'archive', string>>;

/** Adds the files of a path to the running versions that lack a list of them. Their containers stay. */
export function decideFormerFiles(view: View, files: FormerFiles, idGenerator: IdGenerator): Change[] {
  const { projectName, path, digest, archive } = files;
  const lacksList = (one: ServiceVersion): boolean => unlistedPaths(one).includes(path);
  const services = servicesOfProject(view, projectName).filter(lacksList);
  const [part] = partObjects(
    { projectName, path: fillKey(path), digest, parts: [archive] },
    idGenerator,
  );
  if (services.length === 0 || part === undefined) return [];
  const withList = (refs: ServiceRefs): ServiceRefs => ({
    ...refs,
    configs: { ...refs.configs, [partKey(fillKey(path), 0)]: part.id },
  });
  const definitions = definitionsOfProject(view, projectName).filter(
    (one) =>
      lacksList(one) &&
      services.some(({ name, specHash }) => name === one.serviceName && specHash === one.specHash),
  );
  return [
    put(part),
    ...services.map((one) => patch<'service'>(one, { refs: withList(one.refs) })),
    ...definitions.map((one) => patch<'definition'>(one, { refs: withList(one.refs) })),
  ];
}
