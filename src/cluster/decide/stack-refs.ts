import { pathOf } from '../../model/data/mount-kinds.ts';
import { keysOfPath } from '../../model/data/file-keys.ts';
import { furtherImagesOf } from '../../model/services/borrowed.ts';
import type { ServiceRefs } from '../../model/objects.ts';
import type { Service } from '../../model/project.ts';
import { configKeysOf, secretKeysOf } from '../../model/ingress/routes.ts';
import { loginKey } from '../lower/logins.ts';
import { isPartKey, pathOfPart } from '../lower/project-files.ts';
import { networkKeysOf } from './namespaces.ts';
import { networkIdsOf } from './stacks/service-networks.ts';
import { registryOf } from './stack-objects.ts';

/** The IDs of the objects that services refer to, by their keys in the file. */
export type Ids = {
  readonly networks: ReadonlyMap<string, string>;
  readonly volumes: ReadonlyMap<string, string>;
  readonly secrets: ReadonlyMap<string, string>;
  readonly configs: ReadonlyMap<string, string>;
};

/** The objects that a service uses. */
export function refsOf(spec: Service, ids: Ids): ServiceRefs {
  const pick = (keys: readonly string[], table: ReadonlyMap<string, string>): Record<string, string> => {
    const found: Record<string, string> = {};
    for (const key of [...new Set(keys)].sort()) {
      const id = table.get(key);
      if (id !== undefined) found[key] = id;
    }
    return found;
  };
  return {
    networks: pick(networkKeysOf(spec), networkIdsOf(spec, ids.networks)),
    volumes: pick(volumeKeysOf(spec), ids.volumes),
    secrets: pick(
      [...secretKeysOf(spec), ...imagesOf(spec).map((one) => loginKey(registryOf(one)))],
      ids.secrets,
    ),
    configs: pick([...configKeysOf(spec), ...partKeysOf(spec, ids.configs)], ids.configs),
  };
}

export function imagesOf(spec: Service): string[] {
  return [
    ...(spec.image === undefined ? [] : [spec.image]),
    ...furtherImagesOf(spec).map((one) => one.reference),
  ];
}

export function volumeKeysOf(spec: Service): string[] {
  return (spec.volumes ?? []).flatMap((mount) =>
    mount.type === 'volume' && mount.source !== undefined && mount.source !== '' ? [mount.source] : [],
  );
}

/** The keys under which a deployment can have files for this service. */
export function fileKeysOf(spec: Service): string[] {
  return (spec.volumes ?? []).flatMap((one) =>
    pathOf(one) === null ? [] : keysOfPath(one.source ?? ''),
  );
}

/** The parts of the project files that a service mounts. */
export function partKeysOf(spec: Service, known: ReadonlyMap<string, string>): string[] {
  const paths = fileKeysOf(spec);
  return [...known.keys()].filter((key) => isPartKey(key) && paths.includes(pathOfPart(key)));
}
