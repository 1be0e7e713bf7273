import type { Project, Service } from '../model/project.ts';
import { hostNetwork, withHostMode } from '../model/services/host-network.ts';
import { isJob, replicasIn, stackLabel } from '../model/services/service-kinds.ts';

type Deploy = NonNullable<Service['deploy']>;

/**
 * What a compose file means to `stack deploy`. Containers of `compose up` can stay, because Swarm's defaults don't
 * concern the container itself. Source: docker stack deploy.
 */
export function asStack(project: Project): {
  readonly project: Project;
  readonly warnings: readonly string[];
} {
  const awaited = new Set(
    Object.values(project.services).flatMap(({ depends_on: edges = {} }) =>
      Object.keys(edges).filter((name) => edges[name]?.condition === 'service_completed_successfully'),
    ),
  );
  const labels = { [stackLabel]: project.name };
  const warnings: string[] = [];
  const { networks: declared = {} } = project;
  const externalName = (key: string): string | undefined =>
    declared[key]?.external === true ? declared[key].name : undefined;
  const services = Object.entries(project.services).map(([name, given]): [string, Service] => {
    const { container_name: containerName, ...unnamed } = given;
    const isMany = replicasIn(given) > 1 || given.deploy?.mode?.startsWith('global') === true;
    if (containerName !== undefined && isMany)
      warnings.push(`service ${name} has several containers; ignoring its container_name`);
    const service = withHostMode(isMany ? unnamed : given, externalName, `service ${name}`);
    const restarted = awaited.has(name) ? service : withSwarmRestarts(service);
    const deploy = deployOf(restarted);
    const image = service.image === undefined ? {} : { 'com.docker.stack.image': service.image };
    return [
      name,
      { ...restarted, deploy: { ...deploy, labels: { ...deploy.labels, ...image, ...labels } } },
    ];
  });
  const networks = Object.entries(declared)
    .filter(([key]) => externalName(key) !== hostNetwork)
    .map(([key, one]) => [
      key,
      one.external === true ? one : { ...one, labels: { ...one.labels, ...labels } },
    ]);
  return {
    project: {
      ...project,
      services: Object.fromEntries(services),
      networks: Object.fromEntries(networks),
    },
    warnings,
  };
}

/** Swarm restarts a service whenever it ends or is unhealthy, unless its policy says otherwise. */
export function withSwarmRestarts(service: Service): Service {
  const deploy = deployOf(service);
  if (deploy.restart_policy !== undefined || isJob(service)) return service;
  const [name = 'always', count] = service.restart?.split(':') ?? [];
  if (!['always', 'unless-stopped', 'on-failure'].includes(name)) return service;
  const policy = {
    condition: name === 'on-failure' ? name : 'any',
    ...(count === undefined ? {} : { max_attempts: Number(count) }),
  };
  return { ...service, deploy: { ...deploy, restart_policy: policy } };
}

function deployOf({ deploy }: Service): Deploy {
  return deploy ?? { resources: {}, placement: {} };
}
