import { isWithin, withParents } from '../../base/absolute-path.ts';
import { cleanPath } from '../../base/clean-path.ts';
import type { ContainerMount } from '../container-spec.ts';
import type { Mount, Project, Service } from '../project.ts';
import { isApiSocket } from '../services/docker-socket.ts';
import { isSystemPath } from './system-paths.ts';

/**
 * What a mount is. Every feature takes that from here, so that a compose file means the same wherever it runs.
 * docs/data.md has the table.
 */
export type MountKind =
  /** In the project, and no service writes to it. A copy is as good as the original. */
  | 'source'
  /** In the project, and a service writes to it, above it or below it. */
  | 'project-data'
  /** A named or an anonymous volume. */
  | 'volume'
  /** Outside the project, and a service writes to it, above it or below it. */
  | 'data-elsewhere'
  /** Outside the project, and no service writes to it. */
  | 'files-elsewhere'
  /** The host's own: a directory of the system, a socket or a device. */
  | 'host'
  /** Every node has it: the time zone, the kernel's files, and what `x-shared` declares. */
  | 'everywhere'
  /** A tmpfs or an image. */
  | 'temporary';

/** `source` and `target` are clean paths. The `source` of a volume is its key, and is empty if it has no name. */
export type ReadMount = {
  readonly serviceName: string;
  /** Its place in the service's `volumes`. */
  readonly index: number;
  readonly kind: MountKind;
  readonly source: string;
  readonly target: string;
  readonly isWritable: boolean;
};

/** The kinds that don't depend on the project's directory or on other mounts; `path` stands for the others. */
export type LoneKind = Extract<MountKind, 'volume' | 'host' | 'everywhere' | 'temporary'> | 'path';

export type ProjectDirs = {
  readonly workingDir: string;
  /** The top of its repository, if the compose file lies below it. */
  readonly checkoutDir?: string | undefined;
};

export const timeZoneFiles: readonly string[] = ['/etc/localtime', '/etc/timezone'];
const kernelTrees: readonly string[] = ['/proc', '/sys'];
const plainDevices: readonly string[] = ['null', 'zero', 'random', 'urandom'].map(
  (one) => `/dev/${one}`,
);
/** What is in these lasts until the next boot at most, so it is no data. */
const volatileTrees: readonly string[] = ['/run', '/var/run', '/dev'];
/** Desktops mount their disks here. */
const removableDisks = '/run/media';

/**
 * The mounts of all services, in the order of the file. `projectDir`: see `projectDirOf` and `projectDirsOf`.
 * Bound: O(mounts × the depth of their paths).
 */
export function readMounts(
  { services }: Pick<Project, 'services'>,
  projectDir: string | readonly string[],
): ReadMount[] {
  const dirs = [projectDir].flat().filter((one) => one !== '');
  const isInProject = (path: string): boolean => dirs.some((one) => isWithin(one, path));
  const mounts = Object.entries(services).flatMap(([serviceName, { volumes = [] }]) =>
    volumes.map((mount, index) => {
      const read = readAlone(mount);
      // A project may itself lie in a directory of the system, such as /etc/docker/shop or /run/shop.
      const isOwn = read.kind === 'host' && !dirs.includes(read.source) && isInProject(read.source);
      return { serviceName, index, ...read, kind: isOwn ? 'path' : read.kind } as const;
    }),
  );
  const written = new Set(
    mounts.flatMap((one) => (one.kind === 'path' && one.isWritable ? one.source : [])),
  );
  const aboveWritten = new Set([...written].flatMap(withParents));
  const isWritten = (path: string): boolean =>
    aboveWritten.has(path) || withParents(path).some((one) => written.has(one));
  return mounts.map(({ kind, ...mount }) => {
    if (kind !== 'path') return { ...mount, kind };
    if (isInProject(mount.source))
      return { ...mount, kind: isWritten(mount.source) ? 'project-data' : 'source' };
    return { ...mount, kind: isWritten(mount.source) ? 'data-elsewhere' : 'files-elsewhere' };
  });
}

/** In: a deployment, a revision or an application. */
export function projectDirOf({ workingDir, checkoutDir }: ProjectDirs): string {
  return checkoutDir ?? workingDir;
}

/** Adds the own directory, which has the new paths of an application that began in another directory. */
export function projectDirsOf(dirs: ProjectDirs & { readonly ownDir?: string | undefined }): string[] {
  return [projectDirOf(dirs), dirs.ownDir ?? ''].filter((one) => one !== '');
}

/** The distinct sources of the mounts of these kinds, sorted. */
export function sourcesOf(mounts: readonly ReadMount[], ...kinds: readonly MountKind[]): string[] {
  return [...new Set(mounts.flatMap((one) => (kinds.includes(one.kind) ? one.source : [])))].sort();
}

/** For callers that only know one service. */
export function readAlone(
  mount: Mount,
): Pick<ReadMount, 'source' | 'target' | 'isWritable'> & { readonly kind: LoneKind } {
  const isPath = mount.type === 'bind';
  const source = isPath ? cleanPath(mount.source ?? '') : (mount.source ?? '');
  const common = { source, target: cleanPath(mount.target ?? ''), isWritable: mount.read_only !== true };
  if (!isPath) return { ...common, kind: mount.type === 'volume' ? 'volume' : 'temporary' };
  return { ...common, kind: mount['x-shared'] === true ? 'everywhere' : kindOfPath(source) };
}

/** The clean path on the node that a mount names, whatever its kind; null for a volume, a tmpfs and an image. */
export function pathOf(mount: Mount): string | null {
  const { kind, source } = readAlone(mount);
  return kind === 'volume' || kind === 'temporary' ? null : source;
}

/** The paths of all mounts of a service that have one. */
export function pathsOf({ volumes = [] }: Pick<Service, 'volumes'>): string[] {
  return volumes.flatMap((one) => pathOf(one) ?? []);
}

/** Whether what a container writes to a mount is seen outside of it, be it data or not. */
export function isWrittenOutside(mount: Mount): boolean {
  const { kind, isWritable } = readAlone(mount);
  return isWritable && kind !== 'temporary';
}

/** Whether what a container writes to a mount lasts. That includes shared storage, and the host's /var/log. */
export function isWrittenData(mount: Mount): boolean {
  const path = pathOf(mount);
  return isWrittenOutside(mount) && (path === null || !isVolatile(path));
}

export type DataMount = Extract<ContainerMount, { readonly kind: 'bind' | 'volume' }>;

/** The same for a container that exists, which also has the volumes of its image and of `volumes_from`. */
export function isDataMount(mount: ContainerMount): mount is DataMount {
  return mount.kind === 'volume' || (mount.kind === 'bind' && !isVolatile(mount.source));
}

function kindOfPath(path: string): LoneKind {
  if ([...timeZoneFiles, ...kernelTrees, ...plainDevices].some((one) => isWithin(one, path)))
    return 'everywhere';
  return isVolatile(path) || isSystemPath(path) ? 'host' : 'path';
}

/** Whether a path has no data, because the kernel or the system makes its content. */
export function isVolatile(path: string): boolean {
  if (isWithin(removableDisks, path)) return false;
  return [...volatileTrees, ...kernelTrees, ...timeZoneFiles].some((one) => isWithin(one, path));
}

/** For a path that can't be looked at: whether it ends as the name of a configuration file or a script does. */
export function isNameOfFile(path: string): boolean {
  return isNameOfSettings(path) || /\.(?:sh|sql|js|py|php|html|txt)$/.test(path);
}

/** Whether a path ends as the name of a configuration file does. */
export function isNameOfSettings(path: string): boolean {
  return /\.(?:env|conf|cfg|cnf|ini|json|toml|xml|ya?ml|properties|pem|crt|key)$|\/[A-Z]\w*file$/.test(
    path,
  );
}

/** Whether a service uses the machine that it runs on, by a mount or in another way. */
export function refersToHost(service: Service): boolean {
  return readsApiSocket(service) || hostUsesOf(service).length > 0;
}

/** Such a service sees the containers of its node. */
export function readsApiSocket(service: Service): boolean {
  return service.use_api_socket === true || pathsOf(service).some(isApiSocket);
}

/** The paths, devices and names by which a service uses its machine, other than Docker's socket. */
export function hostUsesOf({ volumes = [], devices = [], extra_hosts: hosts = [] }: Service): string[] {
  return [
    ...(hosts.some((one) => one.endsWith('host-gateway')) ? ['host-gateway'] : []),
    ...volumes
      .map(readAlone)
      .flatMap(({ kind, source }) => (kind === 'host' && !isApiSocket(source) ? source : [])),
    ...devices.flatMap((one) => one.source ?? []),
  ];
}

/** Whether a bind mount's source is not an absolute path of Linux, such as `C:\site`. */
export function isRelativeBind({ type, source = '' }: NonNullable<Service['volumes']>[number]): boolean {
  return type === 'bind' && !source.startsWith('/');
}
