import { isEqual, type JsonRecord } from '../../base/record.ts';
import { barrierNetwork } from '../../model/backups/docker-import.ts';
import type { Mount, Network, Project, Service, ServiceNetwork, Volume } from '../../model/project.ts';
import { readCreate } from '../containers/create.ts';
import { withValues } from '../containers/loose.ts';
import { wantedNetwork } from '../networks/networks.ts';
import { Query } from '../query.ts';
import { Settings } from '../settings.ts';
import { readService } from '../swarm/read-service.ts';
import {
  type Application,
  type Container,
  dependenciesOf,
  type Inventory,
  isGeneratedName,
  isOwnedBy,
  named,
  replicasOf,
} from './inventory.ts';

/** `changes`: by container, the paths outside of its mounts that differ from its image. */
export type Details = Inventory & {
  readonly changes: ReadonlyMap<string, readonly string[]>;
};

/** Docker writes these into every container. */
const hostDefaults: JsonRecord = { ShmSize: 64 * 1024 ** 2, Runtime: 'runc', IpcMode: 'private' };
/** The subnets that Docker chooses by itself. */
const automaticSubnet = /^(172\.(1[7-9]|2\d|3[01])\.0\.0\/16|192\.168\.\d+\.0\/20|10\.0\.\d+\.0\/24)$/;

/** A compose file for what runs in Docker, without the defaults of Docker and of the images. Errors: DOCKER_*. */
export function describe(application: Application, name: string, details: Details): Project {
  const declared = new Map<string, Volume>();
  const read =
    application.kind === 'stack'
      ? Array.from(
          application.services,
          ([key, one]) => [key, stackService(one, details, declared)] as const,
        )
      : [...replicasOf(application)].flatMap(([key, [first, ...more]]) =>
          first === undefined
            ? []
            : [
                [
                  key,
                  {
                    ...containerService(first, application, details),
                    ...(more.length > 0 && { scale: more.length + 1 }),
                  },
                ] as const,
              ],
        );
  const [networks, volumes] = [new Map<string, Network>(), new Map<string, Volume>()];
  const networkKey = (one: string): string => {
    const found = named(details.networks, one);
    const rest =
      found !== undefined && isOwnedBy(application, found)
        ? networkOf(found, details)
        : { external: true, ipam: {} };
    return declare(networks, name, { name: one, ...rest });
  };
  const volumeKey = (one: string): string => {
    const found = named(details.volumes, one);
    const own = withValues<Volume>({
      driver_opts: found?.textMap('Options') ?? declared.get(one)?.driver_opts,
    });
    return declare(volumes, name, {
      name: one,
      ...(found === undefined || isOwnedBy(application, found) ? own : { external: true }),
    });
  };
  const services = read.map(([key, service]): [string, Service] => [
    key,
    {
      ...service,
      ...withValues<Service>({
        networks: Object.fromEntries(
          Object.entries(service.networks ?? {}).map(([one, use]) => [networkKey(one), use]),
        ),
        volumes: service.volumes?.map((one) =>
          one.type === 'volume' && one.source !== undefined
            ? { ...one, source: volumeKey(one.source) }
            : one,
        ),
      }),
    },
  ]);
  const external = (kind: 'secrets' | 'configs'): NonNullable<Project['secrets']> =>
    Object.fromEntries(
      read.flatMap(([, one]) =>
        (one[kind] ?? []).map(({ source = '' }) => [source, { external: true }]),
      ),
    );
  return {
    name,
    services: Object.fromEntries(services),
    ...withValues<Project>({
      networks: Object.fromEntries(networks),
      volumes: Object.fromEntries(volumes),
      secrets: external('secrets'),
      configs: external('configs'),
    }),
  };
}

/** Returns the key, which is the one of the former file where possible. */
function declare<T extends { readonly name?: string }>(
  all: Map<string, T>,
  project: string,
  object: T & { readonly name: string },
): string {
  const { name } = object;
  let key = (name.startsWith(`${project}_`) ? name.slice(project.length + 1) : name).replaceAll(
    /[^\w.-]/g,
    '',
  );
  while (key === '' || (all.get(key) ?? object).name !== name) key += '_';
  all.set(key, object);
  return key;
}

/** It only keeps a subnet that somebody has chosen, or relies on. */
export function networkOf(network: Settings, { containers }: Inventory): Network {
  const hasFixedAddress = containers.some((one) => {
    const endpoint = one
      .object('NetworkSettings')
      .object('Networks')
      .object(network.text('Name') ?? '');
    return network.text('Scope') === 'local' && endpoint.object('IPAMConfig').has('IPv4Address');
  });
  const wanted = wantedNetwork(network);
  const isPlain = ['bridge', 'overlay'].includes(wanted.driver ?? '');
  const config = wanted.ipam.config?.filter(
    ({ subnet = '' }) => hasFixedAddress || !isPlain || !automaticSubnet.test(subnet),
  );
  return {
    ...withValues<Network>({
      ...wanted,
      driver: isPlain ? undefined : wanted.driver,
      driver_opts: without(wanted.driver_opts ?? {}, (key) =>
        /\.(vxlanid_list|enable_ipv[46])$/.test(key),
      ),
      labels: ownLabels(wanted.labels),
      enable_ipv4: undefined,
    }),
    ipam: withValues({ config }),
  };
}

function stackService(service: Settings, { networks }: Details, declared: Map<string, Volume>): Service {
  const known = networks.map((one) => ({ id: one.text('Id') ?? '', name: one.text('Name') ?? '' }));
  const { spec, volumes } = readService(service.object('Spec'), {}, known);
  for (const [name, one] of Object.entries(volumes)) declared.set(name, one);
  const placement = service.object('Spec').object('TaskTemplate').object('Placement');
  // The ID of Docker's only node means nothing here.
  const constraints = (placement.texts('Constraints') ?? []).filter(
    (one) => !/^\s*node\.id\s*==/.test(one),
  );
  return cleaned(spec, {
    image: spec.image?.replace(/(:[\w.-]+)@sha256:\w+$/, '$1'),
    labels: ownLabels(spec.labels),
    deploy: spec.deploy && {
      ...spec.deploy,
      labels: ownLabels(spec.deploy.labels),
      placement: { ...spec.deploy.placement, constraints },
    },
  });
}

function containerService(container: Container, application: Application, details: Details): Service {
  const { id, name, serviceName, number } = container;
  const { service } = readCreate(
    requestOf(container, details),
    new Query(new URLSearchParams()),
  ).container;
  const { containers } = application;
  const joined = (mode: string | undefined): string | undefined =>
    mode?.replace(/^container:(.*)/, (same, other: string) => {
      const own = containers.find((one) => one.id === other || one.name === other);
      const foreign = details.containers
        .find((one) => one.text('Id') === other)
        ?.text('Name')
        ?.slice(1);
      if (own !== undefined) return `service:${own.serviceName}`;
      return foreign === undefined ? same : `container:${foreign}`;
    });
  const networks = Object.entries(service.networks ?? {}).map(([key, use]) => {
    const aliases = use?.aliases?.filter((one) => ![name, serviceName, id.slice(0, 12)].includes(one));
    return [
      key,
      withValues<ServiceNetwork>({ ...use, aliases, mac_address: undefined, priority: undefined }),
    ] as const;
  });
  const isOnBridge = networks.length === 1 && networks[0]?.[0] === 'bridge';
  const dependencies = dependenciesOf(container).filter(([other]) =>
    containers.some((one) => one.serviceName === other),
  );
  const isNumbered = ['-', '_'].some(
    (mark) => name === [application.name, serviceName, number].join(mark),
  );
  const { driver, options } = service.logging ?? {};
  return cleaned(service, {
    container_name: isNumbered ? undefined : name,
    hostname:
      isGeneratedHostname(container) || service.network_mode?.startsWith('container:') === true
        ? undefined
        : service.hostname,
    network_mode: isOnBridge ? 'bridge' : joined(service.network_mode),
    networks: isOnBridge ? undefined : Object.fromEntries(networks),
    pid: joined(service.pid),
    ipc: joined(service.ipc),
    logging: driver === 'json-file' && options === undefined ? undefined : service.logging,
    depends_on: Object.fromEntries(
      dependencies.map(([other, condition]) => [other, { condition, required: true }]),
    ),
    volumes: mountsOf(container, service.volumes ?? [], details),
    volumes_from: undefined,
    // Compose copies a secret from a variable into the container.
    secrets: (details.changes.get(id) ?? []).flatMap((target) =>
      /^\/run\/secrets\/[\w.-]+$/.test(target)
        ? { source: `${application.name}_${target.split('/').at(-1)}`, target }
        : [],
    ),
  });
}

function isGeneratedHostname({ id, inspected }: Container): boolean {
  return inspected.object('Config').text('Hostname') === id.slice(0, 12);
}

/** The request that would create this container again. */
function requestOf({ inspected, imageId, labels }: Container, { images, info }: Details): Settings {
  const config = inspected.object('Config');
  const image = images.get(imageId)?.object('Config') ?? new Settings({});
  // Another entry point discards the image's command.
  const kept = isEqual(config.value('Entrypoint'), image.value('Entrypoint'))
    ? {}
    : { Cmd: config.value('Cmd'), Entrypoint: config.value('Entrypoint') ?? [] };
  const defaults: JsonRecord = {
    ...hostDefaults,
    CgroupnsMode: info.text('CgroupVersion') === '1' ? 'host' : 'private',
  };
  const isDefault = (key: string, value: unknown): boolean =>
    value === defaults[key] || (key.endsWith('Paths') && !isEqual(value, []));
  return new Settings({
    ...without(config.given, (key, value) => key !== 'Image' && isEqual(value, image.value(key))),
    ...kept,
    Env: config.texts('Env')?.filter((one) => image.texts('Env')?.includes(one) !== true),
    Labels: without(ownLabels(labels), (key, value) => image.textMap('Labels')[key] === value),
    HostConfig: {
      ...without(inspected.object('HostConfig').given, isDefault),
      ...(inspected.object('HostConfig').flag('PublishAllPorts') === true && {
        PortBindings: inspected.object('NetworkSettings').value('Ports'),
      }),
    },
    NetworkingConfig: {
      EndpointsConfig: without(
        inspected.object('NetworkSettings').object('Networks').given,
        (name) => name === barrierNetwork,
      ),
    },
  });
}

/** What is really mounted, with the options that were asked for. */
function mountsOf({ mounts }: Container, asked: readonly Mount[], { containers }: Details): Mount[] {
  const real = mounts.flatMap(({ type, source, target, isWritable }): Mount[] => {
    if (type !== 'bind' && type !== 'volume') return [];
    const users = containers.filter((one) =>
      one.objects('Mounts').some((mount) => mount.text('Name') === source),
    );
    const isAnonymous = isGeneratedName(source) && users.length < 2;
    const options = asked.find((one) => one.target?.replace(/\/$/, '') === target);
    return [
      {
        ...withValues<Mount>({
          ...options,
          source: isAnonymous ? undefined : source,
          read_only: !isWritable,
        }),
        type,
        target,
      },
    ];
  });
  return [...real, ...asked.filter(({ type }) => type !== 'bind' && type !== 'volume')];
}

/** Applies changes, and drops what is empty, or only serves Docker's API. */
function cleaned(service: Service, changes: Parameters<typeof withValues<Service>>[0]): Service {
  const extensions = Object.keys(service).flatMap((key) =>
    key.startsWith('x-') ? [[key, undefined]] : [],
  );
  const { command, entrypoint } = service;
  return {
    ...withValues<Service>({ ...service, ...Object.fromEntries(extensions), ...changes }),
    command,
    entrypoint,
  };
}

export function ownLabels(labels: Readonly<Record<string, string>> = {}): Record<string, string> {
  return without(labels, (key) => /^com\.docker\.(compose|stack|swarm|volume)\./.test(key));
}

function without<T>(
  all: Readonly<Record<string, T>>,
  isDropped: (key: string, value: T) => boolean,
): Record<string, T> {
  return Object.fromEntries(Object.entries(all).filter(([key, value]) => !isDropped(key, value)));
}
