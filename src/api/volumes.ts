import {
  flag,
  listOf,
  mapOf,
  named,
  nullable,
  number,
  object,
  optional,
  text,
  type ValueOf,
} from '../base/shape.ts';
import { resourceOwnerShape } from '../model/services/resource-owner.ts';
import { message, operation } from './operation.ts';

export type ListedVolume = ValueOf<typeof volume>;
const volume = named(
  'Volume',
  'A volume on this node. `isInUse`: it is mounted by a container, running or not, or a service will use it.',
  object({
    name: text,
    mountpoint: text,
    labels: mapOf(text),
    options: mapOf(text),
    createdMs: number,
    projectName: nullable(text),
    isInUse: flag,
    /** It is only in use as data that the cluster keeps: nothing mounts it. */
    isKept: optional(flag),
  }),
);

export const listVolumes = operation({
  method: 'GET',
  path: '/v1/volumes',
  permission: 'read',
  runsOn: 'here',
  summary: 'List volumes',
  response: message(listOf(volume)),
});

export const inspectVolume = operation({
  method: 'GET',
  path: '/v1/volumes/{name}',
  permission: 'read',
  runsOn: 'here',
  summary: 'Inspect a volume',
  parameters: { name: text },
  response: message(
    named(
      'InspectedVolume',
      'With the field names of `docker volume inspect`.',
      object({
        Name: text,
        Driver: text,
        Mountpoint: text,
        Labels: mapOf(text),
        Options: mapOf(text),
        CreatedAt: text,
        Scope: text,
        /** Only for a volume that gets standby copies. The first five are null while there is none. */
        Standby: optional(
          object({
            Node: nullable(text),
            CopiedAt: nullable(text),
            Age: nullable(text),
            AgeSeconds: nullable(number),
            PauseMs: nullable(number),
            Failover: text,
            Failure: nullable(text),
          }),
        ),
      }),
    ),
  ),
});

export const createVolume = operation({
  method: 'POST',
  path: '/v1/volumes',
  permission: 'change',
  runsOn: 'thisManager',
  summary:
    'Create a volume. Without `owner`, it belongs to no application. Returns an existing one; generates a ' +
    'name if none is given',
  body: message(
    object({
      name: optional(text),
      driver: optional(text),
      options: optional(mapOf(text)),
      labels: optional(mapOf(text)),
      owner: optional(resourceOwnerShape),
    }),
  ),
  response: message(object({ name: text })),
});

export const removeVolume = operation({
  method: 'DELETE',
  path: '/v1/volumes/{name}',
  permission: 'change',
  runsOn: 'thisManager',
  summary: 'Remove a volume and its data, unless a container or a service uses it',
  parameters: {
    name: text,
    /** The volume of a replica that does not work: the replica starts again with an empty one. */
    renew: optional(flag),
  },
  response: message(object({})),
});

export const pruneVolumes = operation({
  method: 'POST',
  path: '/v1/volumes/prune',
  permission: 'change',
  runsOn: 'thisManager',
  summary: 'Remove unused anonymous volumes, or all unused ones with `areAll`',
  body: message(
    object({
      areAll: optional(flag),
      labels: optional(listOf(text)),
      withoutLabels: optional(listOf(text)),
    }),
  ),
  response: message(
    named(
      'PrunedVolumes',
      'The removed names, and the freed disk space.',
      object({ removed: listOf(text), reclaimedBytes: number }),
    ),
  ),
});

export function inspectedVolume({
  name,
  mountpoint,
  labels,
  options,
  createdMs,
}: Pick<ListedVolume, 'name' | 'mountpoint' | 'labels' | 'options' | 'createdMs'>): ValueOf<
  typeof inspectVolume.response.shape
> {
  return {
    Name: name,
    Driver: 'local',
    Mountpoint: mountpoint,
    Labels: labels,
    Options: options,
    CreatedAt: new Date(createdMs).toISOString(),
    Scope: 'local',
  };
}
