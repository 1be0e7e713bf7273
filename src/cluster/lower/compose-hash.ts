import { derived } from '../../base/derived.ts';
import type { ServiceObject } from '../../model/objects.ts';
import type { Service } from '../../model/project.ts';
import { volumesSourcesOf } from '../../model/services/borrowed.ts';
import type { TaskObject } from '../../model/task-object.ts';
import { serviceHash } from '../../spec/hash.ts';
import { namespaceKeys, namespaceServices } from '../decide/namespaces.ts';

/**
 * The hash that Docker Compose expects on a container that is up to date. Compose first replaces the services whose
 * namespaces and volumes the container uses by the IDs of their containers, so the hash of the file does not do then.
 * A rollback has no file. Source: docker/compose, pkg/compose/convergence.go (behaviour).
 */
export function composeHashOf(service: ServiceObject, { joins }: Pick<TaskObject, 'joins'>): string {
  const { spec, composeHash } = service;
  if (composeHash !== undefined && joins.length === 0 && spec.volumes_from === undefined)
    return composeHash;
  const ids = new Map(
    namespaceServices(spec).map((one, index) => [one.serviceName, joins[index] ?? '']),
  );
  const namespaces = namespaceKeys.flatMap((key) => {
    const [, owner] = /^service:(.+)/.exec(spec[key] ?? '') ?? [];
    return owner === undefined ? [] : [[key, `container:${ids.get(owner)}`]];
  });
  const lenders = volumesSourcesOf(spec).map(({ kind, name }) =>
    kind === 'service' ? ids.get(name) : name,
  );
  if (namespaces.length + lenders.length === 0) return plainHashOf(service);
  return serviceHash({
    ...asInFile(service),
    ...Object.fromEntries(namespaces),
    ...(lenders.length === 0 ? {} : { volumes_from: lenders }),
  });
}

/** Lists and events ask again and again for the hashes of job runs, which store none. */
const plainHashOf = derived((service: ServiceObject) => serviceHash(asInFile(service)));

/** Without the name that a build has given the image. */
function asInFile({ spec, projectName, name }: ServiceObject): Service {
  const { image, ...rest } = spec;
  return image === `${projectName}-${name}` ? rest : spec;
}
