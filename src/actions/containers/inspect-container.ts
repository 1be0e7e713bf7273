import type { ContainerSummary } from '../../api/containers.ts';
import { restartPolicyOf } from '../../cluster/restart.ts';
import type { InspectedContainer } from '../../api/inspected-container.ts';
import type { Engine } from '../../engine/engine.ts';
import type { Queries } from '../../manager/queries.ts';
import { type ContainerInfo, type ImageConfig, isUp } from '../../model/container.ts';
import { commandOf } from '../../model/command-line.ts';
import type { ContainerMount, ContainerSpec } from '../../model/container-spec.ts';
import type { Service } from '../../model/project.ts';
import { defaultNetwork, requestKey } from '../../model/standalone.ts';
import { labelsOf } from './container-labels.ts';
import { addressesOn, endpointsOf, networkModeOf } from './endpoints.ts';
import { failedStartOf } from './failed-starts.ts';
import { hostConfigOf, requestedMounts, requestedPorts } from './host-config.ts';
import { execIdsOf } from './prepared-execs.ts';
import { isRestarting, portsOf, publishedPortsOf, shownHealth, specOf } from './summaries.ts';

export type InspectOptions = {
  readonly engine: Engine;
  readonly queries: Queries;
};

/**
 * With Docker's field names and shapes, so that scripts that parse `docker inspect` work. As there, the
 * configuration includes what comes from the image.
 */
export async function inspect(
  { engine, queries }: InspectOptions,
  info: ContainerInfo,
): Promise<InspectedContainer> {
  const spec = engine.containers.spec(info.id);
  const task = queries.taskOfContainer(info.id);
  const service = queries.get('service', task?.serviceId ?? '');
  const definition = task === null ? undefined : specOf(queries, task);
  const image = (await engine.images.get(info.imageId))?.config ?? null;
  const networks = endpointsOf(queries, task);
  const failure = isUp(info) ? undefined : failedStartOf(engine, info.id);
  const request = definition?.[requestKey];
  const exposed = [...info.exposedPorts, ...(definition?.expose ?? [])];
  const mounts = await Promise.all(engine.containers.mounts(info.id).map((one) => mountOf(engine, one)));
  const execIds = isUp(info) ? execIdsOf(engine, info.id) : [];
  const isWaiting = isRestarting(info, task);
  return {
    Id: info.id,
    Created: timeText(info.createdMs),
    Name: `/${info.name}`,
    Image: info.imageId,
    RestartCount: task?.status.restarts ?? 0,
    ...(execIds.length === 0 ? {} : { ExecIDs: execIds }),
    ...(request === undefined ? {} : { Request: request }),
    Path: info.command[0] ?? '',
    Args: info.command.slice(1),
    Platform: 'linux',
    Driver: engine.info().snapshotter,
    ...pathsOf(engine, info.id, spec),
    State: {
      Status: isWaiting ? 'restarting' : info.state,
      // As in Docker, a container that waits for its restart also counts as running.
      Running: isUp(info) || isWaiting,
      Paused: info.state === 'paused',
      Restarting: isWaiting,
      // Unlike in Docker, a restart by the policy does not hide the reason.
      OOMKilled:
        info.oomKilled ||
        (isUp(info) && (task?.status.restarts ?? 0) > 0 && task?.lastFailure?.oomKilled === true),
      Dead: false,
      Pid: info.pid ?? 0,
      ExitCode: failure?.exitCode ?? info.exitCode ?? 0,
      Error: failure?.message ?? task?.status.error?.message ?? '',
      StartedAt: timeText(info.startedMs),
      FinishedAt: timeText(info.finishedMs),
      ...healthOf(info),
    },
    Config: {
      Image: info.image,
      Labels: labelsOf(queries, info, task),
      ...configOf(spec, image),
      ExposedPorts: Object.fromEntries(
        portsOf(publishedPortsOf(task), exposed).map((one) => [portName(one), {}]),
      ),
    },
    HostConfig: {
      ...requestedMounts(spec?.mounts ?? [], definition),
      NetworkMode: networkModeOf(queries, task, networks),
      PortBindings:
        definition === undefined ? bindingsOf(publishedPortsOf(task)) : requestedPorts(definition),
      PublishAllPorts: false,
      RestartPolicy: dockerPolicyOf(definition),
      AutoRemove: service?.run?.isAutoRemoved ?? false,
      Runtime: definition?.runtime ?? engine.info().runtime,
      ...hostConfigOf(spec, definition),
    },
    Mounts: mounts,
    NetworkSettings: {
      // As for `ps`, the ports of a stopped container are free for others.
      Ports: isUp(info) ? bindingsOf(portsOf(publishedPortsOf(task), exposed)) : {},
      SandboxKey: spec?.namespaces.network.kind === 'path' ? spec.namespaces.network.path : '',
      // As in Docker, only the addresses on the default network.
      ...addressesOn(networks[defaultNetwork]),
      Networks: networks,
    },
  };
}

/** Adds the networks and mounts of the containers on this node. */
export async function withDetails(
  { engine, queries }: InspectOptions,
  summaries: readonly ContainerSummary[],
): Promise<ContainerSummary[]> {
  const tasks = new Map(queries.all('task').map((task) => [task.containerId, task]));
  return Promise.all(
    summaries.map(async (one) => {
      const task = tasks.get(one.id) ?? null;
      const networks = endpointsOf(queries, task);
      const mounts = await Promise.all(
        engine.containers.mounts(one.id).map((mount) => mountOf(engine, mount)),
      );
      const { annotations } = (task === null ? undefined : specOf(queries, task)) ?? {};
      const details = { networkMode: networkModeOf(queries, task, networks), networks, mounts };
      return { ...one, details: annotations === undefined ? details : { ...details, annotations } };
    }),
  );
}

function pathsOf(
  engine: Engine,
  id: string,
  spec: ContainerSpec | null,
): Pick<
  InspectedContainer,
  'LogPath' | 'HostsPath' | 'HostnamePath' | 'ResolvConfPath' | 'GraphDriver'
> {
  const { log, injected, rootfs } = engine.paths(id);
  return {
    LogPath: spec?.logging.driver === 'none' ? '' : log,
    HostsPath: injected['/etc/hosts'] ?? '',
    HostnamePath: injected['/etc/hostname'] ?? '',
    ResolvConfPath: injected['/etc/resolv.conf'] ?? '',
    GraphDriver: {
      Name: engine.info().snapshotter,
      Data: {
        LowerDir: rootfs.lower.join(':'),
        UpperDir: rootfs.upper,
        WorkDir: rootfs.work,
        MergedDir: rootfs.merged,
      },
    },
  };
}

function timeText(ms: number | null): string {
  return ms === null ? '0001-01-01T00:00:00Z' : new Date(ms).toISOString();
}

function healthOf({
  state,
  health,
  healthLog,
  failingStreak = 0,
}: ContainerInfo): Pick<InspectedContainer['State'], 'Health'> | Record<string, never> {
  if (health === 'none') return {};
  const lines = healthLog.map((one) => ({
    Start: timeText(one.startedMs),
    End: timeText(one.endedMs),
    ExitCode: one.exitCode,
    Output: one.output,
  }));
  return {
    Health: { Status: shownHealth({ state, health }), FailingStreak: failingStreak, Log: lines },
  };
}

function configOf(
  spec: ContainerSpec | null,
  image: ImageConfig | null,
): Omit<InspectedContainer['Config'], 'Image' | 'Labels' | 'ExposedPorts'> {
  const environment = new Map((image?.env ?? []).map((one) => [one.split('=')[0] ?? '', one] as const));
  for (const [name, value] of Object.entries(spec?.environment ?? {}))
    environment.set(name, value === null ? name : `${name}=${value}`);
  const command = commandOf(spec ?? { entrypoint: null, command: null }, { cmd: image?.cmd ?? [] });
  const entrypoint = spec?.entrypoint ?? image?.entrypoint ?? [];
  const volumes = image?.volumes ?? [];
  return {
    Hostname: spec?.hostname ?? '',
    Domainname: spec?.domainname ?? '',
    User: spec?.user ?? image?.user ?? '',
    Tty: spec?.tty ?? false,
    OpenStdin: spec?.stdinOpen ?? false,
    Env: [...environment.values()],
    Entrypoint: entrypoint.length === 0 ? null : entrypoint,
    Cmd: command.length === 0 ? null : command,
    WorkingDir: spec?.workingDir ?? image?.workingDir ?? '',
    StopSignal: spec?.stopSignal ?? (image?.stopSignal || null),
    StopTimeout: Math.ceil((spec?.stopGraceMs ?? 0) / 1000),
    Volumes: volumes.length === 0 ? null : Object.fromEntries(volumes.map((path) => [path, {}])),
    ...healthcheckOf(spec?.healthcheck ?? null, image?.healthcheck ?? null),
  };
}

/** The health check of the image, with what the container changes. */
function healthcheckOf(
  own: ContainerSpec['healthcheck'],
  image: ImageConfig['healthcheck'],
): Pick<InspectedContainer['Config'], 'Healthcheck'> {
  const test = testOf(own, image);
  if (test.length === 0) return {};
  const nanoseconds = (key: 'intervalMs' | 'timeoutMs' | 'startPeriodMs' | 'startIntervalMs'): number =>
    (own?.[key] ?? image?.[key] ?? 0) * 1e6;
  return {
    Healthcheck: {
      Test: [...test],
      Interval: nanoseconds('intervalMs'),
      Timeout: nanoseconds('timeoutMs'),
      StartPeriod: nanoseconds('startPeriodMs'),
      StartInterval: nanoseconds('startIntervalMs'),
      Retries: own?.retries ?? image?.retries ?? 0,
    },
  };
}

function testOf(
  own: ContainerSpec['healthcheck'],
  image: ImageConfig['healthcheck'],
): readonly string[] {
  switch (own?.test.kind) {
    case 'none':
      return ['NONE'];
    case 'exec':
      return ['CMD', ...own.test.argv];
    case 'shell':
      return ['CMD-SHELL', own.test.line];
    default:
      return image?.test ?? [];
  }
}

function dockerPolicyOf(
  service: Pick<Service, 'restart' | 'deploy'> = {},
): InspectedContainer['HostConfig']['RestartPolicy'] {
  const { condition, attemptsMax } = restartPolicyOf(service);
  return { Name: condition, MaximumRetryCount: attemptsMax ?? 0 };
}

type Port = ReturnType<typeof publishedPortsOf>[number];

function portName({ containerPort, protocol }: Port): string {
  return `${containerPort}/${protocol}`;
}

/** `{"80/tcp": [{"HostIp": "0.0.0.0", "HostPort": "8080"}], "443/tcp": null}`. */
function bindingsOf(ports: readonly Port[]): InspectedContainer['NetworkSettings']['Ports'] {
  const bindings: Record<string, { readonly HostIp: string; readonly HostPort: string }[] | null> = {};
  for (const port of ports) {
    const name = portName(port);
    if (port.hostPort === null) bindings[name] ??= null;
    else
      bindings[name] = [
        ...(bindings[name] ?? []),
        { HostIp: port.hostIp ?? '', HostPort: String(port.hostPort) },
      ];
  }
  return bindings;
}

async function mountOf(
  engine: Engine,
  mount: ContainerMount,
): Promise<InspectedContainer['Mounts'][number]> {
  if (mount.kind === 'tmpfs')
    return { Type: 'tmpfs', Source: '', Destination: mount.target, Mode: '', RW: true, Propagation: '' };
  // NOTE: nodes of version 0.1 reject a response with another type.
  if (mount.kind === 'image')
    return {
      Type: 'volume',
      Driver: 'image',
      Name: mount.image,
      Source: '',
      Destination: mount.target,
      Mode: '',
      RW: false,
      Propagation: '',
    };
  const common = {
    Destination: mount.target,
    Mode: mount.readOnly ? 'ro' : 'rw',
    RW: !mount.readOnly,
  };
  if (mount.kind === 'bind')
    return { Type: 'bind', Source: mount.source, ...common, Propagation: mount.propagation };
  const volume = await engine.volumes.get(mount.volumeName);
  return {
    Type: 'volume',
    Name: mount.volumeName,
    Source: volume?.mountpoint ?? '',
    ...common,
    Driver: 'local',
    Propagation: '',
  };
}
