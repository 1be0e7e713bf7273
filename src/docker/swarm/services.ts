import type { NetworkDetails, ServiceDefinition, ServiceDetails } from '../../api/service-details.ts';
import type { ServiceSummary } from '../../api/services.ts';
import { isRecord } from '../../base/record.ts';
import { stackLabel } from '../../model/services/service-kinds.ts';
import type { Filters } from '../filters.ts';
import { metaOf, timeOf } from './objects.ts';
import { dockerServiceSpec, type Json, set } from './service-spec.ts';
import { serviceNameOf } from '../../model/services/names.ts';

export const serviceFilters: readonly string[] = ['id', 'label', 'mode', 'name', 'runtime'];

/** Every application is a stack. */
export function serviceLabels(
  summary: ServiceSummary,
  labels: ServiceSummary['labels'] = summary.labels,
): Readonly<Record<string, string>> {
  return { ...labels, ...(summary.isAlone === true ? {} : { [stackLabel]: summary.projectName }) };
}

export function matchesService(summary: ServiceSummary, filters: Filters): boolean {
  return (
    filters.isPrefixOf('id', summary.id) &&
    filters.isPrefixOf('name', serviceNameOf(summary)) &&
    filters.equals('mode', summary.mode, summary.mode.replace(' ', '-')) &&
    filters.equals('runtime', 'container') &&
    filters.matchesLabels(serviceLabels(summary))
  );
}

export function serviceSpec(
  summary: ServiceSummary,
  definition: Pick<ServiceDefinition, 'spec'>,
  hasDefaults: boolean = false,
): Json & ReturnType<typeof dockerServiceSpec> {
  const { deploy } = definition.spec;
  const replicas = deploy?.replicas ?? summary.replicas;
  const modes: Json = {
    global: { Global: {} },
    'global-job': { GlobalJob: {} },
    'replicated-job': { ReplicatedJob: { MaxConcurrent: replicas, TotalCompletions: replicas } },
  };
  const spec = {
    Name: serviceNameOf(summary),
    Labels: serviceLabels(summary, deploy?.labels ?? {}),
    Mode: modes[deploy?.mode ?? ''] ?? { Replicated: { Replicas: replicas } },
    ...dockerServiceSpec(definition),
  };
  return hasDefaults ? { ...spec, ...withDefaults(spec, defaults) } : spec;
}

const pace = { Parallelism: 1, MaxFailureRatio: 0 };

/** Source: cluster/decide/update-config.ts. The order depends on the service. */
const defaults = {
  TaskTemplate: { ContainerSpec: { StopGracePeriod: 10e9 } },
  UpdateConfig: { ...pace, FailureAction: 'rollback' },
  RollbackConfig: { ...pace, FailureAction: 'pause' },
};

function withDefaults(given: Json, usual: Json): Json {
  const filled = Object.entries(usual).map(([key, value]) => {
    const own = given[key];
    const isNested = isRecord(own) && isRecord(value) && !key.endsWith('Config');
    return [key, isNested ? withDefaults(own, value) : (own ?? value)];
  });
  return { ...given, ...Object.fromEntries(filled) };
}

/** The second number of `service ls`. As in Swarm, only a global job subtracts the containers that have completed. */
export function desiredTasks({
  desired,
  mode,
  replicas,
  completedReplicas = 0,
}: ServiceSummary): number {
  if (desired !== 'running') return 0;
  return mode === 'global job' ? Math.max(0, replicas - completedReplicas) : replicas;
}

export function serviceJson(
  details: ServiceDetails,
  networks: readonly NetworkDetails[],
  {
    hasDefaults = false,
    hasStatus = false,
  }: { readonly hasDefaults?: boolean; readonly hasStatus?: boolean },
): Json {
  const { summary, definition, previous } = details;
  const { update, completedReplicas: completed = 0 } = summary;
  const spec = serviceSpec(summary, definition, hasDefaults);
  return {
    ...metaOf(summary),
    Spec: spec,
    Endpoint: {
      Spec: spec.EndpointSpec,
      ...set({
        Ports: spec.EndpointSpec.Ports,
        VirtualIPs: details.addresses.map(({ networkId, ip }) => ({
          NetworkID: networkId,
          Addr: withPrefix(
            ip,
            networks.find((one) => one.id === networkId),
          ),
        })),
      }),
    },
    ...set({
      PreviousSpec: previous && serviceSpec(summary, previous),
      // Clients follow the tasks of a job, and take an update for the end of their wait.
      UpdateStatus: update === null || summary.mode.endsWith('job') ? undefined : updateStatus(update),
      ServiceStatus: hasStatus
        ? {
            RunningTasks: summary.runningReplicas,
            DesiredTasks: desiredTasks(summary),
            CompletedTasks: completed,
          }
        : undefined,
      JobStatus: summary.mode.endsWith('job')
        ? {
            JobIteration: { Index: details.runs },
            LastExecution: timeOf(update?.startedMs ?? summary.createdMs),
          }
        : undefined,
    }),
  };
}

export function updateStatus({
  state,
  startedMs,
  endedMs,
  message,
}: NonNullable<ServiceSummary['update']>): Json {
  return {
    State: state,
    StartedAt: timeOf(startedMs),
    ...(endedMs === null ? {} : { CompletedAt: timeOf(endedMs) }),
    Message: message ?? '',
  };
}

/** `10.0.1.5/24`. */
export function withPrefix(ip: string, network: NetworkDetails | undefined): string {
  return `${ip}/${network?.subnet?.split('/')[1] ?? 32}`;
}
