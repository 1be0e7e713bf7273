import { fillKey } from '../../../model/data/file-keys.ts';
import type {
  DefinitionObject,
  RevisionObject,
  ServiceRefs,
  ServiceVersion,
} from '../../../model/objects.ts';
import type { Change } from '../../../model/transaction.ts';
import { unlistedPaths } from '../../lower/project-files.ts';
import { get, servicesOfProject, type View } from '../../state/view.ts';
import { type IdGenerator, patch, put, unstored } from '../draft.ts';
import { type Archive, partObjects } from '../stacks/stack-files.ts';
import { deployedMsOf, presentRevision } from '../revisions.ts';
import { resultOf } from '../revisions/deployment-result.ts';

export type FormerFiles = Archive;

/**
 * Adds the files of a path to the running services that lack a list of them, and to their revision. The containers
 * stay. Earlier revisions don't get the files, because they may have run with others.
 */
export function decideFormerFiles(view: View, files: FormerFiles, idGenerator: IdGenerator): Change[] {
  const { projectName, path } = files;
  const lacksList = (one: ServiceVersion): boolean => unlistedPaths([one]).includes(path);
  const services = servicesOfProject(view, projectName).filter(lacksList);
  if (services.length === 0) return [];
  const parts = partObjects({ ...files, path: fillKey(path) }, idGenerator);
  const withList = (refs: ServiceRefs): ServiceRefs => ({
    ...refs,
    configs: { ...refs.configs, ...Object.fromEntries(parts.map(({ key, id }) => [key, id])) },
  });
  const revision = presentRevision(view, projectName);
  const definitions = Object.values(revision?.services ?? {})
    .flatMap(({ definitionId }) => get(view, 'definition', definitionId) ?? [])
    .filter(lacksList)
    .map((one) => ({ ...one, ...unstored, id: idGenerator.id(), refs: withList(one.refs) }));
  return [
    ...[...parts, ...definitions].map(put),
    ...services.map((one) => patch<'service'>(one, { refs: withList(one.refs) })),
    ...(revision === null ? [] : [withDefinitions(revision, definitions)]),
  ];
}

/** Replaces some definitions of a revision. It keeps its time in the history. */
function withDefinitions(revision: RevisionObject, definitions: readonly DefinitionObject[]): Change {
  const services = Object.entries(revision.services).map(([name, one]) => {
    const own = definitions.find(({ serviceName }) => serviceName === name);
    return [name, { ...one, definitionId: own?.id ?? one.definitionId }] as const;
  });
  return patch<'revision'>(revision, {
    services: Object.fromEntries(services),
    deployment: {
      result: resultOf(revision),
      startedMs: deployedMsOf(revision),
      ...revision.deployment,
    },
  });
}
