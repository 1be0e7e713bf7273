import { isWithin } from '../../base/absolute-path.ts';
import { barrierNetwork, holderLabel } from '../../model/backups/docker-import.ts';
import { isVolatile } from '../../model/data/mount-kinds.ts';
import type { DependencyCondition } from '../../model/project.ts';
import { oneOffLabel, projectLabel, serviceLabel } from '../../model/services/compose-labels.ts';
import { stackLabel } from '../../model/services/service-kinds.ts';
import type { Settings } from '../settings.ts';
import { placeOf } from '../swarm/read-service.ts';

/** What a real Docker has, as its API shows it. The containers are inspected, and the oldest is first. */
export type Inventory = {
  readonly info: Settings;
  /** Those of the containers, by ID. */
  readonly images: ReadonlyMap<string, Settings>;
} & Readonly<
  Record<
    'containers' | 'volumes' | 'networks' | 'services' | 'secrets' | 'configs' | 'nodes',
    readonly Settings[]
  >
>;

export type Container = {
  readonly id: string;
  readonly name: string;
  readonly serviceName: string;
  /** 0 for a global service. */
  readonly number: number;
  readonly imageId: string;
  readonly isRunning: boolean;
  readonly restart: string;
  readonly labels: Readonly<Record<string, string>>;
  /** `source`: the name of a volume, or a path. */
  readonly mounts: readonly {
    readonly type: string;
    readonly source: string;
    readonly target: string;
    readonly isWritable: boolean;
  }[];
  /** Without those that every Docker has. */
  readonly networks: readonly string[];
  readonly inspected: Settings;
};

export type Application = {
  readonly name: string;
  readonly kind: 'compose' | 'stack' | 'container';
  /** Of a stack, only the tasks that run. */
  readonly containers: readonly Container[];
  /** Those of a stack, by their names in it. */
  readonly services: ReadonlyMap<string, Settings>;
};

const taskLabel = 'com.docker.swarm.service.id';
const builtInNetworks = new Set(['bridge', 'host', 'none', 'ingress', barrierNetwork]);

export function applicationsOf(inventory: Inventory): Application[] {
  const all = inventory.containers.map(containerOf).filter(({ labels }) => !(holderLabel in labels));
  const plain = all.filter(({ labels }) => !(taskLabel in labels));
  // An image that Compose has built passes the label of its project on to any container.
  const ofCompose = plain.filter(
    ({ labels }) => labels[oneOffLabel] === 'False' && projectLabel in labels,
  );
  const services = inventory.services.map((one) => {
    const spec = one.object('Spec');
    return { one, ...placeOf(spec.text('Name') ?? '', spec.textMap('Labels')) };
  });
  return [
    ...Array.from(
      Map.groupBy(ofCompose, ({ labels }) => labels[projectLabel] ?? ''),
      ([name, containers]): Application => ({ name, kind: 'compose', containers, services: new Map() }),
    ),
    ...Array.from(
      Map.groupBy(services, (one) => one.project),
      ([name, own]): Application => ({
        name,
        kind: 'stack',
        containers: own.flatMap(({ one, service: serviceName }) =>
          all.flatMap((task) =>
            task.isRunning && task.labels[taskLabel] === one.text('ID') ? { ...task, serviceName } : [],
          ),
        ),
        services: new Map(own.map(({ service, one }) => [service, one])),
      }),
    ),
    ...plain
      .filter((one) => !ofCompose.includes(one))
      .map((one): Application => ({
        name: one.name,
        kind: 'container',
        containers: [{ ...one, serviceName: one.name }],
        services: new Map(),
      })),
  ];
}

function containerOf(inspected: Settings): Container {
  const labels = inspected.object('Config').textMap('Labels');
  const slot = labels['com.docker.swarm.task.name']?.split('.').at(-2);
  return {
    id: inspected.text('Id') ?? '',
    name: inspected.text('Name')?.slice(1) ?? '',
    serviceName: labels[serviceLabel] ?? '',
    number: Number(slot ?? labels['com.docker.compose.container-number'] ?? 1) || 0,
    imageId: inspected.text('Image') ?? '',
    isRunning: inspected.object('State').flag('Running') === true,
    restart: inspected.object('HostConfig').object('RestartPolicy').text('Name') ?? 'no',
    labels,
    mounts: inspected
      .objects('Mounts')
      .map((one) => ({
        type: one.text('Type') ?? '',
        source: one.text('Name') ?? one.text('Source') ?? '',
        target: one.text('Destination') ?? '',
        isWritable: one.flag('RW') === true,
      }))
      .toSorted((a, b) => a.target.localeCompare(b.target)),
    networks: inspected
      .object('NetworkSettings')
      .entries('Networks')
      .flatMap(([name]) => (builtInNetworks.has(name) ? [] : name)),
    inspected,
  };
}

/** By service, in the order of their slots. */
export function replicasOf({ containers }: Application): Map<string, Container[]> {
  return Map.groupBy(
    containers.toSorted((a, b) => a.number - b.number),
    (one) => one.serviceName,
  );
}

export function volumesOf({ containers }: Pick<Application, 'containers'>): string[] {
  return [
    ...new Set(
      containers.flatMap(({ mounts }) =>
        mounts.flatMap((one) => (one.type === 'volume' ? one.source : [])),
      ),
    ),
  ];
}

export function isGeneratedName(name: string): boolean {
  return /^[0-9a-f]{64}$/.test(name);
}

export function named(objects: readonly Settings[], name: string): Settings | undefined {
  return objects.find((one) => (one.text('Name') ?? one.object('Spec').text('Name')) === name);
}

export function isOwnedBy({ name }: Application, object: Settings | undefined): boolean {
  const labels = object?.textMap('Labels') ?? {};
  return (labels[projectLabel] ?? labels[stackLabel]) === name;
}

/** The other applications that can't stay in Docker without these, each with what it shares. */
export function companionsOf(
  chosen: readonly Application[],
  all: readonly Application[],
): Map<Application, string> {
  const found = new Map<Application, string>();
  const moving = [...chosen];
  for (const { containers } of moving)
    for (const other of all.filter((one) => !moving.includes(one))) {
      const active = other.containers.filter((one) => one.isRunning || one.restart === 'always');
      const [shared] = active.flatMap((a) =>
        containers.flatMap((b) => [...sharedBy(a, b), ...sharedBy(b, a)]),
      );
      if (shared === undefined) continue;
      found.set(other, shared);
      moving.push(other);
    }
  return found;
}

function sharedBy(a: Container, b: Container): string[] {
  const host = a.inspected.object('HostConfig');
  const joined = [
    ...['NetworkMode', 'PidMode', 'IpcMode'].map((key) => host.text(key)?.split('container:')[1]),
    ...(host.texts('Links') ?? []).map((one) => one.slice(1).split(':')[0]),
  ];
  // A monitor that reads / or /srv is no part of the applications below.
  const isShared = ({ type, source, isWritable }: Container['mounts'][number]): boolean =>
    type === 'volume'
      ? b.mounts.some((one) => one.source === source)
      : type === 'bind' &&
        isWritable &&
        source !== '/' &&
        !isVolatile(source) &&
        b.mounts.some(
          (one) => one.source === source || (one.isWritable && isWithin(source, one.source)),
        );
  return [
    ...a.mounts
      .filter(isShared)
      .map(({ type, source }) => `the ${type === 'bind' ? 'path' : type} ${source}`),
    ...a.networks.filter((one) => b.networks.includes(one)).map((one) => `the network ${one}`),
    ...(joined.includes(b.id) || joined.includes(b.name) ? [`the container ${b.name}`] : []),
  ];
}

/** Why an application can't be moved safely. */
export function obstaclesOf(application: Application, { info, volumes }: Inventory): string[] {
  const { kind, containers, services } = application;
  const options = info.texts('SecurityOptions') ?? [];
  const isJob = ({ serviceName }: Container): boolean => modeOf(services.get(serviceName)) === 'job';
  return [
    ...(info.text('OperatingSystem')?.includes('Docker Desktop') === true
      ? ['Docker Desktop keeps its data in a virtual machine']
      : []),
    ...(options.some((one) => /name=(userns|rootless)/.test(one))
      ? ['this Docker shifts the owners of files']
      : []),
    ...(kind === 'stack' && (info.object('Swarm').integer('Nodes') ?? 0) > 1
      ? ['its Swarm has several nodes']
      : []),
    ...volumesOf(application).flatMap((name) => {
      const driver = named(volumes, name)?.text('Driver');
      return driver === 'local'
        ? []
        : `its volume ${name} belongs to the plugin ${driver ?? 'that does not answer'}`;
    }),
    ...containers.flatMap(({ name, inspected }) =>
      inspected.object('HostConfig').flag('AutoRemove') === true
        ? `Docker would delete ${name} when it stops (--rm)`
        : [],
    ),
    ...containers.filter(isJob).map(({ serviceName }) => `its job ${serviceName} is running`),
  ];
}

/** Says which containers run from images that Docker no longer has, and what helps. */
export function lostImagesOf(
  { name, kind, containers }: Application,
  { images }: Inventory,
): { readonly reason: string; readonly remedy: string } | null {
  const lost = containers.filter((one) => !images.has(one.imageId));
  if (lost.length === 0) return null;
  const services = [...new Set(lost.map((one) => one.serviceName))];
  const remedies = {
    compose:
      `in the project's directory, run: ` +
      `docker compose -p ${name} up -d --force-recreate --no-deps ${services.join(' ')}`,
    stack: `run: ${services.map((one) => `docker service update --force ${name}_${one}`).join('; ')}`,
    container: `create it again with docker run, and keep its volumes with --volumes-from ${name}`,
  };
  return {
    reason: `Docker no longer has the image of ${lost.map((one) => one.name).join(', ')}`,
    remedy: remedies[kind],
  };
}

export function modeOf(service: Settings | undefined): 'replicated' | 'global' | 'job' {
  const mode = service?.object('Spec').object('Mode');
  if (mode === undefined || mode.has('Replicated')) return 'replicated';
  return mode.has('Global') ? 'global' : 'job';
}

/** From the label that Compose writes: `db:service_healthy:false,…`. */
export function dependenciesOf({
  labels,
}: Container): (readonly [service: string, condition: DependencyCondition])[] {
  return (labels['com.docker.compose.depends_on'] ?? '').split(',').flatMap((text) => {
    const [service = '', given] = text.split(':');
    const condition =
      given === 'service_healthy' || given === 'service_completed_successfully'
        ? given
        : 'service_started';
    return service === '' ? [] : [[service, condition] as const];
  });
}
