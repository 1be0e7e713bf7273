import type { DockerImport } from '../../api/docker-import.ts';
import {
  type DockerSide,
  type DockerVolume,
  importFailure,
  manualWay,
} from '../../model/backups/docker-import.ts';
import { generatedHostname } from '../../model/data/hostnames.ts';
import { repositoryOf } from '../../model/confine/names.ts';
import type { Deployment } from '../../model/deployment.ts';
import { type Details, networkOf, ownLabels } from './describe.ts';
import {
  type Application,
  type Container,
  dependenciesOf,
  isGeneratedName,
  isOwnedBy,
  modeOf,
  named,
  replicasOf,
  volumesOf,
} from './inventory.ts';
import { filePathOf } from '../../model/services/references.ts';

export type Loaded = Application & { readonly deployment: Deployment };

/** The content of a file in a running container, in base64; null if it can't be read. */
type ReadFile = (container: Container, path: string) => string | null;

/** All that the daemon needs to move these applications. */
export function requestOf(
  given: readonly Loaded[],
  details: Details,
  { socketPath, readFile }: { readonly socketPath: string; readonly readFile: ReadFile },
): DockerImport {
  const all = inOrder(given);
  const taken = new Set<string>();
  const external = (kind: 'networks' | 'volumes'): Details['volumes'] =>
    [...new Set(all.flatMap((one) => declared(one, kind, true)))]
      .filter((name) => !all.some((one) => declared(one, kind, false).includes(name)))
      .flatMap((name) => named(details[kind], name) ?? []);
  const data = all
    .flatMap((one) => dataOf(one, details, readFile))
    .toSorted((a, b) => Number(a.dataBase64 !== null) - Number(b.dataBase64 !== null));
  return {
    applications: all.map((one) => {
      const volumes = copiedVolumes(one, details).filter(
        ({ name }) => !taken.has(name) && taken.add(name),
      );
      return {
        ...servicesOf(one, details),
        name: one.name,
        project: one.deployment.project.name,
        deployment: one.deployment,
        volumes,
      };
    }),
    docker: { socketPath, ...sideOf(all, details) },
    networks: external('networks')
      .map((one) => ({ name: one.text('Name') ?? '', network: networkOf(one, details) }))
      .filter(({ name }) => !['bridge', 'host', 'none'].includes(name)),
    volumes: external('volumes').map((one) => ({
      name: one.text('Name') ?? '',
      options: one.textMap('Options'),
      labels: ownLabels(one.textMap('Labels')),
    })),
    data: [...new Map(data.map((one) => [`${one.kind} ${one.name}`, one])).values()],
    nodeLabels: all.some(({ kind }) => kind === 'stack')
      ? (details.nodes[0]?.object('Spec').textMap('Labels') ?? {})
      : {},
  };
}

export function declared(
  { deployment }: { readonly deployment: Pick<Deployment, 'project'> },
  kind: 'networks' | 'volumes',
  isExternal?: boolean,
): string[] {
  return Object.entries<{ readonly name?: string; readonly external?: boolean }>(
    deployment.project[kind] ?? {},
  ).flatMap(([key, { name = key, external = false }]) =>
    external === (isExternal ?? external) ? name : [],
  );
}

/** An application follows those that create what it uses. */
function inOrder(all: readonly Loaded[]): Loaded[] {
  const needs = (a: Loaded, b: Loaded): boolean =>
    (['networks', 'volumes'] as const).some((kind) =>
      declared(a, kind, true).some((name) => declared(b, kind, false).includes(name)),
    ) ||
    Object.values(a.deployment.project.services).some(({ network_mode, pid, ipc }) =>
      b.containers.some(({ name }) => [network_mode, pid, ipc].includes(`container:${name}`)),
    );
  if (all.length === 0) return [];
  const first = all.filter((a) => !all.some((b) => a !== b && needs(a, b)));
  if (first.length === 0)
    throw importFailure(
      `each of ${all.map((one) => one.name).join(', ')} needs what another one creates`,
      manualWay,
    );
  return [...first, ...inOrder(all.filter((one) => !first.includes(one)))];
}

function servicesOf(
  application: Loaded,
  { images }: Details,
): Pick<DockerImport['applications'][number], 'images' | 'hostnames' | 'running'> {
  const replicas = [...replicasOf(application)];
  const pins = replicas.map(([name, containers]) => {
    const id = (containers.find((one) => one.isRunning) ?? containers[0])?.imageId ?? '';
    const repository = repositoryOf(application.deployment.project.services[name]?.image ?? '');
    const digest =
      images
        .get(id)
        ?.texts('RepoDigests')
        ?.find((one) => one.startsWith(`${repository}@`)) ?? null;
    return [
      name,
      { id, digest, ...(digest === null && { architecture: images.get(id)?.text('Architecture') }) },
    ] as const;
  });
  return {
    images: Object.fromEntries(pins),
    hostnames: application.containers.flatMap((one) => {
      // If a tool has recreated the container, this can be the ID of an earlier container.
      const name = one.inspected.object('Config').text('Hostname') ?? '';
      return generatedHostname.test(name) ? { ...slotOf(one, application), name } : [];
    }),
    running:
      application.kind === 'stack'
        ? [...application.services].flatMap(([name, one]) => (modeOf(one) === 'job' ? [] : name))
        : replicas.flatMap(([name, all]) => (all.some((one) => one.isRunning) ? name : [])),
  };
}

/** Docker's numbers can have gaps. */
function slotOf(container: Container, application: Application): { serviceName: string; slot: number } {
  const { serviceName, number } = container;
  const index = replicasOf(application).get(serviceName)?.indexOf(container) ?? 0;
  return { serviceName, slot: number === 0 ? 0 : index + 1 };
}

/** A volume with options mounts other storage, which stays where it is. */
function copiedVolumes(application: Loaded, { volumes }: Details): DockerVolume[] {
  const names = declared(application, 'volumes');
  const ownerOf = (name: string): DockerVolume['owner'] =>
    application.containers.flatMap((one) =>
      one.mounts.flatMap(({ source, target }) =>
        source === name ? { ...slotOf(one, application), target } : [],
      ),
    )[0];
  return [...new Set([...names, ...volumesOf(application)])]
    .filter(
      (name) =>
        named(volumes, name)?.text('Driver') === 'local' &&
        named(volumes, name)?.entries('Options').length === 0,
    )
    .map((name) =>
      isGeneratedName(name) && !names.includes(name) ? { name, owner: ownerOf(name) } : { name },
    );
}

function dataOf(
  { deployment: { project }, containers }: Loaded,
  details: Details,
  readFile: ReadFile,
): DockerImport['data'] {
  return (['secret', 'config'] as const).flatMap((kind) =>
    Object.entries(project.services).flatMap(([serviceName, service]) =>
      (service[`${kind}s`] ?? []).flatMap(({ source = '', target = source }) => {
        const { name = source, external = false } = project[`${kind}s`]?.[source] ?? {};
        if (!external) return [];
        const spec = named(details[`${kind}s`], name)?.object('Spec');
        const user = containers.find((one) => one.serviceName === serviceName && one.isRunning);
        const path = filePathOf(kind, { target });
        // Only the container has what a template has become.
        const dataBase64 = (user && readFile(user, path)) ?? spec?.text('Data') ?? null;
        return { kind, name, labels: ownLabels(spec?.textMap('Labels')), dataBase64 };
      }),
    ),
  );
}

function sideOf(all: readonly Loaded[], { networks }: Details): Omit<DockerSide, 'socketPath'> {
  const rankOf = (one: Container, others: readonly Container[]): number => {
    const needed = others.filter(({ serviceName }) =>
      dependenciesOf(one).some(([name]) => name === serviceName),
    );
    return Math.max(
      0,
      ...needed.map(
        (next) =>
          1 +
          rankOf(
            next,
            others.filter((other) => other !== next),
          ),
      ),
    );
  };
  const step = Math.max(...all.map((one) => one.containers.length)) + 1;
  return {
    containers: all.flatMap(({ kind, containers }, index) =>
      (kind === 'stack' ? [] : containers).map((one) => {
        const { id, name, restart, isRunning, inspected } = one;
        const retries =
          inspected.object('HostConfig').object('RestartPolicy').integer('MaximumRetryCount') ?? 0;
        return { id, name, restart, retries, isRunning, rank: index * step + rankOf(one, containers) };
      }),
    ),
    services: all.flatMap(({ services, containers }) =>
      Array.from(services, ([name, one]) => {
        const tasks = containers.filter(({ serviceName }) => serviceName === name);
        return {
          id: one.text('ID') ?? '',
          name: one.object('Spec').text('Name') ?? '',
          mode: modeOf(one),
          replicas: one.object('Spec').object('Mode').object('Replicated').integer('Replicas') ?? 1,
          imageId: tasks[0]?.imageId ?? null,
          anonymous: tasks.flatMap(({ mounts }) =>
            mounts.flatMap(({ source, target }) =>
              isGeneratedName(source) ? { name: source, target } : [],
            ),
          ),
        };
      }),
    ),
    networkIds: networks.flatMap((one) =>
      all.some((application) => isOwnedBy(application, one)) ? (one.text('Id') ?? []) : [],
    ),
  };
}
