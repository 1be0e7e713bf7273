import { join } from 'node:path';
import { parseDuration } from '../../src/base/duration.ts';
import { decideNetworkCreate, decideVolumeCreate } from '../../src/cluster/decide/resources.ts';
import { lowerContainer } from '../../src/cluster/lower/container.ts';
import { restartPolicyOf } from '../../src/cluster/restart.ts';
import { allOf, get } from '../../src/cluster/state/view.ts';
import { assignmentOf } from '../cluster/assignment-of.ts';
import { asStack } from '../../src/deploy/as-stack.ts';
import { withBuiltNames } from '../../src/deploy/images.ts';
import { loadProject } from '../../src/deploy/load-project.ts';
import { plainDeploymentOptions } from '../../src/model/deployment.ts';
import { World } from '../cluster/world.ts';
import { type Case, stableText } from './set.ts';

const stackLabel = 'com.docker.stack.namespace';

/**
 * Deploys the files of a case as the stack `stk`, and compares the result with the services and networks that
 * `docker stack deploy` creates. Returns the differences as `SERVICE.FIELD: Docker's ≠ ours`.
 */
export async function stackDifferences(one: Case, root: string): Promise<string[]> {
  const cwd = join(root, one['dir']);
  const env = { PATH: '/usr/bin:/bin', HOME: '/home/app', TZ: 'UTC', PWD: cwd, ...one['env'] };
  // Unlike Docker, we read .env; the recording was made without it.
  const source = { cwd, env, file: one['files'], projectName: 'stk', envFile: ['/dev/null'] };
  const loading = loadProject(source, {
    services: [],
    isStack: true,
    contents: { withDependencies: true },
  });
  let next;
  try {
    do next = await loading.next();
    while (next.done !== true);
  } catch (error) {
    return [
      `refused: ${error.diagnostics?.find((found) => found.severity === 'error')?.message ?? error.message}`,
    ];
  }
  const { deployment } = next.value;
  const { project } = asStack(withBuiltNames(deployment.project));
  const world = new World();
  // The stand-in engine of the recording had everything that is external.
  for (const { name, external } of Object.values(project.networks ?? {}))
    if (external === true)
      world.decide(
        (view) => decideNetworkCreate(view, { name, network: { ipam: {} } }, world.idGenerator).changes,
      );
  for (const { name, external } of Object.values(project.volumes ?? {}))
    if (external === true)
      world.decide((view) =>
        decideVolumeCreate(
          view,
          { name, driver: 'local', options: {}, labels: {}, nodeId: 'node1' },
          world.idGenerator,
        ),
      );
  const { diagnostics } = world.up({ ...deployment, project, options: plainDeploymentOptions });
  const error = diagnostics.find((found) => found.severity === 'error');
  if (error !== undefined) return [`refused: ${error.message}`];
  const pairs = [
    ...one['services'].map((given) => [
      given.Name,
      theirService(given),
      ourService(world.view, given.Name),
    ]),
    ...one['networks'].map((given) => [
      given.Name,
      theirNetwork(given),
      ourNetwork(world.view, given.Name),
    ]),
  ];
  const text = (value: unknown): string => stableText(value).replaceAll(root, '$ROOT');
  return pairs.flatMap(([name, theirs, ours]) =>
    ours === undefined
      ? [`${name}: missing`]
      : Object.keys(theirs)
          .filter((key) => text(theirs[key]) !== text(ours[key]))
          .map((key) => `${name}.${key}: ${text(theirs[key])} ≠ ${text(ours[key])}`),
  );
}

function theirService({ Name, Labels, Mode, EndpointSpec, TaskTemplate }) {
  const { ContainerSpec: given, RestartPolicy, Networks = [], Placement, Resources } = TaskTemplate;
  const { Test, Interval, Timeout, StartPeriod, StartInterval, Retries } = given.Healthcheck ?? {};
  return {
    labels: Labels,
    // NOTE: the recording omits empty fields, so a global service looks like one without a number.
    ...(Mode?.Replicated === undefined ? {} : { replicas: Mode.Replicated.Replicas }),
    ports: (EndpointSpec?.Ports ?? [])
      .map(
        (one) =>
          `${one.PublishedPort ?? 'shared'}:${one.TargetPort}/${one.Protocol ?? 'tcp'} ${one.PublishMode}`,
      )
      .sort(),
    image: given.Image.replace(/:latest$/, ''),
    entrypoint: given.Command ?? null,
    command: given.Args ?? null,
    workingDir: given.Dir ?? null,
    environment: (given.Env ?? []).toSorted(),
    containerLabels: given.Labels,
    capAdd: given.CapabilityAdd ?? [],
    init: given.Init ?? false,
    stopSignal: given.StopSignal ?? null,
    sysctls: given.Sysctls ?? {},
    healthcheck: [Test, Interval, Timeout, StartPeriod, StartInterval, Retries],
    mounts: (given.Mounts ?? [])
      .map(
        (one) =>
          `${one.Type} ${one.Source ?? ''}:${one.Target.replace(/(?<=.)\/$/, '')} ${one.ReadOnly ?? false} ${one.VolumeOptions?.Labels?.[stackLabel] ?? ''}`,
      )
      .sort(),
    names: Networks.flatMap((one) =>
      [Name, ...one.Aliases].map((alias) => `${one.Target} ${alias}`),
    ).sort(),
    constraints: Placement?.Constraints ?? [],
    memoryBytes: Resources?.Limits?.MemoryBytes ?? 0,
    restart: `${RestartPolicy?.Condition ?? 'any'} ${RestartPolicy?.MaxAttempts ?? 0}`,
  };
}

function ourService(view, name: string) {
  const service = allOf(view, 'service').find((one) => `stk_${one.name}` === name);
  if (service === undefined) return undefined;
  const { spec } = service;
  const { tasks, services } = assignmentOf(view, 'node1');
  // The node may not meet its constraints.
  const [
    task = { ...service, serviceId: service.id, serviceName: service.name, containerId: '', slot: 1 },
  ] = allOf(view, 'task').filter((one) => one.serviceId === service.id);
  const assigned = tasks.find((one) => one.task === task) ?? {
    task,
    spec,
    refs: service.refs,
    secrets: [],
    configs: [],
    service: { ...service, workingDir: '', configFiles: [] },
  };
  const volumeName = (id: string) => get(view, 'volume', id)?.name ?? null;
  const made = lowerContainer(assigned, spec, {
    volumeName,
    networkPath: '',
    containerIdOf: () => null,
    nodeHostname: 'n1',
    filesPath: () => '',
  });
  const { test, interval, timeout, start_period, start_interval, retries } = spec.healthcheck ?? {};
  const nanos = (text?: string) => (text === undefined ? undefined : Number(parseDuration(text).value));
  const policy = restartPolicyOf(spec);
  // These two only differ for a stopped service, and Swarm can't stop one.
  const condition = policy.condition.replace(/always|unless-stopped/, 'any');
  const labelOf = (volume: string) =>
    allOf(view, 'volume').find((one) => one.name === volume)?.labels[stackLabel] ?? '';
  const aliases = services.find((one) => one.id === service.id)?.aliases;
  const namesOn = (id: string) => [service.name, ...(aliases?.[id] ?? [name])];
  const isChosen = (port) => port.published >= 30_000 && port.published <= 32_767;
  return {
    labels: spec.deploy.labels,
    replicas: service.replicas,
    ports: (spec.ports ?? [])
      .map(
        (one) =>
          `${isChosen(one) ? 'shared' : (one.published ?? 'own')}:${one.target}/${one.protocol ?? 'tcp'} ${one.mode}`,
      )
      .sort(),
    image: made.image.replace(/:latest$/, ''),
    entrypoint: made.entrypoint,
    command: made.command,
    workingDir: made.workingDir,
    environment: Object.entries(made.environment)
      .map(([key, value]) => (value === null ? key : `${key}=${value}`))
      .sort(),
    containerLabels: Object.fromEntries(
      Object.entries(made.labels).filter(
        ([key]) => !/^(com\.docker\.(compose|swarm)|io\.flotilla)\./.test(key),
      ),
    ),
    capAdd: made.capAdd.map((one) => one.replace(/^(CAP_)?/, 'CAP_')).sort(),
    init: made.init,
    stopSignal: made.stopSignal,
    sysctls: made.sysctls,
    healthcheck: [
      test,
      ...[interval, timeout, start_period, start_interval].map(nanos),
      retries || undefined,
    ],
    mounts: made.mounts
      .map(
        (one) =>
          `${one.kind} ${one.source ?? one.volumeName ?? ''}:${one.target} ${one.readOnly ?? false} ${labelOf(one.volumeName)}`,
      )
      .sort(),
    names: Object.values(service.refs.networks)
      .flatMap((id) =>
        [...new Set(namesOn(id))].map((alias) => `${get(view, 'network', id).name} ${alias}`),
      )
      .sort(),
    constraints: spec.deploy.placement.constraints ?? [],
    memoryBytes: made.resources.memoryBytes ?? 0,
    restart: `${policy.endsUnhealthy ? condition : 'none'} ${policy.attemptsMax ?? 0}`,
  };
}

function theirNetwork({ Labels, Internal = false, Attachable = false, IPAM }) {
  return {
    labels: Labels,
    isInternal: Internal,
    isAttachable: Attachable,
    subnets: (IPAM?.Config ?? []).map((one) => one.Subnet),
  };
}

function ourNetwork(view, name: string) {
  const found = allOf(view, 'network').find((one) => one.name === name);
  if (found === undefined) return undefined;
  const labels = Object.entries(found.labels).filter(([key]) => !key.startsWith('com.docker.compose.'));
  return { ...found, labels: Object.fromEntries(labels), subnets: found.ipam.map((one) => one.subnet) };
}
