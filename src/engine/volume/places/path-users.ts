import { isWithin } from '../../../base/absolute-path.ts';
import { type ContainerInfo, isUp } from '../../../model/container.ts';
import { resolveLinks } from '../../../os/exchange.ts';
import { ownDirOf, resolveHostPath } from '../../../os/paths/own-dir.ts';
import { type PlaceEngine, placeFailure } from './place.ts';

/** The containers that mount the path or something in it, also through a link. */
export async function containersIn({ containers }: PlaceEngine, path: string): Promise<ContainerInfo[]> {
  const users = new Set<ContainerInfo>();
  const all = containers
    .list()
    .flatMap((one) => containers.mounts(one.id).map((mount) => ({ one, mount })));
  for (const { one, mount } of all)
    if (
      mount.kind === 'bind' &&
      isWithin(path, await resolveLinks(mount.source).catch(() => mount.source))
    )
      users.add(one);
  return [...users];
}

export async function requireStopped(engine: PlaceEngine, path: string): Promise<void> {
  const user = (await containersIn(engine, path)).find(isUp);
  if (user !== undefined)
    throw placeFailure(
      `${path} is in use by ${user.name}`,
      'stop that container, and run the command again',
    );
}

/**
 * Refuses a path in an application's own directory if a container can write to the directory around it. Files are
 * staged there, and that container could redirect them with a link. Errors: ENGINE_VOLUME_BACKUP, ENGINE_MOUNT_SOURCE.
 */
export function requireOwnParent({ containers }: PlaceEngine, path: string): void {
  if (ownDirOf(path) === null) return;
  const real = resolveHostPath(path);
  const isAbove = (source: string): boolean =>
    ownDirOf(source) !== null && [path, real].some((one) => one !== source && isWithin(source, one));
  const writer = containers
    .list()
    .find(({ id }) =>
      containers.mounts(id).some((one) => one.kind === 'bind' && !one.readOnly && isAbove(one.source)),
    );
  if (writer !== undefined)
    throw placeFailure(
      `${path} can't be replaced while ${writer.name} can write to the directory around it`,
      `remove that container first: flotilla rm --force ${writer.name}`,
    );
}
