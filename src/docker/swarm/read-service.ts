import type { NetworkDetails } from '../../api/service-details.ts';
import { AppError } from '../../base/app-error.ts';
import type {
  Deploy,
  Placement,
  Port,
  Resource,
  RestartPolicy,
  Service,
  UpdateConfig,
  Volume,
} from '../../model/project.ts';
import { hostNetwork, withHostMode } from '../../model/services/host-network.ts';
import { networkNameOf } from '../../model/services/names.ts';
import { stackLabel } from '../../model/services/service-kinds.ts';
import { badRequest, unsupported } from '../errors.ts';
import type { Settings } from '../settings.ts';
import { extrasKey, type Platform, platformConstraints } from './extras.ts';
import { durationOf, keyOf, type Known, positiveDurationOf, readContainer } from './read-container.ts';

import { set } from './service-spec.ts';

export type Networks = readonly Pick<NetworkDetails, 'id' | 'name'>[];

export type ReadService = { readonly spec: Service; readonly volumes: Readonly<Record<string, Volume>> };

/**
 * Where a new service belongs: `shop_web` of the stack `shop` is the service `web` of that application. Any other is
 * an application by itself. Errors: DOCKER_BAD_REQUEST.
 */
export function placeOf(
  name: string,
  labels: Readonly<Record<string, string>>,
): { readonly project: string; readonly service: string; readonly isAlone: boolean } {
  if (name.length > 63 || !/^[a-zA-Z0-9](?:[\w-]*[a-zA-Z0-9])?$/.test(name))
    throw badRequest(
      `${JSON.stringify(name)} is not a valid name for a service`,
      'use up to 63 letters, digits, "_" and "-", with a letter or digit at both ends',
    );
  const stack = labels[stackLabel] ?? '';
  return name.startsWith(`${stack}_`)
    ? { project: stack, service: name.slice(stack.length + 1), isAlone: false }
    : { project: name, service: name, isAlone: true };
}

/** A `ServiceSpec` as a service of a compose file. Errors: DOCKER_*, CLUSTER_NETWORK_NOT_FOUND. */
export function readService(given: Settings, known: Known, networks: Networks): ReadService {
  const task = given.object('TaskTemplate');
  task.refuseUnless('Runtime', ['container']);
  task.refuse('PluginSpec', 'NetworkAttachmentSpec');
  const { service, volumes } = readContainer(task.object('ContainerSpec'), known);
  const [endpoint, log] = [given.object('EndpointSpec'), task.object('LogDriver')];
  const platforms = task.object('Placement').objects('Platforms').map(readPlatform);
  const [inner, outer] = [task.objects('Networks'), given.objects('Networks')];
  const hasOuterNetworks = inner.length === 0 && outer.length > 0;
  const mode = readMode(given.object('Mode'));
  const deploy: Deploy = {
    ...mode,
    resources: set({
      limits: readResource(task.object('Resources').object('Limits')),
      reservations: readResource(task.object('Resources').object('Reservations')),
    }),
    placement: readPlacement(task.object('Placement'), platforms),
    ...set({
      labels: given.textMap('Labels'),
      restart_policy: readRestartPolicy(task.object('RestartPolicy'), mode.mode.endsWith('job')),
      update_config: readUpdateConfig(given, 'UpdateConfig'),
      rollback_config: readUpdateConfig(given, 'RollbackConfig'),
      endpoint_mode: endpoint.text('Mode') === 'vip' ? undefined : endpoint.text('Mode'),
    }),
  };
  const rest = set({
    ports: endpoint.objects('Ports').map(readPort),
    logging: set({ driver: log.text('Name'), options: log.textMap('Options') }),
    [extrasKey]: set({
      forceUpdate: task.integer('ForceUpdate') || undefined,
      platforms,
      hasOuterNetworks: hasOuterNetworks || undefined,
    }),
  });
  const attached = readNetworks(hasOuterNetworks ? outer : inner, known, networks);
  const spec = { ...service, deploy, ...attached, ...rest };
  return { spec: withHostMode(spec, (key) => known.networks?.[key]?.name ?? key), volumes };
}

function readMode(given: Settings): { readonly mode: string; readonly replicas?: number } {
  const named = ['Replicated', 'Global', 'ReplicatedJob', 'GlobalJob'].filter((key) => given.has(key));
  if (named.length > 1) throw badRequest(`a service has one mode, not ${named.join(' and ')}`);
  if (given.has('Global')) return { mode: 'global' };
  if (given.has('GlobalJob')) return { mode: 'global-job' };
  if (!given.has('ReplicatedJob'))
    return { mode: 'replicated', replicas: given.object('Replicated').integer('Replicas') ?? 1 };
  const job = given.object('ReplicatedJob');
  const concurrent = job.integer('MaxConcurrent') ?? 1;
  const replicas = job.integer('TotalCompletions') ?? concurrent;
  if (concurrent < replicas)
    throw unsupported(
      `${job.nameOf('MaxConcurrent')} below TotalCompletions`,
      'all containers of a job run at the same time',
    );
  return { mode: 'replicated-job', replicas };
}

function readResource(given: Settings): Resource {
  given.refuse('GenericResources');
  const [nanoCpus, bytes] = [given.integer('NanoCPUs'), given.integer('MemoryBytes')];
  return set({
    cpus: nanoCpus ? nanoCpus / 1e9 : undefined,
    memory: bytes ? `${bytes}` : undefined,
    pids: given.integer('Pids') || undefined,
  });
}

function readPlatform(given: Settings): Platform {
  return { Architecture: given.text('Architecture') ?? '', OS: given.text('OS') ?? '' };
}

function readPlacement(given: Settings, platforms: readonly Platform[]): Placement {
  return set({
    constraints: [...(given.texts('Constraints') ?? []), ...platformConstraints(platforms)],
    preferences: given
      .objects('Preferences')
      .map((one) => ({ spread: one.object('Spread').text('SpreadDescriptor') ?? '' })),
    max_replicas_per_node: given.integer('MaxReplicas') || undefined,
  });
}

/** Swarm restarts by default, but never a job that has succeeded. */
function readRestartPolicy(given: Settings, isJob: boolean): RestartPolicy {
  const condition = given.text('Condition') ?? 'any';
  return set({
    condition: isJob && condition === 'any' ? 'on-failure' : condition,
    delay: durationOf(given, 'Delay'),
    max_attempts: given.integer('MaxAttempts'),
    window: durationOf(given, 'Window'),
  });
}

function readUpdateConfig(service: Settings, key: string): UpdateConfig | undefined {
  if (!service.has(key)) return undefined;
  const given = service.object(key);
  const ratio = given.value('MaxFailureRatio') ?? 0;
  if (typeof ratio !== 'number' || ratio < 0 || ratio > 1)
    throw badRequest(`${given.nameOf('MaxFailureRatio')} must be a number from 0 to 1`);
  return set({
    parallelism: given.integer('Parallelism') ?? 0,
    delay: positiveDurationOf(given, 'Delay'),
    failure_action: given.text('FailureAction'),
    monitor: positiveDurationOf(given, 'Monitor'),
    max_failure_ratio: ratio || undefined,
    order: given.text('Order'),
  });
}

/** `0`: the manager chooses one port for all containers. */
function readPort(given: Settings): Port {
  given.refuseUnless('PublishMode', ['ingress', 'host']);
  const mode = given.text('PublishMode') ?? 'ingress';
  const published = given.integer('PublishedPort') ?? 0;
  return {
    mode,
    target: given.integer('TargetPort') ?? 0,
    protocol: given.text('Protocol')?.toLowerCase() ?? 'tcp',
    ...set({
      name: given.text('Name'),
      published: published === 0 && mode === 'host' ? undefined : `${published}`,
    }),
  };
}

function readNetworks(
  given: readonly Settings[],
  known: Known,
  networks: Networks,
): Pick<Service, 'networks'> {
  const entries = given.map((one) => {
    one.refuse('DriverOpts');
    const aliases = one.texts('Aliases') ?? [];
    const key = keyOf(networkName(one.text('Target') ?? '', networks), known.networks);
    return [key, aliases.length === 0 ? null : { aliases }] as const;
  });
  return set({ networks: Object.fromEntries(entries) });
}

function networkName(reference: string, networks: Networks): string {
  const name = reference === hostNetwork ? reference : networkNameOf(reference, networks);
  if (name !== undefined) return name;
  throw new AppError({ code: 'CLUSTER_NETWORK_NOT_FOUND', message: `network ${reference} not found` });
}
