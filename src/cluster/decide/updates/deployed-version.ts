import { sha256Hex } from '../../../base/sha256.ts';
import type { PreparedDeployment } from '../../../model/deployment.ts';
import type { PinnedImage, ServiceObject, ServiceVersion } from '../../../model/objects.ts';
import { isSamePin } from '../../../model/supply-chain/pinned-image.ts';
import type { TaskObject } from '../../../model/task-object.ts';
import { withoutLogins } from '../../lower/logins.ts';
import { canUpdateInPlace } from '../live-update.ts';
import { stableText } from '../stable-text.ts';
import { knownVersions, onPresentObjects } from '../versions.ts';
import {
  isPartKey,
  pathOfPart,
  pathsInPlace,
  unlistedPaths,
  withoutSeeds,
} from '../../lower/project-files.ts';
import { isAlive } from '../../state/node-use.ts';

type Wanted = Pick<ServiceVersion, 'spec' | 'refs'> & {
  readonly name: string;
  readonly existing: ServiceObject | undefined;
  readonly tasks: readonly TaskObject[];
};

/**
 * The version that a deployment gives a service. If containers of a known version can stay, it keeps the hash of
 * that version, whichever directory, manager or release it came from.
 */
export function versionFor(
  {
    serviceHashes,
    images,
    versions,
    sameInPlace = [],
    unlistedChanges = [],
    nodeId,
  }: PreparedDeployment,
  wanted: Wanted,
): ServiceVersion {
  const { name, spec, refs, existing, tasks } = wanted;
  const former = versions?.[name];
  if (former !== undefined) return withCopiedFiles(onPresentObjects(former, refs), refs);
  const image = images?.[name] ?? null;
  // A container that mounts the very files of which new ones get copies can stay, too.
  const isOnNode =
    sameInPlace.length > 0 && tasks.every((task) => task.nodeId === nodeId || !isAlive(task));
  const inPlace = (one: ServiceVersion): Wanted =>
    isOnNode
      ? withoutCopies(
          wanted,
          pathsInPlace([one]).filter((path) => sameInPlace.includes(path)),
        )
      : wanted;
  const same = (existing === undefined ? [] : knownVersions(existing)).find(
    (one, index) =>
      (index === 0 || tasks.some((task) => task.specHash === one.specHash)) &&
      canUpdateInPlace(one, inPlace(one)) &&
      !unlistedChanges.some(
        ({ path, names }) => names.length > 0 && unlistedPaths([one]).includes(path),
      ) &&
      isSameImage(one, tasks, image),
  );
  if (same !== undefined)
    return { spec, refs, image: image ?? same.image ?? null, specHash: same.specHash };
  const content = [serviceHashes[name] ?? spec, withoutSeeds(withoutLogins(refs)), image?.id ?? null];
  return { spec, refs, image, specHash: sha256Hex(stableText(content)) };
}

function withoutCopies(wanted: Wanted, paths: readonly string[]): Wanted {
  const configs = Object.entries(wanted.refs.configs).filter(
    ([key]) => !isPartKey(key) || !paths.includes(pathOfPart(key)),
  );
  return { ...wanted, refs: { ...wanted.refs, configs: Object.fromEntries(configs) } };
}

/** A deployer's rollback brings copies of files that the version had mounted where they are. */
function withCopiedFiles(version: ServiceVersion, { configs }: ServiceVersion['refs']): ServiceVersion {
  const added = Object.entries(configs).filter(
    ([key]) => isPartKey(key) && !(key in version.refs.configs),
  );
  if (added.length === 0) return version;
  const refs = { ...version.refs, configs: { ...version.refs.configs, ...Object.fromEntries(added) } };
  return { ...version, refs, specHash: sha256Hex(stableText([version.specHash, added])) };
}

/** In services deployed by older versions, the image is not recorded: use that of their containers. */
function isSameImage(
  version: ServiceVersion,
  tasks: readonly TaskObject[],
  image: PinnedImage | null,
): boolean {
  if (image === null) return true;
  if (version.image != null) return isSamePin(version.image, image);
  return tasks.every(
    ({ specHash, status }) => specHash !== version.specHash || (status.image ?? image).id === image.id,
  );
}
