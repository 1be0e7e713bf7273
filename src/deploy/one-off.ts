import { backupKey } from '../model/backups/backup-key.ts';
import { isWrittenData, pathOf } from '../model/data/mount-kinds.ts';
import type { Client } from '../api/client.ts';
import { runService } from '../api/runs.ts';
import { listVolumes } from '../api/volumes.ts';
import { AppError, isAppError } from '../base/app-error.ts';
import { assert } from '../base/assert.ts';
import { type Deployment, type DeploymentOptions, plainDeploymentOptions } from '../model/deployment.ts';
import type { Project, Service, ServiceNetwork, Volume } from '../model/project.ts';
import { capabilitiesWith } from '../model/services/capability-flags.ts';
import { scopedName } from '../model/services/names.ts';
import type { DeployOptions } from './deploy.ts';
import type { Reporting } from './events.ts';
import { asRun, jobsBefore } from './job-runs.ts';
import { loadProject, type ProjectSource } from './load-project.ts';
import { prepare } from './prepare.ts';
import { locatedError } from './project-error.ts';
import { openSource } from './revisions/open-source.ts';

export type OneOffOptions = Pick<DeployOptions, 'deployment' | 'build' | 'logins' | 'signal'> & {
  readonly service: string;
  /** These replace what the service has. */
  readonly replaced?: Partial<
    Pick<
      Service,
      'container_name' | 'entrypoint' | 'command' | 'user' | 'working_dir' | 'tty' | 'stdin_open'
    >
  >;
  /** These are added to what it has. */
  readonly added?: Pick<
    Service,
    'environment' | 'labels' | 'ports' | 'volumes' | 'cap_add' | 'cap_drop'
  >;
  /** By default, the service's ports remain available to the service itself. */
  readonly hasServicePorts?: boolean;
  /** Whether the container is also reachable by the service's name and aliases. */
  readonly hasAliases?: boolean;
  readonly isAutoRemoved?: boolean;
  readonly isAttached?: boolean;
  /** Runs a job that this one depends on, to its end. Absent: the caller has done that. */
  readonly runJob?: (name: string) => Promise<void>;
};

export type OneOff<Socket> = {
  readonly containerName: string;
  /** Carries the frames of `runService`. */
  readonly connection: Socket;
  /** `locatedError`, for an error that arrives on the connection. */
  readonly locate: (error: unknown) => unknown;
};

/** Starts a one-off container of a service, after the service's dependencies. Errors: those of `deploy`. */
export async function* runOneOff<Socket>(
  source: ProjectSource,
  options: OneOffOptions,
  client: Client<Socket>,
): Reporting<OneOff<Socket>> {
  const { service: of, isAttached = false, signal } = options;
  const wanted: DeploymentOptions = { ...plainDeploymentOptions, ...options.deployment, services: [of] };
  const loaded = yield* loadProject(yield* openSource(source, client), {
    services: [of],
    contents: { withDependencies: !wanted.noDeps },
  });
  const project = loaded.deployment.project.name;
  const needed = jobsBefore(loaded.deployment.project, of, { withDependencies: !wanted.noDeps });
  for (const job of needed) await options.runJob?.(job);
  const external = await volumesByOwnName(loaded.deployment.project, options, client);
  const slug = crypto.randomUUID().replaceAll('-', '');
  const name = `${of}-run-${slug.slice(0, 12)}`;
  const containerName = options.replaced?.container_name ?? `${project}-${name}`;
  const complete = (deployment: Deployment): Deployment => {
    const { services } = deployment.project;
    const service = services[of];
    assert(service !== undefined, 'a loaded project has the services that were named');
    const changed = overridden(asRun(service, services), options);
    const labels = { ...changed.labels, 'com.docker.compose.slug': slug };
    const oneOff = { ...changed, labels, container_name: containerName };
    const hasInputOnce = oneOff.stdin_open === true;
    return {
      ...deployment,
      project: {
        ...deployment.project,
        services: { ...services, [name]: oneOff },
        ...(external.length > 0 && {
          volumes: { ...deployment.project.volumes, ...Object.fromEntries(external) },
        }),
      },
      run: { service: name, of, isAutoRemoved: options.isAutoRemoved === true, hasInputOnce },
      options: { ...wanted, services: [name] },
    };
  };
  const locate = (error: unknown): unknown => locatedError(inFile(error, { name, of }), loaded.files);
  try {
    const { deployment, logins, sendFiles } = yield* prepare(
      loaded,
      { deployment: wanted, build: options.build, complete },
      { ...options, client },
    );
    yield* sendFiles();
    const body = { deployment, isStarted: true, isAttached, logins: await logins() };
    return {
      containerName,
      connection: await client.connect(runService, { project, body }, signal),
      locate,
    };
  } catch (error) {
    throw locate(error);
  }
}

/** As in Docker Compose, `-v` can name an existing volume. One of the application with that key takes precedence. */
async function volumesByOwnName<Socket>(
  project: Project,
  { added, signal }: OneOffOptions,
  client: Client<Socket>,
): Promise<[key: string, Volume][]> {
  const keys = (added?.volumes ?? []).flatMap(({ type, source }) =>
    type === 'volume' && source !== undefined && project.volumes?.[source] === undefined ? source : [],
  );
  if (keys.length === 0) return [];
  const names = (await client.call(listVolumes, {}, signal)).map((one) => one.name);
  return keys
    .filter((key) => names.includes(key) && !names.includes(scopedName(project.name, key)))
    .map((name) => [name, { name, external: true }]);
}

/** The file only has the service itself, not the one of the container. */
function inFile(error: unknown, { name, of }: { readonly name: string; readonly of: string }): unknown {
  if (!isAppError(error) || error.reasons.length === 0) return error;
  const reasons = error.reasons.map((one) => ({
    ...one,
    message: one.message.replaceAll(name, of),
    ...(one.path === undefined ? {} : { path: one.path.replaceAll(name, of) }),
  }));
  return new AppError({ code: error.code, message: error.message, reasons });
}

/** The service as one container that is never restarted and has no routes, with the caller's changes. */
function overridden(
  {
    scale: _scale,
    restart: _restart,
    pre_start: _preStart,
    'x-autoscale': _autoscale,
    'x-canary': _canary,
    'x-ingress': _routes,
    deploy,
    ports = [],
    ...service
  }: Service,
  { replaced = {}, added = {}, ...options }: OneOffOptions,
): Service {
  const {
    replicas: _replicas,
    restart_policy: _policy,
    mode: _mode,
    ...placed
  } = deploy ?? { resources: {}, placement: {} };
  // What the caller asks for takes precedence over the file.
  const { volumes = [] } = added;
  const targets = volumes.map((one) => one.target);
  // A path on the command line is no data of the application.
  const own = volumes.map((one) =>
    isWrittenData(one) && pathOf(one) !== null ? { ...one, [backupKey]: false } : one,
  );
  return {
    ...service,
    ...networksOf(service, options.hasAliases === true ? options.service : null),
    deploy: { ...placed, endpoint_mode: 'dnsrr' },
    tty: false,
    stdin_open: false,
    ...(replaced.entrypoint === undefined ? {} : { command: null }),
    ...replaced,
    environment: { ...service.environment, ...added.environment },
    labels: { ...service.labels, ...added.labels },
    ports: [...(options.hasServicePorts === true ? ports : []), ...(added.ports ?? [])],
    volumes: [...(service.volumes ?? []).filter((one) => !targets.includes(one.target)), ...own],
    ...capabilitiesWith(service, added),
    ...(options.deployment?.noDeps === true ? { depends_on: {} } : {}),
  };
}

/**
 * Removes fixed addresses and aliases, which belong to the service's own containers. `alias`: the service's
 * name, if the container should also be reachable by it.
 */
function networksOf({ networks }: Service, alias: string | null): Pick<Service, 'networks'> {
  if (networks === undefined) return {};
  const own = (use: ServiceNetwork | null): ServiceNetwork => {
    const {
      aliases = [],
      ipv4_address: _ip,
      ipv6_address: _ip6,
      mac_address: _mac,
      ...rest
    } = use ?? {};
    return alias === null ? rest : { ...rest, aliases: [...aliases, alias] };
  };
  return {
    networks: Object.fromEntries(Object.entries(networks).map(([key, use]) => [key, own(use)])),
  };
}
