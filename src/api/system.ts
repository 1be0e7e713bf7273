import {
  flag,
  listOf,
  mapOf,
  named,
  nullable,
  number,
  object,
  oneOf,
  optional,
  struct,
  text,
  integer,
  type ValueOf,
} from '../base/shape.ts';
import type {
  CacheUsage,
  ContainerUsage,
  DiskShare,
  DiskUsage,
  ImageUsage,
  VolumeUsage,
} from '../model/disk-usage.ts';
import { message, operation } from './operation.ts';

export const version = operation({
  method: 'GET',
  path: '/v1/version',
  permission: 'read',
  runsOn: 'here',
  summary: 'Show the version of the daemon',
  response: message(
    named(
      'Version',
      'Information about the daemon and its machine.',
      object({ Version: text, NodeVersion: text, Arch: text, Os: text }),
    ),
  ),
});

export type NodeInfo = ValueOf<(typeof info)['response']['shape']>;
export const info = operation({
  method: 'GET',
  path: '/v1/info',
  permission: 'read',
  runsOn: 'here',
  summary: 'Show information about this node, and its numbers of containers and images',
  response: message(
    named(
      'NodeInfo',
      'With the field names of `docker info`, where they exist.',
      object({
        Name: text,
        NodeID: text,
        ServerVersion: text,
        OSType: text,
        OperatingSystem: optional(text),
        OSVersion: optional(text),
        KernelVersion: optional(text),
        Architecture: text,
        NCPU: integer,
        MemTotal: number,
        Runtime: text,
        Monitor: text,
        CgroupVersion: integer,
        MissingControllers: optional(listOf(text)),
        Rootless: optional(flag),
        Driver: text,
        DataRoot: text,
        Containers: integer,
        ContainersRunning: integer,
        ContainersPaused: integer,
        ContainersStopped: integer,
        Images: integer,
        Projects: integer,
        Network: object({
          stateHash: text,
          repairs: integer,
          repaired: optional(mapOf(integer)),
          isGuarding: optional(flag),
          silentNodes: optional(listOf(text)),
          narrowPaths: optional(listOf(object({ hostname: text, mtu: integer }))),
          portProblems: optional(listOf(object({ hostPort: integer, protocol: text, message: text }))),
        }),
        HttpProxy: optional(text),
        HttpsProxy: optional(text),
        NoProxy: optional(text),
        MemoryUsage: number,
        DaemonPid: integer,
      }),
    ),
  ),
});

const share = {
  totalCount: integer,
  activeCount: integer,
  sizeBytes: number,
  reclaimableBytes: number,
} as const;

const imageUsage = named(
  'ImageUsage',
  'The disk usage of an image: layers that other images also have, and its own.',
  struct<ImageUsage>({
    id: text,
    sharedBytes: number,
    uniqueBytes: number,
    containerCount: integer,
  }),
);

const containerUsage = named(
  'ContainerUsage',
  'What a container has written into its own file system.',
  struct<ContainerUsage>({ id: text, sizeBytes: number }),
);

const volumeUsage = named(
  'VolumeUsage',
  'The disk usage of a volume.',
  struct<VolumeUsage>({ name: text, containerCount: integer, sizeBytes: number }),
);

const cacheUsage = named(
  'CacheUsage',
  'The disk usage of a step or a cache mount in the build cache. `isShared`: it also belongs to an image.',
  struct<CacheUsage>({
    id: text,
    kind: oneOf('regular', 'exec.cachemount'),
    title: text,
    sizeBytes: number,
    createdMs: nullable(number),
    usedMs: number,
    isShared: flag,
  }),
);

export const diskUsage = operation({
  method: 'GET',
  path: '/v1/disk-usage',
  permission: 'read',
  runsOn: 'here',
  summary: 'Show the disk usage of images, containers, volumes and the build cache',
  response: message(
    named(
      'DiskUsage',
      'The disk usage of each kind of object, and how much of it is unused.',
      struct<DiskUsage>({
        images: struct<DiskUsage['images']>({ ...share, items: listOf(imageUsage) }),
        containers: struct<DiskUsage['containers']>({ ...share, items: listOf(containerUsage) }),
        volumes: struct<DiskUsage['volumes']>({ ...share, items: listOf(volumeUsage) }),
        buildCache: struct<DiskUsage['buildCache']>({ ...share, items: listOf(cacheUsage) }),
        cachedCopies: optional(struct<DiskShare>(share)),
        ownDirs: optional(struct<DiskShare>(share)),
      }),
    ),
  ),
});
