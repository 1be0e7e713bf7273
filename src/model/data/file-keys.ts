/*
 * The keys of `Deployment.files`. A path alone is the key of a copy, which containers mount in the place of that path.
 */

const fillSuffix = '#fill';
const seedSuffix = '#seed';

/** The key of the files that are placed in a writable path. They are code, so a change replaces the containers. */
export function fillKey(path: string): string {
  return `${path}${fillSuffix}`;
}

/**
 * The key of what a laptop knows about such a path besides: owners, modes, and the files outside version control with
 * which a new path begins. It is a `FileList`, and no part of a service's version.
 */
export function seedKey(path: string): string {
  return `${path}${seedSuffix}`;
}

export function isSeedKey(key: string): boolean {
  return key.endsWith(seedSuffix);
}

/** The writable path that a key belongs to; null for the key of a copy. */
export function filledPathOf(key: string): string | null {
  const suffix = [fillSuffix, seedSuffix].find((one) => key.endsWith(one));
  return suffix === undefined ? null : key.slice(0, -suffix.length);
}

/** All keys that a path can have. */
export function keysOfPath(path: string): string[] {
  return [path, fillKey(path), seedKey(path)];
}

/**
 * Files of the project that are deployed with it, so that every node can mount them. The store has them as
 * configs, in parts, because an object can only be so large. A service refers to them by the path that it
 * mounts and the number of the part; no config of a compose file can have such a name.
 */
export function partKey(path: string, part: number): string {
  return `${path}#${part}`;
}

/** Whether a version of a service has the files with this key. */
export function hasFilesOf({ configs }: { readonly configs: object }, key: string): boolean {
  return Object.hasOwn(configs, partKey(key, 0));
}
