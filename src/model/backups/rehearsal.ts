import { isWithin } from '../../base/absolute-path.ts';
import { filledPathOf } from '../data/file-keys.ts';
import { isVolatile, pathOf, readAlone } from '../data/mount-kinds.ts';
import type { Mount, Network, Project, Service, Volume } from '../project.ts';
import { backupKey } from './backup-key.ts';
import type { Manifest, Part } from './manifest.ts';

/** The name of a restored file in the volume that takes the place of its bind mount. */
export const fileInVolume = 'file';

type Renaming = {
  readonly rename: (name: string) => string;
  /** The paths in the backup, with the key of the volume that each becomes. */
  readonly paths: readonly { readonly path: string; readonly key: string; readonly isFile: boolean }[];
  readonly dropped: Set<string>;
  /** Whether the copy may read a path that the backup lacks. */
  readonly mayRead: (mount: Mount) => boolean;
};

/**
 * A backup as that of another application, which shares nothing with the original: it has its own volumes, networks
 * and secrets, volumes instead of writable paths, and no ports, routes or schedules. `dropped`: the keys that it lacks.
 */
export function underName(
  backup: Manifest,
  name: string,
  {
    isIsolated = false,
    isRehearsal = false,
  }: { readonly isIsolated?: boolean | undefined; readonly isRehearsal?: boolean | undefined } = {},
): { readonly backup: Manifest; readonly dropped: readonly string[] } {
  const { loadedFrom: _source, commit: _commit, project, ...deployment } = backup.deployment;
  const prefix = `${project.name}_`;
  const rename = (old: string): string =>
    `${name}_${old.startsWith(prefix) ? old.slice(prefix.length) : old}`;
  const saved = new Map(backup.parts.flatMap((one) => (one.kind === 'path' ? [[one.name, one]] : [])));
  const paths = [...saved.values()].map((one, index) => ({
    path: one.name,
    key: `restored-path-${index + 1}`,
    isFile: one.isFile === true,
  }));
  // A rehearsal has to pass on an empty machine, so it gets nothing from the original's host.
  const mayRead = (mount: Mount): boolean =>
    !isRehearsal ||
    readAlone(mount).kind === 'everywhere' ||
    deployment.files?.[mount.source ?? ''] !== undefined;
  const renaming = { rename, paths, mayRead, dropped: new Set<string>() };
  const nameOf = (key: string, one: { readonly name?: string }): string =>
    rename(one.name ?? prefix + key);
  const services = mapValues(project.services, (key, one) => ({
    ...isolated(one, renaming),
    ...(backup.images[key]?.snapshot === undefined ? {} : { image: `${name}-${key}`.toLowerCase() }),
  }));
  const ownData = (kind: 'secret' | 'config'): Record<string, string> => {
    const external = Object.entries(project[`${kind}s`] ?? {}).flatMap(([key, one]) =>
      backup.external[kind].flatMap((found) =>
        found.name === one.name ? [[key, found.dataBase64]] : [],
      ),
    );
    return { ...Object.fromEntries(external), ...deployment[`${kind}Data`] };
  };
  const renamed: Project = {
    name,
    services,
    networks: mapValues({ default: { ipam: {} }, ...project.networks }, (key, one: Network) => ({
      name: nameOf(key, one),
      ipam: {},
      internal: isIsolated || one.internal === true,
    })),
    volumes: {
      ...mapValues(project.volumes, (key, one): Volume => ({
        name: nameOf(key, one),
        ...(one[backupKey] === undefined ? {} : { [backupKey]: one[backupKey] }),
      })),
      ...Object.fromEntries(paths.map(({ key }) => [key, { name: rename(key) }])),
    },
    secrets: mapValues(project.secrets, (key, one) => ({ name: nameOf(key, one) })),
    configs: mapValues(project.configs, (key, one) => ({ name: nameOf(key, one) })),
  };
  // The copy has volumes in place of writable paths, and must not put files into those of the original.
  const files = Object.entries(deployment.files ?? {}).filter(([key]) => filledPathOf(key) === null);
  return {
    backup: {
      ...backup,
      deployment: {
        ...deployment,
        project: renamed,
        ...(deployment.files && { files: Object.fromEntries(files) }),
        // The original's files would bring back what is left out here.
        configFiles: [],
        serviceHashes: {},
        secretData: ownData('secret'),
        configData: ownData('config'),
      },
      external: { secret: [], config: [] },
      parts: backup.parts.map((one) => renamedPart(one, renaming)),
    },
    dropped: [...renaming.dropped].sort(),
  };
}

function renamedPart(part: Part, { rename, paths }: Renaming): Part {
  if (part.kind !== 'path') return part.kind === 'volume' ? { ...part, name: rename(part.name) } : part;
  return {
    ...part,
    kind: 'volume',
    name: rename(paths.find((one) => one.path === part.name)?.key ?? ''),
  };
}

function isolated(service: Service, renaming: Renaming): Service {
  const drop = (key: string): undefined => void renaming.dropped.add(key);
  const isOutside = (value: unknown): boolean =>
    typeof value === 'string' &&
    (value === 'host' || value === 'bridge' || value.startsWith('container:'));
  const kept = Object.entries(service).filter(([key, value]) => {
    const isShared =
      sharedKeys.includes(key) || (['network_mode', 'pid', 'ipc'].includes(key) && isOutside(value));
    if (isShared) drop(key);
    // The original's directory is not the copy's to build from.
    return !isShared && key !== 'build' && !(key === 'pull_policy' && value === 'build');
  });
  const { networks, volumes, volumes_from: lenders, triggers, labels, deploy } = service;
  const ownLabels = (all: Readonly<Record<string, string>>): Record<string, string> =>
    Object.fromEntries(
      Object.entries(all).filter(([key]) => !proxyLabel.test(key) || drop('labels for proxies')),
    );
  if (triggers?.schedule !== undefined) drop('triggers.schedule');
  return {
    command: service.command,
    entrypoint: service.entrypoint,
    ...Object.fromEntries(kept),
    ...(networks && {
      networks: mapValues(networks, (_, one) => {
        const aliases = [
          ...(one?.aliases ?? []),
          ...(service.container_name === undefined ? [] : [service.container_name]),
        ];
        return aliases.length === 0 ? null : { aliases };
      }),
    }),
    ...(isOutside(service.network_mode) && { networks: { default: null } }),
    ...(volumes && {
      volumes: volumes.flatMap((one) => ownMount(one, renaming) ?? drop(one.source ?? '') ?? []),
    }),
    ...(lenders && { volumes_from: lenders.filter((one) => !isOutside(one) || drop('volumes_from')) }),
    ...(service.extra_hosts && {
      extra_hosts: service.extra_hosts.filter(
        (one) => !one.endsWith('host-gateway') || drop('host-gateway'),
      ),
    }),
    ...(triggers && { triggers: { manual: true } }),
    ...(labels && { labels: ownLabels(labels) }),
    ...(deploy?.labels && { deploy: { ...deploy, labels: ownLabels(deploy.labels) } }),
  };
}

/** With these, a copy would compete with the original, or reach it. */
const sharedKeys: readonly string[] = [
  'container_name',
  'devices',
  'external_links',
  'mac_address',
  'ports',
  'use_api_socket',
  'x-ingress',
];

const proxyLabel = /^(?:traefik\.|caddy(?:$|[._]))/;

/** null: the copy has to do without it. */
function ownMount(mount: Mount, { paths, mayRead }: Renaming): Mount | null {
  const source = pathOf(mount);
  if (source === null) return mount;
  const { target = '', read_only: isReadOnly = false } = mount;
  const saved = paths.find((one) => isWithin(one.path, source));
  if (saved !== undefined) {
    const subpath = saved.isFile ? fileInVolume : source.slice(saved.path.length + 1);
    const volume = { nocopy: true, ...(subpath === '' ? {} : { subpath }) };
    return { type: 'volume', source: saved.key, target, read_only: isReadOnly, volume };
  }
  // A socket can be used through a read-only mount.
  const mayBeSocket =
    source.endsWith('.sock') ||
    (readAlone({ type: 'bind', source }).kind === 'host' && isVolatile(source));
  return isReadOnly && !mayBeSocket && mayRead(mount) ? mount : null;
}

function mapValues<From, To>(
  all: Readonly<Record<string, From>> | undefined,
  change: (key: string, value: From) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(all ?? {}).map(([key, value]) => [key, change(key, value)]));
}
