import { isWithin } from '../../base/absolute-path.ts';
import { AppError } from '../../base/app-error.ts';
import { closeFd } from '../../os/fd-ops.ts';
import { fdFiles } from '../../os/fd-files.ts';
import { isAlive } from '../../os/process-handle.ts';
import type { Rootfs } from '../../os/rootfs.ts';
import { openLiveTree } from '../build/live-tree.ts';
import { packContents, packTree } from '../build/pack-tree.ts';
import { fromLatin1, realPathIn, toLatin1 } from '../build/tree.ts';
import type { ContainerFiles, PathFacts } from '../engine.ts';
import type { EngineContext } from './engine-context.ts';
import { rootfsOf, type ManagedContainer } from './managed-container.ts';
import { userFilesOf } from './prepare.ts';
import type { ContainerRoot } from './stopped-root.ts';
import { resolveUser } from './user.ts';

/**
 * The files of a container for `cp`, as its processes see them or would see them. The caller closes it.
 */
export async function openContainerFiles(
  container: ManagedContainer,
  openStopped: () => Promise<ContainerRoot>,
): Promise<ContainerFiles> {
  const { fd, absent } = liveRoot(container) ?? (await openStopped());
  const root = `/proc/${process.pid}/fd/${fd}`;
  const tree = openLiveTree(root);
  const placeOf = (path: string, followsLink: boolean): string => {
    const place = realPathIn(tree, toLatin1(path), followsLink);
    refuseAbsent(container, absent, `/${fromLatin1(place)}`);
    return place;
  };
  return {
    facts: (path, { followsLink }) => {
      const place = placeOf(path, followsLink);
      const node = tree.node(place);
      return {
        kind: node === null ? 'missing' : kindOf(node.kind),
        sizeBytes: node?.sizeBytes ?? 0,
        ...(node === null ? {} : { mode: node.mode & 0o7777, modifiedMs: node.modified.seconds * 1000 }),
        path: `/${fromLatin1(place)}`,
      };
    },
    pack: (path, { name, followsLink }) => {
      const node = tree.node(placeOf(path, followsLink));
      if (node === null) throw notFound(container, path);
      return packTree(tree, node, toLatin1(name));
    },
    unpack: async (archivePath, { dir, isForUser }, worker) => {
      const place = placeOf(dir, true);
      if (tree.node(place)?.kind !== 'dir') throw notFound(container, dir);
      await worker.ask({ kind: 'open', tree: 'archive', from: 'archive', path: archivePath });
      await worker.ask({
        kind: 'copy',
        items: [{ kind: 'tree', tree: 'archive', path: '', unpack: false }],
        parents: false,
        exclude: [],
        root,
        isLive: true,
        target: `/${fromLatin1(place)}/`,
        owner: isForUser ? userOf(container, { fd, path: root }) : '',
        mode: null,
        isEmptyBase: false,
        modifiedSeconds: null,
      });
    },
    checkUser: (user) => void resolveUser(user, [], userFilesOf({ fd, path: root })),
    close: () => {
      tree.close();
      closeFd(fd);
    },
  };
}

/** The container's own files as a tar archive. Volumes and other mounts are empty directories in it. */
export async function* packContainer(
  context: EngineContext,
  container: ManagedContainer,
): AsyncGenerator<Uint8Array, void, undefined> {
  const tree = openLiveTree(await context.rootfs.mount(container.id, rootfsOf(container)));
  try {
    const root = tree.node('');
    if (root !== null) yield* packContents(tree, root);
  } finally {
    tree.close();
  }
}

export async function userOfContainer(
  context: EngineContext,
  container: ManagedContainer,
): Promise<{ readonly uid: number; readonly gid: number }> {
  if ((container.spec.user ?? container.state.image.config.user) === '') return { uid: 0, gid: 0 };
  const path = await context.rootfs.mount(container.id, rootfsOf(container));
  const fd = fdFiles.openDir(path);
  try {
    const [uid = 0, gid = 0] = userOf(container, { fd, path }).split(':').map(Number);
    return { uid, gid };
  } finally {
    closeFd(fd);
  }
}

function kindOf(kind: string): PathFacts['kind'] {
  return kind === 'dir' || kind === 'file' || kind === 'symlink' ? kind : 'other';
}

function liveRoot({ state: { run }, isLaunched }: ManagedContainer): ContainerRoot | null {
  if (!isLaunched || run === null) return null;
  const fd = fdFiles.openDir(`/proc/${run.pid}/root/.`);
  // The process ID may have been reused.
  if (isAlive(run)) return { fd, absent: [] };
  closeFd(fd);
  return null;
}

/** Otherwise, files would be missing or lost. */
function refuseAbsent({ spec }: ManagedContainer, absent: readonly string[], path: string): void {
  const target = absent.find((one) => isWithin(one, path));
  if (target === undefined) return;
  throw new AppError({
    code: 'ENGINE_CONTAINER_NOT_RUNNING',
    message: `container ${spec.name} is not running, and the mount ${target} is in memory or has no source`,
    hint: `start it first: flotilla start ${spec.name}`,
  });
}

/** As for `--chown`; '' if the container names no user. Errors: ENGINE_USER_UNKNOWN. */
function userOf({ spec, state }: ManagedContainer, root: Rootfs): string {
  const user = spec.user ?? state.image.config.user;
  if (user === '') return '';
  const { uid, gid } = resolveUser(user, [], userFilesOf(root));
  return `${uid}:${gid}`;
}

function notFound({ spec }: ManagedContainer, path: string): AppError {
  return new AppError({
    code: 'ENGINE_PATH_MISSING',
    message: `container ${spec.name} has no ${path}`,
    fact: { kind: 'path-missing', container: spec.name, path },
    hint: `flotilla exec ${spec.name} ls shows what is there`,
  });
}
