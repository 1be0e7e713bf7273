import { isWithin } from '../../../base/absolute-path.ts';
import { hasFilesOf, keysOfPath, seedKey } from '../../../model/data/file-keys.ts';
import type { Deployment } from '../../../model/deployment.ts';
import type { RevisionObject } from '../../../model/objects.ts';
import { filledPathsOf, unlistedPaths } from '../../lower/project-files.ts';
import { get, servicesOfProject, type View, revisionsOfProject } from '../../state/view.ts';
import { isProjectPath } from '../locations/mounts.ts';
import { isInData } from '../locations/placed-files.ts';
import { nodesWithDataOf } from '../locations/ties.ts';
import { locationsOf } from '../locations/record.ts';
import { wantedFilesOf } from '../locations/wanted-files.ts';
import { versionsOf } from '../revisions.ts';
import { filesOf } from '../stacks/stack-files.ts';
import { copiedFilesOf, sourceOfRevision } from './kept-source.ts';
import { inPlaceFilesMax } from '../../../model/revisions/revision-source.ts';

/* What a rollback does about the paths that its revision has mounted in place, without a list of their files. */

/**
 * Returns files for the read-only paths of services whose data has left the project's node since the revision. Those
 * services can't mount the project's directory any more. They get the revision's copy, or else keep their files.
 */
export function filesAfterMove(view: View, revision: RevisionObject): NonNullable<Deployment['files']> {
  const { projectName } = revision;
  const versions = versionsOf(view, revision);
  const paths = unlistedPaths(Object.values(versions)).filter(
    (path) => !isInData(view, { projectName, path }),
  );
  if (paths.length === 0) return {};
  const homeId = get(view, 'project', projectName)?.nodeId;
  const moved = servicesOfProject(view, projectName).filter((service) =>
    nodesWithDataOf(view, service, locationsOf(view, projectName)).some((id) => id !== homeId),
  );
  const keys = new Set(paths.flatMap(keysOfPath));
  const present = moved.flatMap((one) => filesOf(view, one)).filter(([key]) => keys.has(key));
  const { files: copies = {} } = present.length === 0 ? {} : copiedFilesOf(view, revision);
  return Object.fromEntries(present.map(([key, one]) => [key, copies[key] ?? one]));
}

export type UnkeptFiles = {
  readonly workingDir: string;
  /** The project's paths for which the revision has no files. */
  readonly paths: readonly string[];
  /** Those of `paths` that are known to keep the files of another revision. */
  readonly replaced: readonly string[];
  /**
   * Path → digest, for the files that the revision had in a shell's directory, and that no rollback places.
   * null: the file was added later.
   */
  readonly inPlace: Readonly<Record<string, string | null>>;
};

/** Lists the files that a rollback to this revision leaves as they are. */
export function unkeptFiles(view: View, revision: RevisionObject): UnkeptFiles {
  const { projectName, workingDir } = revision;
  const { nodeId: homeId, placedFiles } = get(view, 'project', projectName) ?? {};
  const versions = Object.values(versionsOf(view, revision));
  const { inPlace = {}, copies = {} } = sourceOfRevision(view, revision) ?? {};
  const brought = filesAfterMove(view, revision);
  const unlisted = unlistedPaths(versions).filter(
    (path) => isProjectPath(view, projectName, path) && !(path in brought && path in copies),
  );
  const isAtHome = (path: string): boolean =>
    wantedFilesOf(view, projectName).every((one) => one.path !== path || one.nodeId === homeId);
  // A shell's list is not placed in its own directory.
  const ofShell = versions.flatMap(({ refs }) =>
    filledPathsOf(refs).filter((path) => hasFilesOf(refs, seedKey(path)) && isAtHome(path)),
  );
  const mounted = [...unlisted.filter((path) => !(path in brought)), ...ofShell];
  // A deployer must not choose what root reads.
  const compared =
    revision.kept?.isConfined === true
      ? []
      : [
          ...Object.entries(inPlace),
          ...addedFiles(view, revision, mounted).map((file) => [file, null] as const),
        ];
  const isPlaced = (path: string): boolean =>
    placedFiles?.paths.some((one) => one.path === path && one.hasFiles === true) === true;
  return {
    workingDir,
    paths: unlisted,
    replaced: unlisted.filter((path) => path in brought || isPlaced(path)),
    inPlace: Object.fromEntries(compared.filter(([file]) => mounted.some((one) => isWithin(one, file)))),
  };
}

/** Lists the files that later revisions have in these paths, and that an earlier one is known to have lacked. */
function addedFiles(view: View, revision: RevisionObject, paths: readonly string[]): string[] {
  const later = revisionsOfProject(view, revision.projectName).filter(
    (one) => one.number > revision.number && one.kept?.isConfined !== true,
  );
  const filesIn = (one: RevisionObject): string[] =>
    Object.keys(sourceOfRevision(view, one)?.inPlace ?? {});
  const former = filesIn(revision);
  if (former.length >= inPlaceFilesMax) return [];
  // A large directory is not listed.
  const listed = paths.filter((path) => former.some((file) => isWithin(path, file)));
  return [...new Set(later.flatMap(filesIn))].filter(
    (file) => !former.includes(file) && listed.some((path) => isWithin(path, file)),
  );
}
