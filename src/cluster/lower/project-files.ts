import type { AssignedTask } from '../../model/assignment.ts';
import { pathOf } from '../../model/data/mount-kinds.ts';
import { filledPathOf, fillKey, hasFilesOf, isSeedKey, partKey } from '../../model/data/file-keys.ts';
import type { ConfigObject, ServiceRefs, ServiceVersion } from '../../model/objects.ts';
import type { Mount } from '../../model/project.ts';

/** Whether a key of `refs.configs` is that of a part. */
export function isPartKey(key: string): boolean {
  return key.startsWith('/');
}

export function pathOfPart(key: string): string {
  return key.slice(0, key.lastIndexOf('#'));
}

/** The path that gets the files with this part, as a copy in its place or by being filled. */
export function mountedPathOf(key: string): string {
  return filledPathOf(pathOfPart(key)) ?? pathOfPart(key);
}

/** The writable paths for which a version has files. */
export function filledPathsOf(refs: Pick<ServiceRefs, 'configs'> | undefined): string[] {
  return Object.keys(refs?.configs ?? {}).flatMap((key) =>
    isPartKey(key) && key === partKey(fillKey(mountedPathOf(key)), 0) ? mountedPathOf(key) : [],
  );
}

/** The refs that make up a version of a service. */
export function withoutSeeds(refs: ServiceRefs): ServiceRefs {
  const all = Object.entries(refs.configs);
  const kept = all.filter(([key]) => !isPartKey(key) || !isSeedKey(pathOfPart(key)));
  return kept.length === all.length ? refs : { ...refs, configs: Object.fromEntries(kept) };
}

/** The paths that these services mount where they are on their nodes, each path once. */
export function pathsInPlace(versions: readonly Definition[]): string[] {
  const paths = versions.flatMap(({ spec, refs }) =>
    (spec.volumes ?? []).flatMap((one) =>
      pathOf(one) !== null && !isDeployedMount(refs, one) ? (one.source ?? []) : [],
    ),
  );
  return [...new Set(paths)];
}

/** The paths that one of these versions mounts in place without a list of their files, each path once. */
export function unlistedPaths(versions: readonly Definition[]): string[] {
  const paths = versions.flatMap((one) =>
    pathsInPlace([one]).filter((path) => !hasFilesOf(one.refs, fillKey(path))),
  );
  return [...new Set(paths)];
}

/** Whether the files that this mount refers to are deployed with the service. */
export function isDeployedMount(refs: Pick<ServiceRefs, 'configs'>, mount: Mount): boolean {
  return pathOf(mount) !== null && hasFilesOf(refs, mount.source ?? '');
}

type Definition = Pick<ServiceVersion, 'spec' | 'refs'>;

/**
 * A definition as if it had been deployed from the directory of another one: containers don't see where their deployed
 * files came from.
 */
export function withPathsOf({ spec, refs }: Definition, other: Definition): Definition {
  const paths = new Map<string, string>();
  const volumes = (spec.volumes ?? []).map((mount) => {
    const twin = other.spec.volumes?.find((one) => one.target === mount.target);
    if (
      twin?.source === undefined ||
      !isDeployedMount(refs, mount) ||
      !isDeployedMount(other.refs, twin)
    )
      return mount;
    paths.set(mount.source ?? '', twin.source);
    return { ...mount, source: twin.source };
  });
  if (paths.size === 0) return { spec, refs };
  const configs = Object.entries(refs.configs).map(([key, id]) => {
    const path = isPartKey(key) ? paths.get(pathOfPart(key)) : undefined;
    return [path === undefined ? key : `${path}${key.slice(key.lastIndexOf('#'))}`, id];
  });
  return { spec: { ...spec, volumes }, refs: { ...refs, configs: Object.fromEntries(configs) } };
}

export type DeployedFiles = { readonly digest: string; readonly parts: readonly ConfigObject[] };

/** The files behind a path that the task mounts; null if the path is one of the node. */
export function deployedFiles(
  { refs, configs }: Pick<AssignedTask, 'refs' | 'configs'>,
  path: string,
): DeployedFiles | null {
  const parts: ConfigObject[] = [];
  for (;;) {
    const id = refs?.configs[partKey(path, parts.length)];
    const part = id === undefined ? undefined : configs.find((one) => one.id === id);
    if (part === undefined) break;
    parts.push(part);
  }
  const [first] = parts;
  return first === undefined ? null : { digest: first.digest, parts };
}

/** The copies and the files for writable paths that a task has, by their keys in `Deployment.files`. */
export function deployedFilesOf(assigned: AssignedTask): (DeployedFiles & { readonly key: string })[] {
  const keys = new Set(
    Object.keys(assigned.refs?.configs ?? {})
      .filter(isPartKey)
      .map(pathOfPart)
      .filter((key) => !isSeedKey(key)),
  );
  return [...keys].sort().flatMap((key) => {
    const files = deployedFiles(assigned, key);
    return files === null ? [] : { ...files, key };
  });
}
