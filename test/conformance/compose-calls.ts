// Compares the containers that Flotilla would create with those that Docker Compose asks an engine for.
import { containerSpecOf } from '../../src/agent/lowering.ts';
import { decideNetworkCreate, decideVolumeCreate } from '../../src/cluster/decide/resources.ts';
import { lowerNetwork } from '../../src/cluster/lower/network.ts';
import { restartPolicyOf } from '../../src/cluster/restart.ts';
import { assignmentOf } from '../cluster/assignment-of.ts';
import { withBuiltNames } from '../../src/deploy/images.ts';
import type { AssignedTask, NodeObjects } from '../../src/model/assignment.ts';
import { volumesSourcesOf } from '../../src/model/services/borrowed.ts';
import { plainDeploymentOptions } from '../../src/model/deployment.ts';
import type { Project } from '../../src/model/project.ts';
import { deployment, node, service as serviceWith, World } from '../cluster/world.ts';
import { comparable } from './compare.ts';
import { loadStack } from './load-sets.ts';
import type { Case, CaseResult } from './set.ts';

/** A request to create a container, in the form of Docker's API. */
type Body = Record<string, any>;

/** One result for each container that Docker Compose has created. */
export function runComposeCalls(cases: readonly Case[], root: string): CaseResult[] {
  return cases.flatMap((one) => {
    const wanted = Object.entries<Body>(
      JSON.parse(JSON.stringify(one['containers']).replaceAll('$ROOT', root)),
    );
    if (wanted.length === 0) return [];
    const made = deployed(one, root);
    const results = wanted.map(([name, body]): CaseResult => {
      const id = `${one.id} ${name}`;
      if (typeof made === 'string') return { id, ok: false, why: made };
      const assigned = made.tasks.find(({ task }) => task.containerName === name);
      if (assigned === undefined) return { id, ok: false, why: 'there is no such container' };
      const [theirs, ours] = [ofDocker(body), ofFlotilla(assigned, made, made.project)];
      const why = Object.keys(theirs)
        .filter((key) => comparable({ is: theirs[key] }) !== comparable({ is: ours[key] }))
        .map(
          (key) => `${key}: expected ${JSON.stringify(theirs[key])}, got ${JSON.stringify(ours[key])}`,
        );
      return why.length === 0 ? { id, ok: true } : { id, ok: false, why: why.join('; ') };
    });
    const names =
      typeof made === 'string'
        ? []
        : made.tasks
            .filter(({ task }) => task.projectName === made.project.name)
            .map(({ task }) => task.containerName);
    const surplus = names.filter((name) => !wanted.some(([other]) => other === name));
    return [
      ...results,
      ...surplus.map((name) => ({
        id: `${one.id} ${name}`,
        ok: false,
        why: 'Docker Compose has no such container',
      })),
    ];
  });
}

/** What the node gets for `compose create`, or why it gets nothing. */
function deployed(one: Case, root: string): (NodeObjects & { readonly project: Project }) | string {
  const loaded = loadStack(one, root);
  if (loaded.kind === 'failed') return loaded.diagnostics[0]?.message ?? '';
  const project = withBuiltNames(loaded.project);
  const world = new World({ daemonVersion: '0.2.0' });
  createExternal(world, project);
  const contents = (section = {}) => Object.fromEntries(Object.keys(section).map((key) => [key, '']));
  const { isRefused, diagnostics } = world.up({
    project,
    workingDir: loaded.workingDir,
    configFiles: loaded.files,
    serviceHashes: {},
    secretData: contents(project.secrets),
    configData: contents(project.configs),
    options: { ...plainDeploymentOptions, noStart: true },
  });
  if (isRefused) return `refused: ${diagnostics.find(({ severity }) => severity === 'error')?.message}`;
  world.settle();
  return { ...assignmentOf(world.view, node.nodeId), project };
}

/** What the file expects to exist. */
function createExternal(world: World, { services, networks = {}, volumes = {} }: Project): void {
  for (const [key, { external, name = '' }] of Object.entries(networks)) {
    const [fixed] = Object.values(services).flatMap((one) => one.networks?.[key]?.ipv4_address ?? []);
    const network = {
      ipam: fixed === undefined ? {} : { config: [{ subnet: fixed.replace(/\d+$/, '0/24') }] },
    };
    if (external === true)
      world.decide((view) => decideNetworkCreate(view, { name, network }, world.idGenerator).changes);
  }
  for (const { ipc = '' } of Object.values(services))
    if (ipc.startsWith('container:'))
      world.up(
        deployment(
          { other: serviceWith({ container_name: ipc.slice('container:'.length) }) },
          { name: 'other' },
        ),
      );
  const local = { driver: 'local', options: {}, labels: {}, nodeId: node.nodeId };
  for (const { external, name = '' } of Object.values(volumes))
    if (external === true)
      world.decide((view) => decideVolumeCreate(view, { ...local, name }, world.idGenerator));
}

const comparedKeys = new Set(
  `AttachStdout AttachStderr Env Image Labels HostConfig NetworkingConfig Cmd Entrypoint platform Healthcheck StopSignal
   WorkingDir Tty OpenStdin User Hostname Binds Mounts Tmpfs NetworkMode PortBindings RestartPolicy ConsoleSize
   Privileged Devices Init IpcMode PidMode LogConfig VolumesFrom Ulimits Links Memory MemoryReservation CapAdd CapDrop
   Runtime Sysctls ReadonlyRootfs GroupAdd`.split(/\s+/),
);

function ofDocker(body: Body): Body {
  const host = body.HostConfig;
  const binds: string[] = (host.Binds ?? []).map((text: string) => {
    const [source, target, options = ''] = text.split(':');
    return mountText(source, target, options.split(',').includes('ro'));
  });
  const mounts: string[] = (host.Mounts ?? []).map((one: Body) =>
    mountText(
      one.Type === 'tmpfs' ? 'tmpfs' : [one.Source, one.ImageOptions?.Subpath].filter(Boolean).join(' '),
      one.Target,
      one.ReadOnly || one.Type === 'image',
    ),
  );
  const health = body.Healthcheck;
  const endpoints = Object.entries<Body>(body.NetworkingConfig?.EndpointsConfig ?? {});
  return {
    unknownKeys: [...Object.keys(body), ...Object.keys(host)].filter((key) => !comparedKeys.has(key)),
    image: body.Image,
    platform: body.platform?.replace('linux/', ''),
    command: body.Cmd,
    entrypoint: body.Entrypoint,
    environment: (body.Env ?? []).toSorted(),
    labels: labelsOf(body.Labels),
    process: [body.User, body.WorkingDir, body.Hostname, body.StopSignal].map((one) => one ?? null),
    switches: [body.Tty, body.OpenStdin, host.Init, host.Privileged, host.ReadonlyRootfs].map(Boolean),
    health: health && [
      health.Test ?? [],
      ...[health.Interval, health.Timeout, health.StartPeriod, health.StartInterval].map(
        (ns) => (ns ?? 0) / 1e6,
      ),
      health.Retries ?? 0,
    ],
    mounts: [
      ...binds,
      ...mounts,
      ...Object.entries<string>(host.Tmpfs ?? {}).map(([target, options]) =>
        mountText(`tmpfs ${options}`, target, false),
      ),
    ].toSorted(),
    volumesFrom: (host.VolumesFrom ?? []).length,
    devices: (host.Devices ?? []).map((one: Body) => [
      one.PathOnHost,
      one.PathInContainer,
      one.CgroupPermissions,
    ]),
    ports: Object.entries<Body[]>(host.PortBindings ?? {})
      .flatMap(([port, all]) => all.map((one) => `${one.HostIp ?? ''}:${one.HostPort || 'any'}:${port}`))
      .toSorted(),
    networkMode: /^(?:host|none|container:)/.exec(host.NetworkMode)?.[0] ?? 'own',
    networks: Object.fromEntries(
      endpoints.map(([name, one]) => [
        name,
        [
          [...new Set<string>(one.Aliases)].toSorted(),
          one.IPAMConfig?.IPv4Address,
          one.MacAddress,
          one.DriverOpts?.['com.docker.network.endpoint.ifname'],
        ],
      ]),
    ),
    links: (host.Links ?? []).map((one: string) => one.toLowerCase().split(':').at(-1)),
    namespaces: [host.IpcMode, host.PidMode].map(
      (mode = '') => /^(?:host|container)/.exec(mode)?.[0] ?? 'private',
    ),
    restart: [host.RestartPolicy?.Name || 'no', host.RestartPolicy?.MaximumRetryCount ?? null],
    logging: [/^(?:json-file|)$/.test(host.LogConfig?.Type ?? '') ? 'local' : host.LogConfig.Type],
    memory: [host.Memory ?? null, host.MemoryReservation ?? null],
    ulimits: (host.Ulimits ?? []).map((one: Body) => `${one.Name} ${one.Soft} ${one.Hard}`).toSorted(),
    capabilities: [host.CapAdd, host.CapDrop].map(capabilitiesOf),
    sysctls: host.Sysctls,
    groups: host.GroupAdd,
    runtime: host.Runtime,
  };
}

function ofFlotilla(assigned: AssignedTask, assignment: NodeObjects, project: Project): Body {
  const context = {
    networkPath: '/ns',
    hostname: 'host',
    hostResolvConf: '',
    hostsFileOfHost: '',
    filesPath: String,
  };
  const spec = containerSpecOf(assigned, { ...context, assignment });
  const { task, spec: service } = assigned;
  if (spec === null || service === null) throw new Error(`${task.containerName} has no definition`);
  const health = spec.healthcheck;
  const restart = restartPolicyOf(service);
  const endpoint = lowerNetwork(assignment, () => null).endpoints.find(
    (one) => one.id === task.containerId,
  );
  const asked = (networkId: string) =>
    service.networks?.[
      Object.keys(assigned.refs?.networks ?? {}).find(
        (key) => assigned.refs?.networks[key] === networkId,
      ) ?? ''
    ];
  // Docker's engine adds the ID and the host name, and resolves the aliases of `links` for their users only.
  const linked = assignment.tasks
    .flatMap((one) => one.spec?.links ?? [])
    .map((one) => one.split(':')[1]);
  const isAdded = (alias: string, networkId: string): boolean =>
    [task.containerId.slice(0, 12), spec.hostname, ...linked].includes(alias) &&
    ![task.containerName, task.serviceName, ...(asked(networkId)?.aliases ?? [])].includes(alias);
  const isOwnName = service.hostname === undefined;
  // Docker Compose mounts the files of secrets and configs, and copies other contents later.
  const sources = [
    ...(service.secrets ?? []).map((one) => project.secrets?.[one.source ?? '']),
    ...(service.configs ?? []).map((one) => project.configs?.[one.source ?? '']),
  ];
  const files = spec.files
    .filter((one) => one.readOnly)
    .flatMap(({ target }, index) =>
      sources[index]?.file === undefined ? [] : mountText(sources[index].file, target, true),
    );
  return {
    image: spec.image,
    platform: spec.platform?.replace('linux/', ''),
    command: spec.command,
    entrypoint: spec.entrypoint,
    environment: Object.entries(spec.environment)
      .map(([name, value]) => (value === null ? name : `${name}=${value}`))
      .toSorted(),
    labels: labelsOf(spec.labels),
    process: [spec.user, spec.workingDir, isOwnName ? null : spec.hostname, spec.stopSignal],
    switches: [spec.tty, spec.stdinOpen, spec.init, spec.privileged, spec.readOnlyRootfs],
    health: health && [
      testOf(health.test),
      ...[
        health.intervalMs,
        health.timeoutMs,
        health.startPeriodMs,
        health.startIntervalMs,
        health.retries,
      ].map((one) => one ?? 0),
    ],
    mounts: [
      ...files,
      ...spec.mounts.map((one) => {
        if (one.kind === 'tmpfs')
          return mountText(
            service.volumes?.some(({ target }) => target === one.target) === true
              ? 'tmpfs'
              : `tmpfs ${one.options.join()}`,
            one.target,
            false,
          );
        if (one.kind === 'image')
          return mountText([one.image, one.subpath].filter(Boolean).join(' '), one.target, true);
        return mountText(one.kind === 'bind' ? one.source : one.volumeName, one.target, one.readOnly);
      }),
    ].toSorted(),
    volumesFrom: volumesSourcesOf(service).length,
    devices: spec.devices.map((one) => [one.source, one.target, one.permissions]),
    ports: task.ports
      .map((one) => {
        // The port of the file, or the range that it is from.
        const asked = service.ports?.find(({ target, published = '' }) => {
          const [first = 0, last = first] = published.split('-').map(Number);
          return target === one.containerPort && first <= one.hostPort && one.hostPort <= last;
        });
        return `${one.hostIp}:${asked?.published ?? 'any'}:${one.containerPort}/${one.protocol}`;
      })
      .toSorted(),
    networkMode:
      /^(?:host|none|container:)/.exec(
        service.network_mode?.replace('service:', 'container:') ?? '',
      )?.[0] ?? 'own',
    networks: Object.fromEntries(
      task.attachments.map(({ networkId, aliases, ip, mac }) => [
        assignment.networks.find(({ id }) => id === networkId)?.name,
        [
          aliases.filter((alias) => !isAdded(alias, networkId)).toSorted(),
          asked(networkId)?.ipv4_address && ip,
          mac,
          asked(networkId)?.interface_name &&
            endpoint?.attachments.find((one) => one.networkId === networkId)?.interfaceName,
        ],
      ]),
    ),
    links: Object.keys(endpoint?.links ?? {}),
    namespaces: [spec.namespaces.ipc.kind, spec.namespaces.pid.kind],
    restart: [restart.condition, restart.attemptsMax],
    logging: [spec.logging.forwarding?.driver ?? spec.logging.driver],
    memory: [spec.resources.memoryBytes, spec.resources.memoryReservationBytes],
    ulimits: spec.ulimits.map((one) => `${one.name} ${one.soft} ${one.hard}`).toSorted(),
    capabilities: [spec.capAdd, spec.capDrop].map(capabilitiesOf),
    sysctls: spec.sysctls,
    groups: spec.groupAdd,
    runtime: spec.runtime,
  };
}

function mountText(source: string | undefined, target: string | undefined, isReadOnly: unknown): string {
  return `${target} ← ${source ?? ''}${isReadOnly ? ' ro' : ''}`;
}

function testOf(test: Body): readonly string[] {
  return (
    { none: ['NONE'], exec: ['CMD', ...(test.argv ?? [])], shell: ['CMD-SHELL', test.line] }[
      String(test.kind)
    ] ?? []
  );
}

function capabilitiesOf(names: readonly string[] = []): string[] {
  return names.map((one) => one.toUpperCase().replace('CAP_', '')).toSorted();
}

/** Without those that only concern the program that has set them. */
function labelsOf(labels: Readonly<Record<string, string>>): Body {
  const own = /^io\.flotilla\.|^com\.docker\.compose\.(?:config-hash|version|image)$/;
  return Object.fromEntries(
    Object.entries(labels)
      .filter(([key, value]) => !own.test(key) && value !== '')
      .map(([key, value]) => [key, key.endsWith('.depends_on') ? value.split(',').toSorted() : value]),
  );
}
