import type { ProjectObject, ServiceObject } from '../objects.ts';
import type { Port, Service } from '../project.ts';

/** The containers of a job run once, until they succeed. Source: Swarm, replicated-job and global-job. */
export function isJob({ deploy }: Pick<Service, 'deploy'>): boolean {
  return deploy?.mode?.endsWith('-job') === true;
}

/** The number of containers that the definition asks for. */
export function replicasIn({ scale, deploy }: Pick<Service, 'scale' | 'deploy'>): number {
  return scale ?? deploy?.replicas ?? 1;
}

/** It is one of the `jobs` of a compose file. */
export function hasTriggers({ triggers }: Pick<Service, 'triggers'>): boolean {
  return triggers !== undefined;
}

/** A job with triggers has no replicas either, but still runs. */
export function isScaledToZero({ spec, replicas }: Pick<ServiceObject, 'spec' | 'replicas'>): boolean {
  return replicas === 0 && !hasTriggers(spec);
}

/** Marks the copy of a job with triggers that is one run of it. As an extension, it passes nodes of any version. */
export const jobRunKey = 'x-flotilla-job-run';

export function isJobRun({ spec, run }: Pick<ServiceObject, 'spec' | 'run'>): boolean {
  return run?.of != null && spec[jobRunKey] === true;
}

/** The label with the name of the stack, which `stack deploy` gives to everything that it creates. */
export const stackLabel = 'com.docker.stack.namespace';

/** Whether the service or the volume with these labels belongs to a stack. */
export function hasStackLabel({
  labels,
}: {
  readonly labels?: Readonly<Record<string, unknown>> | undefined;
}): boolean {
  return labels?.[stackLabel] !== undefined;
}

export function isOfStack({ deploy }: Pick<Service, 'deploy'>): boolean {
  return deploy !== undefined && hasStackLabel(deploy);
}

/** Hints for it name `compose`, and not `service`. `service create` makes an application without a directory. */
export function isOfCompose({ spec }: ServiceObject, project: ProjectObject | undefined): boolean {
  return project?.workingDir !== '' && !isOfStack(spec);
}

/** It is on the network `bridge`, with the containers of `run`. Swarm ignores `network_mode`, and so do stacks here. */
export function isOnBridge(service: Pick<Service, 'deploy' | 'network_mode'>): boolean {
  return (
    (service.network_mode === 'bridge' || service.network_mode === 'default') && !isOfStack(service)
  );
}

/** `own`: it has its own interfaces on the networks that it names. */
export function networkKindOf(spec: Service | null): 'own' | 'host' | 'shared' | 'none' {
  const mode = spec?.network_mode;
  if (mode === 'host') return 'host';
  if (mode === 'none') return 'none';
  if (mode?.startsWith('service:') === true || mode?.startsWith('container:') === true) return 'shared';
  return 'own';
}

/** The published ports of the next version on which the former one listens in the host's network. */
export function portsFromHostNetwork(former: Service, next: Service): Port[] {
  const isLeaving = networkKindOf(former) === 'host' && networkKindOf(next) === 'own';
  return isLeaving ? (next.ports ?? []).filter((one) => one.published === String(one.target)) : [];
}
