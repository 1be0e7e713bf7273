import { dirname } from 'node:path';
import { AppError } from '../../base/app-error.ts';
import { createPacer, runPaced, type Steps } from '../../base/pacer.ts';
import type { ContainerMount } from '../../model/container-spec.ts';
import { allDevices, devicesAt, findProgram, isStaticProgram } from '../../os/machine.ts';
import type { DeviceFacts } from '../../os/machine.ts';
import { errorName } from '../../os/libc.ts';
import { ownDirOf } from '../../os/paths/own-dir.ts';
import { statFileSync, makeDirSync, resolvedPath } from '../../os/sync-files.ts';
import {
  behindDeadLink,
  closeRootfs,
  ensureTarget,
  forceRealDir,
  linksMax,
  openRootfs,
  readTextInside,
  removeDeadLink,
  TargetError,
  TargetKindError,
} from '../../os/rootfs.ts';
import type { Rootfs } from '../../os/rootfs.ts';
import { pinOwnPath } from '../volume/pinned-mount.ts';
import { requireAnswer } from '../volume/remote-mounts.ts';
import type { EngineContext } from './engine-context.ts';
import { imageMountsOf, type ManagedContainer } from './managed-container.ts';
import type { ResolvedMount } from './oci-mounts.ts';
import type { ResolvedDevice } from './oci-resources.ts';
import { buildOciConfig, initTarget } from './oci-spec.ts';
import type { OciConfig } from './oci-types.ts';
import { normalizePath, workingDir } from './process.ts';
import { resolveUser, type UserFiles } from './user.ts';
import { isCdiName } from '../../model/services/device-names.ts';
import { imageMountSource } from './image-mounts.ts';
import { provideSharedMemory, type RunningContainer } from './shared-memory.ts';
import { refuseCrlfScript } from './line-endings.ts';

/**
 * Prepares the file system of a container for its mounts, and collects what its configuration needs. All
 * access is through a descriptor of the container's root, so that the runtime only finds real directories and
 * files.
 * Errors: ENGINE_MOUNT_*, ENGINE_USER_UNKNOWN, ENGINE_DEVICE_UNKNOWN, ENGINE_INIT_MISSING, ENGINE_NAMESPACE,
 * ENGINE_CONTAINER_SPEC.
 */
export async function prepareLaunch(
  context: EngineContext,
  stored: ManagedContainer,
  rootfsPath: string,
  running: RunningContainer,
): Promise<OciConfig> {
  const { spec, hooks } = stored.spec.devices.some((one) => isCdiName(one.source))
    ? (await import('./cdi.ts')).withCdiDevices(stored.spec)
    : { spec: stored.spec, hooks: null };
  const container = { ...stored, spec };
  const image = container.state.image.config;
  const root = openRootfs(rootfsPath);
  try {
    prepareSystemDirs(root);
    const user = resolveUser(spec.user ?? image.user, spec.groupAdd, userFilesOf(root));
    const placedMounts = await prepareMounts(context, container, root);
    const mounts = placedMounts.map((one) =>
      withMode(one, placedMounts, (path) => context.rootfs.imageDirMode(container.id, path)),
    );
    const cwd = workingDir(spec.workingDir, image);
    if (coveredBy(cwd, mounts) === null)
      placeOne(root, { target: cwd, kind: 'dir', mount: null }, mounts);
    const config = buildOciConfig(spec, image, {
      id: container.id,
      rootfs: rootfsPath,
      cgroupsPath: context.layout.cgroup(container.id),
      user,
      mounts,
      devices: devices(container),
      joined: joined(container, running),
      sharedMemory: provideSharedMemory(context, container, running),
      machine: context.machine,
    });
    refuseCrlfScript(spec.name, config.process, { root, mountOf: (path) => coveredBy(path, mounts) });
    return hooks === null ? config : { ...config, hooks };
  } finally {
    closeRootfs(root);
  }
}

export function prepareSystemDirs(root: Rootfs): void {
  for (const name of ['dev', 'proc', 'sys', 'etc']) forceRealDir(root, name);
  for (const name of ['hosts', 'hostname', 'resolv.conf']) removeDeadLink(root, 'etc', name);
}

export function userFilesOf(root: Rootfs): UserFiles {
  return { passwd: readTextInside(root, 'etc/passwd'), group: readTextInside(root, 'etc/group') };
}

/** Finds the sources of the mounts, and creates their mount points. Out: outer mounts first. */
export async function prepareMounts(
  context: EngineContext,
  container: ManagedContainer,
  root: Rootfs,
): Promise<ResolvedMount[]> {
  const wanted = await sources(context, container, root);
  if (wanted.some((one) => one.mount.target === '/etc/mtab')) removeDeadLink(root, 'etc', 'mtab');
  return await runPaced(placeMounts(root, wanted), createPacer(context.clock));
}

/** A mount whose source is known, but whose mount point has not been created yet. */
type Wanted = { readonly mount: ResolvedMount; readonly kind: 'dir' | 'file' };

async function sources(
  context: EngineContext,
  container: ManagedContainer,
  root: Rootfs,
): Promise<Wanted[]> {
  const wanted: Wanted[] = [];
  for (const [index, mount] of container.spec.mounts.entries())
    wanted.push(await source(context, container, root, { mount, index }));
  const covered = new Set(wanted.map((one) => one.mount.target));
  for (const mount of imageMountsOf(container)) {
    if (covered.has(normalizePath(mount.target))) continue;
    wanted.push(await source(context, container, root, { mount, index: wanted.length }));
  }
  container.spec.files.forEach((file, index) => {
    const path = file.isSecret
      ? context.layout.secret(container.id, index)
      : context.layout.file(container.id, index);
    wanted.push({
      kind: 'file',
      mount: {
        kind: 'bind',
        source: path,
        target: mountable(normalizePath(file.target)),
        readOnly: file.readOnly,
        isRecursive: false,
        propagation: 'rprivate',
      },
    });
  });
  if (container.spec.init) {
    wanted.push({
      kind: 'file',
      mount: {
        kind: 'bind',
        source: initProgram(),
        target: initTarget,
        readOnly: true,
        isRecursive: false,
        propagation: 'rprivate',
      },
    });
  }
  return wanted;
}

async function source(
  context: EngineContext,
  container: ManagedContainer,
  root: Rootfs,
  { mount, index }: { readonly mount: ContainerMount; readonly index: number },
): Promise<Wanted> {
  const target = mountable(normalizePath(mount.target));
  switch (mount.kind) {
    case 'tmpfs':
      return {
        kind: 'dir',
        mount: {
          kind: 'tmpfs',
          target,
          sizeBytes: mount.sizeBytes,
          mode: mount.mode,
          options: mount.options,
        },
      };
    case 'bind': {
      const hostPath = context.hostPathOf(mount.source);
      // Such a path may be on shared storage.
      if (!mount.createHostPath) await requireAnswer(hostPath, context.clock);
      const path = sourcePath(hostPath, context.layout.mount(container.id, index), mount.createHostPath);
      const facts = path === null ? null : statFileSync(path);
      if (path === null || facts === null) {
        throw new AppError({
          code: 'ENGINE_MOUNT_SOURCE',
          message:
            `container ${container.spec.name}: ${mount.source} does not exist, so it can't be ` +
            `mounted on ${target}`,
          hint: `mkdir -p ${mount.source}`,
        });
      }
      // NOTE: nothing can be mounted below a file, and crun fails if it is asked to look there.
      const submounts = facts.isDirectory ? mount.submounts : 'writable';
      return {
        kind: facts.isDirectory ? 'dir' : 'file',
        mount: {
          kind: 'bind',
          source: path,
          given: mount.source,
          target,
          readOnly: mount.readOnly,
          isRecursive: mount.isRecursive,
          propagation: mount.propagation,
          ...(submounts === undefined ? {} : { submounts }),
        },
      };
    }
    case 'image': {
      const path = await imageMountSource(context, container, { mount, index });
      return {
        kind: statFileSync(path)?.isDirectory === true ? 'dir' : 'file',
        mount: {
          kind: 'bind',
          source: path,
          target,
          readOnly: true,
          isRecursive: false,
          propagation: 'rprivate',
        },
      };
    }
    case 'volume': {
      const { path, readOnly } = await context.volumes.use(mount.volumeName, {
        root: mount.noCopy || hasRun(container) ? null : root,
        target,
        subpath: mount.subpath,
        pinAt: context.layout.mount(container.id, index),
        readOnly: mount.readOnly,
      });
      const isDirectory = statFileSync(path)?.isDirectory === true;
      return {
        kind: isDirectory ? 'dir' : 'file',
        mount: {
          kind: 'bind',
          source: path,
          target,
          readOnly: mount.readOnly || readOnly,
          isRecursive: true,
          propagation: 'rprivate',
          ...(isDirectory ? {} : { submounts: 'writable' }),
        },
      };
    }
  }
}

/** The path that the runtime mounts; null if it is missing. */
function sourcePath(hostPath: string, pinAt: string, creates: boolean): string | null {
  if (ownDirOf(hostPath) !== null) return pinOwnPath(hostPath, pinAt, { creates }) ? pinAt : null;
  if (creates && statFileSync(hostPath) === null) makeDirSync(hostPath, 0o755);
  return resolvedPath(hostPath);
}

/** An empty volume is only filled from the image at the first start. */
function hasRun(container: ManagedContainer): boolean {
  return container.state.run !== null;
}

/**
 * Creates the mount point of each mount, outer ones first; a mount point inside an outer mount is created in
 * the source of that one.
 */
function* placeMounts(root: Rootfs, wanted: readonly Wanted[]): Steps<ResolvedMount[]> {
  const seen = new Set<string>();
  const done: ResolvedMount[] = [];
  const byDepth = wanted
    .map((one, index) => ({ one, index, depth: one.mount.target.split('/').length }))
    .sort((a, b) => a.depth - b.depth || a.index - b.index);
  for (const { one } of byDepth) {
    const { mount } = one;
    if (seen.has(mount.target))
      throw new AppError({
        code: 'ENGINE_MOUNT_TARGET',
        message: `two mounts have the same target ${mount.target}`,
      });
    seen.add(mount.target);
    // NOTE: checked again after resolving the image's symlinks: one of them may lead to /proc, which the
    // runtime trusts.
    done.push({ ...mount, target: mountable(placeOne(root, { ...one, target: mount.target }, done)) });
    yield;
  }
  return done;
}

/** Errors: ENGINE_MOUNT_TARGET for the root and everything in /proc. */
export function mountable(target: string): string {
  if (target === '/' || target === '/proc' || target.startsWith('/proc/'))
    throw new AppError({ code: 'ENGINE_MOUNT_TARGET', message: `mounting is not allowed on ${target}` });
  return target;
}

type Place = {
  readonly target: string;
  readonly kind: Wanted['kind'];
  readonly mount: ResolvedMount | null;
};

/** Returns the target without links. Like runc, it creates what a link without a target refers to. */
function placeOne(root: Rootfs, place: Place, outer: readonly ResolvedMount[], links = 0): string {
  const { target, kind, mount } = place;
  // NOTE: these are kernel file systems that no image can change: the runtime creates the mount point there.
  if (/^\/(?:dev|sys|proc)(?:\/|$)/.test(target)) return target;
  const cover = coveredBy(target, outer);
  if (
    cover !== null &&
    (cover.kind === 'tmpfs' || cover.readOnly || statFileSync(cover.source)?.isDirectory !== true)
  )
    return target;
  const [inner, base] = cover === null ? [root, ''] : [openRootfs(cover.source), cover.target];
  try {
    const path = target.slice(base.length);
    const next = links < linksMax ? placed(target, () => behindDeadLink(inner, path, base)) : null;
    if (next !== null) return placeOne(root, { ...place, target: next }, outer, links + 1);
    return `${base}${placed(target, () => ensureTarget(inner, path, kind), mount)}`;
  } finally {
    if (cover !== null) closeRootfs(inner);
  }
}

/**
 * A tmpfs has the mode of the image's directory, or else 1777. NOTE: without a mode, runc and crun since 1.11 use
 * that of the mount point, which we have created.
 */
function withMode(
  mount: ResolvedMount,
  all: readonly ResolvedMount[],
  imageMode: (path: string) => number | null,
): ResolvedMount {
  if (
    mount.kind !== 'tmpfs' ||
    mount.mode !== null ||
    mount.options.some((one) => one.startsWith('mode='))
  )
    return mount;
  const isInImage =
    !/^\/(?:dev|sys)\//.test(mount.target) && coveredBy(dirname(mount.target), all) === null;
  return { ...mount, mode: (isInImage ? imageMode(mount.target) : null) ?? 0o1777 };
}

/** The innermost mount that contains the path. */
function coveredBy(path: string, mounts: readonly ResolvedMount[]): ResolvedMount | null {
  const covers = mounts.filter(
    (one) => path.startsWith(one.target) && (path[one.target.length] ?? '/') === '/',
  );
  return covers.reduce<ResolvedMount | null>(
    (best, one) => (best === null || one.target.length > best.target.length ? one : best),
    null,
  );
}

function placed<T>(target: string, make: () => T, mount: ResolvedMount | null = null): T {
  try {
    return make();
  } catch (error) {
    if (error instanceof TargetKindError && mount?.kind === 'bind')
      throw kindError(mount.given ?? mount.source, target, error);
    if (error instanceof TargetError)
      throw new AppError({
        code: 'ENGINE_MOUNT_TARGET',
        message: `${target} can't be created in the container: ${error.message}`,
        cause: error,
      });
    // The path may be invalid for any file system, or the disk may be full.
    const name = errorName(error);
    if (name !== null)
      throw new AppError({
        code: 'ENGINE_MOUNT_TARGET',
        message: `${target.slice(0, 200)} can't be created in the container: ${name}`,
        cause: error,
      });
    throw error;
  }
}

/** Usually a misspelled path: the short syntax of `volumes` creates a missing source as a directory. */
function kindError(source: string, target: string, cause: TargetKindError): AppError {
  const [here, there] = cause.isDirectory ? ['file', 'directory'] : ['directory', 'file'];
  return new AppError({
    code: 'ENGINE_MOUNT_TARGET',
    message: `${source} is a ${here}, but ${target} is a ${there} in the container`,
    ...(cause.isDirectory
      ? {}
      : { hint: `check the path: if ${source} did not exist, it was created as a directory` }),
    cause,
  });
}

function devices(container: ManagedContainer): ResolvedDevice[] {
  const { spec } = container;
  const toDevice = (facts: DeviceFacts, path: string, permissions: string): ResolvedDevice => ({
    path,
    type: facts.type,
    major: facts.major,
    minor: facts.minor,
    fileMode: facts.mode,
    uid: facts.uid,
    gid: facts.gid,
    permissions,
  });
  const named = spec.devices.flatMap((device) => {
    const found = devicesAt(device.source);
    if (found.length === 0)
      throw new AppError({
        code: 'ENGINE_DEVICE_UNKNOWN',
        message: `container ${spec.name}: there is no device ${device.source} on this host`,
      });
    if (!/^[rwm]{1,3}$/.test(device.permissions))
      throw new AppError({
        code: 'ENGINE_CONTAINER_SPEC',
        message:
          `container ${spec.name}: ${JSON.stringify(device.permissions)} are not valid device ` +
          'permissions (r, w, m)',
      });
    return found.map((facts) =>
      toDevice(
        facts,
        normalizePath(device.target + facts.path.slice(device.source.length)),
        device.permissions,
      ),
    );
  });
  if (!spec.privileged) return named;
  const taken = new Set(named.map((one) => one.path));
  return [
    ...named,
    ...allDevices()
      .filter((one) => !taken.has(one.path))
      .map((one) => toDevice(one, one.path, 'rwm')),
  ];
}

let foundInit: string | null | undefined;

/** A small init program on the host that does not need libraries in the container. */
function initProgram(): string {
  foundInit ??=
    [findProgram(['catatonit']), findProgram(['tini-static']), findProgram(['docker-init'])].find(
      (path) => path !== null && isStaticProgram(path),
    ) ?? null;
  if (foundInit === null)
    throw new AppError({
      code: 'ENGINE_INIT_MISSING',
      message: '`init: true` requires catatonit or tini on the host, and neither is installed',
      hint: 'apt-get install catatonit',
    });
  return foundInit;
}

function joined(
  container: ManagedContainer,
  running: RunningContainer,
): { readonly pid?: string; readonly ipc?: string } {
  const { pid, ipc, user } = container.spec.namespaces;
  if (user !== 'host')
    throw new AppError({
      code: 'ENGINE_UNSUPPORTED',
      message: `container ${container.spec.name}: private user namespaces are not supported yet`,
    });
  const pathOf = (kind: 'pid' | 'ipc', containerId: string): string => {
    const other = running(containerId)?.state.run?.pid;
    if (other !== undefined) return `/proc/${other}/ns/${kind}`;
    throw new AppError({
      code: 'ENGINE_NAMESPACE',
      message:
        `container ${container.spec.name}: container ${containerId.slice(0, 12)}, ` +
        `whose ${kind.toUpperCase()} namespace it should share, is not running`,
    });
  };
  return {
    ...(pid.kind === 'container' ? { pid: pathOf('pid', pid.containerId) } : {}),
    ...(ipc.kind === 'container' ? { ipc: pathOf('ipc', ipc.containerId) } : {}),
  };
}
