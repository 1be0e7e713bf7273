import { isNameOfSettings } from '../../../model/data/mount-kinds.ts';
import type { RevisionObject, ServiceVersion } from '../../../model/objects.ts';
import type { RevisionSource } from '../../../model/revisions/revision-source.ts';
import { isSamePin } from '../../../model/supply-chain/pinned-image.ts';
import { isPartKey, mountedPathOf, withoutSeeds } from '../../lower/project-files.ts';
import { revisionsOfProject, type View } from '../../state/view.ts';
import { versionsOf } from '../revisions.ts';
import { sourceOfRevision } from '../revisions/kept-source.ts';
import { stableText } from '../stable-text.ts';

type Deployed = { readonly version: ServiceVersion; readonly source: RevisionSource | null | undefined };

/**
 * Whether two versions of a service only differ in their settings. The program is the image, and also the command and
 * the mounted files, which may hold a script. A password in the command is a setting, and so is a configuration file.
 */
export function isSameProgram(a: Deployed, b: Deployed): boolean {
  const [one, two] = [a.version.image, b.version.image];
  // A name says nothing about an image, because its tag may have moved.
  if (one == null || two == null || !isSamePin(one, two)) return false;
  if (mountedFilesOf(a.version) !== mountedFilesOf(b.version)) return false;
  if (commandOf(a.version) === commandOf(b.version)) return true;
  return a.source != null && b.source != null && inputOf(a.source) === inputOf(b.source);
}

/** Whether all later revisions that have this service have the program that it has in this one. */
export function keepsProgramSince(view: View, revision: RevisionObject, name: string): boolean {
  const before = deployedIn(view, revision, name);
  const later = revisionsOfProject(view, revision.projectName)
    .filter((one) => one.number > revision.number)
    .flatMap((one) => deployedIn(view, one, name) ?? []);
  return before !== undefined && later.length > 0 && later.every((one) => isSameProgram(before, one));
}

function deployedIn(view: View, revision: RevisionObject, name: string): Deployed | undefined {
  const version = versionsOf(view, revision)[name];
  return version && { version, source: sourceOfRevision(view, revision) };
}

function commandOf({ spec }: ServiceVersion): string {
  return stableText([spec.entrypoint ?? null, spec.command ?? null]);
}

function mountedFilesOf({ refs }: ServiceVersion): string {
  return stableText(
    Object.entries(withoutSeeds(refs).configs).filter(
      ([key]) => isPartKey(key) && !isNameOfSettings(mountedPathOf(key)),
    ),
  );
}

/** What a revision was loaded from, without the stored variables. */
function inputOf({ files, given }: RevisionSource): string {
  return stableText([files, given]);
}
