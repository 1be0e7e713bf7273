import type { ListedJob } from '../api/schedules.ts';
import type { ServiceDetails } from '../api/service-details.ts';
import { inspectService, listServices, type ServiceSummary } from '../api/services.ts';
import { listTasks, type TaskSummary } from '../api/tasks.ts';
import { AppError } from '../base/app-error.ts';
import type { Service } from '../model/project.ts';
import type { ApiClient } from './context.ts';
import { scopedName, serviceNameOf } from '../model/services/names.ts';

/** By `shop_report`, or by `report` in any application. */
export function jobsNamed(jobs: readonly ListedJob[], name: string): ListedJob[] {
  const exact = jobs.filter((one) => scopedName(one.projectName, one.name) === name);
  return exact.length > 0 ? exact : jobs.filter((one) => one.name === name);
}

/** Finds a service by name, ID or ID prefix. Errors: CLI_NO_SUCH_OBJECT, also if the prefix is ambiguous. */
export async function findService(client: ApiClient, reference: string): Promise<ServiceSummary> {
  const services = await client.call(listServices, {});
  const named = services.filter((one) => one.id === reference || serviceNameOf(one) === reference);
  const found = named.length > 0 ? named : services.filter((one) => one.id.startsWith(reference));
  const [service, ...others] = reference === '' ? [] : found;
  if (service !== undefined && others.length === 0) return service;
  throw new AppError({
    code: 'CLI_NO_SUCH_OBJECT',
    message:
      service === undefined
        ? `no such service: ${reference}`
        : `service ${reference} is ambiguous (${found.length} matches found)`,
    hint: 'flotilla service ls shows names and IDs',
  });
}

/** A service with its definition. */
export type InspectedService = {
  /** By their keys in `spec`; absent if the leader runs an older version. */
  readonly names?: Readonly<
    Record<'networks' | 'secrets' | 'configs', Readonly<Record<string, string>>>
  >;
  readonly summary: ServiceSummary;
  readonly spec: Service;
  readonly previousSpec?: Service;
};

export async function readService(
  client: ApiClient,
  { projectName: project, serviceName: service }: ServiceSummary,
): Promise<InspectedService> {
  // NOTE: the daemon checked the definition when it was deployed.
  return (await client.call(inspectService, { project, service })) as InspectedService;
}

/** A service for `inspect`. `details` says what the keys in its definitions refer to. */
export type DescribedService = InspectedService & { readonly details: ServiceDetails | undefined };

export async function describeService(client: ApiClient, reference: string): Promise<DescribedService> {
  const summary = await findService(client, reference);
  const { describeServices } = await import('../api/service-details.ts');
  const { services } = await client.call(describeServices, { service: [summary.id] });
  return { ...(await readService(client, summary)), details: services[0] };
}

/**
 * Finds a task by its ID, or a prefix that only it has; null: there is none. `former`: also those that have been
 * replaced.
 */
export async function findTask(
  client: ApiClient,
  reference: string,
  { former }: { readonly former: boolean },
): Promise<TaskSummary | null> {
  const tasks = await client.call(listTasks, former ? { former } : {});
  const [task, ...others] = tasks.filter((one) => reference !== '' && one.id.startsWith(reference));
  return task === undefined || others.length > 0 ? null : task;
}

/** `db` may be the beginning of an ID by chance, so a word of that length only counts as a container's name. */
export const chanceLengthMax = 4;
