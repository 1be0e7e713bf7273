import { cleanPath } from '../base/clean-path.ts';
import { flag, listOf, number, object, oneOf, optional, text, type ValueOf } from '../base/shape.ts';
import { hasMoved, type ImportMemory } from './backups/docker-import.ts';
import { isVolatile, pathOf } from './data/mount-kinds.ts';
import type { NetworkObject, ServiceObject, VolumeObject } from './objects.ts';

export type WriteClaim = ValueOf<typeof writeShape>;
const writeShape = object({ projectName: text, service: text, image: text, source: text, target: text });

/** What applications use of a machine. `projects` and `volumes`: the names of those that start without data. */
export type Claims = ValueOf<typeof claimsShape>;
export const claimsShape = object({
  projects: listOf(text),
  volumes: listOf(text),
  writes: listOf(writeShape),
  subnets: listOf(object({ network: text, subnet: text })),
});

/** Something else on the machine that meets a claim. `key` names the claim. `isHarmful`: the harm is certain. */
export type Conflict = ValueOf<typeof conflictShape>;
export const conflictShape = object({
  kind: oneOf('data', 'writer', 'subnet', 'silence'),
  key: text,
  /** The application that has made a claim to write. */
  projectName: optional(text),
  isHarmful: flag,
  message: text,
  fix: text,
  /** The application of Docker that `fix` offers to import, and the fix if it has moved already. */
  inDocker: optional(object({ name: text, createdMs: number, fixIfMoved: text })),
});

/** It never offers to import an application a second time, which would bring back outdated data. */
export function fixOf({ fix, inDocker }: Conflict, memory: ImportMemory): string {
  if (inDocker === undefined) return fix;
  // Another application of Docker may use the same path.
  const services = memory.services.filter((one) => one.projectName === inDocker.name);
  return hasMoved(inDocker, { ...memory, services }) ? inDocker.fixIfMoved : fix;
}

export function writeKey({ projectName, service, source }: WriteClaim): string {
  return `${projectName}/${service}:${source}`;
}

/** The paths of the host that a service writes to, through bind mounts and through volumes that are bound to one. */
export function writeClaims(
  { projectName, name, spec, refs }: Pick<ServiceObject, 'projectName' | 'name' | 'spec' | 'refs'>,
  volumeOf: (id: string) => VolumeObject | undefined,
): WriteClaim[] {
  return (spec.volumes ?? []).flatMap((mount) => {
    const { source = '', target = '', read_only: isReadOnly } = mount;
    const path = pathOf(mount) ?? boundDevice(volumeOf(refs.volumes[source] ?? '')?.options);
    if (isReadOnly === true || path === undefined || isVolatile(path)) return [];
    return {
      projectName,
      service: name,
      image: spec.image ?? '',
      source: cleanPath(path),
      target: cleanPath(target),
    };
  });
}

/** In: the options of a volume. */
export function boundDevice(options: Readonly<Record<string, string>> = {}): string | undefined {
  return /\br?bind\b/.test(options['o'] ?? '') ? options['device'] : undefined;
}

export function subnetClaims({ name, driver, ipam, subnet, subnet6 }: NetworkObject): Claims['subnets'] {
  // The subnet of a macvlan network is meant to be one of the host's.
  const all = driver === 'macvlan' ? [] : [subnet, subnet6, ...ipam.map((one) => one.subnet)];
  return [...new Set(all)].flatMap((one) => (one === null ? [] : { network: name, subnet: one }));
}
