import { isWithin } from '../../base/absolute-path.ts';
import { isNameOfFile, readAlone } from '../../model/data/mount-kinds.ts';
import type { Mount, Network, Project, Service } from '../../model/project.ts';
import { scopedName } from '../../model/services/names.ts';

/** `dir`: the project's directory. `isOwn`: it belongs to the copy alone, so the writable paths in it stay. */
export type Place = { readonly dir: string; readonly isOwn: boolean };

/**
 * A copy of a project that shares no volume, network, port or domain with the original: one container for each
 * service, with empty volumes. Tests and previews start from it. Without `hasEgress`, it reaches
 * nothing outside itself.
 */
export function isolatedProject(
  project: Project,
  { name, hasEgress, ...place }: Place & { readonly name: string; readonly hasEgress: boolean },
): Project {
  return {
    name,
    services: Object.fromEntries(
      Object.entries(project.services).map(([key, one]) => [key, isolated(one, place)]),
    ),
    networks: ownNames<Network, Network>(
      name,
      { default: { ipam: {} }, ...project.networks },
      ({ internal = false }, name) => ({ name, internal: internal || !hasEgress, ipam: {} }),
    ),
    volumes: ownNames(name, project.volumes, (_, name) => ({ name })),
    secrets: project.secrets ?? {},
    configs: project.configs ?? {},
  };
}

/** `make` gets each definition, and the name that it has by default in this project. */
export function ownNames<Value, Next>(
  projectName: string,
  section: Readonly<Record<string, Value>> | undefined,
  make: (one: Value, name: string) => Next,
): Record<string, Next> {
  return Object.fromEntries(
    Object.entries(section ?? {}).map(([key, one]) => [key, make(one, scopedName(projectName, key))]),
  );
}

function isolated(service: Service, place: Place): Service {
  const {
    network_mode: mode,
    external_links: _links,
    use_api_socket: _socket,
    ports: _ports,
    scale: _scale,
    container_name: containerName,
    deploy,
    networks,
    ...rest
  } = service;
  // Extensions route requests, scale and schedule.
  const plain = Object.entries(rest).filter(([key]) => !key.startsWith('x-') && key !== 'triggers');
  const aliases = containerName === undefined ? [] : [containerName];
  const joined = Object.entries(networks ?? {}).map(([key, use]) => [
    key,
    { aliases: [...(use?.aliases ?? []), ...aliases] },
  ]);
  return {
    ...Object.fromEntries(plain),
    command: service.command,
    entrypoint: service.entrypoint,
    // The host's network, and that of any container outside the copy, have production's services.
    ...(mode === 'none' || mode?.startsWith('service:') === true
      ? { network_mode: mode }
      : { networks: joined.length === 0 ? { default: { aliases } } : Object.fromEntries(joined) }),
    deploy: { resources: deploy?.resources ?? {}, placement: {} },
    volumes: (service.volumes ?? []).map((one) => withoutData(one, place)),
    volumes_from: (service.volumes_from ?? []).filter((one) => !one.startsWith('container:')),
  };
}

/** A volume can't take the place of a file, so a file of the project, such as nginx.conf, is only read. */
function withoutData(mount: Mount, { dir, isOwn }: Place): Mount {
  const { kind, source, target, isWritable } = readAlone(mount);
  if (kind === 'volume' || kind === 'temporary' || !isWritable) return mount;
  if (isOwn && isWithin(dir, source)) return mount;
  return isWithin(dir, source) && isNameOfFile(source)
    ? { ...mount, read_only: true }
    : { type: 'volume', target };
}
