import type { RevisionObject } from '../../../model/objects.ts';
import type { Project } from '../../../model/project.ts';
import type { StoredRevision } from '../../../model/revisions/stored-revision.ts';
import { isOfStack } from '../../../model/services/service-kinds.ts';
import { isPartKey, pathsInPlace } from '../../lower/project-files.ts';
import {
  get,
  revisionsOfProject,
  servicesOfProject,
  tasksOfService,
  type View,
} from '../../state/view.ts';
import { presentRevision, versionsOf } from '../revisions.ts';
import { revisionProject } from '../rollback.ts';
import { withRunningImages } from '../docker-clients/kept-copies.ts';
import { sourceOfRevision } from './kept-source.ts';
import type { RevisionSource } from '../../../model/revisions/revision-source.ts';
import { isAlive } from '../../state/node-use.ts';
import { isLeaving } from '../facts.ts';
import { filledPathOf, isSeedKey, seedKey } from '../../../model/data/file-keys.ts';
import { relativePath } from '../../../base/absolute-path.ts';
import { cleanPath } from '../../../base/clean-path.ts';
import { filesOf } from '../stacks/stack-files.ts';

/**
 * A revision with everything that is needed to deploy it again; by default, the one that runs.
 * null: the application has no such revision.
 */
export function storedRevision(
  view: View,
  projectName: string,
  number: number | null,
): Omit<StoredRevision, 'hasDirectory'> | null {
  const revisions = revisionsOfProject(view, projectName);
  const asked =
    number === null
      ? presentRevision(view, projectName)
      : revisions.find((one) => one.number === number);
  const revision = asked === null ? revisions[0] : asked;
  const release = asked === null ? get(view, 'project', projectName)?.release : undefined;
  if (revision === undefined) return null;
  const source = sourceOfRevision(view, revision);
  const versions = Object.entries(versionsOf(view, revision));
  const deployed = new Map(versions.flatMap(([, one]) => filesOf(view, one)));
  const moved = Object.entries(source?.packed ?? {}).flatMap((one) => underSourceKey(one, deployed));
  // After a deployment of some services, the others have files that the source doesn't know.
  const relocated = [...(source?.isRemote === true ? deployed : [])].map(
    ([key, one]) =>
      [cleanPath(`${source?.workingDir}/${relativePath(revision.workingDir, key)}`), one] as const,
  );
  return {
    number: revision.number,
    newest: revisions[0]?.number ?? 0,
    commit: revision.commit,
    isConfined: revision.kept?.isConfined === true,
    isAmended: revision.kept?.isAmended === true,
    partlyReturnedTo: (release?.state === 'failed' ? release.failure?.returnedTo : null) ?? undefined,
    source,
    definition: source === null ? definitionOf(view, revision) : undefined,
    mounted: Object.fromEntries([...deployed, ...relocated, ...moved]),
    inPlace: pathsInPlace(versions.map(([, one]) => one)),
    images: Object.fromEntries(
      versions.flatMap(([name, { image }]) => (image ? [[name, image.digest ?? image.id]] : [])),
    ),
    imagesByName: Object.fromEntries(
      withRunningImages(view, projectName, versions)
        // Of several images with one name, the newest counts.
        .sort(([, a], [, b]) => (a.image?.chosenMs ?? 0) - (b.image?.chosenMs ?? 0))
        .flatMap(([, { spec, image }]) =>
          image && spec.image ? [[spec.image, image.digest ?? image.id]] : [],
        ),
    ),
    lacks: lacksOf(revision, source),
  };
}

/** The sources of the revisions that containers still run, although the present one has another version of them. */
export function sourcesLeftRunning(view: View, projectName: string): RevisionSource[] {
  const revisions = revisionsOfProject(view, projectName);
  const present = presentRevision(view, projectName);
  const all = [...(present === null ? [] : [present]), ...revisions];
  const versions = new Map(all.map((one) => [one, versionsOf(view, one)]));
  const running = servicesOfProject(view, projectName)
    .flatMap((one) => (one.run === undefined ? tasksOfService(view, one.id) : []))
    .filter((task) => !isLeaving(task) && isAlive(task))
    .flatMap(
      ({ serviceName, specHash }) =>
        all.find((one) => versions.get(one)?.[serviceName]?.specHash === specHash) ?? [],
    );
  return [...new Set(running)].flatMap((one) =>
    one === all[0] ? [] : (sourceOfRevision(view, one) ?? []),
  );
}

type Mounted = StoredRevision['mounted'][string];

/**
 * Finds the archives for a key of the revision's source. A definition has them under the application's place on the
 * nodes, or under the directory that it first came from.
 */
function underSourceKey(
  [key, digest]: [string, string],
  deployed: ReadonlyMap<string, Mounted>,
): [string, Mounted][] {
  const commonEnd = (other: string): number =>
    key.split('').findLastIndex((one, at) => one !== other.at(at - key.length));
  const [found] = [...deployed]
    .filter(([, one]) => one.digest === digest && !isSeedKey(key))
    .sort(([a], [b]) => commonEnd(a) - commonEnd(b));
  if (found === undefined) return [];
  const [path, foundPath] = [filledPathOf(key), filledPathOf(found[0])];
  const seed = foundPath === null ? undefined : deployed.get(seedKey(foundPath));
  return path === null || seed === undefined
    ? [[key, found[1]]]
    : [
        [key, found[1]],
        [seedKey(path), seed],
      ];
}

function lacksOf(revision: RevisionObject, source: StoredRevision['source']): string[] {
  if (source === null)
    return ['its compose files and variables, which Flotilla only keeps since version 0.3.0'];
  return [
    ...source.omitted.map((path) => `${path}, which is too large to keep`),
    ...(revision.kept?.isAmended === true
      ? ['the changes that were made without its files, as by `service update`']
      : []),
  ];
}

export function definitionOf(
  view: View,
  revision: RevisionObject,
): NonNullable<StoredRevision['definition']> & { readonly project: Project } {
  const versions = Object.values(versionsOf(view, revision));
  const contents = (kind: 'secret' | 'config'): Record<string, string> =>
    Object.fromEntries(
      versions.flatMap(({ refs }) =>
        Object.entries(refs[`${kind}s`]).flatMap(([key, id]) => {
          const found = get(view, kind, id);
          return found?.projectName === revision.projectName && !isPartKey(key)
            ? [[key, found.dataBase64]]
            : [];
        }),
      ),
    );
  const project = revisionProject(view, revision.projectName, revision.number);
  const only = (data: Record<string, string>, section: object = {}): Record<string, string> =>
    Object.fromEntries(Object.entries(data).filter(([key]) => Object.hasOwn(section, key)));
  return {
    project,
    workingDir: revision.workingDir,
    isStack: versions.some(({ spec }) => isOfStack(spec)),
    secretData: only(contents('secret'), project.secrets),
    configData: only(contents('config'), project.configs),
  };
}
