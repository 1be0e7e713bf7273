import { bytesFromBase64 } from '../../base/base64.ts';
import type { AssignedTask } from '../../model/assignment.ts';
import type { ContainerMount, InjectedFile } from '../../model/container-spec.ts';
import { isDockersSocket, usualSockets } from '../../model/services/docker-socket.ts';
import { deployedFiles } from './project-files.ts';
import { isTemplate, templateValues, volumeIdOf } from './templates.ts';
import type { FileReference, Mount, Service } from '../../model/project.ts';
import { filePathOf } from '../../model/services/references.ts';

/** Where the node has the volumes and project files that tasks mount. */
export type MountNames = {
  readonly volumeName: (volumeId: string) => string | null;
  /** Where the project files with this digest are. */
  readonly filesPath: (digest: string) => string;
  readonly nodeHostname: string;
  /** Only asked for paths with a template. */
  readonly hasPath?: (path: string) => boolean;
};

/** Mounts in the order of the file. An anonymous volume has an empty name; the engine generates one. */
export function lowerMounts(assigned: AssignedTask, spec: Service, names: MountNames): ContainerMount[] {
  return [
    ...[...(spec.volumes ?? []), ...apiSocketOf(spec)].flatMap((mount) =>
      lowerMount(assigned, mount, names),
    ),
    ...(spec.tmpfs ?? []).map(lowerTmpfs),
  ];
}

function apiSocketOf({ use_api_socket: isUsed, volumes = [] }: Service): Mount[] {
  if (isUsed !== true || volumes.some((one) => isDockersSocket(one.target ?? ''))) return [];
  return [{ type: 'bind', source: usualSockets.full, target: '/var/run/docker.sock' }];
}

function lowerMount(
  assigned: AssignedTask,
  mount: Mount,
  { volumeName, filesPath, nodeHostname, hasPath }: MountNames,
): ContainerMount[] {
  const fill = templateValues(assigned, nodeHostname);
  const target = fill(mount.target ?? '');
  const readOnly = mount.read_only ?? false;
  switch (mount.type) {
    case 'bind': {
      const { source = '' } = mount;
      const files = deployedFiles(assigned, source);
      // NOTE: earlier releases took a template for the name of a directory, or filled it in with another name of the
      // service. That directory then has the data.
      const former = templateValues({ task: assigned.task, spec: assigned.spec }, nodeHostname)(source);
      const existing = isTemplate(source)
        ? [fill(source), former, source].find((one) => hasPath?.(one))
        : source;
      return [
        {
          kind: 'bind',
          source: files !== null ? filesPath(files.digest) : (existing ?? fill(source)),
          target,
          // NOTE: applications with the same files share one copy.
          readOnly: readOnly || files !== null,
          propagation: mount.bind?.propagation ?? 'rprivate',
          // On a node without the storage, an empty directory would take the place of the data.
          createHostPath: mount['x-shared'] !== true && (mount.bind?.create_host_path ?? true),
          isRecursive: mount.bind?.recursive !== 'disabled',
          ...(mount.bind?.recursive === 'writable'
            ? { submounts: 'writable' }
            : mount.bind?.recursive === 'readonly'
              ? { submounts: 'read-only' }
              : {}),
        },
      ];
    }
    case 'volume': {
      const id = mount.source === undefined ? undefined : assigned.refs?.volumes[mount.source];
      const name = id === undefined ? '' : (volumeName(volumeIdOf(id, assigned.task)) ?? '');
      return [
        {
          kind: 'volume',
          volumeName: name,
          target,
          readOnly,
          noCopy: mount.volume?.nocopy ?? false,
          subpath: mount.volume?.subpath ?? null,
        },
      ];
    }
    case 'tmpfs':
      return [
        {
          kind: 'tmpfs',
          target,
          sizeBytes:
            mount.tmpfs?.size === undefined || mount.tmpfs.size === '0'
              ? null
              : Number(mount.tmpfs.size),
          mode: mount.tmpfs?.mode === undefined || mount.tmpfs.mode === 0 ? null : mount.tmpfs.mode,
          options: readOnly ? ['ro'] : [],
        },
      ];
    case 'image':
      return [
        {
          kind: 'image',
          image: mount.source ?? '',
          imageId: null,
          target,
          subpath: mount.image?.subpath || null,
        },
      ];
    case 'cluster':
    case 'npipe':
      // Rejected before a task is created: see lower/refuse.ts.
      return [];
  }
}

/** Parses `/run` or `/run:size=64m,mode=1777,uid=1000`. */
function lowerTmpfs(text: string): ContainerMount {
  const cut = text.indexOf(':');
  const target = cut < 0 ? text : text.slice(0, cut);
  return {
    kind: 'tmpfs',
    target,
    sizeBytes: null,
    mode: null,
    options:
      cut < 0
        ? []
        : text
            .slice(cut + 1)
            .split(',')
            .filter((one) => one !== ''),
  };
}

/**
 * Secrets below /run/secrets, in memory, and configs at their targets, with the owner and mode of the file.
 */
export function lowerFiles(assigned: AssignedTask, spec: Service): InjectedFile[] {
  return (['secret', 'config'] as const).flatMap((kind) =>
    (spec[`${kind}s`] ?? []).flatMap((use) => lowerFile(assigned, kind, use)),
  );
}

function lowerFile(
  assigned: AssignedTask,
  kind: 'secret' | 'config',
  use: FileReference,
): InjectedFile[] {
  const id = assigned.refs?.[`${kind}s`][use.source ?? ''];
  const object = assigned[`${kind}s`].find((one) => one.id === id);
  if (object === undefined) return [];
  return [
    {
      target: filePathOf(kind, use),
      content: bytesFromBase64(object.dataBase64),
      uid: Number(use.uid ?? 0),
      gid: Number(use.gid ?? 0),
      mode: use.mode === undefined ? 0o444 : Number.parseInt(use.mode, 8),
      isSecret: kind === 'secret',
      readOnly: true,
    },
  ];
}
